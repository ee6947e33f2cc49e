"""Find the frames in which a fixed camera's ids may have lost an animal. They count from 0."""

from collections.abc import Container
from itertools import pairwise

import numpy as np

from lrtl.clips.shot_data.measures import MAX_UNLABELLED, Measures
from lrtl.clips.shot_data.timeline import NEIGHBOURS, ends_inside
from lrtl.media.spans import spans

MIN_LOST_FRAMES = 8  # of a stretch; a briefer region would not be an object either
MAX_MISMATCH = 0.25  # between the area that the ids lose and the area that has none, as a fraction


def dropped_frames(first: Measures, rows: np.ndarray, edited: Container[int]) -> list[int]:
    """List the frames in which a part of the foreground is left without the id that it had.

    Such a part passes from the ids to the rest of the foreground at once, and later back. A
    reflection or a shadow comes and goes without taking anything from the ids.

    Args:
        first: a shot's measurements before any repair.
        rows: its rows after the repairs. A removed id has nothing to lose.
        edited: the frames that the user has corrected.
    """
    if not len(rows):
        return []
    length = len(first.foreground)
    labelled = np.bincount(rows["frame"], rows["area"], length)
    rest = first.foreground - np.bincount(first.rows["frame"], first.rows["area"], length)
    least = MAX_UNLABELLED * np.median(rows["area"])
    steps = np.diff(rest)
    passes = (abs(steps) >= least) & (abs(steps + np.diff(labelled)) <= MAX_MISMATCH * abs(steps))
    frames = []
    for start, last in spans(np.flatnonzero(rest >= least).tolist()):
        ends = [passes[t] for t in (start - 1, last) if 0 <= t < length - 1]
        if ends and all(ends):
            frames += [t for t in range(start, last + 1) if t not in edited]
    return frames


def lasting(frames: list[int]) -> list[list[int]]:
    """Join nearby frames into stretches [first, last], and drop those that have only a few.

    >>> lasting([3, *range(40, 45), *range(48, 52)])
    [[40, 51]]
    """
    cuts = [n for n, (one, other) in enumerate(pairwise(frames), 1) if other - one > NEIGHBOURS]
    groups = (frames[start:end] for start, end in pairwise([0, *cuts, len(frames)]))
    return [[group[0], group[-1]] for group in groups if len(group) >= MIN_LOST_FRAMES]


def count_restarts(rows: np.ndarray, size: tuple[int, int], length: int) -> int:
    """Count the pairs of one id that ends and one that starts away from the frame's border."""
    inside = ends_inside(rows, size)
    firsts = dict(zip(rows["id"][::-1].tolist(), rows["frame"][::-1].tolist(), strict=True))
    lasts = dict(zip(rows["id"].tolist(), rows["frame"].tolist(), strict=True))
    starts = sum(t > 0 for _, t in inside & firsts.items())
    return min(starts, sum(t < length - 1 for _, t in inside & lasts.items()))
