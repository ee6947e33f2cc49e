"""A loss for tracks that drift, jitter and end early, as chained flow does. It is our addition.

Eq. 4 of "Learning segmentation from point trajectories" needs whole tracks, and noise raises every
singular value that it sums. Here the steps of a segment's tracks form a matrix of rank six whose
right factor is known: the quadratic polynomials of the query points. The left factor is then a
least-squares fit at each time, to the visible entries alone.
"""

import math

import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.losses.flow import monomials
from lrtl.losses.inputs import check_inputs
from lrtl.losses.sampling import sample_segments
from lrtl.losses.shapes import check_shapes

STEPS_PER_COSINE = 5  # of the low-pass basis: faster changes of a residual are jitter
NOISE = 0.1  # px a frame; the Charbonnier penalty is flat below it
RIDGE = 1e-4  # of a segment's weight: it has a model at times when none of its tracks is visible


def robust_track_loss(
    masks: Tensor, points: Tensor, tracks: Tensor, valid: Tensor, convention: str = "exact"
) -> Tensor:
    """Measure the distance of tracks from their segments' motion, relative to one segment.

    The ratio makes slow and fast videos count alike. The gradient holds the fitted motions fixed,
    as the assignment step of k-means does.

    Args:
        masks: (B, K, H, W) soft masks that sum to one, any size.
        points: (B, 2, N) where the tracks are in the masks' frame, see `sample_masks`.
        tracks: (B, T, 2, N) finite, unfiltered positions in pixels of a 854 x 480 frame.
        valid: (B, T - 1, N) bool, the steps from one time to the next that count.
        convention: how masks are read at the points, see `sample_masks`.

    Returns:
        Scalar without a unit, the mean over images: 1 where masks explain nothing.

    Raises:
        ValueError: the tensors do not fit together.

    >>> import torch
    >>> from lrtl.losses import robust_track_loss
    >>> masks, points = torch.full((1, 2, 96, 160), 0.5), 2 * torch.rand(1, 2, 500) - 1
    >>> tracks, valid = 400 * torch.rand(1, 21, 2, 500), torch.rand(1, 20, 500) < 0.5
    >>> round(robust_track_loss(masks, points, tracks, valid).item(), 3)
    1.0
    """
    check_inputs(masks=(masks, "B K H W"), points=(points, "B 2 N"), tracks=(tracks, "B T 2 N"))
    steps = tracks.diff(dim=1)
    check_shapes(steps=(steps, "B S 2 N"), valid=(valid, "B S N"))
    images = zip(sample_segments(masks, points, convention), points, steps, valid, strict=True)
    return torch.stack([relative_distance(*image) for image in images]).mean()


def relative_distance(weights: Tensor, points: Tensor, steps: Tensor, valid: Tensor) -> Tensor:
    """The loss of one image.

    Args:
        weights: (K, N) of tracks in segments, above 0.
        points: (2, N) query points, -1 to 1.
        steps: (S, 2, N) px from each time to the next.
        valid: (S, N) bool, which of them count.
    """
    with_whole = torch.cat([weights, torch.ones_like(weights[:1])])
    distances = _distances(with_whole, points, steps.to(weights.dtype), valid.to(weights.dtype))
    return (weights * distances[:-1]).sum() / distances[-1].sum()


@torch.no_grad()
def _distances(weights: Tensor, points: Tensor, steps: Tensor, valid: Tensor) -> Tensor:
    """Root mean square (K, N), in px a frame, of the slow part of each track's residual steps."""
    shown = valid[:, None]  # (S, 1, N)
    mean = (steps * shown).sum(2, keepdim=True) / shown.sum(2, keepdim=True).clamp(min=1)
    steps = (steps - mean) * shown  # so that the ridge does not pull against a camera's pan
    residuals = (steps - _fitted(weights, points, steps, valid)) * shown  # (K, S, 2, N)
    slow = torch.einsum("cs,ksdn->kcdn", _cosines(steps), residuals)
    return (slow.square().sum((1, 2)) / valid.sum(0).clamp(min=1) + NOISE**2).sqrt()


def _fitted(weights: Tensor, points: Tensor, steps: Tensor, valid: Tensor) -> Tensor:
    """Steps (K, S, 2, N) by each segment's quadratic motion; those not valid are given as 0."""
    basis = monomials(*points.double())  # (P, N)
    weighted = F.normalize(weights.double(), p=1)[:, None] * basis  # (K, P, N)
    normal = torch.einsum("sn,kpqn->kspq", valid.double(), weighted[:, :, None] * basis)
    moments = torch.einsum("sdn,kpn->kspd", steps.double(), weighted)
    ridge = RIDGE * torch.eye(len(basis), dtype=basis.dtype, device=basis.device)
    theta, _ = torch.linalg.solve_ex(normal + ridge, moments)  # (K, S, P, 2)
    return torch.einsum("kspd,pn->ksdn", theta.to(steps.dtype), basis.to(steps.dtype))


def _cosines(steps: Tensor) -> Tensor:
    """The first rows (C, S) of the orthonormal discrete cosine transform over steps (S, ...)."""
    times = torch.arange(len(steps), dtype=steps.dtype, device=steps.device)
    orders = times[: math.ceil(len(steps) / STEPS_PER_COSINE), None]
    return F.normalize(torch.cos(math.pi * orders * (times + 0.5) / len(steps)))
