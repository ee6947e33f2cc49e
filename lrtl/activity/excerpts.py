"""The workflow's step that chooses the excerpts of a sequence."""

import logging
from pathlib import Path

from lrtl.activity.measure import sequence_activity
from lrtl.activity.placing import place_excerpts
from lrtl.datasets.layout import Sequence
from lrtl.media.repeats import describe_repeats
from lrtl.motion.excerpts import Positions
from lrtl.settings.excerpts import Excerpts

logger = logging.getLogger(__name__)


def write_excerpts(sequence: Path, out: Path, excerpts: str) -> None:
    """Choose the excerpts of a sequence where something moves, and store their positions.

    Args:
        sequence: the prepared sequence.
        out: the JSON file to write, `results/excerpts/{dataset}/{sequence}/{excerpts}.json`.
        excerpts: COUNTxFRAMES, such as 3x0-1-5-6, for COUNT excerpts with those frames.
    """
    video, shape = Sequence.distinct(sequence), Excerpts.parse(excerpts)
    activity, names = sequence_activity(video), video.frames
    is_short = len(names) <= shape.number * len(shape.frames)
    starts = [] if is_short else place_excerpts(activity, shape)
    moves = bool(activity.levels.any()) or len(names) <= shape.span
    Positions(str(shape), starts or None, moves, video.content).save(out)
    if video.repeats:
        total = len(names) + len(video.repeats)
        logger.info(f"{video.name}: {describe_repeats(len(video.repeats), total)}")
    if not moves:
        logger.warning(f"{video.name}: nothing moves, so training cannot learn objects from it")
    if not starts:
        logger.info(f"{video.name}: training reads all {len(names)} frames")
        return
    spans = ", ".join(f"{names[t]} to {names[t + shape.span - 1]}" for t in starts)
    fewer = f"; the motion has no room for {shape.number}" if len(starts) < shape.number else ""
    logger.info(f"{video.name}: the excerpts are the frames {spans}{fewer}")
