"""The workflow's job that applies a network to one video of a collection."""

import json
import logging
from pathlib import Path
from typing import Annotated

from cyclopts import Parameter

from lrtl.clips.collection import describe_video
from lrtl.clips.prediction import Predictor
from lrtl.clips.qualities import Options
from lrtl.clips.records import read_json
from lrtl.clips.references import without_folder
from lrtl.clips.renamed_videos import follow_renamed_video
from lrtl.commands.segment import segment_paths
from lrtl.datasets.video_folder import LINKS
from lrtl.machine.cores import usable_cores
from lrtl.media.decoding import read_frames
from lrtl.workflow.cache.collected_video import BEGUN

logger = logging.getLogger(__name__)


def predict_video(
    weights: Path,
    recording: Path,
    out: Path,
    backbone_weights: Path | None = None,
    *,
    threads: int | None = None,
    settings: Annotated[str, Parameter(show=False)] = "{}",
) -> None:
    """Do what `lrtl predict --skip-damaged` does, and describe the results for `lrtl collect`.

    A video that cannot be decoded is noted and is no error, so that it stops no other.

    Args:
        weights: of a finished run.
        recording: a video, a folder of frames, or a prepared sequence.
        out: the output folder, `results/predicted/{dataset}/videos/{sequence}`.
        backbone_weights: the pretrained weights of the backbone, in place of a download.
        threads: cores to use; by default all that this process may use.
        settings: the project's `prediction_settings`, as JSON.
    """
    recording = recording.readlink() if recording.is_relative_to(LINKS) else recording
    clip = recording / "frames" if (recording / "sequence.json").exists() else recording
    network, cores = Predictor(weights, backbone_weights), threads or usable_cores()
    stated = json.loads(settings)
    no_masks = stated.pop("no_masks", False)
    options = Options(user_config=stated, cores=cores, network=network)
    forced, error = bool(read_json(out / BEGUN).get("forced")), None
    try:
        follow_renamed_video(out, clip)
        shots = segment_paths(
            [clip], out, options, skip_damaged=True, name=out.name, forced=forced, no_masks=no_masks
        )
    except ValueError:
        if not (error := _why_unreadable(clip)):
            raise
        shots, error = [], without_folder(error, clip)
    if damage := describe_video(out, clip, [shot.name for shot in shots], error):
        logger.warning(damage)


def _why_unreadable(clip: Path) -> str | None:
    try:
        count = sum(1 for _ in read_frames(clip, skip_damaged=True))
    except ValueError as error:
        return str(error)
    return None if count else f"{clip} has no readable frame; copy it again"
