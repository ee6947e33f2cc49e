"""Combine the masks of several teachers into pseudo-labels, without ground truth.

In each video, a teacher's evidence is the IoU of its masks with the proposer's motion, in which
patches that DINOv2 ignores count for less. A teacher with much less evidence than the best one
loses its vote. Where teachers of equal weight disagree, the label is 0.5, and `target_confidence`
leaves it out.
"""

from collections.abc import Mapping
from itertools import combinations
from typing import Any, NamedTuple

import numpy as np

NO_VOTE, FULL_VOTE = 0.6, 0.9  # of a teacher's evidence, relative to the best teacher's
MIN_WEIGHT = 0.5  # of a teacher; below it, the others decide the labels
# 1 - IoU is a metric, so if two teachers have a lower IoU than this, one of them has a J below 65.
MIN_AGREEMENT = 0.3
EMPTY = 1e-4  # fraction of the frame that is added to areas, so that empty masks agree
MAX_NAMED = 8  # videos in a warning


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


def describe_conflicts(teachers: Mapping[str, Mapping[str, Any]]) -> str | None:
    """Name the videos without usable labels, the worst first, if they are at least half of all.

    A video has none if its teachers contradict each other and its motion favours none of them.
    A teacher that has lost its vote does no harm, and other videos make up for a few such ones.

    Args:
        teachers: the `weights` and `agreement` of each video, as a run's config.yaml has them.
    """
    names = [
        name
        for name, video in sorted(teachers.items(), key=lambda item: item[1]["agreement"])
        if video["agreement"] < MIN_AGREEMENT and min(video["weights"]) >= MIN_WEIGHT
    ]
    if not names or 2 * len(names) < len(teachers):
        return None
    more = f" and {len(names) - MAX_NAMED} more" if len(names) > MAX_NAMED else ""
    return (
        f"its teachers mark different things in {', '.join(names[:MAX_NAMED])}{more}; look at the "
        "masks of these videos, and add videos in which the object moves more clearly"
    )


def _iou(one: np.ndarray, other: np.ndarray) -> float:
    return float((np.minimum(one, other).mean() + EMPTY) / (np.maximum(one, other).mean() + EMPTY))
