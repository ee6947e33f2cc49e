"""Tell apart the things that move in a video, by their places and their colours.

A moving region continues the kind that has just moved near it in similar colours. It may also
return to a kind that has moved there before, in the same colours. Otherwise it starts a new kind.
So an animal in its enclosure is one kind however long it paces, and a visitor is another.
"""

import math
from array import array
from collections.abc import Callable

import cv2
import numpy as np

NEAR = np.ones((5, 5), np.uint8)  # cells that join into one region
LEVELS = 6  # of each channel, in a histogram of colours
RECENT_STEPS = 3  # within which a region continues a kind
MAX_GROWTH = 4.0  # of a kind's recent area, beyond which a region does not continue it
# (Tolerance, minimum overlap) of a region's colour histogram with a kind's; see `_overlap`.
CONTINUING, RETURNING = (4.0, 0.5), (2.0, 0.8)
MAX_KINDS = 256  # later regions join the most similar kind
WHOLE_VIEW = 0  # the kind of all motion while the camera moves
MIN_SCORE = 0.1  # of a kind, relative to the best one's; a lower limit admits more noise
MAX_RANKED = 32  # kinds that are kept
BRIEF_STEPS = 6  # a kind that lasts longer needs a lower score, in proportion
MIN_NOVELTY = 0.1  # of a kind whose colours a better one has too


class Kinds:
    """The area of each kind in each step of a video."""

    def __init__(self) -> None:
        self.colours = np.zeros((MAX_KINDS, LEVELS**3), np.float32)
        self.latest = np.zeros((0, 0, MAX_KINDS), np.int32)  # step, from 1, of a kind near a cell
        self.usual = np.zeros(MAX_KINDS)  # the recent area of each kind
        self.count, self.steps = 1, 0
        self.found = array("d")  # triples of a step, a kind and its area

    def add(self, frame: np.ndarray, pixels: np.ndarray, areas: np.ndarray, travels: bool) -> None:
        """Add a step.

        Args:
            frame: (H, W, 3) uint8.
            pixels: (H, W) bool, those that move.
            areas: (h, w) the fraction of the frame for which each cell's motion counts.
            travels: whether the camera moves, so that places mean nothing.
        """
        self.steps += 1
        if travels:
            self.found.extend((self.steps - 1, WHOLE_VIEW, areas.sum()))
        if travels or not areas.any():
            return
        if not self.latest.size:
            self.latest = np.zeros((*areas.shape, MAX_KINDS), np.int32)
        count, regions = cv2.connectedComponents(cv2.dilate((areas > 0).view(np.uint8), NEAR))
        colours = _histograms(frame, pixels, regions, count)
        totals = np.bincount(regions.ravel().astype(np.intp), areas.ravel())
        taken: list[int] = []
        for region in sorted(np.flatnonzero(colours[1:].any(1)) + 1, key=lambda n: -totals[n]):
            taken.append(self._join(regions == region, colours[region], totals[region], taken))
            self.found.extend((self.steps - 1, taken[-1], totals[region]))

    def rank(
        self, levels_of: Callable[[np.ndarray], np.ndarray], overall: np.ndarray
    ) -> list[np.ndarray]:
        """Order the levels of the kinds that move much or stand out. New colours come first.

        Args:
            levels_of: turns the areas (steps,) of a kind into its levels.
            overall: the levels of all motion, in which frequent motion is discounted.
        """
        steps, kinds, areas = np.frombuffer(self.found).reshape(-1, 3).T

        def levels(kind: int) -> np.ndarray:
            own = kinds == kind
            return levels_of(np.bincount(steps[own].astype(int), areas[own], self.steps))

        totals, peaks, durations = np.zeros((3, self.count))
        for kind, own in enumerate(map(levels, range(self.count))):
            totals[kind], peaks[kind] = own.sum(), np.minimum(own, overall).max()
            durations[kind] = np.count_nonzero(own)
        scores = np.maximum(totals / max(totals.max(), 1e-12), peaks / max(peaks.max(), 1e-12))
        scores[scores * np.maximum(durations / BRIEF_STEPS, 1) < MIN_SCORE] = 0
        novelty, ranked = np.ones(self.count), list[np.ndarray]()
        while scores.any() and len(ranked) < MAX_RANKED:
            best = int((scores * novelty).argmax())
            ranked.append(levels(best))
            overlap = _overlap(self.colours[: self.count], self.colours[best], RETURNING[0])
            novelty = np.minimum(novelty, 1 - overlap).clip(MIN_NOVELTY)
            is_fragment = (durations < BRIEF_STEPS) & (scores * novelty < MIN_SCORE)
            scores[best] = scores[is_fragment] = 0
        return ranked

    def _join(self, cells: np.ndarray, colours: np.ndarray, area: float, taken: list[int]) -> int:
        """Assign a region to a kind. Larger regions of this step have joined the kinds `taken`."""
        last_seen, known = self.latest[cells, : self.count].max(0), self.colours[: self.count]
        is_continued = last_seen >= self.steps - RECENT_STEPS
        is_continued &= area < MAX_GROWTH * self.usual[: self.count]
        is_continued[taken] = False
        tolerance, min_overlap = np.where(is_continued[:, None], CONTINUING, RETURNING).T
        overlap = _overlap(colours, known, tolerance[:, None]) * (last_seen > 0)
        fits = overlap >= min_overlap
        if fits.any():
            kind = int((_overlap(colours, known, 1) * fits).argmax())
        elif self.count < MAX_KINDS:
            kind, self.count = self.count, self.count + 1
        else:
            kind = int(overlap.argmax())
        if kind not in taken:
            self.usual[kind] = max(area, self.usual[kind] / 2)
        self.colours[kind] += colours
        self.latest[cells, kind] = self.steps
        return kind


def _histograms(
    frame: np.ndarray, pixels: np.ndarray, regions: np.ndarray, count: int
) -> np.ndarray:
    """Count the colours (count, bins) of the moving pixels in each region of cells (h, w)."""
    cell_size, (rows, columns) = math.ceil(len(frame) / len(regions)), np.nonzero(pixels)
    red, green, blue = (frame[rows, columns].astype(int) * LEVELS // 256).T
    region = regions[rows // cell_size, columns // cell_size]
    bins = np.ravel_multi_index((region, blue, green, red), (count, LEVELS, LEVELS, LEVELS))
    return np.bincount(bins, minlength=count * LEVELS**3).reshape(count, -1)


def _overlap(colours: np.ndarray, known: np.ndarray, tolerance: np.ndarray | float) -> np.ndarray:
    """Intersect normalised histograms (..., bins), with `known` scaled by the tolerance."""
    own, usual = (one / one.sum(-1, keepdims=True).clip(1) for one in (colours, known))
    return np.minimum(own, tolerance * usual).sum(-1)
