"""Tell apart the things that move in a video, by their places and their colours.

A moving region continues the kind that has just moved near it in similar colours. It may also
return to a kind that has moved there before, in the same colours. Otherwise it starts a new kind.
So an animal in its enclosure is one kind however long it paces, and a visitor is another.
"""

from array import array
from collections.abc import Callable

import cv2
import numpy as np

NEAR = np.ones((5, 5), np.uint8)  # cells that join into one region
LEVELS = 6  # of each channel, in a histogram of colours
RECENT_STEPS = 3  # within which a region continues a kind
MAX_GROWTH = 4.0  # of a kind's recent area, beyond which a region does not continue it
# A colour may be so many times commoner in a region than in its kind, and so large a fraction of
# the region's colours must fit.
CONTINUING, RETURNING = (4.0, 0.5), (2.0, 0.8)
MAX_KINDS = 256  # later regions join the likest one
WHOLE_VIEW = 0  # the kind of all motion while the camera moves
MIN_MERIT, MAX_RANKED = 0.1, 32  # of a kind, relative to the best one's, and the kinds kept
BRIEF_STEPS = 6  # a kind that lasts longer needs less merit, in proportion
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
        cell, (rows, columns) = -(-len(frame) // len(areas)), np.nonzero(pixels)
        bins = frame[rows, columns].astype(int) * LEVELS // 256 @ LEVELS ** np.arange(3)
        bins += LEVELS**3 * regions[rows // cell, columns // cell]
        colours = np.bincount(bins, minlength=count * LEVELS**3).reshape(count, -1)
        totals = np.bincount(regions.ravel(), areas.ravel())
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

        def of(kind: int) -> np.ndarray:
            own = kinds == kind
            return levels_of(np.bincount(steps[own].astype(int), areas[own], self.steps))

        both = [(own.sum(), np.minimum(own, overall).max()) for own in map(of, range(self.count))]
        merits = (both / np.max(both, 0).clip(1e-12)).max(1)
        lengths = np.array([np.count_nonzero(of(kind)) for kind in range(self.count)])
        merits[merits * np.maximum(lengths / BRIEF_STEPS, 1) < MIN_MERIT] = 0
        novelty, ranked = np.ones(self.count), list[np.ndarray]()
        while merits.any() and len(ranked) < MAX_RANKED:
            ranked.append(of(best := int((merits * novelty).argmax())))
            likeness = _likeness(self.colours[: self.count], self.colours[best], RETURNING[0])
            merits[best], novelty = 0, np.minimum(novelty, 1 - likeness).clip(MIN_NOVELTY)
            merits[(lengths < BRIEF_STEPS) & (merits * novelty < MIN_MERIT)] = 0  # its fragments
        return ranked

    def _join(self, cells: np.ndarray, colours: np.ndarray, area: float, taken: list[int]) -> int:
        latest, known = self.latest[cells, : self.count].max(0), self.colours[: self.count]
        is_recent = (latest >= self.steps - RECENT_STEPS) & (
            area < MAX_GROWTH * self.usual[: self.count]
        )
        is_recent[taken] = False  # a larger region has continued these
        tolerance, least = np.where(is_recent[:, None], CONTINUING, RETURNING).T
        likeness = _likeness(colours, known, tolerance[:, None]) * (latest > 0)
        if (likeness >= least).any():
            kind = int((_likeness(colours, known, 1) * (likeness >= least)).argmax())
        elif self.count < MAX_KINDS:
            kind, self.count = self.count, self.count + 1
        else:
            kind = int(likeness.argmax())
        self.usual[kind] = (
            max(area, self.usual[kind] / 2) if kind not in taken else self.usual[kind]
        )
        self.colours[kind] += colours
        self.latest[cells, kind] = self.steps
        return kind


def _likeness(colours: np.ndarray, known: np.ndarray, tolerance: np.ndarray | float) -> np.ndarray:
    """Compute the fraction of some histograms (..., bins) that others contain."""
    own, usual = (one / one.sum(-1, keepdims=True).clip(1) for one in (colours, known))
    return np.minimum(own, tolerance * usual).sum(-1)
