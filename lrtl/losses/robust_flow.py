"""A flow loss for flow that is wrong in places. It is our addition.

The published loss squares residuals, so that the fastest videos and the estimator's worst errors
make most of its gradient. This one is `lrtl.losses.robust_tracks` for a single dense step.
"""

import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.losses.flow import quadratic_basis, squared_residuals
from lrtl.losses.inputs import check_inputs
from lrtl.losses.robust_tracks import NOISE
from lrtl.settings.stages import LossConfig

STEEPEST = 0.05  # fraction of a flow's pixels that count as motion boundaries
BAND = 0.05  # of the frame's height, either side of these


def robust_flow_loss(masks: Tensor, flow: Tensor, trust: Tensor, dropped: float = 0.0) -> Tensor:
    """Measure the endpoint error of a quadratic motion per segment, relative to one segment.

    The gradient holds the fitted motions fixed, as in `robust_track_loss`.

    Args:
        masks: (B, K, h, w) soft masks that sum to one; upsampled bilinearly to the flow's size.
        flow: (B, 2, H, W) in pixels of a 854 x 480 frame.
        trust: (B, H, W) weights of pixels in the fits and in the error, above 0.
        dropped: fraction of the images, below 1, with the largest losses, which do not count.

    Returns:
        Scalar without a unit, the mean over images: 1 where masks explain nothing.

    Raises:
        ValueError: the tensors do not fit together.

    >>> import torch
    >>> from lrtl.losses import robust_flow_loss
    >>> masks, flow = torch.full((1, 2, 24, 40), 0.5), torch.randn(1, 2, 48, 80)
    >>> round(robust_flow_loss(masks, flow, torch.ones(1, 48, 80)).item(), 3)
    1.0
    """
    check_inputs(masks=(masks, "B K h w"), flow=(flow, "B 2 H W"), trust=(trust, "B H W"))
    basis = quadratic_basis(*flow.shape[-2:], masks.device)
    whole = trust.to(masks.dtype).flatten(1)[:, None]  # (B, 1, HW)
    segments = F.interpolate(masks, flow.shape[-2:], mode="bilinear").flatten(2) * whole
    weights = torch.cat([segments, whole], 1)  # (B, K + 1, HW)
    squares = squared_residuals(weights, flow.to(masks.dtype).flatten(2), basis)
    errors = (weights * (squares + NOISE**2).sqrt()).sum(2)  # (B, K + 1)
    losses = errors[:, :-1].sum(1) / errors[:, -1]
    return losses.sort().values[: len(losses) - int(dropped * len(losses))].mean()


def near_boundaries(flow: Tensor) -> Tensor:
    """The pixels (B, H, W) bool within `BAND` of where a flow (B, 2, H, W) is `STEEPEST`."""
    slopes = torch.cat(torch.gradient(flow, dim=(2, 3)), 1).square().sum(1)  # (B, H, W)
    steep = slopes > slopes.flatten(1).quantile(1 - STEEPEST, dim=1)[:, None, None]
    reach = round(BAND * flow.shape[2])
    return F.max_pool2d(steep.float(), 2 * reach + 1, 1, reach) > 0


def robust_flow_term(masks: Tensor, batch: dict[str, Tensor], losses: LossConfig) -> Tensor:
    """Compute the loss of a batch, with the weights that the settings give its pixels."""
    trust = torch.ones_like(batch["flow"][:, 0])
    if losses.trust_inconsistent < 1:
        trust *= torch.where(batch["consistent"], 1, losses.trust_inconsistent)
    if losses.trust_interior < 1:
        trust *= torch.where(near_boundaries(batch["flow"]), 1, losses.trust_interior)
    return robust_flow_loss(masks, batch["flow"], trust, losses.dropped_pairs)
