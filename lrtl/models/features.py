"""Dense features for comparing the components of a frame: DINO's keys, or colours."""

from collections.abc import Callable
from pathlib import Path

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.machine.device import device
from lrtl.models.dino import load_dino

STRIDE = 4  # px between colours, as between DINO's keys


def features_of(name: str, weights: Path | None) -> Callable[[Tensor], Tensor]:
    """Return a function from RGB frames (B, 3, H, W) in 0..255 to features (B, C, h, w).

    Args:
        name: `colour`, or one of DINO's `ARCHITECTURES` for the keys of its last block.
        weights: DINO's pretrained checkpoint.
    """
    if name == "colour":
        return colours
    dino = load_dino(name, weights).to(device())
    last = (len(dino.blocks) - 1,)
    return lambda frames: dino(frames.to(device()), last)[0]


def colours(frames: Tensor) -> Tensor:
    """Compute Lab colours and positions (B, 5, h, w), each from about -0.5 to 0.5."""
    small = F.avg_pool2d(frames.cpu() / 255, STRIDE)
    seen = [cv2.cvtColor(frame.permute(1, 2, 0).numpy(), cv2.COLOR_RGB2LAB) for frame in small]
    lab = torch.from_numpy(np.stack(seen)).permute(0, 3, 1, 2) / 100  # (B, 3, h, w)
    lab[:, 0] -= 0.5
    height, width = small.shape[-2:]
    y, x = torch.meshgrid(torch.arange(height), torch.arange(width), indexing="ij")
    positions = torch.stack([x - width / 2, y - height / 2]) / width
    return torch.cat([lab, positions.expand(len(small), -1, -1, -1)], 1)
