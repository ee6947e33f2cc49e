"""Choose a bounded sample of a call's shots, on which a network is trained."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import islice

import numpy as np

from lrtl.activity.measure import Activity, measure_activity
from lrtl.activity.placing import place_excerpts
from lrtl.datasets.clips import EXCERPT_MARK, Shot
from lrtl.postprocess.window import spread_over
from lrtl.settings.excerpts import Excerpts

EXCERPT_FRAMES = 50  # somewhat more than a window of the trajectory loss
FINE_TUNING_FRAMES = 20  # for a network that starts from the bundled one
FRAMES_PER_EXCERPT = 100  # a shot gets one excerpt per this many frames
MAX_PER_SHOT, MAX_EXCERPTS = 8, 40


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


def _excerpts(shot: Shot, count: int, length: int) -> list[Shot]:
    excerpts, numbers = [], shot.numbers
    shape = Excerpts(count, tuple(range(length)))
    for start in place_excerpts(_activity(shot), shape) if shot.length > length else [0]:
        first, last = numbers[start], numbers[start : start + length][-1]
        damaged = tuple(span for span in shot.damaged if first < span[0] < last)
        name = f"{shot.name}{EXCERPT_MARK}{first}"
        excerpts.append(replace(shot, name=name, first=first, last=last, damaged=damaged))
    return excerpts


def _activity(shot: Shot) -> Activity:
    def read(indices: range) -> Iterator[np.ndarray]:
        return islice(shot.pictures(), 0, None, indices.step)

    return measure_activity(read, shot.length, shot.rate, [])
