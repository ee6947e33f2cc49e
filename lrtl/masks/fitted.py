"""Find the foreground in components that may be faint, guided by proposals.

A plain union of components needs masks that pass 0.5 on the object. The published losses do not ask
for that: they leave soft masks on water, and Eq. 4 alone leaves faint ones everywhere. So the union
that overlaps most with the proposals is stretched to full contrast. The fainter it is, the more it
is blended with a logistic regression to the proposals. That finds an object which is spread over
components, but also copies smoke and ripples. Both have one weight per component, so the shapes
come from the segmenter.

Merging fits this map to one video's proposals. `lrtl foreground` fits it to a run's masks, for
images without motion.
"""

from typing import NamedTuple

import torch
from torch import Tensor

from lrtl.masks.merge import like_proposals, overlaps
from lrtl.models.regression import fit_logistic

EPS = 0.01  # added to a component before its logarithm is taken
FOREGROUND_WEIGHT = 2.0  # of a pixel: motion has more false negatives than false positives
MAX_REGRESSION = 0.5  # its largest weight in the blend
MAX_FRAMES, STRIDE = 64, 4  # frames that are sampled, and the spacing of their pixels
MIN_CONTRAST = 0.01  # between an estimate's two levels; with less, it has no foreground
ROUNDS = 12  # of the search for those levels
LEVEL_LOGIT = 4.0  # of the result at either level


class FittedForeground(NamedTuple):
    """A map from components (n, K, h, w) to foreground probabilities (n, h, w)."""

    in_union: Tensor  # (K,) 1 for the components of the union, and 0 for the others
    coefficient: Tensor  # (K,) of the regression, for the logarithm of each component
    intercept: float
    # The typical values of each estimate on the background and on the foreground.
    union_low: float
    union_high: float
    regression_low: float
    regression_high: float

    def __call__(self, components: Tensor) -> Tensor:
        """Blend the two estimates, each at full contrast."""
        union = weighted_sum(components, self.in_union)
        regression = _regress(components, self.coefficient, self.intercept)
        return torch.lerp(
            _stretch(union, self.union_low, self.union_high),
            _stretch(regression, self.regression_low, self.regression_high),
            min(1 - (self.union_high - self.union_low), MAX_REGRESSION),
        )


def fit_foreground(components: Tensor, proposals: Tensor) -> FittedForeground:
    """Fit a map from components to foreground probabilities.

    Args:
        components: (m, K, h, w) a sample of soft masks.
        proposals: (m, h, w) the proposed foreground there, from 0 to 1.
    """
    in_union = _choose_union(components, proposals)
    coefficient, intercept = _fit_regression(components, proposals)
    return FittedForeground(
        in_union,
        coefficient,
        intercept,
        *_two_levels(weighted_sum(components, in_union), proposals),
        *_two_levels(_regress(components, coefficient, intercept), proposals),
    )


def weighted_sum(components: Tensor, weights: Tensor) -> Tensor:
    """Add up components (n, K, h, w) with weights (K,)."""
    return (components * weights[:, None, None]).sum(1)


def _choose_union(components: Tensor, proposals: Tensor) -> Tensor:
    # Faint masks overlap everything, so each loses the floor that it has in a typical frame.
    floors = components.amin((2, 3), keepdim=True).median(0).values
    raised = (components - floors).clamp(min=0)
    height = _mean_inside(raised.amax(1), proposals).clamp(min=MIN_CONTRAST)
    overlap = overlaps((raised / height).clamp(max=1), proposals)
    return torch.from_numpy(like_proposals(*overlap, "video")[0]).float()


def _fit_regression(components: Tensor, proposals: Tensor) -> tuple[Tensor, float]:
    sample = (components + EPS).log().movedim(1, -1).flatten(0, 2)
    labels = proposals.flatten().clamp(1e-4, 1 - 1e-4)
    mean, scale = sample.mean(0), sample.var(0).sum().sqrt().clamp(min=1e-3)
    fit = fit_logistic((sample - mean) / scale, labels, 1 + (FOREGROUND_WEIGHT - 1) * labels)
    coefficient = fit[:-1] / scale
    return coefficient, float(fit[-1] - mean @ coefficient)


def _regress(components: Tensor, coefficient: Tensor, intercept: float) -> Tensor:
    return (weighted_sum((components + EPS).log(), coefficient) + intercept).sigmoid()


def _stretch(values: Tensor, low: float, high: float) -> Tensor:
    """Put 0.5 halfway between two levels."""
    if high == low:
        return torch.zeros_like(values)
    return (LEVEL_LOGIT * (2 * values - low - high) / (high - low)).sigmoid()


def _two_levels(values: Tensor, proposals: Tensor) -> tuple[float, float]:
    """Cluster values by k-means with two centres. Both are 0 if the values have no contrast.

    The search starts from the means outside and inside the proposals. From the extremes, it would
    give one confident pixel a cluster of its own.
    """
    low, high = _mean_inside(values, 1 - proposals), _mean_inside(values, proposals)
    for _ in range(ROUNDS):
        is_high = values > (low + high) / 2
        low, high = values[~is_high].mean(), values[is_high].mean()
    return (float(low), float(high)) if high - low > MIN_CONTRAST else (0.0, 0.0)


def _mean_inside(values: Tensor, mask: Tensor) -> Tensor:
    weights = mask.square()  # so that a small object outweighs a wide haze
    return (values * weights).sum() / weights.sum().clamp(min=1e-12)
