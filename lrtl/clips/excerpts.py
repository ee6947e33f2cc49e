"""Choose a bounded sample of a call's shots, on which a network is trained."""

from dataclasses import replace
from itertools import pairwise

import cv2
import numpy as np

from lrtl.datasets.clips import EXCERPT_MARK, Shot
from lrtl.masks.pixels import reduce
from lrtl.postprocess.window import spread_over

EXCERPT_FRAMES = 50  # somewhat more than a window of the trajectory loss
FINE_TUNING_FRAMES = 20  # for a network that starts from the bundled one
FRAMES_PER_EXCERPT = 100  # a shot gets one excerpt per this many frames
MAX_PER_SHOT, MAX_EXCERPTS = 8, 40
THUMBNAIL_AREA = 90 * 160
MIN_CHANGE, MIN_CHANGED_PIXELS = 16, 8  # grey levels and pixels, from which a thumbnail is active


def choose_excerpts(shots: list[Shot], length: int = EXCERPT_FRAMES) -> list[Shot]:
    """Cut at most `MAX_EXCERPTS` excerpts from shots. Of more shots than that, some get none."""
    shots = [shots[index] for index in spread_over(len(shots), MAX_EXCERPTS)]
    counts = np.array([round(shot.length / FRAMES_PER_EXCERPT) for shot in shots])
    counts = counts.clip(1, MAX_PER_SHOT)
    while counts.sum() > MAX_EXCERPTS:
        counts[counts.argmax()] -= 1
    return [
        one
        for shot, n in zip(shots, counts, strict=True)
        for one in _excerpts(shot, int(n), length)
    ]


def busiest(active: np.ndarray, count: int, length: int = EXCERPT_FRAMES) -> list[int]:
    """Find where to start `count` excerpts, given which of a shot's frames (F,) are active.

    The excerpts are spread evenly over the active frames. One that would hold idle frames moves to
    the nearest place with the most active ones. They do not overlap, so there may be fewer.

    >>> busiest(np.ones(200, bool), 2), busiest(np.arange(900) // 50 == 7, 2)
    ([25, 125], [350])
    """
    held = np.convolve(active, np.ones(min(length, len(active))), "valid")
    frames = np.flatnonzero(active) if active.any() else np.arange(len(active))
    places, starts = np.arange(len(held)), []
    for part in range(count):
        wanted = frames[(2 * part + 1) * len(frames) // (2 * count)] - length // 2
        scores = held - abs(places - wanted) / (2 * length)
        start = int(scores.argmax())
        if not starts or held[start] > 0:
            starts.append(start)
            held[abs(places - start) < length] = -np.inf
    return sorted(starts)


def _excerpts(shot: Shot, count: int, length: int) -> list[Shot]:
    excerpts, numbers = [], shot.numbers
    for start in busiest(_active(shot), count, length) if shot.length > length else [0]:
        first, last = numbers[start], numbers[start : start + length][-1]
        damaged = tuple(span for span in shot.damaged if first < span[0] < last)
        name = f"{shot.name}{EXCERPT_MARK}{first}"
        excerpts.append(replace(shot, name=name, first=first, last=last, damaged=damaged))
    return excerpts


def _active(shot: Shot) -> np.ndarray:
    """Tell which frames (F,) of a shot differ from the previous one."""
    small = (reduce(picture, THUMBNAIL_AREA) for picture in shot.pictures())
    greys = (cv2.cvtColor(one, cv2.COLOR_RGB2GRAY) for one in small)
    changed = [np.count_nonzero(cv2.absdiff(*pair) > MIN_CHANGE) for pair in pairwise(greys)]
    return np.array(changed[:1] + changed) >= MIN_CHANGED_PIXELS
