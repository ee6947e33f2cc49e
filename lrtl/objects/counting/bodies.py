"""Find the bodies in a foreground: blobs without legs and shadows, and mostly of one size."""

from typing import NamedTuple

import numpy as np

from lrtl.masks.regions import min_area
from lrtl.objects.counting.patches import Patch, Pixels

SAMPLES = 48  # points that stand for a blob
GOLDEN_RATIO = 0.618  # spaces those points unevenly, so that they miss no column
FRACTIONS = (np.arange(SAMPLES) + np.arange(SAMPLES) * GOLDEN_RATIO % 1) / SAMPLES
EDGE = 2  # pixels from the frame's edge within which a region touches it
# A body that is not the largest in its region needs this size and these pixels.
# Raising them drops more legs, and then the young beside their mother.
MIN_PIECE, MIN_PIECE_PIXELS = 1 / 6, 4
# Grey levels by which a faint animal differs from its coat. Raising it takes in more shadows.
COAT_TOLERANCE = 20
# Sides of the radius of a disc that fits into it. Raising it leaves out more tails and rims.
COAT_RADIUS = 0.12
NO_COATS = np.zeros((0, 3), np.float32)


class Blobs(NamedTuple):
    """The B bodies of a frame."""

    numbers: np.ndarray  # in the result of `Bodies.cut`
    areas: np.ndarray
    contrasts: np.ndarray
    floors: np.ndarray  # (B, 3) the colour around it
    points: np.ndarray  # (B, SAMPLES)
    colours: np.ndarray  # (B, SAMPLES, 3)
    edges: np.ndarray  # the outward direction of the frame's edge that it touches, or 0


class Bodies(NamedTuple):
    """The usual size and contrast of one individual in a clip."""

    level: int = 0  # the index into `LEVELS` that gives its body
    area: float = 1.0  # of that body in the top row
    slope: float = 0.0  # growth of the area's logarithm from row to row
    contrast: float = 1.0
    is_upright: bool = False
    coats: np.ndarray = NO_COATS  # (K, 3) the colours of individuals with much less contrast
    largest: float = np.inf  # pixels beyond which a region is something else, such as a person

    def expected(self, points: np.ndarray) -> np.ndarray:
        """Give the area of one individual at the lowest row of each set of points (B, n)."""
        return self.area * np.exp(self.slope * points.imag.max(1))

    def has_coat(self, colours: np.ndarray) -> np.ndarray:
        """Tell which colours (n, 3) are those of a faint individual."""
        return (np.abs(colours - self.coats[:, None]).max(2) < COAT_TOLERANCE).any(0)

    def thick(self, pixels: Pixels, chosen: np.ndarray) -> np.ndarray:
        """Keep those of some pixels (N,) bool that are too thick for a tail or a rim."""
        return pixels.canvas().thick(chosen, max(1, round(COAT_RADIUS * self.area**0.5)))

    def cut(self, patch: Patch, pixels: Pixels) -> np.ndarray:
        """Number the bodies (N,) of a frame's pixels from 1, and the other pixels 0."""
        if not self.level:
            return pixels.regions
        is_body = pixels.levels > self.level
        is_body |= (np.bincount(pixels.regions) > self.largest)[pixels.regions]
        if len(self.coats):  # a faint animal does not reach the level of one that it touches
            colours = patch.colours_at(np.arange(len(is_body)), len(is_body))
            is_body |= self.thick(pixels, self.has_coat(colours))
        return pixels.canvas().label(is_body)

    def blobs(self, patch: Patch, pixels: Pixels, bodies: np.ndarray, smallest: float) -> Blobs:
        """Describe the bodies (N,) of a frame, in the regions that `min_area` admits."""
        order = np.argsort(bodies, kind="stable")
        areas = np.bincount(bodies, minlength=1)
        starts = areas.cumsum()[:-1]  # of each blob in `order`
        areas = areas[1:]
        regions = pixels.regions[order[starts]]
        region_areas = np.bincount(pixels.regions, minlength=1)

        largest = np.zeros(len(region_areas), int)
        np.maximum.at(largest, regions, areas)
        lowest = pixels.points(order[starts + areas - 1, None])
        least = np.maximum(MIN_PIECE * self.expected(lowest), MIN_PIECE_PIXELS)
        kept = areas >= np.minimum(largest[regions], least)
        frame_area = patch.size[0] * patch.size[1]
        speck = min_area(smallest, region_areas, frame_area)
        if not self.is_upright:  # flies must keep their rows while a hand is in view
            speck = np.minimum(speck, least)
        kept &= region_areas[regions] >= speck

        regions = regions[kept]
        samples = order[starts[kept, None] + (FRACTIONS * areas[kept, None]).astype(int)]
        return Blobs(
            numbers=np.flatnonzero(kept) + 1,
            areas=areas[kept],
            contrasts=patch.contrasts[regions],
            floors=patch.floors[regions],
            points=pixels.points(samples),
            colours=patch.colours_at(samples, len(order)),
            edges=_edges(pixels, patch)[regions],
        )

    def find(self, patch: Patch) -> Blobs:
        """Find all bodies of a frame."""
        pixels = patch.pixels()
        return self.blobs(patch, pixels, self.cut(patch, pixels), smallest=0)


def _edges(pixels: Pixels, patch: Patch) -> np.ndarray:
    """Give the outward direction (R + 1,) of the frame's edges that each region touches."""
    height, width = patch.size
    edges = np.zeros(len(patch.contrasts), np.complex64)
    edges[pixels.regions[pixels.columns < EDGE]] -= 1
    edges[pixels.regions[pixels.columns >= width - EDGE]] += 1
    edges[pixels.regions[pixels.rows < EDGE]] -= 1j
    edges[pixels.regions[pixels.rows >= height - EDGE]] += 1j
    return edges
