"""Tracks as flow, the alternative of "Learning segmentation from point trajectories", Sec. 5.3."""

import torch
from torch import Tensor

from lrtl.losses.blocks import groups
from lrtl.losses.flow import MODELS, monomials, squared_residuals
from lrtl.losses.inputs import check_inputs
from lrtl.losses.precision import in_float32
from lrtl.losses.sampling import sample_segments

CENTRE = (427.0, 240.0)  # px of a 854 x 480 frame; only the rounding depends on it


@in_float32
def track_flow_loss(
    masks: Tensor, points: Tensor, tracks: Tensor, model: str, convention: str = "exact"
) -> Tensor:
    """Flow loss (Eq. 2) of the tracks' steps from each time to the next.

    At each time every segment's model is fitted to the steps over the points' positions then; a
    track keeps the weight of its query point. Squared residuals, weighted by squared masks, are
    summed over segments and averaged over tracks, directions and times, like the flow loss's over
    pixels: a weight means the same for any N and T.

    Args:
        masks: (B, K, H, W) soft masks, any size.
        points: (B, 2, N) each track's (x, y) in the masks' frame, from -1 to 1. Pixel x of a frame
            of width W is at (2 x + 1) / W - 1.
        tracks: (B, T, 2, N) positions in pixels of a 854 x 480 frame.
        model: `constant`, `affine` or `quadratic`.
        convention: `exact`, or `released` to sample the masks as the authors' code does.

    Returns:
        Scalar, squared pixels a frame.

    Raises:
        ValueError: the masks are logits, the points are in pixels, or the axes do not fit.

    >>> import torch
    >>> from lrtl.losses import track_flow_loss
    >>> masks, points = torch.full((1, 2, 96, 160), 0.5), torch.zeros(1, 2, 500)
    >>> together = 400 * torch.rand(1, 1, 2, 500) + torch.arange(41.0)[:, None, None]
    >>> round(track_flow_loss(masks, points, together, "affine").item(), 3)
    0.0
    """
    check_inputs(masks=(masks, "B K H W"), points=(points, "B 2 N"), tracks=(tracks, "B T 2 N"))
    weights = sample_segments(masks, points, convention).square()  # (B, K, N)
    steps = tracks.diff(dim=1).to(masks.dtype)  # (B, T - 1, 2, N)
    residuals = torch.zeros_like(weights)
    for starts, moves in groups(tracks[:, :-1], steps, dim=1):
        x, y = ((starts[:, :, axis].double() - CENTRE[axis]) / CENTRE[0] for axis in range(2))
        basis = monomials(x, y)[: MODELS[model]].movedim(0, 2)  # (B, times, P, N)
        each = weights[:, None].expand(-1, moves.shape[1], -1, -1)
        residuals += squared_residuals(each, moves, basis).sum(1)
    return (weights * residuals).sum() / steps.numel()
