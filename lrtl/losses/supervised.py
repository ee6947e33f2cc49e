"""What a network loses by its masks where the true ones are known, as in synthetic motion."""

import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.losses.shapes import check_shapes

DICE_WEIGHT = 0.5
LEAST = 1e-30  # of a probability, whose logarithm is taken
SMALL = 50.0  # px that are added to areas, so that a tiny object is not worth a whole one


def foreground_loss(logits: Tensor, truth: Tensor, certain: Tensor) -> Tensor:
    """Binary cross-entropy and half a Dice loss (Milletari et al. 2016), a mean over images.

    Args:
        logits: (B, 2, h, w) of background and foreground.
        truth: (B, h, w) the share of foreground in every pixel.
        certain: (B, h, w) weights from 0, where nobody can tell, to 1.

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
    dice = 1 - (2 * shared + SMALL) / (areas + SMALL)
    return entropy + DICE_WEIGHT * dice.mean()


def target_loss(masks: Tensor, targets: Tensor, confidence: float = 0.0) -> Tensor:
    """Binary cross-entropy of the last half of the components with a foreground.

    Args:
        masks: (B, K, h, w) soft masks that sum to one.
        targets: (B, H, W) the share of foreground in every pixel; averaged to the masks' size.
        confidence: least |2 target - 1| of a pixel; others cost nothing (DropLoss).

    >>> import torch
    >>> masks = torch.tensor([0.4, 0.4, 0.1, 0.1])[None, :, None, None].expand(1, 4, 8, 8)
    >>> [round(target_loss(masks, torch.full((1, 8, 8), share)).item(), 2) for share in (0.0, 1.0)]
    [0.22, 1.61]
    """
    check_shapes(masks=(masks, "B K h w"), targets=(targets, "B H W"))
    height, width = masks.shape[-2:]
    targets = F.adaptive_avg_pool2d(targets, (height, width))
    half = masks.shape[1] // 2
    sides = masks[:, :half], masks[:, half:]  # one less the other has no digits where that is sure
    background, foreground = (side.sum(1).clamp(min=LEAST).log() for side in sides)  # (B, h, w)
    sure = (2 * targets - 1).abs() >= confidence
    return -(sure * torch.lerp(background, foreground, targets)).mean()
