"""The temporal smoothness loss of "Learning segmentation from point trajectories", Eq. 7."""

import torch
from torch import Tensor

from lrtl.losses.inputs import check_inputs
from lrtl.losses.precision import in_float32
from lrtl.losses.sampling import sample_masks


@in_float32
def smoothness_loss(
    masks: Tensor,
    later: Tensor,
    points: Tensor,
    later_points: Tensor,
    visible: Tensor,
    variant: str = "paper",
    convention: str = "exact",
) -> Tensor:
    """Squared difference of two frames' masks along the tracks of the first (Eq. 7).

    One direction; the training sums it over both. Summed over segments, averaged over the tracks
    that are visible in both frames, then over the pairs. As in the released code the sum is over
    K and divided by 4, its number of components, whatever K is here.

    Args:
        masks: (B, K, H, W) soft masks of the frames the tracks start from.
        later: (B, K, H, W) soft masks of the other frames.
        points: (B, 2, N) each track's (x, y) in the masks' frame, from -1 to 1. Pixel x of a frame
            of width W is at (2 x + 1) / W - 1.
        later_points: (B, 2, N) where they are in `later`.
        visible: (B, N) bool, whether a track is visible in both.
        variant: `paper`, or `released`, as the code: B is four pairs of each quad, and a pair's
            differences are averaged by the visibility of its place in every quad of the batch.
        convention: `exact`, or `released` to sample the masks as the authors' code does.

    Returns:
        Scalar; zero for a pair without a common track.

    Raises:
        ValueError: the masks are logits, the points are in pixels, or the axes do not fit.

    >>> import torch
    >>> from lrtl.losses import smoothness_loss
    >>> masks = torch.eye(4)[None, :, None].expand(1, 4, 4, 4)      # a segment per column
    >>> points = torch.tensor([[[-0.75, -0.25, 0.25], [0.0, 0.0, 0.0]]])
    >>> visible = torch.ones(1, 3, dtype=torch.bool)
    >>> smoothness_loss(masks, masks, points, points, visible)      # tracks stay in their columns
    tensor(0.)
    >>> later = points + torch.tensor([0.5, 0.0])[:, None]
    >>> smoothness_loss(masks, masks, points, later, visible)       # they go to the next
    tensor(0.5000)
    """
    first = {"masks": (masks, "B K H W"), "points": (points, "B 2 N")}
    second = {"later": (later, "B K H W"), "later_points": (later_points, "B 2 N")}
    check_inputs(**first, **second, visible=(visible, "B N"))
    here = sample_masks(masks, points, convention)
    difference = here - sample_masks(later, later_points, convention)  # (B, K, N)
    squared = difference.square().sum(1)  # (B, N)
    weights = visible.to(masks.dtype)
    weights = weights / weights.sum(-1, keepdim=True).clamp(min=1)  # (B, N)
    if variant == "paper":
        return (squared * weights).sum(-1).mean() / 4
    squared, weights = squared.unflatten(0, (-1, 4)), weights.unflatten(0, (-1, 4))
    across = torch.einsum("ipn,jpn->ijp", squared, weights)
    return across.mean() / 4
