"""The correlations of points' features with a frame's features, around the points' positions."""

from typing import NamedTuple, Self

import torch
import torch.nn.functional as F
from torch import Tensor

LEVELS = 4  # of the pyramid, each with half the sides of the one before
RADIUS = 3  # cells of a level


class Levels(NamedTuple):
    """Where the levels of a pyramid lie, once their cells are put in one row."""

    scales: Tensor  # (LEVELS, 1), from cells of the first level
    last_cells: Tensor  # (LEVELS, 2, 1), as (x, y)
    widths: Tensor  # (LEVELS, 1)
    starts: Tensor  # (LEVELS, 1)

    @classmethod
    def of(cls, size: tuple[int, int], device: torch.device) -> Self:
        """Describe the pyramid of a feature map of (h, w) cells."""
        factors = 2 ** torch.arange(LEVELS, device=device)[:, None]
        heights, widths = size[0] // factors, size[1] // factors
        cells = heights * widths
        last_cells = torch.stack([widths, heights], 1) - 1
        return cls(1 / factors, last_cells, widths, cells.cumsum(0) - cells)


def pyramid_of(features: Tensor) -> Tensor:
    """Put the cells of all levels of a feature map (C, h, w) in one row: (cells, C)."""
    levels = [features]
    for _ in range(LEVELS - 1):
        levels.append(F.avg_pool2d(levels[-1], 2))
    return torch.cat([level.flatten(1).T for level in levels])


def correlate(
    features: Tensor, positions: Tensor, pyramids: Tensor, levels: Levels, block_bytes: int
) -> Tensor:
    """Correlate each point with its surroundings in every frame of a window.

    Args:
        features: (N, S, C) float32, of the points.
        positions: (N, S, 2) in cells of the first level.
        pyramids: (S, cells, C) of the frames. The products have its type.
        levels: their layout.
        block_bytes: the correlations with all cells are made for as many points as fit into this.

    Returns:
        (N, S, LEVELS (2 RADIUS + 1)^2) float32. The offset in x changes more slowly than that in y.
    """
    frames, cells, channels = pyramids.shape
    block = max(block_bytes // (frames * cells * pyramids.element_size()), 1)
    scaled = (features * channels**-0.5).to(pyramids.dtype)
    found = []
    for some, places in zip(scaled.split(block), positions.split(block), strict=True):
        volume = some.transpose(0, 1) @ pyramids.mT  # (S, n, cells)
        found.append(look_up(volume, places, *levels))
        del volume  # before the next block is made
    return torch.cat(found)


def look_up(
    volume: Tensor,
    positions: Tensor,
    scales: Tensor,
    last_cells: Tensor,
    widths: Tensor,
    starts: Tensor,
) -> Tensor:
    """Sample correlations (S, n, cells) bilinearly around positions (n, S, 2); borders repeat.

    `grid_sample` would need the positions in the volume's type, and float16 is too coarse for them.
    """
    places = positions[:, :, None] * scales  # (n, S, LEVELS, 2)
    corners = places.floor()
    offsets = torch.arange(-RADIUS, RADIUS + 2, device=volume.device)
    xs, ys = (corners.long()[..., None] + offsets).clamp(min=0).minimum(last_cells).unbind(3)
    cells = (starts + xs)[..., None] + (widths * ys)[..., None, :]  # (n, S, LEVELS, x, y)
    patches = volume.transpose(0, 1).gather(2, cells.flatten(2)).view(cells.shape).float()
    right, down = (places - corners)[..., None, None].unbind(3)
    patches = patches[..., :-1, :].lerp(patches[..., 1:, :], right)
    return patches[..., :-1].lerp(patches[..., 1:], down).flatten(2)
