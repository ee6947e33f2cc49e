"""Find the cuts of a clip while its frames pass."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import pairwise, product

import cv2
import numpy as np

COARSE, FINE = (16, 9), (48, 27)  # width and height in px at which changes and layouts are compared
MIN_SHOT_FRAMES = 8  # a briefer picture, such as a flash, makes no cut
CUT_FACTOR = 2.0  # a cut changes the picture this many times as much as nearby frames do
MIN_CUT_CHANGE = 6.0  # mean difference, of 255
MIN_CORRELATION = 0.7  # of the details of two pictures with one layout
MIN_CHROMA = 3.0  # mean spread of the channels, of 255; infrared pictures have less
MATCHED, BLOCK, MAX_SHIFT = (128, 72), 16, 32  # px: the pictures, their blocks, and a block's move
MIN_MATCHED_PIXELS = 96 * 54  # in a smaller picture, blocks also match those of another scene
MIN_BLOCK_CORRELATION = 0.5  # of the details of a block that is found again
STATIC_LEAD = 0.2  # by which another place must correlate better than the block's own
MAX_SHEAR = 3  # px between the moves of two adjacent blocks that confirm each other
MIN_CONFIRMED = 0.25  # fraction of the blocks, in two pictures of one scene
STATIC_WEIGHT = 0.4  # in that fraction, of a block that has not moved


def mark_cuts[Item](
    items: Iterable[Item], picture_of: Callable[[Item], np.ndarray]
) -> Iterator[tuple[Item, bool]]:
    """Yield each item, a few frames late, and whether a new shot begins with its picture.

    At a cut the picture changes suddenly, in one step or in two. A flash also changes it twice, but
    back to the same picture. A change of exposure, or to or from infrared, keeps the layout. A bump
    of the camera or a few dropped frames only move the parts of the picture.
    """
    waiting: deque[Item] = deque()
    fine: deque[np.ndarray] = deque(maxlen=2 * MIN_SHOT_FRAMES)
    coarse: deque[np.ndarray] = deque(maxlen=2 * MIN_SHOT_FRAMES)
    pictures: deque[np.ndarray] = deque(maxlen=2 * MIN_SHOT_FRAMES)
    for item in items:
        waiting.append(item)
        pictures.append(picture_of(item))
        fine.append(cv2.resize(pictures[-1], FINE, interpolation=cv2.INTER_AREA))
        coarse.append(cv2.resize(fine[-1], COARSE, interpolation=cv2.INTER_AREA))
        if len(waiting) == MIN_SHOT_FRAMES:
            is_cut = len(coarse) == coarse.maxlen and _jumps(coarse)
            is_cut = is_cut and not _is_same_view(fine[MIN_SHOT_FRAMES - 1], fine[MIN_SHOT_FRAMES])
            yield waiting.popleft(), is_cut and not _scene_continues(pictures)
    yield from ((item, False) for item in waiting)


def find_cuts(read: Callable[[int], np.ndarray], count: int) -> list[int]:
    """List the cuts of `mark_cuts`, but read all frames only where the picture changes."""
    probed = [*range(0, count - 1, MIN_SHOT_FRAMES), count - 1]
    coarse = (cv2.resize(read(t), COARSE, interpolation=cv2.INTER_AREA) for t in probed)
    is_read = np.zeros(count + 2, bool)  # with a frame before the first and one after the last
    for (first, last), pair in zip(pairwise(probed), pairwise(coarse), strict=True):
        if _difference(*pair) > MIN_CUT_CHANGE / 2:
            is_read[1:-1][max(first - MIN_SHOT_FRAMES, 0) : last + MIN_SHOT_FRAMES] = True
    spans = np.flatnonzero(np.diff(is_read)).reshape(-1, 2).tolist()
    return [t for span in spans for t, is_cut in mark_cuts(range(*span), read) if is_cut]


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
    """Tell whether two pictures have the same details in the same places."""
    one, other = _details(before, after)
    if _is_grey(before) == _is_grey(after):
        return _correlates(one, other)
    # In infrared light, a dark wall may look pale. Its edges stay where they were.
    return _correlates(one, other) or _correlates(*(abs(d) - abs(d).mean() for d in (one, other)))


def _correlates(one: np.ndarray, other: np.ndarray) -> bool:
    return bool(np.vdot(one, other) > MIN_CORRELATION * np.linalg.norm(one) * np.linalg.norm(other))


def _is_grey(picture: np.ndarray) -> bool:
    return bool(np.ptp(picture, axis=2).mean() < MIN_CHROMA)


def _scene_continues(pictures: Sequence[np.ndarray]) -> bool:
    """Tell whether the two halves of some frames show one scene.

    A frame beside the change may be blurred, lit by a flash, or a blend of two scenes. So no single
    pair with such a frame decides.
    """
    t = len(pictures) // 2

    def match(first: int, second: int) -> bool:
        return _is_same_scene(pictures[t + first], pictures[t + second])

    across = (-2, 1), (-2, 3), (-4, 1), (-2, t - 1), (-t, 1)
    return (match(-2, 0) and match(-1, 1)) or any(match(*pair) for pair in across)


def _is_same_scene(before: np.ndarray, after: np.ndarray) -> bool:
    """Tell whether many blocks of a picture are in another, and have moved as their neighbours."""
    if before.shape[0] * before.shape[1] < MIN_MATCHED_PIXELS:
        return False
    small = (cv2.resize(one, MATCHED, interpolation=cv2.INTER_AREA) for one in (before, after))
    one, other = _details(*small)
    tops, lefts = (range(side % BLOCK // 2, side - BLOCK + 1, BLOCK) for side in one.shape[:2])
    moves = np.full((len(tops), len(lefts), 2), np.nan)
    for (row, top), (column, left) in product(enumerate(tops), enumerate(lefts)):
        block = one[top : top + BLOCK, left : left + BLOCK]
        if min(block.std(0).mean(), block.std(1).mean()) < 0.3:  # plain, or a letterbox's edge
            continue
        y, x = max(top - MAX_SHIFT, 0), max(left - MAX_SHIFT, 0)
        window = other[y : top + BLOCK + MAX_SHIFT, x : left + BLOCK + MAX_SHIFT]
        scores = cv2.matchTemplate(window, block, cv2.TM_CCORR_NORMED)
        scores[top - y, left - x] += STATIC_LEAD  # or a block would slide along a letterbox's edge
        place = cv2.minMaxLoc(scores)[3]
        scores[top - y, left - x] -= STATIC_LEAD
        if scores[place[::-1]] > MIN_BLOCK_CORRELATION:
            moves[row, column] = x + place[0] - left, y + place[1] - top
    padded = np.pad(moves, ((1, 1), (1, 1), (0, 0)), constant_values=np.nan)
    neighbours = np.stack(
        [padded[:-2, 1:-1], padded[2:, 1:-1], padded[1:-1, :-2], padded[1:-1, 2:]]
    )
    confirmed = (np.abs(neighbours - moves).max(3) <= MAX_SHEAR).any(0)
    # Captions and logos outlast a cut without moving, so such blocks count for less.
    weights = np.where(moves.any(2), 1, STATIC_WEIGHT)
    return bool(np.mean(confirmed * weights) >= MIN_CONFIRMED)


def _details(*pair: np.ndarray) -> list[np.ndarray]:
    """Filter two pictures for their details, in each colour unless one is grey."""
    pictures = [picture.astype(np.float32) for picture in pair]
    if any(map(_is_grey, pictures)):
        pictures = [picture.mean(2) for picture in pictures]
    details = (picture - cv2.blur(picture, (5, 5)) for picture in pictures)
    # The root keeps a few strong edges, as of a letterbox or a logo, from deciding.
    return [np.sign(one) * np.sqrt(np.abs(one)) for one in details]


def _difference(first: np.ndarray, second: np.ndarray) -> float:
    return float(cv2.absdiff(first, second).mean())
