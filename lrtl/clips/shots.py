"""Cut a clip into shots, each of which shows one scene."""

import logging
import os
from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import chain, islice, pairwise
from pathlib import Path

import cv2
import numpy as np

from lrtl.datasets.clips import Shot
from lrtl.media.bars import Lit
from lrtl.media.decoding import aspect_of, content_of, decode, frame_rate
from lrtl.media.paths import name_of

THUMBNAIL = (16, 9)  # width and height in px of the frames in which cuts are looked for
MIN_SHOT_FRAMES = 8  # a briefer picture, such as a flash, makes no cut
CUT_FACTOR = 2.0  # a cut changes the picture this many times as much as nearby frames do
MIN_CUT_CHANGE = 6.0  # mean difference, of 255

logger = logging.getLogger(__name__)


def find_shots(clip: Path, first: int = 0, end: int | None = None, every: int = 1) -> list[Shot]:
    """Read a clip once and cut it into shots.

    Args:
        clip: a video, an image of several pages, or a folder of frames.
        first: the index of the first frame to use.
        end: the index before which to stop; by default there is none.
        every: use one of this many frames.

    Raises:
        ValueError: a frame cannot be decoded, or there are fewer than two.
    """
    shots = cut_into_shots(islice(decode(clip, logger.info), first, end, every), name_of(clip))
    if (used := sum(shot.length for shot in shots)) < 2:
        asked = f"{first}:{'' if end is None else end}" + (f", one in {every}" if every > 1 else "")
        raise ValueError(f"{clip}: frames in {asked}: {used}, at least two are needed")
    content, aspect, rate = content_of(clip), aspect_of(clip), frame_rate(clip)
    return [
        replace(
            shot,
            clip=os.path.abspath(clip),  # not the target of a link, which may have another name
            content=content,
            first=first + every * shot.first,
            last=first + every * shot.last,
            aspect=aspect,
            rate=rate and rate / every,
            every=every,
        )
        for shot in shots
    ]


def cut_into_shots(frames: Iterable[np.ndarray], name: str) -> list[Shot]:
    """Cut frames (H, W, 3) uint8 into shots that belong to no file, and find their letterbox."""
    if (first := next(frames := iter(frames), None)) is None:
        return []
    (height, width, _), lit = first.shape, Lit()
    bounds = [*pairwise(find_cuts(lit.watch(chain([first], frames))))]
    names = [name] if len(bounds) == 1 else [f"{name}_{n + 1}" for n in range(len(bounds))]
    return [
        Shot(name, "", "", start, stop - 1, height, width, 1.0, None, bars=lit.bars(start, stop))
        for name, (start, stop) in zip(names, bounds, strict=True)
    ]


def find_cuts(frames: Iterable[np.ndarray]) -> list[int]:
    """List the indices at which shots begin among frames (H, W, 3) uint8, and the frame count.

    At a cut the picture changes suddenly, in one step or in two. A flash also changes it twice, but
    back to the same picture.
    """
    small = [cv2.resize(frame, THUMBNAIL, interpolation=cv2.INTER_AREA) for frame in frames]
    changes = [0.0, *(_difference(*pair) for pair in pairwise(small))]

    def is_cut(t: int) -> bool:
        near = range(t - MIN_SHOT_FRAMES + 1, t + MIN_SHOT_FRAMES)
        largest, other, third = sorted(near, key=lambda k: (-changes[k], k))[:3]
        if t != largest or changes[t] <= MIN_CUT_CHANGE:
            return False
        first, last = sorted((t, other))
        usual = changes[third] * (last - first + 1)  # at most, from the one to the other
        after_both = _difference(small[first - 1], small[last])
        return changes[t] > CUT_FACTOR * changes[other] or after_both > CUT_FACTOR * usual

    cuts = filter(is_cut, range(MIN_SHOT_FRAMES, len(small) - MIN_SHOT_FRAMES + 1))
    return [0, *cuts, len(small)]


def _difference(first: np.ndarray, second: np.ndarray) -> float:
    return float(np.abs(second.astype(int) - first).mean())


class ShotReader:
    """Read shots, and decode each clip only once if its shots are asked for in order."""

    def __init__(self) -> None:
        self.clip, self.position = "", 0  # `position` is the index of the next frame
        self.decoded: Iterator[np.ndarray] = iter(())

    def frames(self, shot: Shot) -> Iterator[np.ndarray]:
        """Yield the frames (H, W, 3) uint8 of a shot, with their letterbox.

        Raises:
            ValueError: the clip can no longer be read, or has become shorter.
        """
        if shot.clip != self.clip or shot.first < self.position:
            self.clip, self.position = shot.clip, 0
            self.decoded = decode(Path(shot.clip), logger.debug)
        while self.position <= shot.last:
            if (frame := next(self.decoded, None)) is None:
                raise ValueError(f"{shot.clip} changed while it was read; run the command again")
            self.position += 1
            if self.position - 1 in shot.numbers:
                yield frame
