"""The foreground of a frame and the tracklet of each of its pixels, in a few hundred bytes."""

from typing import NamedTuple, Self

import cv2
import numpy as np

from lrtl.masks.regions import bounding_box


class Labels(NamedTuple):
    """A PNG of the box around the foreground, whose values are indices into `tracklets`, plus 1.

    >>> packed = Labels.pack(np.array([[0, 70000, 0]]), np.array([[False, True, True]]))
    >>> packed.unpack().tolist(), packed.foreground().tolist()
    ([[0, 70000, 0]], [[False, True, True]])
    """

    size: tuple[int, int]  # of the frame
    corner: tuple[int, int]  # top and left of the box
    png: np.ndarray
    tracklets: np.ndarray  # their numbers; 0 stands for foreground without one

    @classmethod
    def pack(cls, labels: np.ndarray, foreground: np.ndarray) -> Self:
        """Pack tracklet numbers (H, W), which are 0 outside a foreground (H, W) bool."""
        box = bounding_box(foreground)
        inside = foreground[box]
        numbers = labels[box][inside]
        starts = np.flatnonzero(np.append(len(numbers) > 0, numbers[1:] != numbers[:-1]))  # of runs
        tracklets, runs = np.unique(numbers[starts], return_inverse=True)
        codes = np.zeros(inside.shape, np.uint8 if len(tracklets) < 256 else np.uint16)
        codes[inside] = (runs + 1).astype(codes.dtype).repeat(np.diff(starts, append=len(numbers)))
        corner = box[0].start, box[1].start
        return cls(foreground.shape[:2], corner, cv2.imencode(".png", codes)[1], tracklets)

    def unpack(self, ids: np.ndarray | None = None) -> np.ndarray:
        """Return the tracklet numbers (H, W) int32, or the entries of `ids` at those numbers."""
        return self._paint(self.tracklets.astype(np.int32) if ids is None else ids[self.tracklets])

    def foreground(self) -> np.ndarray:
        """Return the foreground (H, W) bool."""
        return self._paint(np.ones(len(self.tracklets), bool))

    def _paint(self, values: np.ndarray) -> np.ndarray:
        image, (top, left) = np.zeros(self.size, values.dtype), self.corner
        codes = np.asarray(cv2.imdecode(self.png, cv2.IMREAD_UNCHANGED))
        box = np.s_[top : top + codes.shape[0], left : left + codes.shape[1]]
        image[box] = look_up(np.insert(values, 0, 0), codes)
        return image


def look_up(table: np.ndarray, codes: np.ndarray) -> np.ndarray:
    """Compute `table[codes]` for an image of codes; several times faster for a short table."""
    if len(table) > 256 or table.dtype not in (bool, np.uint8, np.uint16, np.int32):
        return table.take(codes)
    padded = np.zeros(256, np.uint8 if table.dtype == bool else table.dtype)
    padded[: len(table)] = table
    return cv2.LUT(codes.astype(np.uint8, copy=False), padded).view(table.dtype)
