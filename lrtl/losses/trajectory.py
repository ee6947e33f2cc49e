"""Losses of track matrices, "Learning segmentation from point trajectories" (NeurIPS 2024).

Each track is weighted by the mask value at its query point, and what is beyond a low rank in the
weighted matrix of a segment is penalised. All take the mean over segments and images.
"""

import torch
from torch import Tensor

from lrtl.losses.blocks import blocks, groups, in_float64
from lrtl.losses.inputs import check_inputs
from lrtl.losses.precision import in_float32
from lrtl.losses.sampling import sample_segments
from lrtl.losses.spectrum import weighted_spectrum

RELEASED_TRACKS = 70_000  # tracks per image in the released code, the scale of its weight
PERSPECTIVE_RANK = 4  # of W_t X diag(1/d), the cameras and the homogeneous points of Eq. 5
MAX_GAIN = 10.0  # of `equalise_tracks`
MONOMIAL_SCALE = 3e4  # px; far above any track, and well within the range of the Gram matrix


@in_float32
def trajectory_loss(
    masks: Tensor, points: Tensor, tracks: Tensor, rank: int, convention: str = "exact"
) -> Tensor:
    """Sum of the singular values beyond the `rank`-th (Eq. 4), the papers' loss with rank 5.

    Scaled by sqrt(70000 / N), so that a weight means what it means in the released code, which
    always draws 70,000 tracks, whatever N is here.

    Args:
        masks: (B, K, H, W) probabilities of K segments, at any size.
        points: (B, 2, N) each track's (x, y) in the masks' frame, from -1 to 1. Pixel x of a frame
            of width W is at (2 x + 1) / W - 1.
        tracks: (B, T, 2, N) positions in pixels. The paper's weights are for an 854 x 480 frame.
        rank: the number of singular values that are not penalised.
        convention: `exact`, or `released` to sample the masks as the authors' code does.

    Returns:
        Scalar in the units of `tracks`, in float32 or the wider dtype of `masks`.

    Raises:
        ValueError: the masks are logits, the points are in pixels, or the axes do not fit.

    >>> import torch
    >>> from lrtl.losses import trajectory_loss
    >>> points = 2 * torch.rand(1, 2, 500) - 1           # (x, y) from edge to edge of the frame
    >>> left = points[:, None, :1] < 0                   # moves by itself, as does the right
    >>> steps = torch.randn(2, 1, 41, 2, 1).cumsum(2)    # px a frame, of 41
    >>> tracks = 427 * points[:, None] + torch.where(left, *steps)
    >>> halves = torch.zeros(1, 2, 96, 160)
    >>> halves[:, 0, :, :80] = halves[:, 1, :, 80:] = 1
    >>> mixed = torch.full_like(halves, 0.5)
    >>> losses = [trajectory_loss(masks, points, tracks, rank=3) for masks in (halves, mixed)]
    >>> bool(losses[0] < losses[1])                      # it wants what moves as one together
    True
    """
    sampled = _segments(masks, points, tracks, convention)
    excess = excess_rank(sampled, tracks.flatten(1, 2), rank)  # (B, K)
    return excess.mean() * (RELEASED_TRACKS / tracks.shape[-1]) ** 0.5


@in_float32
def reconstruction_loss(
    masks: Tensor, points: Tensor, tracks: Tensor, rank: int, convention: str = "exact"
) -> Tensor:
    """Squared residual of the singular value decomposition truncated to `rank` (Eq. 3).

    That is the sum of the squared singular values beyond it (Eckart and Young). Scaled by
    70000 / N, as squares are.

    Args:
        masks: (B, K, H, W) probabilities of K segments, at any size.
        points: (B, 2, N) each track's (x, y) in the masks' frame, from -1 to 1. Pixel x of a frame
            of width W is at (2 x + 1) / W - 1.
        tracks: (B, T, 2, N) positions in pixels. The paper's weights are for an 854 x 480 frame.
        rank: the number of singular values that are not penalised.
        convention: `exact`, or `released` to sample the masks as the authors' code does.

    Returns:
        Scalar, squared units of `tracks`, in float32 or the wider dtype of `masks`.

    Raises:
        ValueError: the masks are logits, the points are in pixels, or the axes do not fit.

    >>> import torch
    >>> from lrtl.losses import reconstruction_loss
    >>> masks, points = torch.full((1, 2, 96, 160), 0.5), torch.zeros(1, 2, 500)
    >>> still = 100 * torch.rand(1, 1, 2, 500).expand(-1, 41, -1, -1)  # of rank 2
    >>> round(reconstruction_loss(masks, points, still, rank=2).item(), 3)
    0.0
    """
    sampled = _segments(masks, points, tracks, convention)
    excess = excess_rank(sampled, tracks.flatten(1, 2), rank, power=2)  # (B, K)
    return excess.mean() * RELEASED_TRACKS / tracks.shape[-1]


@in_float32
def perspective_loss(
    masks: Tensor, points: Tensor, tracks: Tensor, convention: str = "exact"
) -> Tensor:
    """Squared residual of rigid motion in perspective at constant depth (Eq. 6).

    The homogeneous track matrix (3T, N) of a segment, rows x, y and 1 of each time, is to be
    W_t X diag(d)^-1 with a depth d per point that holds for all times. X is free, and with it the
    scale of its columns: d needs no estimate, and the best fit is the truncation to rank 4. The
    masks weight whole homogeneous columns, the 1 in pixels too. Scaled by 70000 / N.

    Args:
        masks: (B, K, H, W) probabilities of K segments, at any size.
        points: (B, 2, N) each track's (x, y) in the masks' frame, from -1 to 1. Pixel x of a frame
            of width W is at (2 x + 1) / W - 1.
        tracks: (B, T, 2, N) positions in pixels. The paper's weights are for an 854 x 480 frame.
        convention: `exact`, or `released` to sample the masks as the authors' code does.

    Returns:
        Scalar, squared units of `tracks`, in float32 or the wider dtype of `masks`.

    Raises:
        ValueError: the masks are logits, the points are in pixels, or the axes do not fit.

    >>> import torch
    >>> from lrtl.losses import perspective_loss
    >>> masks, points = torch.full((1, 2, 96, 160), 0.5), torch.zeros(1, 2, 500)
    >>> still = 100 * torch.rand(1, 1, 2, 500).expand(-1, 41, -1, -1)  # of rank 3
    >>> round(perspective_loss(masks, points, still).item(), 3)
    0.0
    """
    sampled = _segments(masks, points, tracks, convention)
    # T equal rows of ones and one row of sqrt(T) have the same singular values.
    ones = torch.full_like(tracks[:, 0, :1], tracks.shape[1] ** 0.5)  # (B, 1, N)
    homogeneous = torch.cat([tracks.flatten(1, 2), ones], 1)  # (B, 2T + 1, N)
    excess = excess_rank(sampled, homogeneous, PERSPECTIVE_RANK, power=2)  # (B, K)
    return excess.mean() * RELEASED_TRACKS / tracks.shape[-1]


@torch.no_grad()
def equalise_tracks(tracks: Tensor, rank: int, loss: float) -> Tensor:
    """Scale each image's tracks (B, T, 2, N) to a given `trajectory_loss` as one segment.

    Without this, fast clips have ten times the loss of slow ones. Tracks grow by at most
    `MAX_GAIN`, so that the noise of a still image does not become a signal.
    """
    whole = excess_rank(torch.ones_like(tracks[:, 0, :1]), tracks.flatten(1, 2), rank)  # (B, 1)
    whole = whole * (RELEASED_TRACKS / tracks.shape[-1]) ** 0.5
    return tracks * (loss / whole.clamp(min=loss / MAX_GAIN))[..., None, None]


def with_monomials(tracks: Tensor, points: Tensor, rank: int) -> Tensor:
    """Append rows to tracks (B, T, 2, N) that take up the `rank` singular values which are free.

    A low-rank loss does not penalise `rank` singular vectors. In a compact segment they
    can describe an object and its background at once, so masks become blobs. The new rows are the
    first monomials of the query points (1, x, y, x^2, xy, y^2, ...), at a scale that makes them the
    largest. What remains is the motion that is no such polynomial of position. In a
    segment of a few pixels the quadratic rows are too small for that.
    """
    x, y = points.unbind(1)
    powers = [(degree - i, i) for degree in range(rank) for i in range(degree + 1)][:rank]
    rows = [MONOMIAL_SCALE * x**a * y**b for a, b in powers] + [torch.zeros_like(x)] * (rank % 2)
    return torch.cat([tracks, torch.stack(rows, 1).unflatten(1, (-1, 2))], 1)


def _segments(masks: Tensor, points: Tensor, tracks: Tensor, convention: str) -> Tensor:
    """The weights (B, K, N) of tracks that belong to the masks."""
    check_inputs(masks=(masks, "B K H W"), points=(points, "B 2 N"), tracks=(tracks, "B T 2 N"))
    return sample_segments(masks, points, convention)


def excess_rank(weights: Tensor, tracks: Tensor, rank: int, power: int = 1) -> Tensor:
    """Sum of the singular values beyond the `rank`-th of column-weighted track matrices.

    Args:
        weights: (B, K, N), the weight of each track in each segment.
        tracks: (B, D, N) track matrices, D = 2T coordinates of N points.
        rank: singular values left out, largest first.
        power: 1, or 2 to sum their squares.

    Returns:
        (B, K), differentiable in `weights`. Value and gradient come from float64 Gram matrices.
        Singular values below 1.5e-8 of the largest count as they are found, but carry no
        gradient, which is not defined where they vanish. That of squares is defined everywhere.
    """
    return _ExcessRank.apply(weights, tracks, rank, power)


@torch.no_grad()
def singular_values(weights: Tensor, tracks: Tensor) -> Tensor:
    """List the singular values (K, D) that `excess_rank` finds in one image, largest first.

    The weights are (K, N), and the track matrix is (D, N).
    """
    return weighted_spectrum(weights[None], tracks[None])[1][0].sort(descending=True).values


@torch.enable_grad()
def track_residuals(weights: Tensor, tracks: Tensor, rank: int) -> Tensor:
    """Compute each track's squared distance (N,) from the low-rank fits of its segments.

    The weights are (K, N), and the track matrix is (D, N). A segment counts by its squared weight,
    as in its fit. The derivative of Eq. 3 by a weight w is 2 w times that distance.
    """
    weights = weights.detach().requires_grad_()
    loss = excess_rank(weights[None], tracks[None], rank, power=2).sum()
    (gradient,) = torch.autograd.grad(loss, weights)
    return ((weights * gradient).sum(0) / (2 * weights.square().sum(0))).detach()


class _ExcessRank(torch.autograd.Function):
    """Of P diag(w^2) P^T = U diag(s^2) U^T: d sum(s^q) / d w_n = w_n |(q s^(q-2))^1/2 U^T p_n|^2.

    Both passes take a block of tracks at a time, and keep no weighted or float64 copy of them.
    """

    @staticmethod
    def forward(ctx, weights: Tensor, tracks: Tensor, rank: int, power: int) -> Tensor:
        vectors, singular = weighted_spectrum(weights, tracks)
        if power == 1:
            floor = singular[..., :1] * torch.finfo(torch.float64).eps ** 0.5
            scale = torch.where(singular > floor, singular.clamp(min=1e-300).rsqrt(), 0.0)
        else:
            scale = torch.full_like(singular, 2**0.5)
        basis = (vectors * scale[..., None, :])[..., rank:].mT  # (B, K, D - rank, D)
        ctx.save_for_backward(weights, tracks, basis.contiguous())
        return singular[..., rank:].pow(power).sum(-1).to(weights.dtype)

    @staticmethod
    def backward(ctx, *gradients: Tensor):
        (gradient,), (weights, tracks, bases) = gradients, ctx.saved_tensors
        result = torch.empty_like(weights)
        for basis, images, out in groups(bases, tracks, result):
            for block, part in blocks(images, out, rows=basis[..., 0].numel()):
                projected = basis.flatten(1, 2) @ in_float64(block)  # (pieces, B, K (D - rank), C)
                part.copy_(projected.square_().unflatten(2, basis.shape[1:3]).sum(3))
        return result * weights * gradient[..., None], None, None, None
