"""Masks where tracks are: what joins both in every loss of tracks."""

import torch
import torch.nn.functional as F
from torch import Tensor

# The released code takes points from the first to the last pixel centre of an 854 x 480 frame, but
# reads them as from edge to edge, so that they lie further out by this.
STRETCH = (854 / 853, 480 / 479)
MASK_FLOOR = 1e-6  # the released code clamps sampled masks to [1e-6, 1 - 1e-6]


def sample_masks(masks: Tensor, points: Tensor, convention: str = "exact") -> Tensor:
    """Sample masks bilinearly at points.

    Args:
        masks: (B, K, H, W), any size.
        points: (B, 2, N), (x, y) in [-1, 1] from edge to edge of the frame: pixel x of W is at
            (2 x + 1) / W - 1, in masks of every size, as the flow loss's upsampling has it.
        convention: `exact`: where the points are, beyond the outer pixels' centres their values; or
            `released`, as the code: up to half a pixel of the frame further out, with zeros there.

    Returns:
        (B, K, N).
    """
    released = convention == "released"
    if released:
        points = torch.stack([points[:, axis] * STRETCH[axis] for axis in range(2)], 1)
    grid, padding = (
        points.to(masks.dtype).transpose(1, 2)[:, None],
        "zeros" if released else "border",
    )
    return F.grid_sample(masks, grid, padding_mode=padding, align_corners=False)[:, :, 0]


def sample_segments(masks: Tensor, points: Tensor, convention: str = "exact") -> Tensor:
    """Weights (B, K, N) of tracks in segments: masks at the points, away from 0 and 1."""
    return sample_masks(masks, points, convention).clamp(MASK_FLOOR, 1 - MASK_FLOOR)
