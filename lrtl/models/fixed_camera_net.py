"""A small U-Net that segments a fixed camera's frame by comparing it with the empty scene."""

from itertools import pairwise
from pathlib import Path

import numpy as np
import torch
import torch.nn.functional as F
from safetensors import SafetensorError
from safetensors.torch import load_file
from torch import Tensor, nn

from lrtl.files.runs import read_settings
from lrtl.files.whole import checked
from lrtl.machine.guest import private_random

WIDTHS = (16, 24, 32, 48)  # of the levels, from half the input's size downwards
MULTIPLE = 2 ** len(WIDTHS)  # of the input's sides
CHANNELS = 7  # of an input: the frame, the empty scene, and the noise of its pixels
LAYOUT_SIZE = 36, 48  # of the description of a scene that it was trained on


class FixedCameraNet(nn.Module):
    """See the module. Both arguments are stored with the weights.

    Args:
        area: the pixels to which frames are resized.
        layouts: (n, *LAYOUT_SIZE) of its training scenes; none if they are too many to matter.
    """

    area: Tensor
    layouts: Tensor

    def __init__(self, area: int, layouts: Tensor) -> None:
        super().__init__()
        self.register_buffer("area", torch.tensor(area))
        self.register_buffer("layouts", layouts)
        self.stem = _layer(8, WIDTHS[0], 2)
        levels = [*pairwise(WIDTHS)]
        self.down = nn.ModuleList(nn.Sequential(_layer(a, b, 2), _layer(b, b)) for a, b in levels)
        self.narrow = nn.ModuleList(nn.Conv2d(b, a, 1) for a, b in levels)
        self.up = nn.ModuleList(_layer(a, a) for a, _ in levels)
        self.head = nn.Conv2d(WIDTHS[0], 4, 1)  # a logit for each of 2 x 2 pixels

    def forward(self, inputs: Tensor) -> Tensor:
        """Map `stack_input` images (B, CHANNELS, H, W) in 0..255 to logits (B, H, W)."""
        frame, scene, noise = inputs.float().split(3, 1)
        change, noise = frame - scene, noise + 1
        contrast = (change.abs().amax(1, keepdim=True) / noise).log1p()
        parts = frame / 64 - 2, (change / 16).asinh(), contrast, noise.log() - 2.5
        maps = [self.stem(torch.cat(parts, 1).contiguous(memory_format=torch.channels_last))]
        for level in self.down:
            maps.append(level(maps[-1]))
        x = maps.pop()
        for narrow, up in zip(self.narrow[::-1], self.up[::-1], strict=True):
            x = up(maps.pop() + F.interpolate(narrow(x), scale_factor=2.0))
        return F.pixel_shuffle(self.head(x), 2)[:, 0] - 2


def stack_input(frame: np.ndarray, scene: np.ndarray, noise: np.ndarray) -> np.ndarray:
    """Stack a frame and its empty scene (h, w, 3) with the difference (h, w) that is noise."""
    return np.dstack([frame, scene, noise])


@private_random()
def load_fixed_camera_net(path: Path) -> FixedCameraNet | None:
    """Load a run's network for fixed cameras; None if the run was trained without such footage.

    Raises:
        ValueError: the file is damaged, or is missing although the run has trained it.
    """
    if not path.exists() and "self_training" in read_settings(path.parent):
        raise ValueError(f"{path} is missing; copy the run's whole folder, or finish its training")
    try:
        if not path.exists() or not (tensors := load_file(checked(path))):
            return None
        (network := FixedCameraNet(0, tensors["layouts"].clone())).load_state_dict(tensors)
    except (SafetensorError, KeyError, RuntimeError) as error:
        raise ValueError(f"{path} is damaged ({error}); train the run again") from error
    return network.eval().requires_grad_(False)


def _layer(inputs: int, outputs: int, stride: int = 1) -> nn.Sequential:
    convolution = nn.Conv2d(inputs, outputs, 3, stride, 1, bias=False)
    return nn.Sequential(convolution, nn.BatchNorm2d(outputs), nn.ReLU(inplace=True))
