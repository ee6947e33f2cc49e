"""The output folder of `lrtl predict`: a folder of masks and an overlay for each input."""

import json
import logging
import os
from itertools import chain, islice
from pathlib import Path

from PIL import Image

from lrtl.clips.folder import PREDICTED
from lrtl.clips.naming import choose_names, earlier_outputs
from lrtl.clips.prediction import Predictor, segment_frames
from lrtl.clips.records import Record, edited_file, read_json, why_outdated
from lrtl.clips.set_aside import free_place, move_outputs
from lrtl.clips.survey import WHOLE, Selection
from lrtl.compat.outputs import is_first_release_prediction
from lrtl.figures.videos import PREVIEW, write_video
from lrtl.files.formats import FORMAT
from lrtl.files.whole import sha256_of, whole_file, whole_folder
from lrtl.media.decoding import aspect_of, frame_rate, is_image, times_of
from lrtl.media.paths import check_length

logger = logging.getLogger(__name__)


def name_outputs(contents: dict[Path, str], out: Path) -> dict[Path, str]:
    """Name the outputs of clips, given their content hashes."""
    records = {path.parent.name: read_json(path) for path in out.glob(f"*/{PREDICTED}")}
    sources = {
        name: [record.get("clip", name), record.get("input", "")]
        for name, record in records.items()
        if "." not in name  # as in the folder of an interrupted call
    }
    earlier, taken = earlier_outputs(contents, sources), {name: name for name in sources}
    return choose_names(earlier, sources, taken, lambda _clip, name: {name})


def write_prediction(
    predictor: Predictor,
    clip: Path,
    content: str,
    masks: Path,
    adapt: int,
    selection: Selection,
    fps: float | None,
) -> bool:
    """Write a clip's masks and its overlay beside them; return False if they were there already.

    Raises:
        ValueError: the clip cannot be read, or files of the user would be replaced.
    """
    check_length(masks.name, clip)
    overlay = masks.with_suffix(".png" if is_image(clip) else ".mp4")
    run = predictor.checksum + (f", adapt {adapt}" if adapt else "")
    run += f", frames {selection[:3]}" * (selection != WHOLE) + f", fps {fps}" * bool(fps)
    about = {"format": FORMAT, "input": content, "run": run, "clip": os.path.abspath(clip)}
    if not _needs(masks, overlay, about):
        return False
    model = predictor.model_for(clip, adapt, selection)
    with whole_file(overlay, record=False) as file, whole_folder(masks) as folder:
        pictures = segment_frames(
            model,
            clip,
            predictor.network,
            predictor.combine,
            folder,
            selection,
            predictor.second_look,
            predictor.draws,
        )
        # This gives a better error for a bad file than asking for its rate does.
        if (first := next(pictures, None)) is None:
            raise ValueError(f"{clip} has no frame in the selected range; choose an earlier one")
        if is_image(clip):
            Image.fromarray(first).save(file)
        else:
            rate = fps or frame_rate(clip)
            times = [] if fps else [*islice(times_of(clip), *selection[:3])]
            times = [time - times[0] for time in times]
            timing = rate and rate / selection.every, aspect_of(clip), PREVIEW, times
            write_video(chain([first], pictures), file, *timing)
        (folder / PREDICTED).write_text(
            json.dumps(about | {"overlay": sha256_of(file)}) + "\n", "utf-8"
        )
        overlay.unlink(missing_ok=True)  # so that a kill leaves no old one beside new masks
    logger.info(f"{clip}: masks are in {masks}/, the overlay is {overlay}")
    return True


def _needs(masks: Path, overlay: Path, about: dict) -> bool:
    """Tell whether outputs have to be made, and warn if that replaces earlier ones.

    The outputs of another file at the clip's path are set aside.

    Raises:
        ValueError: files that the user made or changed would be replaced.
    """

    def record(of: dict) -> Record:
        return Record({"content": of.get("input"), "run": of.get("run")}, ["content", "run"])

    if not masks.exists() and not overlay.exists():
        return True
    stored = read_json(masks / PREDICTED)
    if not (reason := why_outdated(record(stored) if stored else None, record(about), [overlay])):
        return False
    if not stored and not is_first_release_prediction(masks, overlay):
        theirs = masks if masks.exists() else overlay
    elif stored and overlay.exists() and sha256_of(overlay) != stored.get("overlay"):
        theirs = overlay
    else:
        theirs = edited_file([masks])
    if theirs:
        remedy = "move it, or use another -o folder"
        raise ValueError(f"{theirs} is not as lrtl predict wrote it and is kept; {remedy}")
    if stored.get("input") in (None, about["input"]):
        logger.warning(f"Replacing {masks} and {overlay.name}, because {reason}")
    else:
        move_outputs(masks, [overlay], free_place(masks.parent, [masks.name]), about["clip"])
    return True
