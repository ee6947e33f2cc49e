"""Find the bodies in a foreground: blobs without legs and shadows, and mostly of one size."""

from collections.abc import Sequence
from typing import NamedTuple, Self

import cv2
import numpy as np

from lrtl.masks.pixels import difference, disc, extend, label
from lrtl.masks.regions import bounding_box, min_area

LEVELS = np.array([0, 0.2, 0.35, 0.5, 0.65], np.float32)  # fractions of a region's contrast
SCENE_CELLS = 5000  # at which the surroundings are continued behind the foreground
MAX_COLOURS = 2500  # stored for a frame; beyond that, neighbouring pixels share one
SAMPLES = 48  # points that stand for a blob
SIZE_SPREAD = 0.25  # of the logarithm of one individual's area
TIGHT = 0.03  # preference for each higher level, whose blobs touch less often; people would break
MIN_PIECE = 1 / 6  # of an individual, for a body that is not the largest in its region
SLOPES = np.arange(0, 2.6, 0.25)  # growth of that logarithm from the far rows to the near ones


class Patch(NamedTuple):
    """The foreground of a frame with its contrast and colours, in a few kilobytes."""

    size: tuple[int, ...]  # of the frame
    corner: tuple[int, int]  # the top left pixel (y, x) of a box around the foreground
    levels: np.ndarray  # a PNG of that box: the number of `LEVELS` that each pixel reaches
    contrasts: np.ndarray  # (R + 1,) of each region with its surroundings, in grey levels
    colours: np.ndarray  # (n, 3) uint8

    @classmethod
    def of(cls, foreground: np.ndarray, frame: np.ndarray | None) -> Self:
        """Describe a mask (H, W) bool of a frame (H, W, 3) uint8."""
        box = tuple(slice(max(s.start - 8, 0), s.stop + 8) for s in bounding_box(foreground))
        mask = np.ascontiguousarray(foreground[box])
        picture = np.dstack([255 * mask.view(np.uint8)] * 3) if frame is None else frame[box]
        pixels, (count, regions) = np.flatnonzero(mask), label(mask)
        regions, contrast = regions.take(pixels), _contrast(picture, mask).take(pixels) + 1.0
        cubes, squares = (np.bincount(regions, contrast**power, count) for power in (3, 2))
        high = cubes / squares.clip(1)
        levels = np.zeros(mask.shape, np.uint8)
        levels.put(pixels, LEVELS.searchsorted(contrast / high[regions]))
        colours = picture[np.divmod(pixels[:: 1 + len(pixels) // MAX_COLOURS], mask.shape[1])]
        corner = box[0].start, box[1].start
        return cls(foreground.shape, corner, cv2.imencode(".png", levels)[1], high, colours)

    def pixels(self, level: int) -> "Pixels":
        """List the pixels of the foreground, with their blobs at one of the `LEVELS`."""
        levels = np.asarray(cv2.imdecode(self.levels, cv2.IMREAD_UNCHANGED))
        pixels = np.flatnonzero(mask := levels > 0)
        y, x = np.divmod(pixels.astype(np.int32), np.int32(mask.shape[1]))
        points = np.empty(len(pixels), np.complex64)
        points.real, points.imag = x + self.corner[1], y + self.corner[0]
        regions = label(mask)[1].take(pixels)
        return Pixels(points, regions, label(levels > level)[1].take(pixels) if level else regions)

    def colours_at(self, indices: np.ndarray, count: int) -> np.ndarray:
        """Look up the colours (..., 3) float32 at indices into the `count` pixels."""
        return self.colours.take(indices // (1 + count // MAX_COLOURS), 0).astype(np.float32)


class Pixels(NamedTuple):
    """The N pixels of a foreground."""

    points: np.ndarray  # (N,)
    regions: np.ndarray  # (N,) from 1
    blobs: np.ndarray  # (N,) from 1, and 0 outside the bodies


class Blobs(NamedTuple):
    """The B bodies of a frame."""

    numbers: np.ndarray  # in `Pixels.blobs`
    areas: np.ndarray
    contrasts: np.ndarray
    points: np.ndarray  # (B, SAMPLES)
    colours: np.ndarray  # (B, SAMPLES, 3)
    edges: np.ndarray  # the outward direction of the frame's edge that it touches, or 0

    def weights(self) -> np.ndarray:
        """Weigh their areas (B,) by their contrasts, so that reflections count for little."""
        return self.areas * self.contrasts**2


class Bodies(NamedTuple):
    """The usual size and contrast of one individual in a clip."""

    level: int = 0  # the index into `LEVELS` that gives its body
    area: float = 1.0  # of that body in the top row
    slope: float = 0.0  # growth of the area's logarithm from row to row
    contrast: float = 1.0
    is_upright: bool = False

    @classmethod
    def fit(cls, patches: Sequence[Patch], count: int) -> Self:
        """Choose the level at which most pixels of some frames lie in blobs of one size.

        If there are `count` individuals, the frames that show as many blobs give that size.
        """
        fits = [(-np.inf, cls())]
        for level in range(len(LEVELS)) if patches else ():
            found = [cls(level).blobs(one, 0) for one in patches]
            numbers = [np.sum(6 * one.weights() > one.weights().max()) for one in found]
            complete = [one for one, number in zip(found, numbers, strict=True) if number == count]
            found = complete if len(complete) > len(found) / 12 else found
            blobs = Blobs(*map(np.concatenate, zip(*found, strict=True)))
            fits.append(cls._fit_size(level, blobs, len(found)))
        return max(fits, key=lambda fit: fit[0])[1]

    @classmethod
    def _fit_size(cls, level: int, blobs: Blobs, frames: int) -> tuple[float, Self]:
        contrast = _quantile(blobs.contrasts, blobs.areas * blobs.contrasts, 0.5)
        weights = blobs.areas * (blobs.contrasts / contrast).clip(max=1) ** 2
        kept = weights > _quantile(weights, weights, 0.25) / 3
        sizes, rows = np.log(blobs.areas), blobs.points.imag.max(1)
        tall = blobs.points.imag.std(1) > 1.3 * blobs.points.real.std(1)
        is_upright = bool(np.average(tall, weights=weights) > 0.55)
        depth, side = np.ptp(np.percentile(rows[kept], [5, 95])), np.exp(np.median(sizes[kept]) / 2)
        slopes = (SLOPES if is_upright or depth > 5 * side else SLOPES[:1]) / (depth + side)
        rests = sizes - slopes[:, None] * rows
        usual = np.median(rests[:, kept], 1)[:, None] + np.arange(-0.6, 0.3, 0.1)
        near = np.exp(-0.5 * np.square((rests[:, None] - usual[..., None]) / SIZE_SPREAD))
        counts = near[..., kept].mean(2) * (1 - 0.08 * (slopes > 0))[:, None]
        best = np.unravel_index(counts.argmax(), counts.shape)
        fit = cls(level, float(np.exp(usual[best])), slopes[best[0]], contrast, is_upright)
        numerous = 0.1 * np.log(near[best].sum() / frames)
        tight = 0 if is_upright else TIGHT * level
        return np.average(near[best], weights=weights) + numerous + tight, fit

    def expected(self, points: np.ndarray) -> np.ndarray:
        """Give the area of one individual at the lowest row of each set of points (B, n)."""
        return self.area * np.exp(self.slope * points.imag.max(1))

    def blobs(self, patch: Patch, smallest: float) -> Blobs:
        """Find the bodies of a frame, in the regions that `min_area` admits."""
        points, regions, blobs = patch.pixels(self.level)
        order, areas = np.argsort(blobs, kind="stable"), np.bincount(blobs, minlength=1)
        starts, sizes = areas.cumsum() - areas, np.bincount(regions, minlength=1)
        areas, starts = areas[1:], starts[1:]
        within, largest = regions[order[starts]], np.zeros(len(sizes))
        np.maximum.at(largest, within, areas)
        one = self.expected(points[order[starts + areas - 1], None])
        kept = areas >= np.minimum(largest[within], np.maximum(MIN_PIECE * one, 4))
        kept &= sizes[within] >= min_area(smallest, sizes, patch.size[0] * patch.size[1])
        steps = np.arange(SAMPLES)
        steps = (steps + steps * 0.618 % 1) / SAMPLES  # uneven, so that they miss no column
        chosen = order[starts[kept, None] + (steps * areas[kept, None]).astype(int)]
        edges, (height, width) = np.zeros(len(sizes), np.complex64), patch.size
        x, y = points.real, points.imag
        for at, side in ((x < 2, -1), (x > width - 3, 1), (y < 2, -1j), (y > height - 3, 1j)):
            edges[regions[at]] += side
        colours, within = patch.colours_at(chosen, len(points)), within[kept]
        about = areas[kept], patch.contrasts[within], points[chosen], colours, edges[within]
        return Blobs(np.flatnonzero(kept) + 1, *about)


def _contrast(picture: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """Measure how far (h, w) a picture differs from its surroundings, continued behind a mask."""
    step = 1 + int((mask.size / SCENE_CELLS) ** 0.5)
    shown = cv2.dilate(mask.view(np.uint8), disc(1))[::step, ::step] == 0
    scene = extend(picture[::step, ::step].astype(np.float32), shown.astype(np.float32))
    scene = cv2.resize(cv2.convertScaleAbs(scene), mask.shape[::-1])
    return cv2.blur(difference(picture, scene), (3, 3))


def _quantile(values: np.ndarray, weights: np.ndarray, level: float) -> float:
    return float(np.quantile(values, level, weights=weights, method="inverted_cdf"))
