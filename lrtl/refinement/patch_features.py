"""Patch features without pretrained weights: frames (T, 3, H, W) to (T, C, H / 8, W / 8)."""

import math

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.models.inputs import Normalise
from lrtl.refinement.oclr_blocks import convolutions

PATCH = 8  # px
COLOUR_BINS, ANGLE_BINS = 4, 8


class Descriptors(nn.Module):
    """Square roots of each patch's colour and gradient histograms, without parameters."""

    channels = COLOUR_BINS**3 + ANGLE_BINS

    def forward(self, frames: Tensor) -> Tensor:
        """Compute the features of frames in 0..255."""
        frames, where = frames / 255, frames.device
        centres = torch.arange(COLOUR_BINS, device=where)[:, None, None]
        red, green, blue = F.relu(
            1 - (frames[:, :, None] * (COLOUR_BINS - 1) - centres).abs()
        ).unbind(1)
        colours = (red[:, :, None, None] * green[:, None, :, None]) * blue[:, None, None]
        down, right = torch.gradient(frames.mean(1, keepdim=True), dim=(2, 3))
        angles = torch.arange(ANGLE_BINS, device=where)[:, None, None] * 2 * math.pi / ANGLE_BINS
        slopes = F.relu(right * angles.cos() + down * angles.sin())
        pooled = [F.avg_pool2d(maps, PATCH) for maps in (colours.flatten(1, 3), slopes)]
        return (self.channels * torch.cat(pooled, 1)).sqrt()


class Correspondence(nn.Sequential):
    """A small CNN that `correspondence_loss` trains to be constant along sprite tracks."""

    def __init__(self, width: int, channels: int) -> None:
        levels: list[nn.Module] = [Normalise(), convolutions(3, width)]
        for inputs, outputs in ((width, 2 * width), (2 * width, 4 * width), (4 * width, channels)):
            levels += [nn.MaxPool2d(2), convolutions(inputs, outputs)]
        super().__init__(*levels)
