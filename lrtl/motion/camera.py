"""The dominant affine motion of tracks, which is taken to be the camera's."""

import torch
from torch import Tensor

ROUNDS = 4  # of the robust fit


def camera_motion(points: Tensor, steps: Tensor, trust: Tensor, anchors: int) -> Tensor:
    """Fit the dominant affine motion of each step to the first tracks, and return it for all.

    Args:
        points: (2, N) in pixels, best from the frame's centre.
        steps: (S, 2, N) in pixels, as is the result.
        trust: (S, N) weights of the steps.
        anchors: how many tracks the motion is fitted to.
    """
    basis = torch.cat([torch.ones_like(points[:1]), points / 100])  # (3, N)
    known, targets, prior = basis[:, :anchors], steps[..., :anchors], trust[:, :anchors]
    weights, ridge = prior, 1e-3 * torch.eye(3, dtype=steps.dtype, device=steps.device)
    for _ in range(ROUNDS):
        weighted = known * weights[:, None]  # (S, 3, anchors)
        affine = torch.linalg.solve_ex(weighted @ known.T + ridge, weighted @ targets.mT)[0].mT
        weights = prior / ((targets - affine @ known).square().sum(1).sqrt() + 0.3)
    return affine @ basis
