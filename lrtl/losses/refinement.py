"""What the selector and the corrector of masks lose, Xie et al. 2024, Eq. 4 to 7.

The paper states no weights: those here are ours.
"""

import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.losses.layers import boundary_loss
from lrtl.losses.sampling import sample_masks
from lrtl.losses.shapes import check_shapes

BOUNDARY_WEIGHT, SHARE_WEIGHT, FEATURE_WEIGHT = 0.2, 0.2, 0.1
CORRESPONDENCE_WEIGHT, TEMPERATURE = 0.02, 0.07
FLATTEST = 0.5  # of the mean variance of features: a colour that a clip lacks has none
LEAST = 1e-6  # of a probability


def selection_loss(errors: Tensor, masks: Tensor, truth: Tensor) -> Tensor:
    """Binary cross-entropy of error maps, Eq. 4.

    Args:
        errors: (K, T, 3, H, W) the probabilities that a pixel is wrongly in a mask, right, missed.
        masks: (K, T, H, W) 0 or 1.
        truth: (K, T, H, W) 0 or 1.
    """
    check_shapes(errors=(errors, "K T 3 H W"), masks=(masks, "K T H W"), truth=(truth, "K T H W"))
    wrong, missed = masks * (1 - truth), truth * (1 - masks)
    known = torch.stack([wrong, 1 - wrong - missed, missed], 2)
    return F.binary_cross_entropy(errors.clamp(LEAST, 1 - LEAST), known)


def overlap_loss(logits: Tensor, masks: Tensor, truth: Tensor) -> Tensor:
    """Mean squared error of overlaps, logits (K, T), of masks as for `selection_loss`.

    Where there is neither a mask nor a truth an overlap is 0: nothing is to be learnt there.
    """
    shared, either = (masks * truth).sum((2, 3)), torch.maximum(masks, truth).sum((2, 3))
    return F.mse_loss(logits.sigmoid(), shared / either.clamp(min=1))


def correction_loss(
    logits: Tensor, truth: Tensor, counted: Tensor, outlines: float = BOUNDARY_WEIGHT
) -> Tensor:
    """Binary cross-entropy of corrected masks, and that about their outlines, Eq. 6.

    Args:
        logits: (T, K, H, W).
        truth: (T, K, H, W) 0 or 1.
        counted: (T, K) 0 or 1, whether the mask of an object counts in a frame.
        outlines: weight of what is about them.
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
    """Of features put together from those of objects, and of which object has which, Eq. 7.

    Args:
        made: (T, C, h, w) as they were put together.
        features: (T, C, h, w) as they are; compared at unit deviation, but see `FLATTEST`.
        shares: (T, Q, h, w) of queries, those of the K objects first.
        truth: (T, K, H, W) 0 or 1.
        counted: (T, K) as for `correction_loss`; features count in all frames.
    """
    features = features.detach()
    variance = features.var((0, 2, 3), keepdim=True)
    scale = variance.clamp(min=FLATTEST * variance.mean()).sqrt() + 1e-5
    height, width = shares.shape[-2:]
    known = F.adaptive_avg_pool2d(truth, (height, width))  # (T, K, h, w)
    found = shares[:, : truth.shape[1]].clamp(LEAST, 1 - LEAST)
    each = F.binary_cross_entropy(found, known, reduction="none").mean((2, 3))  # (T, K)
    whose = (each * counted).sum() / counted.sum().clamp(min=1)
    return FEATURE_WEIGHT * ((made - features) / scale).square().mean() + SHARE_WEIGHT * whose


def correspondence_loss(features: Tensor, tracks: Tensor, visible: Tensor) -> Tensor:
    """InfoNCE (van den Oord et al. 2018): a point's feature is to find its track in other frames.

    Args:
        features: (T, C, h, w).
        tracks: (T, 2, N) in [-1, 1], see `sample_masks`.
        visible: (T, N) bool; a hidden point neither asks nor is found.
    """
    check_shapes(features=(features, "T C h w"), tracks=(tracks, "T 2 N"), visible=(visible, "T N"))
    along = F.normalize(sample_masks(features, tracks), dim=1)  # (T, C, N)
    alike = torch.einsum("tcn,scm->tsnm", along, along) / TEMPERATURE
    found = alike.masked_fill(~visible[:, None], -1 / LEAST).log_softmax(3).diagonal(0, 2, 3)
    other = ~torch.eye(len(features), dtype=torch.bool, device=features.device)
    pairs = visible[:, None] & visible & other[..., None]  # (T, T, N)
    return -(found * pairs).sum() / pairs.sum().clamp(min=1)
