"""The foreground of a frame and the tracklet of each of its pixels, in a few hundred bytes."""

import zlib
from typing import NamedTuple, Self

import numpy as np

from lrtl.masks.regions import bounding_box, runs_of

OBJECTS_FILE = "objects.json"  # beside the PNGs of objects


class Labels(NamedTuple):
    """The runs of equal pixels in the box around the foreground.

    >>> packed = Labels.pack(np.array([[0, 70000, 0]]), np.array([[False, True, True]]))
    >>> packed.unpack().tolist(), packed.foreground().tolist()
    ([[0, 70000, 0]], [[False, True, True]])
    """

    size: tuple[int, int]  # of the frame
    box: tuple[int, int, int, int]  # top, bottom, left and right
    runs: np.ndarray  # compressed (2, n) int32: indices into `tracklets` plus 1, and lengths
    tracklets: np.ndarray  # their numbers; 0 stands for foreground without one

    @classmethod
    def pack(cls, labels: np.ndarray, foreground: np.ndarray) -> Self:
        """Pack tracklet numbers (H, W), which are 0 outside a foreground (H, W) bool."""
        rows, columns = box = bounding_box(foreground)
        codes, lengths = runs_of(np.add(labels[box], foreground[box], dtype=np.int32))
        present = np.unique(codes[codes > 0])
        runs = np.array([present.searchsorted(codes, "right"), lengths], np.int32)
        packed = np.frombuffer(zlib.compress(runs.tobytes(), zlib.Z_BEST_SPEED), np.uint8)
        sides = rows.start, rows.stop, columns.start, columns.stop
        return cls(foreground.shape[:2], sides, packed, present - 1)

    def unpack(self, ids: np.ndarray | None = None) -> np.ndarray:
        """Return the tracklet numbers (H, W) int32, or the entries of `ids` at those numbers."""
        return self._paint(self.tracklets.astype(np.int32) if ids is None else ids[self.tracklets])

    def foreground(self) -> np.ndarray:
        """Return the foreground (H, W) bool."""
        return self._paint(np.ones(len(self.tracklets), bool))

    def _paint(self, values: np.ndarray) -> np.ndarray:
        image, (top, bottom, left, right) = np.zeros(self.size, values.dtype), self.box
        codes, lengths = np.frombuffer(zlib.decompress(self.runs.data), np.int32).reshape(2, -1)
        pixels = np.insert(values, 0, 0)[codes].repeat(lengths)
        image[top:bottom, left:right] = pixels.reshape(bottom - top, -1)
        return image
