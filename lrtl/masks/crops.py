"""The geometry of a second look: a crop around an object, and its weight in the whole frame."""

from collections.abc import Iterator
from typing import NamedTuple, Self

import cv2
import numpy as np
from scipy import ndimage

MARGIN, MIN_MARGIN = 0.15, 0.03  # on each side: of the object's side, plus of the frame's mean side
OUTLIERS = 0.005  # fraction of the object's pixels that may lie beyond each side of its box
MIN_SIDE = 0.25  # of a crop, relative to the frame's mean side; a smaller one lacks context
FULL_ZOOM = 1.3  # enlargement at which a crop has its full weight; at 1 it has none
FEATHER = 0.08  # fraction of a crop's side over which its weight rises from an edge
MIN_FOLLOWING_SIDE = 0.1  # in place of `MIN_SIDE`, where motion has already shown the object
MAX_CROPS = 3  # in one frame, which bounds the cost
NEARBY = 0.03  # of the frame's mean side; objects within twice this share a crop
MAX_GAP = 2  # frames by which a crop outlasts its objects
PATH_BLUR = 1.0  # frames, the standard deviation by which a crop's path is smoothed
FITTING = 0.9  # fraction of the frames in which the objects have their full margin


class Crop(NamedTuple):
    """A rectangle in a mask of `size` = (h, w), without its bottom and right ends."""

    top: int
    left: int
    bottom: int
    right: int
    size: tuple[int, ...]

    @classmethod
    def around(cls, mask: np.ndarray) -> Self | None:
        """Choose the crop around a mask (h, w) bool, unless the mask is empty."""
        if not mask.any():
            return None
        centre, extent = _box(mask)
        return cls.centred(centre, _with_margin(extent, mask.shape, MIN_SIDE), mask.shape)

    @classmethod
    def centred(cls, centre: np.ndarray, sides: np.ndarray, size: tuple[int, ...]) -> Self:
        """Place a crop as near to a centre as the frame allows. All three are (y, x)."""
        corner = np.rint(centre - sides / 2).clip(0, size - sides)
        top, left, bottom, right = map(int, (*corner, *(corner + sides)))
        return cls(top, left, bottom, right, size)

    @property
    def shape(self) -> tuple[int, int]:
        """Its height and width."""
        return self.bottom - self.top, self.right - self.left

    def weight(self, budget: float) -> float:
        """Weigh a look at the crop, from 0 to 1, that has a fraction of the first look's pixels."""
        return zoom_weight(budget * np.prod(self.size) / np.prod(self.shape))

    def cut(self, frame: np.ndarray) -> np.ndarray:
        """Cut the same part out of a frame (H, W, ...) of any size."""
        scale = np.divide(frame.shape[:2], self.size)
        ends = np.rint(scale * [(self.top, self.left), (self.bottom, self.right)]).astype(int)
        (top, left), (bottom, right) = ends
        return frame[top:bottom, left:right]

    def sample(self, whole: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
        """Interpolate its part of a coarse map (h', w') of the frame, at a size (m, n)."""
        scale = np.divide(whole.shape, self.size)
        step = scale * self.shape / size
        first = scale * (self.top, self.left) + step / 2 - 0.5
        return ndimage.affine_transform(whole, np.diag(step), first, size, order=1, mode="nearest")

    def blend(self, whole: np.ndarray, close: np.ndarray, weight: float) -> np.ndarray:
        """Mix maps (K, h', w') of the crop into those (K, h, w) of the frame, without a seam."""
        rows = _ramp(self.top, self.bottom, self.size[0])
        columns = _ramp(self.left, self.right, self.size[1])
        blended = whole.copy()
        for part, one in zip(
            blended[:, self.top : self.bottom, self.left : self.right], close, strict=True
        ):
            resized = cv2.resize(one, self.shape[::-1], interpolation=cv2.INTER_AREA)
            part += weight * np.outer(rows, columns) * (resized - part)
        return blended


def zoom_weight(ratio: float) -> float:
    """Weigh a look, from 0 to 1, that has `ratio` times the first look's pixels on an object."""
    return float(np.interp(ratio**0.5, (1, FULL_ZOOM), (0, 1)))


def follow_groups(masks: np.ndarray, size: tuple[int, ...]) -> Iterator[dict[int, Crop]]:
    """Yield crops that follow each group of nearby objects, starting with the largest group.

    Args:
        masks: (F, h, w) bool, of consecutive frames.
        size: (H, W) of the frames, in whose pixels the crops are.

    Yields:
        Crops of one shape, by the indices of consecutive frames.
    """
    reach = 2 * round(NEARBY * masks[0].size ** 0.5) + 1
    groups = ndimage.label(ndimage.maximum_filter(masks, (2 * MAX_GAP + 1, reach, reach)))[0]
    scale = np.divide(size, masks.shape[1:])
    for number in np.argsort(-np.bincount(groups[masks])[1:], kind="stable") + 1:
        spanned = np.flatnonzero((groups == number).any((1, 2)))
        own = masks & (groups == number)
        seen = np.flatnonzero(own.any((1, 2)))
        centres, extents = scale * np.stack([_box(one) for one in own[seen]], 1)
        path = np.stack([np.interp(spanned, seen, along) for along in centres.T], 1)
        path = ndimage.gaussian_filter1d(path, PATH_BLUR, 0, mode="nearest")
        extents += 2 * np.abs(centres - path[seen - spanned[0]])
        sides = _with_margin(np.quantile(extents, FITTING, 0), size, MIN_FOLLOWING_SIDE)
        yield {int(t): Crop.centred(at, sides, size) for t, at in zip(spanned, path, strict=True)}


def _box(mask: np.ndarray) -> np.ndarray:
    """Return the centre and the sides (2, 2) of a box around most of a mask (h, w)."""
    first, last = np.quantile(np.argwhere(mask), [OUTLIERS, 1 - OUTLIERS], axis=0)
    return np.stack([(first + last + 1) / 2, last + 1 - first])


def _with_margin(extent: np.ndarray, size: tuple[int, ...], least: float) -> np.ndarray:
    mean_side = np.prod(size) ** 0.5
    sides = (1 + 2 * MARGIN) * extent + 2 * MIN_MARGIN * mean_side
    return np.ceil(sides.clip(least * mean_side, size))


def _ramp(start: int, end: int, length: int) -> np.ndarray:
    """Rise from 0 to 1 inside a span, except at the edges of the frame."""
    rising = ((np.arange(end - start) + 0.5) / (FEATHER * (end - start))).clip(max=1)
    return np.maximum(rising, start == 0) * np.maximum(rising[::-1], end == length)
