"""Choose a bounded sample of a call's shots, on which a network is trained."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import repeat
from math import prod
from pathlib import Path
from typing import NamedTuple, Self

import numpy as np

from lrtl.activity.camera import ALIGN_AREA
from lrtl.activity.measure import Activity, stream_activity
from lrtl.activity.placing import place_excerpts
from lrtl.clips.networks import SETTINGS, run_in
from lrtl.datasets.clips import EXCERPT_MARK, Shot, archive_of
from lrtl.masks.pixels import reduce
from lrtl.media.repeats import mark_repeats
from lrtl.media.spans import spread_over
from lrtl.motion.even_excerpts import THUMBNAIL, active_frames, busiest
from lrtl.settings.excerpts import Excerpts
from lrtl.settings.layers import CONFIG, read_yaml
from lrtl.settings.pretrained import FINE_TUNED
from lrtl.settings.user import Config, shipped_config

EXCERPT_FRAMES = 50  # somewhat more than a window of the trajectory loss
FINE_TUNING_FRAMES = 20  # for a network that starts from the bundled one
FRAMES_PER_EXCERPT = 100  # a shot gets one excerpt per this many frames
MAX_PER_SHOT, MAX_EXCERPTS = 8, 40
FIRST_BY_KINDS = [0, 9]  # the release whose measure of motion this one has


class Choice(NamedTuple):
    """How a work folder chooses its excerpts."""

    is_even: bool = False  # see `excerpt_choice` in the config
    keeps_repeats: bool = False
    earlier: Sequence[Shot] = ()  # the excerpts that an earlier release has chosen there

    @classmethod
    def of(cls, work: Path, user_config: Config) -> Self:
        """Follow the user's config, but keep the excerpts of a network from before 0.9.0."""
        config = shipped_config() | user_config
        is_kept = not {"upgrade", "excerpt_choice"} & {*user_config}
        is_even, repeats = config["excerpt_choice"] == "even", config["repeated_frames"]
        return cls(is_even, repeats == "keep", _described(work) if is_kept else ())


def _described(work: Path) -> list[Shot]:
    """Read the excerpts of a work folder's last call, if an earlier measure has chosen them."""
    with suppress(OSError, ValueError, KeyError):
        version = read_yaml(run_in(work, FINE_TUNED) / CONFIG)["version"]
        if [*map(int, version.split("."))] >= FIRST_BY_KINDS:
            return []
        names = read_yaml(work / SETTINGS).get("clips", ())
        return [Shot.open(work / archive_of(name)) for name in names if EXCERPT_MARK in name]
    return []


def choose_excerpts(
    shots: list[Shot], length: int = EXCERPT_FRAMES, choice: Choice | None = None
) -> list[Shot]:
    """Cut at most `MAX_EXCERPTS` excerpts from shots. Of more shots than that, some get none."""
    shots = [shots[index] for index in spread_over(len(shots), MAX_EXCERPTS)]
    counts = np.array([round(shot.length / FRAMES_PER_EXCERPT) for shot in shots])
    counts = counts.clip(1, MAX_PER_SHOT)
    while counts.sum() > MAX_EXCERPTS:
        counts[counts.argmax()] -= 1
    return [
        one
        for shot, n in zip(shots, counts, strict=True)
        for one in _excerpts(shot, int(n), length, choice or Choice())
    ]


def _excerpts(shot: Shot, count: int, length: int, choice: Choice) -> list[Shot]:
    numbers = shot.numbers
    if shot.length <= length:
        return [_cut(shot, numbers[0], numbers[-1])]
    kept = [_cut(shot, one.first, one.last) for one in choice.earlier]
    kept = [
        one
        for one, earlier in zip(kept, choice.earlier, strict=True)
        if one == replace(earlier, clip=shot.clip) and one.length == length
        if shot.first <= one.first and one.last <= shot.last
    ]
    if 0 < len(kept) <= count:
        return kept
    if choice.is_even:
        small = (reduce(picture, prod(THUMBNAIL)) for picture in shot.pictures())
        starts = busiest(active_frames(small), count, length)
    else:
        activity, distinct = _activity(shot, choice.keeps_repeats)
        numbers = [numbers[t] for t in distinct]
        starts = place_excerpts(activity, Excerpts(count, tuple(range(length)))) or [0]
    return [_cut(shot, numbers[start], numbers[start : start + length][-1]) for start in starts]


def _cut(shot: Shot, first: int, last: int) -> Shot:
    damaged = tuple(span for span in shot.damaged if first < span[0] < last)
    name = f"{shot.name}{EXCERPT_MARK}{first}"
    return replace(shot, name=name, first=first, last=last, damaged=damaged)


def _activity(shot: Shot, keeps_repeats: bool) -> tuple[Activity, list[int]]:
    """Measure a shot's distinct pictures, and list their indices in it."""
    distinct: list[int] = []

    def pictures() -> Iterator[tuple[int, np.ndarray]]:
        marked = zip(shot.pictures(), repeat(False))
        if not keeps_repeats:
            small = (reduce(picture, ALIGN_AREA) for picture in shot.pictures())
            marked = mark_repeats(small, lambda picture: picture, shot.rate)
        for t, (picture, is_repeat) in enumerate(marked):
            if not is_repeat:
                distinct.append(t)
                yield t, picture

    return stream_activity(pictures(), shot.rate), distinct
