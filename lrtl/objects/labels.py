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
        sides = rows.start, rows.stop, columns.start, columns.stop
        return cls._of_runs(foreground.shape, sides, codes, lengths)

    @classmethod
    def of_pixels(
        cls, size: tuple[int, ...], rows: np.ndarray, columns: np.ndarray, labels: np.ndarray
    ) -> Self:
        """Pack the tracklet numbers (N,) of the pixels of a foreground, listed row after row."""
        if not len(labels):
            return cls._of_runs(size, (0, 1, 0, 1), np.zeros(1, np.int32), np.ones(1, np.int32))
        top, bottom = int(rows[0]), int(rows[-1]) + 1
        left, right = int(columns.min()), int(columns.max()) + 1
        places = (rows - top) * (right - left) + columns - left
        is_start = np.ones(len(labels) + 1, bool)
        is_start[1:-1] = (places[1:] > places[:-1] + 1) | (labels[1:] != labels[:-1])
        bounds = np.flatnonzero(is_start)
        # Runs of background, which may be empty, alternate with those of foreground.
        codes = np.zeros(2 * len(bounds) - 1, np.int32)
        codes[1::2] = labels[bounds[:-1]] + 1
        edges = np.zeros(2 * len(bounds), np.int32)
        edges[1:-1:2] = places[bounds[:-1]]
        edges[2::2] = places[bounds[1:] - 1] + 1
        edges[-1] = (bottom - top) * (right - left)
        return cls._of_runs(size, (top, bottom, left, right), codes, np.diff(edges))

    @classmethod
    def _of_runs(
        cls,
        size: tuple[int, ...],
        box: tuple[int, int, int, int],
        codes: np.ndarray,
        lengths: np.ndarray,
    ) -> Self:
        present = np.unique(codes[codes > 0])
        runs = np.array([present.searchsorted(codes, "right"), lengths], np.int32)
        packed = np.frombuffer(zlib.compress(runs.tobytes(), zlib.Z_BEST_SPEED), np.uint8)
        return cls((size[0], size[1]), box, packed, present - 1)

    def areas(self) -> np.ndarray:
        """Count the pixels of each of the `tracklets`."""
        return np.bincount(*self._unpacked_runs(), minlength=1)[1:].astype(int)

    def unpack(self, ids: np.ndarray | None = None) -> np.ndarray:
        """Return the tracklet numbers (H, W) int32, or the entries of `ids` at those numbers."""
        return self._paint(self.tracklets.astype(np.int32) if ids is None else ids[self.tracklets])

    def foreground(self) -> np.ndarray:
        """Return the foreground (H, W) bool."""
        return self._paint(np.ones(len(self.tracklets), bool))

    def _unpacked_runs(self) -> np.ndarray:
        return np.frombuffer(zlib.decompress(self.runs.data), np.int32).reshape(2, -1)

    def _paint(self, values: np.ndarray) -> np.ndarray:
        image, (top, bottom, left, right) = np.zeros(self.size, values.dtype), self.box
        codes, lengths = self._unpacked_runs()
        pixels = np.insert(values, 0, 0)[codes].repeat(lengths)
        image[top:bottom, left:right] = pixels.reshape(bottom - top, -1)
        return image
