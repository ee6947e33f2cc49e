"""The workflow's job that applies a network to one video of a collection."""

import logging
from pathlib import Path

from lrtl.clips.collection import describe_video
from lrtl.clips.prediction import Predictor
from lrtl.clips.qualities import Options
from lrtl.commands.segment import segment_paths
from lrtl.machine.cores import usable_cores
from lrtl.media.decoding import name_frames, read_frames
from lrtl.media.index import index_of

logger = logging.getLogger(__name__)


def predict_video(
    weights: Path,
    recording: Path,
    out: Path,
    backbone_weights: Path | None = None,
    *,
    threads: int | None = None,
) -> None:
    """Do what `lrtl predict --skip-damaged` does, and describe the results for `lrtl collect`.

    A video that cannot be decoded is noted and is no error, so that it stops no other.

    Args:
        weights: of a finished run.
        recording: a video, a folder of frames, or a prepared sequence.
        out: the output folder, `results/predicted/{dataset}/videos/{sequence}`.
        backbone_weights: the pretrained weights of the backbone, in place of a download.
        threads: cores to use; by default all that this process may use.
    """
    clip = recording / "frames" if (recording / "sequence.json").exists() else recording
    options = Options(cores=threads or usable_cores(), network=Predictor(weights, backbone_weights))
    try:
        shots = segment_paths([clip], out, options, skip_damaged=True, name=out.name)
    except ValueError:
        if not (damage := _why_unreadable(clip)):
            raise
        shots = []
    else:
        skipped = [number for shot in shots for number in shot.skipped]
        found = [f"the damaged {name_frames(skipped)} got no masks"] if skipped else []
        if clip.is_file() and (lost_end := index_of(clip).lost_end):
            found.append(lost_end)
        damage = f"{clip}: {', and '.join(found)}" if found else None
    if damage:
        logger.warning(damage)
    describe_video(out, [shot.name for shot in shots], damage)


def _why_unreadable(clip: Path) -> str | None:
    try:
        count = sum(1 for _ in read_frames(clip, skip_damaged=True))
    except ValueError as error:
        return str(error)
    return None if count else f"{clip} has no readable frame; copy it again"
