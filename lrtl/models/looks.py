"""Features that need no download: frames (T, 3, H, W) in 0..255 to (T, C, H / 8, W / 8)."""

import math

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.models.between import convolutions
from lrtl.models.inputs import Normalise

PATCH = 8  # px
HUES, DIRECTIONS = 4, 8  # bins along each colour, and of a gradient's angle


class Descriptors(nn.Module):
    """Roots of histograms of each patch's colours and gradients. Nothing is learnt."""

    channels = HUES**3 + DIRECTIONS

    def forward(self, frames: Tensor) -> Tensor:
        """Describe frames."""
        frames, where = frames / 255, frames.device
        centres = torch.arange(HUES, device=where)[:, None, None]
        red, green, blue = F.relu(1 - (frames[:, :, None] * (HUES - 1) - centres).abs()).unbind(1)
        colours = (red[:, :, None, None] * green[:, None, :, None]) * blue[:, None, None]
        down, right = torch.gradient(frames.mean(1, keepdim=True), dim=(2, 3))
        angles = torch.arange(DIRECTIONS, device=where)[:, None, None] * 2 * math.pi / DIRECTIONS
        slopes = F.relu(right * angles.cos() + down * angles.sin())
        pooled = [F.avg_pool2d(maps, PATCH) for maps in (colours.flatten(1, 3), slopes)]
        return (self.channels * torch.cat(pooled, 1)).sqrt()


class Correspondence(nn.Sequential):
    """Convolutions that learn to be alike along the tracks of sprites, `correspondence_loss`."""

    def __init__(self, width: int, channels: int) -> None:
        levels: list[nn.Module] = [Normalise(), convolutions(3, width)]
        for inputs, outputs in ((width, 2 * width), (2 * width, 4 * width), (4 * width, channels)):
            levels += [nn.MaxPool2d(2), convolutions(inputs, outputs)]
        super().__init__(*levels)
