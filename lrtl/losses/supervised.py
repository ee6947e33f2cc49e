"""Supervised mask losses, for synthetic ground truth and for pseudo-labels."""

import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.losses.inputs import check_inputs
from lrtl.losses.precision import in_float32
from lrtl.losses.shapes import check_shapes

DICE_WEIGHT = 0.5
EPS = 1e-30  # keeps logarithms finite
DICE_SMOOTHING = 50.0  # pixels added to areas, so that tiny objects count less
TARGET_SMOOTHING = 10.0  # likewise for pseudo-labels, whose objects are often small


@in_float32
def foreground_loss(logits: Tensor, truth: Tensor, certain: Tensor) -> Tensor:
    """Compute binary cross-entropy plus half a Dice loss (Milletari et al. 2016), over images.

    Args:
        logits: (B, 2, h, w) of background and foreground.
        truth: (B, h, w) the foreground fraction of each pixel.
        certain: (B, h, w) weights from 0, for ambiguous pixels, to 1.

    >>> import torch
    >>> truth = torch.zeros(1, 16, 16)
    >>> truth[:, 4:12, 4:12] = 1
    >>> right = 20 * torch.stack([1 - truth, truth], 1)
    >>> [round(foreground_loss(sign * right, truth, truth * 0 + 1).item(), 2) for sign in (1, -1)]
    [0.0, 20.42]
    """
    two = {"truth": (truth, "B h w"), "certain": (certain, "B h w")}
    check_shapes(logits=(logits, "B 2 h w"), **two)
    foreground = logits[:, 1] - logits[:, 0]  # (B, h, w)
    entropy = F.binary_cross_entropy_with_logits(foreground, truth, certain)
    found, there = foreground.sigmoid() * certain, truth * certain
    shared, areas = (found * there).sum((1, 2)), (found + there).sum((1, 2))
    dice = 1 - (2 * shared + DICE_SMOOTHING) / (areas + DICE_SMOOTHING)
    return entropy + DICE_WEIGHT * dice.mean()


@in_float32
def target_loss(masks: Tensor, targets: Tensor, confidence: float = 0.0) -> Tensor:
    """Compute the cross-entropy between the last half of the components and a foreground.

    Args:
        masks: (B, K, h, w) soft masks that sum to one.
        targets: (B, H, W) the foreground fraction of each pixel; averaged to the masks' size.
        confidence: the minimum |2 target - 1| of a pixel that counts (DropLoss).

    >>> import torch
    >>> masks = torch.tensor([0.4, 0.4, 0.1, 0.1])[None, :, None, None].expand(1, 4, 8, 8)
    >>> [round(target_loss(masks, torch.full((1, 8, 8), share)).item(), 2) for share in (0.0, 1.0)]
    [0.22, 1.61]
    """
    check_inputs(masks=(masks, "B K h w"), targets=(targets, "B H W"))
    height, width = masks.shape[-2:]
    targets = F.adaptive_avg_pool2d(targets, (height, width))
    half = masks.shape[1] // 2
    sides = masks[:, :half], masks[:, half:]  # 1 - p would lose precision near 1
    background, foreground = (side.sum(1).clamp(min=EPS).log() for side in sides)  # (B, h, w)
    confident = (2 * targets - 1).abs() >= confidence
    return -(confident * torch.lerp(background, foreground, targets)).mean()


@in_float32
def target_dice(masks: Tensor, targets: Tensor, confidence: float = 0.0) -> Tensor:
    """Compute a Dice loss with the arguments of `target_loss`. A small object counts in full.

    >>> import torch
    >>> masks = torch.tensor([0.0, 0.0, 0.5, 0.5])[None, :, None, None].expand(1, 4, 80, 80)
    >>> [round(target_dice(masks, torch.full((1, 80, 80), p)).item(), 2) for p in (0.0, 1.0)]
    [0.5, 0.0]
    """
    targets = F.adaptive_avg_pool2d(targets, (masks.shape[2], masks.shape[3]))
    confident = (2 * targets - 1).abs() >= confidence
    found, there = foreground_of(masks) * confident, targets * confident
    shared, areas = (found * there).sum((1, 2)), (found + there).sum((1, 2))
    return DICE_WEIGHT * (1 - (2 * shared + TARGET_SMOOTHING) / (areas + TARGET_SMOOTHING)).mean()


def foreground_of(masks: Tensor) -> Tensor:
    """Add up the components (B, K, h, w) that pseudo-labels train as the foreground (B, h, w)."""
    return masks[:, masks.shape[1] // 2 :].sum(1)
