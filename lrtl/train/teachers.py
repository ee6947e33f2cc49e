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
EMPTY = 1e-4  # fraction of the frame that is added to areas, so that empty masks agree


class Lesson(NamedTuple):
    """The pseudo-labels of one video's training frames."""

    labels: np.ndarray  # (n, h, w) the probability of foreground
    weights: list[float]  # of the teachers, from 0 to 1
    agreement: float  # the lowest IoU between two teachers


def weigh_teachers(masks: np.ndarray, motion: np.ndarray | None) -> Lesson:
    """Average the masks (T, n, h, w) of T teachers by their evidence, given motion (n, h, w).

    All values are from 0 to 1. Without motion, the teachers have equal weights.
    """
    weights = np.ones(len(masks))
    if motion is not None:
        evidence = np.array([_iou(one, motion) for one in masks])
        weights = np.interp(evidence / evidence.max(), (NO_VOTE, FULL_VOTE), (0, 1))
    agreement = min((_iou(*pair) for pair in combinations(masks, 2)), default=1.0)
    labels = np.tensordot(weights / weights.sum(), masks, 1).astype(np.float32)
    return Lesson(labels, weights.round(2).tolist(), round(agreement, 2))


def _iou(one: np.ndarray, other: np.ndarray) -> float:
    return float((np.minimum(one, other).mean() + EMPTY) / (np.maximum(one, other).mean() + EMPTY))
