"""Weigh a video's components by a logistic regression to its proposals.

A union of components needs masks that pass 0.5 on the object. The published losses do not ask for
that: they leave soft masks on water, and Eq. 4 alone leaves faint ones everywhere. The regression
has one weight per component, so the shapes still come from the segmenter.
"""

from collections.abc import Callable

import torch
from torch import Tensor

from lrtl.models.regression import fit_logistic

EPS = 0.01  # added to a component before its logarithm is taken
FOREGROUND_WEIGHT = 2.0  # of a pixel: motion has more false negatives than false positives
MAX_FRAMES, STRIDE = 64, 4  # frames that are sampled, and the spacing of their pixels
MIN_CONTRAST = 0.01  # between the two levels of the fit; with less, no component follows the motion
ROUNDS = 12  # of the search for those levels
LEVEL_LOGIT = 4.0  # of the result at either level


def fit_foreground(components: Tensor, proposals: Tensor) -> Callable[[Tensor], Tensor]:
    """Fit a map from components (n, K, h, w) to foreground probabilities (n, h, w).

    The fit is as faint as the proposals are. Its values are therefore clustered into two levels,
    and the boundary lies halfway between them.

    Args:
        components: (m, K, h', w') a sample of the video's soft masks.
        proposals: (m, h', w') the proposer's foreground there, from 0 to 1.
    """

    def logarithms(soft: Tensor) -> Tensor:
        return (soft + EPS).log().movedim(1, -1)

    sample, labels = logarithms(components).flatten(0, 2), proposals.flatten().clamp(1e-4, 1 - 1e-4)
    mean, scale = sample.mean(0), sample.var(0).sum().sqrt().clamp(min=1e-3)
    fit = fit_logistic((sample - mean) / scale, labels, 1 + (FOREGROUND_WEIGHT - 1) * labels)

    def predict(soft: Tensor) -> Tensor:
        return ((logarithms(soft) - mean) / scale @ fit[:-1] + fit[-1]).sigmoid()

    low, high = _two_levels(predict(components))
    if not high - low > MIN_CONTRAST:
        return lambda soft: torch.zeros_like(soft[:, 0])
    return lambda soft: (LEVEL_LOGIT * (2 * predict(soft) - low - high) / (high - low)).sigmoid()


def _two_levels(values: Tensor) -> tuple[Tensor, Tensor]:
    """Cluster values by k-means with two centres. One is NaN if all values are equal."""
    low = high = values.mean()
    for _ in range(ROUNDS):
        is_high = values > (low + high) / 2
        low, high = values[~is_high].mean(), values[is_high].mean()
    return low, high
