"""Frames as networks take them: at the size of the input, in the scale of published weights."""

from dataclasses import replace

import numpy as np
import torch
import torch.nn.functional as F
from PIL import Image
from torch import Tensor, nn

from lrtl.files.images import resize_frame, with_aspect
from lrtl.settings.methods import network_entry
from lrtl.settings.stages import NetworkConfig

RGB_MEAN, RGB_STD = (123.675, 116.28, 103.53), (58.395, 57.12, 57.375)  # of ImageNet
# From RGB to brightness and two hues.
OPPONENTS = np.array([[1 / 3, 1 / 3, 1 / 3], [1, -1, 0], [0.58, 0.58, -1.16]], np.float32)


class Normalise(nn.Module):
    """RGB frames (B, 3, H, W) in 0..255 to zero mean and unit deviation over ImageNet."""

    mean: Tensor
    std: Tensor

    def __init__(self) -> None:
        super().__init__()
        self.register_buffer("mean", torch.tensor(RGB_MEAN).view(3, 1, 1), persistent=False)
        self.register_buffer("std", torch.tensor(RGB_STD).view(3, 1, 1), persistent=False)

    def forward(self, frames: Tensor) -> Tensor:
        """Normalise frames, in their shape."""
        return (frames - self.mean) / self.std


def training_frame(frame: np.ndarray, size: tuple[int, int], resize: str) -> np.ndarray:
    """A frame (H, W, 3) uint8 as a network is trained on it, (3, h, w) uint8 of `size` = (h, w).

    `area` averages what shrinks; `released` is Pillow's bicubic, as in the released training.
    """
    if resize == "released":
        image = Image.fromarray(frame).resize(size[::-1], Image.Resampling.BICUBIC)
        small = np.asarray(image)
    else:
        small = resize_frame(frame, size)
    return small.transpose(2, 0, 1)


def network_input(frames: list[np.ndarray], size: tuple[int, int], resize: str) -> Tensor:
    """Frames (H, W, 3) uint8 as a trained network sees them, (B, 3, h, w) float in 0..255.

    `area` as in training; `released` is bicubic without a filter, as in the released evaluation,
    whose networks were trained on other images than these.
    """
    if resize != "released":
        small = np.stack([training_frame(frame, size, resize) for frame in frames])
        return torch.from_numpy(small).float()
    images = torch.from_numpy(np.stack(frames)).permute(0, 3, 1, 2).float()
    small = F.interpolate(images, size, mode="bicubic", align_corners=False)
    return small.clamp(0, 255)


def input_size(network: NetworkConfig, frame: tuple[int, int]) -> tuple[int, int]:
    """Return a network's input size (h, w) for frames (H, W); see `Network.keeps_aspect`."""
    entry = network_entry(network.network)
    if not entry.keeps_aspect:
        return network.input_size
    return with_aspect(network.input_size, frame, entry.multiple)


def undistorted(network: NetworkConfig, frame: tuple[int, int]) -> NetworkConfig:
    """Give a network on frozen features the aspect ratio of frames (H, W). It takes any size."""
    if "features" not in network.reads:
        return network
    multiple = network_entry(network.network).multiple
    return replace(network, input_size=with_aspect(network.input_size, frame, multiple))
