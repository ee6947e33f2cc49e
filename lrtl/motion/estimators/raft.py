"""RAFT in pure torch, loading princeton-vl's published checkpoints as they are.

Teed and Deng, "RAFT: Recurrent All-Pairs Field Transforms for Optical Flow", ECCV 2020. Submodules
carry the names of the published state dicts, so a checkpoint loads without a key mapping.
"""

import math
from pathlib import Path
from threading import Lock
from typing import NamedTuple
from weakref import WeakValueDictionary

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.files.weights import load_weights
from lrtl.machine.compute import Compute
from lrtl.machine.device import to_host
from lrtl.machine.guest import private_random
from lrtl.motion.estimators.correlation import HELD_BYTES, LEVELS, Correlations, pyramid_bytes
from lrtl.motion.estimators.layers import (
    BottleneckBlock,
    Encoder,
    ResidualBlock,
    UpdateBlock,
    widened,
)
from lrtl.settings.stages import FlowConfig


class Encoding(NamedTuple):
    """What RAFT needs of one frame, shared by every pair the frame is in."""

    features: Tensor  # (B, C, h, w), h = H/8, w = W/8 of the padded frame
    context: Tensor  # (B, hidden + context, h, w)


class Raft(nn.Module):
    """RAFT with all-pairs correlation; `small` picks raft_small, else raft_large.

    Images are RGB in 0..255, any H and W: frames are padded to multiples of 8 by replication, half
    on each side, and the flow is cropped back.
    """

    def __init__(self, small: bool) -> None:
        super().__init__()
        self.radius = 3 if small else 4
        self.hidden, self.context = (96, 64) if small else (128, 128)
        correlations = LEVELS * (2 * self.radius + 1) ** 2
        block, widths = (BottleneckBlock, (32, 64, 96)) if small else (ResidualBlock, (64, 96, 128))
        self.fnet = Encoder(block, widths, 128 if small else 256, "instance")
        outputs = self.hidden + self.context
        self.cnet = Encoder(block, widths, outputs, "none" if small else "batch")
        self.update_block = UpdateBlock(small, correlations, self.hidden, self.context)

    def encode(self, images: Tensor) -> Encoding:
        """Encode RGB images (B, 3, H, W) in 0..255."""
        left, right, top, bottom = _padding(*images.shape[-2:])
        images = F.pad(images.float() / 127.5 - 1, (left, right, top, bottom), mode="replicate")
        return Encoding(self.fnet(images), self.cnet(images))

    def flow(
        self,
        first: Encoding,
        second: Encoding,
        size: tuple[int, int],
        updates: int,
        budget: int = HELD_BYTES,
    ) -> Tensor:
        """Estimate the flow from `first` to `second`.

        Args:
            first, second: encodings of two frames of one size.
            size: (H, W) of the frames before padding.
            updates: number of recurrent refinements; the papers use 20.
            budget: bytes of correlations to hold; what does not fit is computed at every update.

        Returns:
            (B, 2, H, W) float32, (x, y) displacement in pixels.
        """
        correlations = Correlations(first.features, second.features, self.radius, budget)
        hidden, context = (  # maps of one layout are concatenated and convolved without reordering
            part.contiguous(memory_format=torch.channels_last)
            for part in first.context.split([self.hidden, self.context], 1)
        )
        hidden = torch.tanh(widened(hidden))
        passes = self.update_block.gru.prepare(F.relu(context))
        flow = hidden.new_zeros(len(hidden), 2, *hidden.shape[2:], dtype=torch.float32)
        flow = flow.contiguous(memory_format=torch.channels_last)
        for _ in range(updates):
            hidden, delta = self.update_block(hidden, passes, correlations.around(flow), flow)
            flow = flow + delta.float()
        if hasattr(self.update_block, "mask"):
            full = upsample_convex(flow, 0.25 * widened(self.update_block.mask(hidden)))
        else:
            full = 8 * F.interpolate(flow, scale_factor=8, mode="bilinear", align_corners=True)
        left, _right, top, _bottom = _padding(*size)
        return full[..., top : top + size[0], left : left + size[1]]


@private_random()
def load_raft(small: bool, weights: Path | None) -> Raft:
    """Build a RAFT and load a published checkpoint (`raft-small.pth`, `raft-things.pth`).

    Raises:
        ValueError: the file is not a checkpoint of this architecture.
    """
    if small:
        return load_weights(Raft(small), weights, "raft_small", "princeton-vl's raft-small.pth")
    return load_weights(Raft(small), weights, "raft_large", "princeton-vl's raft-things.pth")


_in_use: WeakValueDictionary[tuple, Raft] = WeakValueDictionary()
_loading = Lock()


def shared_raft(small: bool, weights: Path | None, where: torch.device) -> Raft:
    """Load a RAFT onto a device, unless another estimator or thread is using the same one.

    The network keeps no state between calls. Its memory is freed with its last user.
    """
    written = Path(weights).stat().st_mtime_ns if weights and Path(weights).exists() else None
    key = small, weights, written, where
    with _loading:
        if (model := _in_use.get(key)) is None:
            model = _in_use[key] = load_raft(small, weights).to(where)
    return model


def _padding(height: int, width: int) -> tuple[int, int, int, int]:
    """Left, right, top, bottom padding to multiples of 8."""
    vertical, horizontal = -height % 8, -width % 8
    return (
        horizontal // 2,
        horizontal - horizontal // 2,
        vertical // 2,
        vertical - vertical // 2,
    )


def upsample_convex(flow: Tensor, weights: Tensor) -> Tensor:
    """Upsample flow (B, 2, h, w) by 8 as learned convex combinations of 3x3 neighbours."""
    batch, _, height, width = flow.shape
    weights = weights.reshape(batch, 1, 9, 8, 8, height, width).softmax(2)
    patches = F.unfold(8 * flow, 3, padding=1).view(batch, 2, 9, 1, 1, height, width)
    full = (weights * patches).sum(2)  # (B, 2, 8, 8, h, w)
    return full.permute(0, 1, 4, 2, 5, 3).reshape(batch, 2, 8 * height, 8 * width)


BATCH = 8  # pairs at once on a GPU, at most; a CPU is fastest with one, which fits its cache


def gpu_batch(size: tuple[int, int], free_bytes: int) -> tuple[int, int]:
    """Choose the pairs that a GPU takes at once, and the bytes of correlations that it holds."""
    budget = free_bytes // 2
    pixels = math.ceil(size[0] / 8) * math.ceil(size[1] / 8)
    pairs = budget // (4 * pixels * pyramid_bytes(pixels))  # leaves room for activations
    return min(max(pairs, 1), BATCH), budget


class RaftFlow:
    """RAFT (Teed and Deng 2020); a frame is encoded once for all the pairs it is in."""

    def __init__(self, config: FlowConfig, compute: Compute | None = None) -> None:
        self.compute = compute or Compute.start(config.precision)
        self.device, self.precision = self.compute.device, self.compute.precision
        self.model = shared_raft(config.estimator != "raft_large", config.weights, self.device)
        self.updates, self.size = config.updates, config.size
        self.batch, self.budget = 1, HELD_BYTES
        if self.compute.is_gpu:
            self.batch, self.budget = gpu_batch(self.size, self.compute.gpu_bytes)

    @torch.inference_mode()
    def encode(self, frame: np.ndarray, factor: float = 1) -> Encoding:
        """Encode an RGB frame (H, W, 3) uint8, with its values times a factor."""
        image = torch.from_numpy(frame).permute(2, 0, 1)[None]  # (1, 3, H, W)
        with self.compute.autocast():
            return self.model.encode(factor * image.to(self.device))

    @torch.inference_mode()
    def flow(self, first: list[Encoding], second: list[Encoding]) -> np.ndarray:
        """Return the flows (B, 2, H, W) float32 in pixels from B frames to B others."""
        frames = [Encoding(*map(torch.cat, zip(*many, strict=True))) for many in (first, second)]
        with self.compute.autocast():
            flow = self.model.flow(*frames, self.size, self.updates, self.budget)
        return to_host(flow.float())
