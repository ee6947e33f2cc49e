"""Find the frames that only repeat the picture before them, as slow cameras store them.

A picture is held if nothing changes between two sudden changes. A still scene lacks those changes.
The steps of a small slow object and the ticks of a clock are too slight for them.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

import cv2
import numpy as np

THUMBNAIL, CELL = (135, 240), 4  # px of a thumbnail at least, and of the cells that are compared
USUAL_RATE = 30.0  # frames per second, if a video states none
MAX_SECONDS, BRIEF_SECONDS = 1.5, 0.5  # for which a picture is held after a wide, or any, change
MIN_CHANGE = 10  # grey levels by which a pixel changes
MIN_MOVED_PIXELS = 4  # that have moved by more than a pixel
WIDE = 0.005  # fraction of the pixels, whose change is clear however slow the motion is
MAX_RATIO = 0.35  # of a repeat's change, which compression causes, to that of a new picture
MIN_LEVEL = 3.0  # grey levels by which a cell of any new picture changes
SETTLING_FRAMES = 5  # in which an encoder may still improve a held picture
# After so many holds within so many frames, slight changes count too.
TRUSTED_HOLDS, TRUST_FRAMES = 3, 300


class _Change(NamedTuple):
    level: float  # grey levels in the cell that has changed most
    is_clear: bool = False
    is_wide: bool = False


def mark_repeats[Item](
    items: Iterable[Item], picture_of: Callable[[Item], np.ndarray], rate: float | None
) -> Iterator[tuple[Item, bool]]:
    """Yield each item, up to `MAX_SECONDS` late, and whether it repeats the picture before it.

    Args:
        items: in order of time.
        picture_of: gives an item's frame (H, W, 3) uint8, or a thumbnail of it.
        rate: frames per second.
    """
    finder, previous = _Holds(rate or USUAL_RATE), None
    waiting: deque[Item] = deque()
    for item in items:
        picture = _thumbnail(picture_of(item))
        waiting.append(item)
        for is_repeat in (
            finder.add(_compare(previous, picture)) if previous is not None else [False]
        ):
            yield waiting.popleft(), is_repeat
        previous = picture
    yield from zip(waiting, finder.close(), strict=True)


def describe_repeats(repeats: int, frames: int) -> str:
    """Say how many frames are repeated."""
    return (
        f"{repeats} of {frames} frames are repeated pictures. Motion is measured between the "
        "others, and a repeated frame gets the mask of its original."
    )


class _Holds:
    """Decide on the frames of a video, given the change that leads to each."""

    def __init__(self, rate: float) -> None:
        self.rate, self.count = rate, 0
        self.before: _Change | None = None  # the change to the picture that may be held
        self.held: list[_Change] = []  # the changes after it
        self.ends = deque[int](maxlen=TRUSTED_HOLDS)  # of the last holds between clear changes
        self.longest = 0  # of those holds, in frames

    def add(self, change: _Change) -> list[bool]:
        """Take the next change, and tell which frames are repeats, as far as that is known."""
        self.count += 1
        if self.held and self._is_hold(self.before or change, change):
            decided = [True] * len(self.held)
        else:
            is_slight = not self.before or change.level <= MAX_RATIO * self.before.level
            if is_slight and not change.is_clear and len(self.held) < MAX_SECONDS * self.rate:
                self.held.append(change)
                return []
            decided = [False] * len(self.held)
        self.before, self.held = change, []
        return [*decided, False]

    def close(self) -> list[bool]:
        """Decide on the last frames, after which no change follows."""
        is_usual = self.before and 0 < len(self.held) <= self.longest
        return [bool(is_usual and self._is_hold(self.before, self.before))] * len(self.held)

    def _is_hold(self, before: _Change, after: _Change) -> bool:
        least = min(before.level, after.level)
        if least < MIN_LEVEL or max(one.level for one in self.held) > MAX_RATIO * least:
            return False
        if min((one.level for one in self.held[SETTLING_FRAMES:]), default=0) > MIN_LEVEL:
            return False  # the sensor's noise goes on
        seconds = MAX_SECONDS if before.is_wide and after.is_wide else BRIEF_SECONDS
        if before.is_clear and after.is_clear and len(self.held) < seconds * self.rate:
            self.ends.append(self.count)
            self.longest = max(self.longest, len(self.held))
            return True
        is_trusted = len(self.ends) == TRUSTED_HOLDS and self.count - self.ends[0] < TRUST_FRAMES
        return is_trusted and len(self.held) <= self.longest


def _thumbnail(picture: np.ndarray) -> np.ndarray:
    while picture.shape[0] * picture.shape[1] >= 4 * THUMBNAIL[0] * THUMBNAIL[1]:
        picture = cv2.resize(picture, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_LINEAR)
    return picture


def _compare(earlier: np.ndarray, later: np.ndarray) -> _Change:
    change = cv2.absdiff(earlier, later)
    cells = cv2.blur(change, (CELL, CELL))[::2].max(0)  # a whole row at a time is much faster
    level = float(cells[::2].max())
    if np.count_nonzero(change > MIN_CHANGE) >= WIDE * change.size:
        return _Change(level, True, True)
    if level <= MIN_LEVEL:
        return _Change(level)
    near = np.ones((3, 3), np.uint8)
    above, below = cv2.dilate(earlier, near), cv2.erode(earlier, near)
    beyond = cv2.max(cv2.subtract(later, above), cv2.subtract(below, later))
    return _Change(level, bool(np.count_nonzero(beyond > MIN_CHANGE) >= 3 * MIN_MOVED_PIXELS))
