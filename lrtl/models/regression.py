"""Linear models of patch features, which are fitted to one video."""

import torch
import torch.nn.functional as F
from torch import Tensor

DIMENSIONS = 32  # principal components
NEWTON_STEPS = 12
RIDGE = 1.5e-3  # L2 penalty of the regression, per unit of foreground


def principal_components(features: Tensor) -> Tensor:
    """Project features (N, C) to `DIMENSIONS` components, scaled by the total variance."""
    features = features - features.mean(0)
    variances, axes = torch.linalg.eigh(features.T @ features / len(features))
    return features @ axes[:, -DIMENSIONS:] / variances.sum().clamp(min=1e-12).sqrt()


def regress(
    features: Tensor, labels: Tensor, weights: Tensor, others: Tensor | None = None
) -> Tensor:
    """Fit a weighted logistic regression from features (N, D) to N soft labels.

    scikit-learn gives the same result, but takes a second to import.

    Returns:
        The logits (...) of `others` (..., D), or else those of the features in the labels' shape.
    """
    fit = fit_logistic(features, labels, weights)
    if others is None:
        return (F.pad(features, (0, 1), value=1) @ fit).view_as(labels)
    return others @ fit[:-1] + fit[-1]


def fit_logistic(features: Tensor, labels: Tensor, weights: Tensor) -> Tensor:
    """Return the D coefficients of `regress`, followed by its intercept."""
    x = F.pad(features, (0, 1), value=1)  # (N, D + 1), with an intercept that has no penalty
    ridge = F.pad(RIDGE * labels.mean().expand(features.shape[1]), (0, 1))
    weights, fit = weights.flatten() / weights.sum(), torch.zeros(len(ridge))
    for _ in range(NEWTON_STEPS):
        p = (x @ fit).sigmoid()
        gradient = x.T @ (weights * (p - labels.flatten())) + ridge * fit
        hessian = (x.T * (weights * p * (1 - p))) @ x + ridge.diag()
        fit -= torch.linalg.solve(hessian, gradient)
    return fit
