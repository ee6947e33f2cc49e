"""The geometry of a second look: a crop around an object, and its weight in the whole frame."""

from typing import NamedTuple, Self

import cv2
import numpy as np

MARGIN, MIN_MARGIN = 0.15, 0.03  # on each side: of the object's side, plus of the frame's mean side
OUTLIERS = 0.005  # fraction of the object's pixels that may lie beyond each side of its box
MIN_SIDE = 0.25  # of a crop, relative to the frame's mean side; a smaller one lacks context
FULL_ZOOM = 1.3  # enlargement at which a crop has its full weight; at 1 it has none
FEATHER = 0.08  # fraction of a crop's side over which its weight rises from an edge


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
        first, last = np.quantile(np.argwhere(mask), [OUTLIERS, 1 - OUTLIERS], axis=0)
        mean_side = mask.size**0.5
        sides = (1 + 2 * MARGIN) * (last + 1 - first) + 2 * MIN_MARGIN * mean_side
        sides = np.ceil(sides.clip(MIN_SIDE * mean_side, mask.shape))
        corner = np.rint((first + last + 1 - sides) / 2).clip(0, mask.shape - sides)
        top, left, bottom, right = map(int, (*corner, *(corner + sides)))
        return cls(top, left, bottom, right, mask.shape)

    @property
    def shape(self) -> tuple[int, int]:
        """Its height and width."""
        return self.bottom - self.top, self.right - self.left

    def weight(self, budget: float) -> float:
        """Weigh a look at the crop, from 0 to 1, that has a fraction of the first look's pixels."""
        zoom = np.sqrt(budget * np.prod(self.size) / np.prod(self.shape))
        return float(np.interp(zoom, (1, FULL_ZOOM), (0, 1)))

    def cut(self, frame: np.ndarray) -> np.ndarray:
        """Cut the same part out of a frame (H, W, ...) of any size."""
        scale = np.divide(frame.shape[:2], self.size)
        ends = np.rint(scale * [(self.top, self.left), (self.bottom, self.right)]).astype(int)
        (top, left), (bottom, right) = ends
        return frame[top:bottom, left:right]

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


def _ramp(start: int, end: int, length: int) -> np.ndarray:
    """Rise from 0 to 1 inside a span, except at the edges of the frame."""
    rising = ((np.arange(end - start) + 0.5) / (FEATHER * (end - start))).clip(max=1)
    return np.maximum(rising, start == 0) * np.maximum(rising[::-1], end == length)
