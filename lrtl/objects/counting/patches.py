"""Store the foreground of a frame with its contrast and colours, in a few kilobytes."""

import zlib
from typing import NamedTuple, Self

import cv2
import numpy as np

from lrtl.masks.pixels import difference, disc, extend, label
from lrtl.media.spans import spans

# The fractions of a region's contrast at which bodies may be cut out of it.
LEVELS = np.array([0, 0.2, 0.35, 0.5, 0.65], np.float32)
# Pixels around the foreground that show the floor. More let the floor further off count.
MARGIN = 8
# The most cells in which the floor is continued behind the foreground, and their least side.
# More and smaller cells follow a finer pattern, in more time.
FLOOR_CELLS, MIN_CELL = 5000, 3
# Colours that are stored for a frame; beyond that, neighbouring pixels share one.
MAX_COLOURS = 2500


class Canvas(NamedTuple):
    """A small image that holds the N pixels of a foreground, without its empty rows and columns."""

    size: tuple[int, int]
    places: np.ndarray  # (N,) flat indices

    def draw(self, chosen: np.ndarray) -> np.ndarray:
        """Draw a mask (h, w) bool of some pixels (N,) bool."""
        mask = np.zeros(self.size, bool)
        mask.ravel()[self.places] = chosen
        return mask

    def label(self, chosen: np.ndarray) -> np.ndarray:
        """Number (N,) the connected sets of some pixels from 1, and the others 0."""
        return label(self.draw(chosen))[1].take(self.places)

    def thick(self, chosen: np.ndarray, radius: int) -> np.ndarray:
        """Keep those of some pixels (N,) that lie in a disc of such pixels."""
        opened = cv2.morphologyEx(self.draw(chosen).view(np.uint8), cv2.MORPH_OPEN, disc(radius))
        return opened.take(self.places) > 0


class Pixels(NamedTuple):
    """The N pixels of a foreground, row after row."""

    rows: np.ndarray
    columns: np.ndarray
    regions: np.ndarray  # from 1
    levels: np.ndarray  # the number of `LEVELS` that each reaches

    def points(self, indices: np.ndarray) -> np.ndarray:
        """Give the positions of some."""
        points = np.empty(indices.shape, np.complex64)
        points.real = self.columns[indices]
        points.imag = self.rows[indices]
        return points

    def canvas(self) -> Canvas:
        """Move the pixels together, so that those that touch still do, and no others."""
        rows, height = _squeezed(self.rows)
        columns, width = _squeezed(self.columns)
        return Canvas((height, width), rows * width + columns)


class Patch(NamedTuple):
    """The foreground of a frame, with its R regions."""

    size: tuple[int, ...]  # of the frame
    runs: np.ndarray  # compressed (4, n) int32: the row, first column, length and region of each
    levels: np.ndarray  # compressed (N,) uint8
    contrasts: np.ndarray  # (R + 1,) of each region with its floor, in grey levels
    floors: np.ndarray  # (R + 1, 3) uint8, the colour of that floor
    colours: np.ndarray  # (n, 3) uint8

    @classmethod
    def of(cls, foreground: np.ndarray, frame: np.ndarray | None) -> Self:
        """Describe a mask (H, W) bool of a frame (H, W, 3) uint8."""
        rows = _near_foreground(foreground.max(1))
        columns = _near_foreground(foreground.max(0))
        mask = _gather(foreground.view(np.uint8), rows, columns).view(bool)
        if frame is None:
            picture = np.dstack([255 * mask.view(np.uint8)] * 3)
        else:
            picture = _gather(frame, rows, columns)
        pixels = np.flatnonzero(mask)
        count, regions = label(mask)
        regions = regions.take(pixels)
        floor = _floor(picture, mask)
        contrast = cv2.blur(difference(picture, floor), (3, 3)).take(pixels) + 1.0
        # Weighting by the square lets a body's contrast count, and not that of its shadow.
        squares = contrast * contrast
        weights = np.bincount(regions, squares, count)
        contrasts = np.bincount(regions, squares * contrast, count) / weights.clip(1)
        levels = LEVELS.searchsorted(contrast / contrasts[regions]).astype(np.uint8)

        is_start = mask.copy()
        is_start[:, 1:] &= ~mask[:, :-1]
        starts = np.flatnonzero(is_start.take(pixels))
        y, x = np.divmod(pixels[starts], mask.shape[1])
        lengths = np.diff(starts, append=len(pixels))
        owners = regions[starts]
        floors = np.zeros((count, 3))
        np.add.at(floors, owners, floor[y, x])
        floors /= np.bincount(owners, None, count).clip(1)[:, None]
        return cls(
            size=foreground.shape,
            runs=compress(np.array([rows[y], columns[x], lengths, owners], np.int32)),
            levels=compress(levels),
            contrasts=contrasts,
            floors=floors.round().astype(np.uint8),
            colours=picture.reshape(-1, 3).take(pixels[:: _colour_step(len(pixels))], 0),
        )

    def pixels(self) -> Pixels:
        """List the pixels of the foreground."""
        rows, firsts, lengths, regions = decompress(self.runs, np.int32).reshape(4, -1)
        levels = decompress(self.levels, np.uint8)
        before = lengths.cumsum() - lengths
        columns = (firsts - before).repeat(lengths) + np.arange(len(levels))
        return Pixels(rows.repeat(lengths), columns, regions.repeat(lengths), levels)

    def colours_at(self, indices: np.ndarray, count: int) -> np.ndarray:
        """Look up the colours (..., 3) float32 at indices into the `count` pixels."""
        return self.colours.take(indices // _colour_step(count), 0).astype(np.float32)


def compress(values: np.ndarray) -> np.ndarray:
    """Compress an array into bytes (n,) uint8, which a journal can hold."""
    return np.frombuffer(zlib.compress(values.tobytes(), zlib.Z_BEST_SPEED), np.uint8)


def decompress(packed: np.ndarray, dtype: type) -> np.ndarray:
    """Read a result of `compress` as a flat array."""
    return np.frombuffer(zlib.decompress(packed.data), dtype)


def _colour_step(pixels: int) -> int:
    return 1 + pixels // MAX_COLOURS


def _squeezed(coordinates: np.ndarray) -> tuple[np.ndarray, int]:
    """Reduce each gap between coordinates (N,) to 1, and also return the range of the result."""
    is_kept = np.bincount(coordinates, minlength=1) > 0
    is_kept[1:] |= is_kept[:-1]
    ranks = is_kept.cumsum()
    return ranks[coordinates], int(ranks[-1]) + 2


def _near_foreground(has_foreground: np.ndarray) -> np.ndarray:
    """List the rows or columns within `MARGIN` of some (n,) bool, or else the first."""
    is_near = np.convolve(has_foreground, np.ones(2 * MARGIN + 1))[MARGIN:-MARGIN]
    return np.flatnonzero(is_near) if is_near.any() else np.zeros(1, int)


def _gather(image: np.ndarray, rows: np.ndarray, columns: np.ndarray) -> np.ndarray:
    """Select rows and columns of an image. Copying whole spans is many times faster."""
    parts = [image[rows, first : last + 1] for first, last in spans(columns.tolist())]
    return np.concatenate(parts, 1)


def _floor(picture: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """Continue a picture (h, w, 3) smoothly behind a mask."""
    step = max(1 + int((mask.size / FLOOR_CELLS) ** 0.5), MIN_CELL)
    is_floor = cv2.dilate(mask.view(np.uint8), disc(1))[::step, ::step] == 0
    floor = extend(picture[::step, ::step].astype(np.float32), is_floor.astype(np.float32))
    return cv2.resize(cv2.convertScaleAbs(floor), mask.shape[::-1])
