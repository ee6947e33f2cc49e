"""Local affine motions, fitted to weighted anchor points by ridge regression."""

import torch
from torch import Tensor

RIDGE = 100.0  # squared pixels added to the spread of the anchors, which damps the affine part


def affine_moments(points: Tensor, steps: Tensor, weights: Tensor) -> Tensor:
    """Stack the terms (S, 12, M) whose weighted sums determine an affine fit to each step."""
    x, y = points
    terms = torch.stack([torch.ones_like(x), x, y, x * x, x * y, y * y]).expand(len(steps), -1, -1)
    return weights[:, None] * torch.cat([terms, steps, steps * x, steps * y], 1)


def affine_steps(points: Tensor, sums: Tensor) -> Tensor:
    """Evaluate at points (2, N) the regressions whose `affine_moments` have sums (S, 12, N)."""
    means = sums / sums[:, :1]
    _, x, y, xx, xy, yy, step, step_x, step_y = means.split([1] * 6 + [2] * 3, 1)
    xx, xy, yy = xx - x * x + RIDGE, xy - x * y, yy - y * y + RIDGE
    step_x, step_y = step_x - step * x, step_y - step * y
    dx, dy = points[0] - x, points[1] - y
    slope = (yy * dx - xy * dy) * step_x + (xx * dy - xy * dx) * step_y
    return step + slope / (xx * yy - xy * xy)
