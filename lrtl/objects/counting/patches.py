"""Store the foreground of a frame with its contrast and colours, in a few kilobytes."""

from typing import NamedTuple, Self

import cv2
import numpy as np

from lrtl.masks.pixels import difference, disc, extend, label
from lrtl.masks.regions import bounding_box

# The fractions of a region's contrast at which bodies may be cut out of it.
LEVELS = np.array([0, 0.2, 0.35, 0.5, 0.65], np.float32)
# Pixels around the foreground that show the floor. More blur the floor's own pattern into it.
MARGIN = 8
# Cells in which the floor is continued behind the foreground. More follow a finer pattern.
FLOOR_CELLS = 5000
# Colours that are stored for a frame; beyond that, neighbouring pixels share one.
MAX_COLOURS = 2500


class Pixels(NamedTuple):
    """The N pixels of a foreground."""

    points: np.ndarray  # (N,)
    regions: np.ndarray  # (N,) from 1
    blobs: np.ndarray  # (N,) from 1, and 0 outside the bodies


class Patch(NamedTuple):
    """The foreground of a frame."""

    size: tuple[int, ...]  # of the frame
    corner: tuple[int, int]  # the top left pixel (y, x) of a box around the foreground
    levels: np.ndarray  # a PNG of that box: the number of `LEVELS` that each pixel reaches
    contrasts: np.ndarray  # (R + 1,) of each region with its surroundings, in grey levels
    colours: np.ndarray  # (n, 3) uint8

    @classmethod
    def of(cls, foreground: np.ndarray, frame: np.ndarray | None) -> Self:
        """Describe a mask (H, W) bool of a frame (H, W, 3) uint8."""
        tight = bounding_box(foreground)
        box = tuple(slice(max(side.start - MARGIN, 0), side.stop + MARGIN) for side in tight)
        mask = np.ascontiguousarray(foreground[box])
        picture = np.dstack([255 * mask.view(np.uint8)] * 3) if frame is None else frame[box]
        pixels = np.flatnonzero(mask)
        count, regions = label(mask)
        regions = regions.take(pixels)
        contrast = _contrast(picture, mask).take(pixels) + 1.0
        # Weighting by the square lets a body's contrast count, and not that of its shadow.
        weights = np.bincount(regions, contrast**2, count)
        contrasts = np.bincount(regions, contrast**3, count) / weights.clip(1)
        levels = np.zeros(mask.shape, np.uint8)
        levels.put(pixels, LEVELS.searchsorted(contrast / contrasts[regions]))
        coloured = pixels[:: _colour_step(len(pixels))]
        return cls(
            size=foreground.shape,
            corner=(box[0].start, box[1].start),
            levels=cv2.imencode(".png", levels)[1],
            contrasts=contrasts,
            colours=picture[np.divmod(coloured, mask.shape[1])],
        )

    def pixels(self, level: int) -> Pixels:
        """List the pixels of the foreground, with their blobs at one of the `LEVELS`."""
        levels = np.asarray(cv2.imdecode(self.levels, cv2.IMREAD_UNCHANGED))
        mask = levels > 0
        pixels = np.flatnonzero(mask)
        y, x = np.divmod(pixels.astype(np.int32), np.int32(mask.shape[1]))
        points = np.empty(len(pixels), np.complex64)
        points.real = x + self.corner[1]
        points.imag = y + self.corner[0]
        regions = label(mask)[1].take(pixels)
        blobs = label(levels > level)[1].take(pixels) if level else regions
        return Pixels(points, regions, blobs)

    def colours_at(self, indices: np.ndarray, count: int) -> np.ndarray:
        """Look up the colours (..., 3) float32 at indices into the `count` pixels."""
        return self.colours.take(indices // _colour_step(count), 0).astype(np.float32)


def _colour_step(pixels: int) -> int:
    return 1 + pixels // MAX_COLOURS


def _contrast(picture: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """Measure how far (h, w) a picture differs from its floor, continued behind a mask."""
    step = 1 + int((mask.size / FLOOR_CELLS) ** 0.5)
    is_floor = cv2.dilate(mask.view(np.uint8), disc(1))[::step, ::step] == 0
    floor = extend(picture[::step, ::step].astype(np.float32), is_floor.astype(np.float32))
    floor = cv2.resize(cv2.convertScaleAbs(floor), mask.shape[::-1])
    return cv2.blur(difference(picture, floor), (3, 3))
