"""Find the bodies in a foreground: blobs without legs and shadows, and mostly of one size."""

from collections.abc import Sequence
from typing import NamedTuple, Self

import numpy as np

from lrtl.masks.regions import min_area
from lrtl.objects.counting.patches import LEVELS, Patch, Pixels

SAMPLES = 48  # points that stand for a blob
GOLDEN_RATIO = 0.618  # spaces those points unevenly, so that they miss no column
EDGE = 2  # pixels from the frame's edge within which a region touches it
# A body that is not the largest in its region needs this size and these pixels.
# Raising them drops more legs, and then the young beside their mother.
MIN_PIECE, MIN_PIECE_PIXELS = 1 / 6, 4

# Deviation of the logarithm of one individual's area. Raising it takes pairs for individuals.
SIZE_SPREAD = 0.25
SIZE_OFFSETS = np.arange(-0.6, 0.3, 0.1)  # from the median of that logarithm, which are tried
SLOPES = np.arange(0, 2.6, 0.25)  # growths of it from the far rows to the near ones, likewise
# Share of the blobs that a slope must explain in addition. Raising it denies more perspective.
SLOPE_COST = 0.08
# Sides that the rows must span for lying bodies to have a slope. Raising it does the same.
MIN_DEPTH = 5
# Preferences for each higher level, and for e times as many blobs of one size.
# Raising them parts more animals that touch, and breaks more bodies in two.
LEVEL_BONUS, NUMBER_BONUS = 0.03, 0.1
# Bodies are upright if this share of them is so much higher than wide.
# Raising them takes more people for animals seen from above.
MIN_UPRIGHT, MIN_TALLNESS = 0.55, 1.3
# Share of the frames that must show a stated count for only those to give the size.
# Raising it takes more lasting pairs for one individual.
MIN_COMPLETE = 1 / 12


class Blobs(NamedTuple):
    """The B bodies of a frame."""

    numbers: np.ndarray  # in `Pixels.blobs`
    areas: np.ndarray
    contrasts: np.ndarray
    points: np.ndarray  # (B, SAMPLES)
    colours: np.ndarray  # (B, SAMPLES, 3)
    edges: np.ndarray  # the outward direction of the frame's edge that it touches, or 0

    def count_distinct(self) -> int:
        """Count those that are neither specks nor faint beside the others."""
        weights = self.areas * self.contrasts**2
        return int(np.sum(weights > MIN_PIECE * weights.max()))


class Bodies(NamedTuple):
    """The usual size and contrast of one individual in a clip."""

    level: int = 0  # the index into `LEVELS` that gives its body
    area: float = 1.0  # of that body in the top row
    slope: float = 0.0  # growth of the area's logarithm from row to row
    contrast: float = 1.0
    is_upright: bool = False

    def expected(self, points: np.ndarray) -> np.ndarray:
        """Give the area of one individual at the lowest row of each set of points (B, n)."""
        return self.area * np.exp(self.slope * points.imag.max(1))

    def blobs(self, patch: Patch, smallest: float) -> Blobs:
        """Find the bodies of a frame, in the regions that `min_area` admits."""
        pixels = patch.pixels(self.level)
        order = np.argsort(pixels.blobs, kind="stable")
        areas = np.bincount(pixels.blobs, minlength=1)
        starts = areas.cumsum()[:-1]  # of each blob in `order`
        areas = areas[1:]
        regions = pixels.regions[order[starts]]
        region_areas = np.bincount(pixels.regions, minlength=1)

        largest = np.zeros(len(region_areas))
        np.maximum.at(largest, regions, areas)
        lowest = pixels.points[order[starts + areas - 1], None]
        least = np.maximum(MIN_PIECE * self.expected(lowest), MIN_PIECE_PIXELS)
        kept = areas >= np.minimum(largest[regions], least)
        frame_area = patch.size[0] * patch.size[1]
        kept &= region_areas[regions] >= min_area(smallest, region_areas, frame_area)

        steps = np.arange(SAMPLES)
        fractions = (steps + steps * GOLDEN_RATIO % 1) / SAMPLES
        samples = order[starts[kept, None] + (fractions * areas[kept, None]).astype(int)]
        return Blobs(
            numbers=np.flatnonzero(kept) + 1,
            areas=areas[kept],
            contrasts=patch.contrasts[regions[kept]],
            points=pixels.points[samples],
            colours=patch.colours_at(samples, len(order)),
            edges=_edges(pixels, patch)[regions[kept]],
        )

    @classmethod
    def fit(cls, patches: Sequence[Patch], count: int) -> Self:
        """Choose the level at which most pixels of some frames lie in blobs of one size.

        If there are `count` individuals, the frames that show as many blobs give that size.
        """
        if not patches:
            return cls()
        fits = []
        for level in range(len(LEVELS)):
            frames = [cls(level).blobs(patch, 0) for patch in patches]
            complete = [blobs for blobs in frames if blobs.count_distinct() == count]
            if len(complete) > MIN_COMPLETE * len(frames):
                frames = complete
            fits.append(cls._fit_level(level, frames))
        return max(fits, key=lambda fit: fit[0])[1]

    @classmethod
    def _fit_level(cls, level: int, frames: Sequence[Blobs]) -> tuple[float, Self]:
        """Fit the size to the blobs of some frames, and score how well it explains them."""
        blobs = Blobs(*map(np.concatenate, zip(*frames, strict=True)))
        contrast = _quantile(blobs.contrasts, blobs.areas * blobs.contrasts, 0.5)
        weights = blobs.areas * (blobs.contrasts / contrast).clip(max=1) ** 2
        is_large = weights > _quantile(weights, weights, 0.25) / 3
        is_tall = blobs.points.imag.std(1) > MIN_TALLNESS * blobs.points.real.std(1)
        is_upright = bool(np.average(is_tall, weights=weights) > MIN_UPRIGHT)

        log_areas = np.log(blobs.areas)
        rows = blobs.points.imag.max(1)
        depth = np.ptp(np.percentile(rows[is_large], [5, 95]))
        side = np.exp(np.median(log_areas[is_large]) / 2)
        has_depth = is_upright or depth > MIN_DEPTH * side
        slopes = (SLOPES if has_depth else SLOPES[:1]) / (depth + side)
        at_top = log_areas - slopes[:, None] * rows  # (slopes, B)
        candidates = np.median(at_top[:, is_large], 1)[:, None] + SIZE_OFFSETS
        deviations = (at_top[:, None] - candidates[..., None]) / SIZE_SPREAD
        matches = np.exp(-0.5 * np.square(deviations))  # (slopes, offsets, B)
        shares = matches[..., is_large].mean(2) * (1 - SLOPE_COST * (slopes > 0))[:, None]
        best = np.unravel_index(shares.argmax(), shares.shape)

        score = np.average(matches[best], weights=weights)
        score += NUMBER_BONUS * np.log(matches[best].sum() / len(frames))
        if not is_upright:  # a person's clothes differ in contrast
            score += LEVEL_BONUS * level
        area = float(np.exp(candidates[best]))
        return score, cls(level, area, slopes[best[0]], contrast, is_upright)


def _edges(pixels: Pixels, patch: Patch) -> np.ndarray:
    """Give the outward direction (R + 1,) of the frame's edges that each region touches."""
    height, width = patch.size
    x = pixels.points.real
    y = pixels.points.imag
    edges = np.zeros(len(patch.contrasts), np.complex64)
    edges[pixels.regions[x < EDGE]] -= 1
    edges[pixels.regions[x >= width - EDGE]] += 1
    edges[pixels.regions[y < EDGE]] -= 1j
    edges[pixels.regions[y >= height - EDGE]] += 1j
    return edges


def _quantile(values: np.ndarray, weights: np.ndarray, level: float) -> float:
    return float(np.quantile(values, level, weights=weights, method="inverted_cdf"))
