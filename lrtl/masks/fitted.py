"""Find a video's foreground in components that may be faint, guided by its proposals.

A plain union of components needs masks that pass 0.5 on the object. The published losses do not ask
for that: they leave soft masks on water, and Eq. 4 alone leaves faint ones everywhere. So the union
that overlaps most with the proposals is stretched to full contrast. The fainter it is, the more it
is blended with a logistic regression to the proposals. That finds an object which is spread over
components, but also copies smoke and ripples. Both have one weight per component, so the shapes
come from the segmenter.
"""

from collections.abc import Callable

import torch
from torch import Tensor

from lrtl.masks.merge import like_proposals, overlaps
from lrtl.models.regression import fit_logistic

Foreground = Callable[[Tensor], Tensor]  # from components (n, K, h, w) to probabilities (n, h, w)

EPS = 0.01  # added to a component before its logarithm is taken
FOREGROUND_WEIGHT = 2.0  # of a pixel: motion has more false negatives than false positives
MAX_REGRESSION = 0.5  # its largest weight in the blend
MAX_FRAMES, STRIDE = 64, 4  # frames that are sampled, and the spacing of their pixels
MIN_CONTRAST = 0.01  # between an estimate's two levels; with less, it has no foreground
ROUNDS = 12  # of the search for those levels
LEVEL_LOGIT = 4.0  # of the result at either level


def fit_foreground(components: Tensor, proposals: Tensor) -> Foreground:
    """Fit a map from components to foreground probabilities.

    Args:
        components: (m, K, h, w) a sample of the video's soft masks.
        proposals: (m, h, w) the proposer's foreground there, from 0 to 1.
    """
    union, contrast = _stretched(_union(components, proposals), components)
    regression, _ = _stretched(_regression(components, proposals), components)
    weight = min(1 - contrast, MAX_REGRESSION)
    return lambda soft: union(soft).lerp(regression(soft), weight)


def _union(components: Tensor, proposals: Tensor) -> Foreground:
    raised = components - components.amin((0, 2, 3), keepdim=True)  # faint masks overlap everything
    overlap = overlaps(raised / raised.max().clamp(min=MIN_CONTRAST), proposals)
    chosen = torch.from_numpy(like_proposals(*overlap, "video"))
    return lambda soft: (soft * chosen[..., None, None]).sum(1)


def _regression(components: Tensor, proposals: Tensor) -> Foreground:
    def logarithms(soft: Tensor) -> Tensor:
        return (soft + EPS).log().movedim(1, -1)

    sample, labels = logarithms(components).flatten(0, 2), proposals.flatten().clamp(1e-4, 1 - 1e-4)
    mean, scale = sample.mean(0), sample.var(0).sum().sqrt().clamp(min=1e-3)
    fit = fit_logistic((sample - mean) / scale, labels, 1 + (FOREGROUND_WEIGHT - 1) * labels)
    return lambda soft: ((logarithms(soft) - mean) / scale @ fit[:-1] + fit[-1]).sigmoid()


def _stretched(estimate: Foreground, components: Tensor) -> tuple[Foreground, float]:
    """Put 0.5 halfway between an estimate's two levels, and return it with their distance."""
    low, high = _two_levels(estimate(components))
    if not (contrast := float(high - low)) > MIN_CONTRAST:
        return lambda soft: torch.zeros_like(soft[:, 0]), 0.0

    def stretched(soft: Tensor) -> Tensor:
        return (LEVEL_LOGIT * (2 * estimate(soft) - low - high) / contrast).sigmoid()

    return stretched, contrast


def _two_levels(values: Tensor) -> tuple[Tensor, Tensor]:
    """Cluster values by k-means with two centres. One is NaN if all values are equal.

    The search starts from the extremes, so that a small object outweighs a wide haze.
    """
    low, high = values.aminmax()
    for _ in range(ROUNDS):
        is_high = values > (low + high) / 2
        low, high = values[~is_high].mean(), values[is_high].mean()
    return low, high
