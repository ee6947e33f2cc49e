"""The frozen DINOv2 that encodes frames for the networks on stored features."""

from functools import cached_property
from pathlib import Path
from typing import NamedTuple

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.machine.precision import autocast, cpu_features, resolve_precision
from lrtl.models.dino import ARCHITECTURES, DinoKeys, load_dino
from lrtl.models.token_merging import attend_to
from lrtl.settings.stages import CELL, PATCH

BACKBONE = "dinov2_vits14"
INT8_STEP = 0.25  # tokens have a standard deviation of 2.5, and keys one of 0.8
QUERY_BLOCK = 512  # queries whose attention weights fit in a processor's cache


class Features(NamedTuple):
    """The features of B frames of h x w patches."""

    colours: Tensor  # (B, 3, 8h, 8w) uint8
    tokens: Tensor  # (B, C, h, w) int8 in units of `INT8_STEP`, the backbone's output
    keys: Tensor  # likewise, the keys of its last block
    attention: Tensor  # (B, 1, h, w) float32, of that block's class token, with a mean of 1


class FeatureEncoder:
    """The frozen part of a network. It is no module, so it is not trained, averaged or saved."""

    def __init__(self, weights: Path | None) -> None:
        self.weights, self.channels = weights, ARCHITECTURES[BACKBONE].channels

    @cached_property
    def dino(self) -> DinoKeys:
        """Load the backbone, which a job that reads stored features never needs."""
        return load_dino(BACKBONE, self.weights, stride=PATCH)

    def dino_on(self, device: torch.device) -> DinoKeys:
        """Move the backbone to a device, with its linear layers in the precision of `autocast`.

        Autocast would convert these frozen weights in every pass, with the same results.
        """
        dtype = getattr(torch, resolve_precision("auto", device))
        for layer in self.dino.to(device).modules():
            if isinstance(layer, nn.Linear):
                layer.to(dtype)
        return self.dino

    def __call__(self, frames: Tensor) -> Features:
        """Encode RGB frames (B, 3, 14h, 14w) in 0..255."""
        with autocast(frames.device, "auto"):
            tokens, keys, attention = self.dino_on(frames.device).describe(frames, attend)
        return pack_features(frames, tokens, keys, attention)

    def colours_and_keys(
        self, frames: Tensor, near: np.ndarray | None = None
    ) -> tuple[Tensor, Tensor]:
        """Compute only these two `Features`, which spares most of the backbone's last block.

        With probabilities `near` (h, w) of one frame, similar patches elsewhere share their tokens.
        """
        dino = self.dino_on(frames.device)
        with autocast(frames.device, "auto"):
            keys, _ = (
                dino.attended(frames, attend) if near is None else attend_to(dino, frames, near)
            )
        return _colours(frames, keys), _quantise(keys)


def pack_features(frames: Tensor, tokens: Tensor, keys: Tensor, attention: Tensor) -> Features:
    """Convert frames and the results of `DinoKeys.describe` to their stored form."""
    attention = attention.float()[:, None] * attention[0].numel()
    return Features(_colours(frames, keys), _quantise(tokens), _quantise(keys), attention)


def attend_in_blocks(queries: Tensor, keys: Tensor, values: Tensor) -> Tensor:
    """Compute scaled dot-product attention (B, heads, N, d) for a block of queries at a time."""
    parts = queries * queries.shape[3] ** -0.5, keys, values
    heads = zip(*(part.flatten(0, 1).contiguous() for part in parts), strict=True)
    blocks = [(some @ k.T).softmax(1) @ v for q, k, v in heads for some in q.split(QUERY_BLOCK)]
    return torch.cat(blocks).view(queries.shape)


def attend(queries: Tensor, keys: Tensor, values: Tensor) -> Tensor:
    """Choose the faster attention. On a CPU, torch's kernel needs AMX to gain from bfloat16."""
    if queries.is_cpu and queries.dtype == torch.bfloat16 and not cpu_features().get("amx_bf16"):
        return attend_in_blocks(queries, keys, values)
    return F.scaled_dot_product_attention(queries, keys, values)


def _colours(frames: Tensor, keys: Tensor) -> Tensor:
    size = [CELL * side for side in keys.shape[-2:]]
    return F.interpolate(frames, size, mode="bilinear", antialias=True).round().byte()


def _quantise(features: Tensor) -> Tensor:
    return (features.float() / INT8_STEP).round().clamp(-127, 127).char()
