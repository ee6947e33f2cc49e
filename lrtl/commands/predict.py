"""`lrtl predict`: apply a trained network to new images and videos."""

import json
import logging
import os
from collections.abc import Iterator
from itertools import chain
from pathlib import Path
from typing import Annotated

import numpy as np
from cyclopts import Parameter
from PIL import Image
from pydantic import NonNegativeInt

from lrtl.clips.clip_masks import WORK
from lrtl.clips.failures import Failures
from lrtl.clips.finding import find_all_clips
from lrtl.clips.folder import PREDICTED, OutputFolder, is_output_folder
from lrtl.clips.naming import choose_names, earlier_outputs
from lrtl.clips.prediction import Predictor, segment_frames
from lrtl.clips.qualities import Options
from lrtl.clips.records import Record, edited_file, read_json, why_outdated
from lrtl.commands.shot_loop import segment_shots, work_groups
from lrtl.compat.outputs import FIRST_RUN, is_first_release_prediction
from lrtl.figures.videos import PREVIEW, write_video
from lrtl.files.formats import FORMAT
from lrtl.files.images import UNREADABLE, open_image
from lrtl.files.whole import sha256_of, whole_file, whole_folder
from lrtl.inference.runs import WEIGHTS, folder_of
from lrtl.machine.cores import usable_cores
from lrtl.media.decoding import aspect_of, content_of, frame_rate, is_image
from lrtl.media.paths import check_length, frames_of

ORIENTATION = 0x0112  # the EXIF tag; above 4 an image lies on its side

logger = logging.getLogger(__name__)


def predict_paths(
    run: Path,
    paths: list[Path],
    out: Annotated[Path, Parameter(name=["--out", "-o"])],
    backbone_weights: Path | None = None,
    adapt: NonNegativeInt = 0,
) -> None:
    """Apply a trained network to images and videos. It needs no motion.

    Each input gets a folder with one mask per frame, and an overlay. Images of one size in a folder
    are the frames of a clip; images of several sizes are single photos.

    Args:
        run: the output folder of a lrtl segment that trained, the folder of a run, or its weights.
        paths: images, videos, folders of frames, or folders that hold them at any depth.
        out: the output folder; it must not hold an input.
        backbone_weights: the pretrained weights that the network was built on, if it was.
        adapt: steps of test-time adaptation to the motion of each clip; GWM takes 20.

    Raises:
        ValueError: the run is not finished; or some inputs failed, after the others are done.
    """
    failures, out, contents = Failures(), Path(out), {}
    for clip in chain(*map(_photos_or_clip, find_all_clips(paths, out, failures, min_frames=1))):
        with failures.caught():
            contents[clip] = content_of(clip)
    names = _names(contents, out)
    predictor, made, kept = Predictor(find_run(run), backbone_weights), 0, 0
    network = predictor.checksum() + (f", adapt {adapt}" if adapt else "")
    for clip in contents:
        masks = out / names[clip]
        overlay = out / f"{names[clip]}{'.png' if is_image(clip) else '.mp4'}"
        about = {"format": FORMAT, "input": contents[clip], "run": network}
        with failures.caught():
            check_length(masks.name, clip)
            if not _needs(masks, overlay, about):
                kept += 1
                continue
            model = predictor.model_for(clip, adapt)
            with whole_file(overlay, record=False) as file, whole_folder(masks) as folder:
                pictures = segment_frames(model, clip, predictor.network, predictor.shares, folder)
                _write_overlay(pictures, clip, file)
                about |= {"overlay": sha256_of(file), "clip": os.path.abspath(clip)}
                (folder / PREDICTED).write_text(json.dumps(about) + "\n")
                overlay.unlink(missing_ok=True)  # so that a kill leaves no old one beside new masks
            logger.info(f"{clip}: masks are in {masks}/, the overlay is {overlay}")
            made += 1
    if kept:
        logger.info(f"Kept {kept} of {len(contents)} results from an earlier call in {out}")
    failures.raise_any(made + kept)


def find_run(path: Path) -> Path:
    """Find the run that a path means, which may be an output folder of `lrtl segment`.

    The first release always trained, into a run called `lrtl`. That path still works: it means the
    network in its work folder, and if there is none, one is trained on the folder's clips.

    Raises:
        ValueError: an output folder holds no network or several.
    """
    path, runs = folder_of(path), f"results/runs/clips/*/seed0/{WEIGHTS}"
    if (path / WORK).is_dir() and is_output_folder(path):
        found = sorted(weights.parent for weights in (path / WORK).glob(f"*/{runs}"))
        if len(found) != 1:
            remedy = f"name one of {', '.join(map(str, found))}" if found else "use --quality fast"
            raise ValueError(f"lrtl segment left {len(found)} trained networks in {path}; {remedy}")
        return found[0]
    if path.exists() or not path.match(f"*/{WORK}/*/results/runs/{FIRST_RUN}"):
        return path
    work = path.parents[4]
    if not any(work.glob(runs)) and work.name == "together" and is_output_folder(work.parents[1]):
        _train(OutputFolder(work.parents[1]))
    return max(work.glob(runs), key=os.path.getmtime, default=path / WEIGHTS).parent


def _train(folder: OutputFolder) -> None:
    """Train a network on the shots of an output folder, and leave their masks as they are."""
    options, failures = Options("fast", cores=usable_cores()), Failures()
    if shots := folder.recorded_shots():
        logger.warning(
            f"{folder.path} has no trained network, so one is trained as by --quality fast"
        )
        groups = {"together": work_groups(shots, options)["together"]}
        segment_shots(
            groups, shots, lambda _: iter(()), lambda *_: None, folder.work, options, failures
        )
        failures.raise_any()


def _photos_or_clip(clip: Path) -> list[Path]:
    """List the images of a folder whose images have several sizes; else the clip itself."""
    images = frames_of(clip) if clip.is_dir() else []
    sizes = set(map(_size_of, images)) - {None}
    if len(sizes) < 2:
        return [clip]
    logger.info(f"{clip}: {len(images)} images of {len(sizes)} sizes, each is taken by itself")
    return images


def _size_of(image: Path) -> tuple[int, int] | None:
    """Read the upright height and width of an image; None if it cannot be read."""
    try:
        with open_image(image) as opened:
            turned = opened.getexif().get(ORIENTATION, 1) > 4
            return opened.size if turned else opened.size[::-1]
    except (*UNREADABLE, ValueError):
        return None


def _names(contents: dict[Path, str], out: Path) -> dict[Path, str]:
    """Name the outputs of clips, given their content hashes."""
    records = {path.parent.name: read_json(path) for path in out.glob(f"*/{PREDICTED}")}
    sources = {
        name: [record.get("clip", name), record.get("input", "")]
        for name, record in records.items()
        if "." not in name  # as in the folder of an interrupted call
    }
    earlier, taken = earlier_outputs(contents, sources), {name: name for name in sources}
    return choose_names(earlier, sources, taken, lambda _clip, name: {name})


def _needs(masks: Path, overlay: Path, about: dict) -> bool:
    """Tell whether outputs have to be made, and warn if that replaces earlier ones.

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
    logger.warning(f"Replacing {masks} and {overlay.name}, because {reason}")
    return True


def _write_overlay(pictures: Iterator[np.ndarray], clip: Path, file: Path) -> None:
    """Write the picture of an image, or the video of a clip at its frame rate."""
    first = next(pictures)  # gives a better error for a bad file than asking for its rate does
    if is_image(clip):
        Image.fromarray(first).save(file)
    else:
        write_video(chain([first], pictures), file, frame_rate(clip), aspect_of(clip), PREVIEW)
