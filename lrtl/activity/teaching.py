"""Choose the clips that the teachers of self-training segment, and the training frames in them."""

import json
import logging
from pathlib import Path

import numpy as np
from pydantic import PositiveInt

from lrtl.activity.measure import Activity, sequence_activity
from lrtl.activity.placing import place_excerpts, place_in_quiet
from lrtl.datasets.layout import Sequence
from lrtl.datasets.sparse import CLIP_FRAMES, CONDENSED_NOTE, FRAMES_PER_CLIP, copy_frames
from lrtl.settings.excerpts import Excerpts

logger = logging.getLogger(__name__)

QUIET_FRACTION = 0.25  # of the clips, which lie where nothing moves, so that some frames are empty
STRIDE = 6  # training frames are a multiple of this apart
MIN_FRAMES = 6  # a short video gets a smaller stride, to have this many


def write_teaching_frames(
    sequence: Path, out: Path, excerpts: PositiveInt, *, thin: bool = False
) -> None:
    """Copy short clips from all over a sequence. A short sequence is copied whole.

    Args:
        sequence: the prepared sequence.
        out: the folder to write, `results/datasets/{dataset}/@clips{excerpts}/{sequence}`.
        excerpts: the largest number of clips. Each has 24 frames.
        thin: copy only the training frames of such clips, into `@frames{excerpts}`.
    """
    video = Sequence.distinct(sequence)
    count, kept = len(video.frames), range(len(video.frames))
    if thin:
        kept = training_frames(count, FRAMES_PER_CLIP * excerpts)
    elif (sequence / CONDENSED_NOTE).exists():
        kept = json.loads((sequence / CONDENSED_NOTE).read_bytes())["clips"]
    elif count > CLIP_FRAMES * excerpts:
        kept = choose_clips(sequence_activity(video), excerpts)
    copy_frames(video, (video.frames[t] for t in kept), out)
    logger.info(f"{video.name}: {len(kept)} of {count} frames")


def training_frames(count: int, most: int) -> range:
    """Spread training frames over some frames. A sequence has at least two.

    >>> [len(training_frames(count, 16)) for count in (2, 20, 70, 192)]
    [2, 7, 12, 16]
    """
    stride = min(STRIDE * -(-count // (STRIDE * most)), max(count // min(MIN_FRAMES, most), 1))
    return range(stride // 2, count, stride)


def choose_clips(activity: Activity, number: int) -> list[int]:
    """List the frames of clips on the motion, and of a few clips where there is none."""
    shape = Excerpts(number, tuple(range(CLIP_FRAMES)))
    quiet = place_in_quiet(activity, shape._replace(number=int(QUIET_FRACTION * number)))
    moving = place_excerpts(activity, shape._replace(number=number - len(quiet)))
    # Among very many cuts, no shot may be long enough for a clip.
    even = np.linspace(0, len(activity.levels) - CLIP_FRAMES, number).astype(int).tolist()
    starts = sorted(moving + quiet) if moving else even
    return [start + t for start in starts for t in range(CLIP_FRAMES)]
