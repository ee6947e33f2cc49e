"""Find the cuts of a clip while its frames pass."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import pairwise
from typing import TypeVar

import cv2
import numpy as np

Item = TypeVar("Item")

COARSE, FINE = (16, 9), (48, 27)  # width and height in px at which changes and layouts are compared
MIN_SHOT_FRAMES = 8  # a briefer picture, such as a flash, makes no cut
CUT_FACTOR = 2.0  # a cut changes the picture this many times as much as nearby frames do
MIN_CUT_CHANGE = 6.0  # mean difference, of 255
MIN_CORRELATION = 0.7  # of the details of two pictures with one layout
MIN_CHROMA = 3.0  # mean spread of the channels, of 255; infrared pictures have less


def mark_cuts(
    items: Iterable[Item], picture_of: Callable[[Item], np.ndarray]
) -> Iterator[tuple[Item, bool]]:
    """Yield each item, a few frames late, and whether a new shot begins with its picture.

    At a cut the picture changes suddenly, in one step or in two. A flash also changes it twice, but
    back to the same picture. A change of exposure, or to or from infrared, keeps the layout.
    """
    waiting: deque[Item] = deque()
    fine: deque[np.ndarray] = deque(maxlen=2 * MIN_SHOT_FRAMES)
    coarse: deque[np.ndarray] = deque(maxlen=2 * MIN_SHOT_FRAMES)
    for item in items:
        waiting.append(item)
        fine.append(cv2.resize(picture_of(item), FINE, interpolation=cv2.INTER_AREA))
        coarse.append(cv2.resize(fine[-1], COARSE, interpolation=cv2.INTER_AREA))
        if len(waiting) == MIN_SHOT_FRAMES:
            is_cut = len(coarse) == coarse.maxlen and _jumps(coarse)
            is_cut = is_cut and not _is_same_view(fine[MIN_SHOT_FRAMES - 1], fine[MIN_SHOT_FRAMES])
            yield waiting.popleft(), is_cut
    yield from ((item, False) for item in waiting)


def _jumps(small: Sequence[np.ndarray]) -> bool:
    """Tell whether the picture changes suddenly between the two halves of some frames."""
    t = len(small) // 2
    if _difference(small[t - 1], small[t]) <= MIN_CUT_CHANGE:
        return False
    changes = [0.0, *(_difference(*pair) for pair in pairwise(small))]
    largest, other, third = sorted(range(1, len(small)), key=lambda k: (-changes[k], k))[:3]
    first, last = sorted((t, other))
    usual = changes[third] * (last - first + 1)  # at most, from the one to the other
    after_both = _difference(small[first - 1], small[last])
    is_sudden = changes[t] > CUT_FACTOR * changes[other] or after_both > CUT_FACTOR * usual
    return t == largest and is_sudden


def _is_same_view(before: np.ndarray, after: np.ndarray) -> bool:
    """Tell whether two pictures have the same details, in each colour unless one is grey."""
    pictures = [picture.astype(np.float32) for picture in (before, after)]
    if min(np.ptp(picture, axis=2).mean() for picture in pictures) < MIN_CHROMA:
        pictures = [picture.mean(2) for picture in pictures]
    one, other = (picture - cv2.blur(picture, (5, 5)) for picture in pictures)
    # The root keeps a few strong edges, as of a letterbox or a logo, from deciding.
    one, other = (np.sign(details) * np.sqrt(np.abs(details)) for details in (one, other))
    return bool(np.vdot(one, other) > MIN_CORRELATION * np.linalg.norm(one) * np.linalg.norm(other))


def _difference(first: np.ndarray, second: np.ndarray) -> float:
    return float(cv2.absdiff(first, second).mean())
