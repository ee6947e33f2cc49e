"""Losses of the selector and the corrector: Xie et al. 2024, Eq. 4 to 7.

The paper states no weights, so those here are ours.
"""

import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.losses.layers import boundary_loss
from lrtl.losses.sampling import sample_masks
from lrtl.losses.shapes import check_shapes

BOUNDARY_WEIGHT, SHARE_WEIGHT, FEATURE_WEIGHT = 0.2, 0.2, 0.1
CORRESPONDENCE_WEIGHT, TEMPERATURE = 0.02, 0.07
MIN_VARIANCE = 0.5  # of the mean over features; a colour that a clip lacks has no variance
EPS = 1e-6  # probabilities are clipped this far from 0 and 1


def selection_loss(errors: Tensor, masks: Tensor, truth: Tensor) -> Tensor:
    """Compute the binary cross-entropy of error maps, Eq. 4.

    Args:
        errors: (K, T, 3, H, W) probabilities of a false positive, a correct pixel and a miss.
        masks: (K, T, H, W) 0 or 1.
        truth: (K, T, H, W) 0 or 1.
    """
    check_shapes(errors=(errors, "K T 3 H W"), masks=(masks, "K T H W"), truth=(truth, "K T H W"))
    wrong, missed = masks * (1 - truth), truth * (1 - masks)
    known = torch.stack([wrong, 1 - wrong - missed, missed], 2)
    return F.binary_cross_entropy(errors.clamp(EPS, 1 - EPS), known)


def overlap_loss(logits: Tensor, masks: Tensor, truth: Tensor) -> Tensor:
    """Compute the mean squared error of predicted IoUs, given as logits (K, T).

    Masks are as for `selection_loss`. The target is 0 where both are empty.
    """
    shared, either = (masks * truth).sum((2, 3)), torch.maximum(masks, truth).sum((2, 3))
    return F.mse_loss(logits.sigmoid(), shared / either.clamp(min=1))


def correction_loss(
    logits: Tensor, truth: Tensor, counted: Tensor, outlines: float = BOUNDARY_WEIGHT
) -> Tensor:
    """Compute the binary cross-entropy of corrected masks and of their boundaries, Eq. 6.

    Args:
        logits: (T, K, H, W).
        truth: (T, K, H, W) 0 or 1.
        counted: (T, K) 0 or 1, whether the mask of an object counts in a frame.
        outlines: the weight of the boundary term.
    """
    check_shapes(logits=(logits, "T K H W"), truth=(truth, "T K H W"), counted=(counted, "T K"))
    chosen = counted > 0
    if not chosen.any():
        return logits.sum() * 0
    logits, truth = logits[chosen][None, None], truth[chosen][None, None]  # (1, 1, n, H, W)
    about = boundary_loss(logits.sigmoid(), truth)
    return F.binary_cross_entropy_with_logits(logits, truth) + outlines * about


def composition_loss(
    made: Tensor, features: Tensor, shares: Tensor, truth: Tensor, counted: Tensor
) -> Tensor:
    """Compute the feature reconstruction and query assignment losses, Eq. 7.

    Args:
        made: (T, C, h, w) reconstructed features.
        features: (T, C, h, w) their targets. Each channel is scaled to unit variance.
        shares: (T, Q, h, w) weights of the queries, the K objects first.
        truth: (T, K, H, W) 0 or 1.
        counted: (T, K) as for `correction_loss`; the reconstruction counts in all frames.
    """
    features = features.detach()
    variance = features.var((0, 2, 3), keepdim=True)
    scale = variance.clamp(min=MIN_VARIANCE * variance.mean()).sqrt() + 1e-5
    height, width = shares.shape[-2:]
    known = F.adaptive_avg_pool2d(truth, (height, width))  # (T, K, h, w)
    found = shares[:, : truth.shape[1]].clamp(EPS, 1 - EPS)
    each = F.binary_cross_entropy(found, known, reduction="none").mean((2, 3))  # (T, K)
    whose = (each * counted).sum() / counted.sum().clamp(min=1)
    return FEATURE_WEIGHT * ((made - features) / scale).square().mean() + SHARE_WEIGHT * whose


def correspondence_loss(features: Tensor, tracks: Tensor, visible: Tensor) -> Tensor:
    """Compute InfoNCE (van den Oord et al. 2018) between features along tracks.

    Args:
        features: (T, C, h, w).
        tracks: (T, 2, N) in [-1, 1], see `sample_masks`.
        visible: (T, N) bool; an occluded point is neither a query nor a key.
    """
    check_shapes(features=(features, "T C h w"), tracks=(tracks, "T 2 N"), visible=(visible, "T N"))
    along = F.normalize(sample_masks(features, tracks), dim=1)  # (T, C, N)
    similarity = torch.einsum("tcn,scm->tsnm", along, along) / TEMPERATURE
    found = similarity.masked_fill(~visible[:, None], -1 / EPS).log_softmax(3).diagonal(0, 2, 3)
    other = ~torch.eye(len(features), dtype=torch.bool, device=features.device)
    pairs = visible[:, None] & visible & other[..., None]  # (T, T, N)
    return -(found * pairs).sum() / pairs.sum().clamp(min=1)
