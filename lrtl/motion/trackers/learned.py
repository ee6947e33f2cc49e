"""What learned point trackers have in common: their code and frames.

Their code is not part of this package and is imported when one of them is chosen.
"""

import importlib
from collections.abc import Callable
from contextlib import AbstractContextManager
from functools import cached_property
from types import ModuleType
from typing import Any
from unittest.mock import patch

import numpy as np
import torch
import torch.nn.functional as F
from PIL import Image
from torch import Tensor

from lrtl.datasets.layout import Sequence
from lrtl.files.sources import checked_sha256
from lrtl.files.weights import load_weights
from lrtl.machine.compute import Compute
from lrtl.machine.device import device
from lrtl.machine.packages import TRACKER_CODE
from lrtl.settings.methods import TRACKERS
from lrtl.settings.stages import TracksConfig


def cuda_or_cpu() -> AbstractContextManager:
    """Let published code that asks for a GPU by `tensor.cuda()` run on a CPU, if that is chosen."""
    if device().type == "cuda":
        return torch.cuda.device(device())  # else it is the first
    return patch.object(torch.Tensor, "cuda", lambda tensor: tensor)


def import_code(name: str) -> ModuleType:
    """Import a tracker's published code, by its name in `TRACKER_CODE`.

    Raises:
        ValueError: it is not installed.
    """
    package = TRACKER_CODE[name]
    try:
        return importlib.import_module(package.module)
    except ModuleNotFoundError as error:
        raise ValueError(
            f"the tracker's code is not installed ({error}); install it under its own licence, "
            f"{package.licence}: {package.install}, or run the workflow with --sdm conda"
        ) from error


def with_weights(model: Any, config: TracksConfig) -> Any:
    """A tracker's published model with its published weights, where it is to run.

    Raises:
        ValueError: the weights are not of this model.
    """
    expected = TRACKERS[config.tracker].weights
    return load_weights(model, config.weights, config.tracker, expected).to(device())


class Learned:
    """A published model and the frames of a sequence as it sees them."""

    def __init__(
        self,
        sequence: Sequence,
        config: TracksConfig,
        model: Any,
        seen: tuple[int, int],
        compute: Compute | None = None,
    ) -> None:
        """Take frames that are `seen` at (h, w) px; points are in pixels of `config.size`."""
        self.model, self.config, self.size = model, config, tuple(config.size)
        self.sequence, self.seen, self.frames = sequence, seen, len(sequence.frames)
        self.scale = pixel_scale(self.size, seen)
        self.compute = compute or Compute.start(config.precision)
        weights = checked_sha256(config.weights)
        self.made_by = {"weights_sha256": weights, "content": sequence.content}

    @cached_property
    def images(self) -> Tensor:
        """All frames (F, 3, h, w), as the model sees them."""
        return read_frames(self.sequence, self.size, self.seen)

    def use_precision(self, precision: str) -> None:
        """Compute in another precision from now on."""
        self.compute = self.compute.in_precision(precision)


def read_frames(sequence: Sequence, size: tuple[int, int], seen: tuple[int, int]) -> Tensor:
    """Read all frames as a tracker sees them.

    Args:
        sequence: the frames.
        size: (H, W) to which frames are resized first (Lanczos), the size of the tracks' pixels.
        seen: (h, w) of the tracker's input, bilinear with corners aligned.

    Returns:
        (F, 3, h, w) float32, RGB in 0..255.
    """
    frames = torch.empty(len(sequence.frames), 3, *seen)
    for index in range(len(frames)):
        frames[index] = read_frame(sequence, index, size, seen)
    return frames


def read_frame(
    sequence: Sequence, index: int, size: tuple[int, int], seen: tuple[int, int]
) -> Tensor:
    """Read one frame (3, h, w); see `read_frames`."""
    image = Image.fromarray(sequence.frame(index)).resize(size[::-1], Image.Resampling.LANCZOS)
    pixels = torch.from_numpy(np.array(image)).permute(2, 0, 1)[None].float()  # (1, 3, H, W)
    return F.interpolate(pixels, seen, mode="bilinear", align_corners=True)[0]


def pixel_scale(size: tuple[int, int], seen: tuple[int, int]) -> np.ndarray:
    """Factors (2, 1) from (x, y) in px of frames of `size` to px of frames `seen`."""
    (height, width), (h, w) = size, seen
    return np.array([[(w - 1) / (width - 1)], [(h - 1) / (height - 1)]], np.float32)


def both_ways(follow: Callable, points: np.ndarray, frame: int, first: int, last: int):
    """Track points (2, N) at `frame` through `first` to `last`; see `Tracker.track`.

    `follow(points, frames)` tracks them from the first of some frames through all: positions
    (frames, 2, N) and visibility (frames, N).
    """
    ahead = follow(points, np.arange(frame, last + 1))
    behind = follow(points, np.arange(frame, first - 1, -1))
    return tuple(np.concatenate([b[:0:-1], a]) for a, b in zip(ahead, behind, strict=True))
