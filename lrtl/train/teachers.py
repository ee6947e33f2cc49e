"""Combine the masks of several teachers into pseudo-labels, without ground truth.

In each video, a teacher's evidence is the IoU of its masks with the proposer's motion, in which
patches that DINOv2 ignores count for less. A teacher with much less evidence than the best one
loses its vote. Where teachers of equal weight disagree, the label is 0.5, and `target_confidence`
leaves it out.
"""

from itertools import combinations
from typing import NamedTuple

import numpy as np

NO_VOTE, FULL_VOTE = 0.6, 0.9  # of a teacher's evidence, relative to the best teacher's
MIN_CHANGE = 0.08  # of the range of grey levels
UNCHANGED = 0.05, 0.2  # a teacher's changed fraction, relative to the best, for none and all
EMPTY = 1e-4  # fraction of the frame that is added to areas, so that empty masks agree


class Lesson(NamedTuple):
    """The pseudo-labels of one video's training frames."""

    labels: np.ndarray  # (n, h, w) the probability of foreground
    weights: list[float]  # of the teachers, from 0 to 1
    agreement: float  # the lowest IoU between two teachers


def weigh_teachers(
    masks: np.ndarray, motion: np.ndarray | None, pictures: np.ndarray | None = None
) -> Lesson:
    """Average the masks (T, n, h, w) of T teachers by their evidence, given motion (n, h, w).

    All values are from 0 to 1. Without motion, the teachers have equal weights. Given the grey
    `pictures` (n, h, w) too, a teacher loses its evidence if it marks mostly what is unchanged.
    Flow spreads over a plain floor, so motion alone can favour a teacher that marks the floor.
    """
    weights = np.ones(len(masks))
    if motion is not None:
        evidence = np.array([_iou(one, motion) for one in masks])
        if pictures is not None:
            changes = find_changes(pictures)
            changed = np.array([_iou(one * changes, one) for one in masks])
            evidence *= np.interp(changed / changed.max(), UNCHANGED, (EMPTY, 1))
        weights = np.interp(evidence / evidence.max(), (NO_VOTE, FULL_VOTE), (0, 1))
    agreement = min((_iou(*pair) for pair in combinations(masks, 2)), default=1.0)
    labels = np.tensordot(weights / weights.sum(), masks, 1).astype(np.float32)
    return Lesson(labels, weights.round(2).tolist(), round(agreement, 2))


def find_changes(pictures: np.ndarray) -> np.ndarray:
    """Find where grey pictures (n, h, w) differ from their median, at an equal exposure."""
    usual = np.median(pictures, 0)
    gains = np.median((usual + MIN_CHANGE) / (pictures + MIN_CHANGE), (1, 2), keepdims=True)
    return np.abs(gains * (pictures + MIN_CHANGE) - usual - MIN_CHANGE) > MIN_CHANGE


def _iou(one: np.ndarray, other: np.ndarray) -> float:
    return float((np.minimum(one, other).mean() + EMPTY) / (np.maximum(one, other).mean() + EMPTY))
