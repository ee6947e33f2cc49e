"""Supervised losses for OCLR's layered segmentation: amodal masks, boundaries and depth order.

They follow the authors' code (Xie et al. 2022). The ground truth has K amodal masks, back to front.
Layers that a clip does not use are empty.
"""

from itertools import combinations, permutations

import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.losses.shapes import check_shapes

BOUNDARY_WEIGHT, ORDER_WEIGHT, MODAL_WEIGHT = 0.2, 0.05, 0.1
BOUNDARY_RADIUS = 3  # pixels
EPS = 1e-5  # probabilities are clipped this far from 0 and 1


def layers_loss(logits: Tensor, order: Tensor, truth: Tensor) -> dict[str, Tensor]:
    """Compute the four losses by name, and their weighted sum as `loss`.

    Args:
        logits: (B, T, K, H, W) of amodal masks.
        order: (B, K) predicted depths.
        truth: (B, T, K, H, W) amodal masks from 0 to 1, back to front.
    """
    check_shapes(logits=(logits, "B T K H W"), order=(order, "B K"), truth=(truth, "B T K H W"))
    logits, order = _align(logits, order, truth)
    masks = logits.sigmoid()
    amodal = F.binary_cross_entropy_with_logits(logits, truth)
    boundary, ordered = boundary_loss(masks, truth), order_loss(order, truth)
    modal = F.binary_cross_entropy(compose(masks, order).clamp(0, 1), modal_masks(truth))
    total = amodal + BOUNDARY_WEIGHT * boundary + ORDER_WEIGHT * ordered + MODAL_WEIGHT * modal
    return {"loss": total, "amodal": amodal, "boundary": boundary, "order": ordered, "modal": modal}


def modal_loss(logits: Tensor, order: Tensor, seen: Tensor) -> dict[str, Tensor]:
    """Compute two losses by name, and their sum as `loss`, from modal masks only.

    Pixels of other objects do not count towards an amodal mask. Depth order is supervised only
    through the composed masks. Xie et al. 2024, Sec. 3.4.2, leaves these details open.

    Args:
        logits: (B, T, K, H, W) of amodal masks.
        order: (B, K) predicted depths.
        seen: (B, T, K, H, W) disjoint binary masks.
    """
    check_shapes(logits=(logits, "B T K H W"), order=(order, "B K"), seen=(seen, "B T K H W"))
    logits, order = _align(logits, order, seen)
    others = seen.sum(2, keepdim=True) - seen
    amodal = F.binary_cross_entropy_with_logits(logits, seen, 1 - others)
    modal = F.binary_cross_entropy(compose(logits.sigmoid(), order).clamp(0, 1), seen)
    return {"loss": amodal + modal, "amodal": amodal, "modal": modal}


def _align(logits: Tensor, order: Tensor, truth: Tensor) -> tuple[Tensor, Tensor]:
    """Permute predicted layers and depths into the order of the ground truth."""
    matched = match_layers(logits, truth)  # (B, K)
    logits = torch.stack([clip[:, to] for clip, to in zip(logits, matched, strict=True)])
    return logits, order.gather(1, matched)


@torch.no_grad()
def match_layers(logits: Tensor, truth: Tensor) -> Tensor:
    """Match a layer (B, K) to each true one, by the least cross-entropy over the clip."""
    known = truth.transpose(1, 2).flatten(2)  # (B, K, THW)
    found = logits.transpose(1, 2).flatten(2)
    # -log of sigmoid(x) is softplus(-x), and softplus(x) is x more.
    costs = F.softplus(found).mean(2)[:, None] - known @ found.transpose(1, 2) / found.shape[2]
    orders = torch.tensor(list(permutations(range(truth.shape[2]))), device=truth.device)  # (n, K)
    picked = costs[:, torch.arange(orders.shape[1], device=truth.device), orders]  # (B, n, K)
    return orders[picked.sum(2).argmin(1)]


def boundary_loss(masks: Tensor, truth: Tensor) -> Tensor:
    """Compute the binary cross-entropy in a band around the true boundaries."""
    ring = boundary(truth.flatten(0, 1))
    masks, truth = masks.flatten(0, 1) * ring, truth.flatten(0, 1) * ring
    return F.binary_cross_entropy(masks, truth, reduction="sum") / (ring.sum() + 1e-12)


def boundary(masks: Tensor) -> Tensor:
    """Mark the band around the boundaries of binary masks (B, K, H, W), not the frame's edge."""
    largest, least = (sign * _dilate(sign * masks) for sign in (1, -1))
    return ((largest - least) > 0.5).to(masks.dtype)


def _dilate(masks: Tensor) -> Tensor:
    """Take the maximum of each pixel and the eight that are `BOUNDARY_RADIUS` away."""
    padded = F.pad(masks, [BOUNDARY_RADIUS] * 4, value=-torch.inf)
    return F.max_pool2d(padded, 3, 1, dilation=BOUNDARY_RADIUS)


def order_loss(order: Tensor, truth: Tensor) -> Tensor:
    """Compute the depth-order loss over pairs of objects that overlap in some frame."""
    losses = []
    for back, front in combinations(range(order.shape[1]), 2):
        covered = (truth[:, :, back] * truth[:, :, front]).flatten(1).sum(1) > 0  # (B,)
        losses.append(-_behind(order, back, front).log() * covered)
    return torch.stack(losses).mean()


def compose(masks: Tensor, order: Tensor) -> Tensor:
    """Compose amodal masks (B, T, K, H, W) into modal ones, by their depths (B, K).

    The result averages all orders, each weighted by the probability of its pairs.
    """
    weights, composed = [], []
    for way in permutations(range(order.shape[1])):  # back to front
        pairs = [_behind(order, a, b) for a, b in combinations(way, 2)]
        weights.append(torch.stack(pairs).prod(0))
        seen = modal_masks(masks[:, :, list(way)])
        composed.append(seen[:, :, [way.index(k) for k in range(len(way))]])
    shares = torch.stack(weights) / torch.stack(weights).sum(0)  # (n, B)
    return torch.einsum("nb,nbtkhw->btkhw", shares, torch.stack(composed))


def _behind(order: Tensor, back: int, front: int) -> Tensor:
    """Return the probability (B,) that layer `back` is behind layer `front`."""
    return (order[:, back] - order[:, front]).sigmoid().clamp(EPS, 1 - EPS)


def modal_masks(masks: Tensor) -> Tensor:
    """Remove the occluded parts of amodal masks (B, T, K, H, W), given back to front."""
    left, seen = torch.ones_like(masks[:, :, 0]), []
    for mask in masks.flip(2).unbind(2):
        seen.append(left * mask)
        left = left * (1 - mask)
    return torch.stack(seen[::-1], 2)
