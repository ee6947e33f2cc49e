"""Measure how narrow the foreground is between two groups of tracks.

Two people who touch share a region, but they come apart when the region is eroded.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from lrtl.masks.regions import bounding_box
from lrtl.motion.points import values_at

MEASURED_FRAMES = 24  # of a block, roughly
DEPTHS = np.append(1.3 ** np.arange(1, 15), np.inf)  # cells by which the regions are eroded


def find_pieces(positions: np.ndarray, regions: Sequence[np.ndarray]) -> np.ndarray:
    """Label the pieces (N, f, D) of eroded regions (h, w) on which tracks (N, F) lie.

    The f frames are evenly spaced. A track that one of the `DEPTHS` has eroded gets 0 there.
    """
    frames = range(len(regions))[_measured(len(regions))]
    pieces = np.zeros((len(positions), len(frames), len(DEPTHS)), np.uint16)
    for column, t in enumerate(frames):
        if not len(rows := np.flatnonzero(np.isfinite(positions[:, t]))):
            continue
        box = bounding_box(inside := regions[t] > 0)
        depths = cv2.distanceTransform(np.pad(inside[box], 1).view(np.uint8), cv2.DIST_L2, 3)
        at = positions[rows, t] - complex(box[1].start - 1, box[0].start - 1)
        for level in range(DEPTHS.searchsorted(depths.max())):
            labels = cv2.connectedComponents((depths > DEPTHS[level]).view(np.uint8))[1]
            pieces[rows, column, level] = values_at(labels, np.stack([at.real, at.imag]))
    return pieces


def narrowing(one: np.ndarray, other: np.ndarray, weights: np.ndarray) -> float:
    """Compare the neck between two groups' pieces (n, f, D) with the thinner group.

    The result is nearly 1 for a thin neck, and 0 for none. A gap counts as none, because the time
    apart is a cue of its own. The frames have weights (F,).
    """
    weights = weights[_measured(len(weights))]
    first, second = (  # the pieces of each frame's innermost track
        pieces[(pieces > 0).argmin(2).argmax(0), np.arange(len(weights))] for pieces in (one, other)
    )
    levels = ((first != second) & (first > 0) & (second > 0)).sum(1) * (first == second)[:, 0]
    return float((1 - DEPTHS[0] ** -levels) ** 2 @ weights / (weights.sum() + 1)) ** 0.5


def _measured(frames: int) -> slice:
    return slice(None, None, max(frames // MEASURED_FRAMES, 1))
