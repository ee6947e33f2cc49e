"""Track points by chaining optical flow, with a forward-backward consistency check."""

from collections.abc import Iterable

import torch
import torch.nn.functional as F
from torch import Tensor


def follow(
    points: Tensor, forward: Iterable[Tensor], backward: Iterable[Tensor]
) -> list[tuple[Tensor, Tensor]]:
    """Track points (2, N) in pixels, and return their positions and visibility after each flow.

    Args:
        points: the initial positions.
        forward: flows (1, 2, H, W) from each frame to the next one on the way.
        backward: the flows in the opposite direction, which decide where a track ends.
    """
    visible, track = torch.ones(points.shape[1], dtype=torch.bool), []
    for flow, opposite in zip(forward, backward, strict=True):
        step = sample(flow, points)  # (2, N)
        moved = points + step
        inside = is_inside(moved, *flow.shape[-2:])
        visible = visible & inside & agree(step, sample(opposite, moved))
        points = moved
        track.append((points, visible))
    return track


def is_inside(points: Tensor, height: int, width: int) -> Tensor:
    """Tell which points (2, N) in pixels lie inside a frame: (N,)."""
    x, y = points
    return (x >= 0) & (x <= width - 1) & (y >= 0) & (y <= height - 1)


def sample(field: Tensor, points: Tensor) -> Tensor:
    """Sample a field (1, C, H, W) bilinearly at points (2, N) in px, borders replicated: (C, N)."""
    height, width = field.shape[-2:]
    scale = torch.tensor([[2 / (width - 1)], [2 / (height - 1)]])
    grid = (points * scale - 1).T[None, None]  # (1, 1, N, 2)
    return F.grid_sample(field, grid, padding_mode="border", align_corners=True)[0, :, 0]


def agree(forward: Tensor, backward: Tensor, gap: int = 1) -> Tensor:
    """Tell where forward and backward flow (2, N) cancel (Sundaram et al. 2010, Eq. 5).

    The tolerance depends on the motion per frame, so it does not grow with the gap.
    """
    tolerance = 0.01 * (forward.square().sum(0) + backward.square().sum(0)) / gap**2 + 0.5
    return (forward + backward).square().sum(0) < tolerance
