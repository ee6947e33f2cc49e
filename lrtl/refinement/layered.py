"""OCLR (Xie et al. 2022): predict amodal object masks and their depth order from a clip's flow.

It is a per-frame U-Net, with a transformer across frames at its bottleneck and a query per object.
"""

from collections.abc import Callable

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.losses.shapes import check_shapes
from lrtl.motion.planar import NOISE_FLOOR, fit_planar_flow
from lrtl.refinement.oclr_blocks import (
    DROPOUT,
    HEADS,
    LAYERS,
    CrossFrameTransformer,
    Norm,
    UNetDecoder,
    UNetEncoder,
    attention,
    coordinate_grid,
    feed_forward,
)
from lrtl.settings.stages import NetworkConfig

PRIOR_LOGIT = -3.0  # initial bias, since objects cover little of a frame (Lin et al. 2017)
PUBLISHED_WIDTH = 32  # a narrower network trains briefly, and is `direct`
RESIDUAL_INIT_SCALE = 0.05  # of the transformer's residual branches
MAX_INPUT = 4.0


def flow_input(flows: np.ndarray) -> np.ndarray:
    """Build the input (4, h, w) float32 of `layered`: the normalised residual flow.

    Args:
        flows: (2, 2, h, w) in pixels, to a later frame and from an earlier one.
    """
    residuals = np.stack([flow - fit_planar_flow(flow) for flow in flows])
    size = np.sqrt(np.square(residuals).sum(1).mean((1, 2)).max())
    moving = residuals / max(size, NOISE_FLOOR * max(flows.shape[2:]))
    return moving.clip(-MAX_INPUT, MAX_INPUT).astype(np.float32).reshape(4, *flows.shape[2:])


class Layered(nn.Module):
    """OCLR: 20.7 M parameters at width 32 with three objects, as published.

    With `direct`, each query's attention map is added to its object's logits, and the transformer
    starts near the identity. Otherwise a short training run makes all tokens and queries equal,
    which leaves a single-frame U-Net (rank collapse, Noci et al. 2022).
    """

    def __init__(
        self, objects: int, width: int, see: Callable = flow_input, direct: bool = False
    ) -> None:
        super().__init__()
        self.objects, self.direct = objects, direct
        self.see = see  # converts a frame's flow (2, 2, h, w) to the input (4, h, w)
        self.down = UNetEncoder(4, width, 5)
        channels = self.down.sizes[-1]
        self.between = CrossFrameTransformer(channels)
        self.queries = nn.Parameter(torch.randn(objects, channels))
        self.time = nn.Linear(1, channels)
        self.ask = nn.ModuleList(QueryLayer(channels) for _ in range(LAYERS))
        self.maps = nn.Linear(HEADS * objects, channels)
        self.order = nn.Sequential(nn.Linear(channels, channels), nn.ReLU(), nn.Linear(channels, 1))
        self.up = UNetDecoder(self.down.sizes, objects)
        nn.init.constant_(self.up.head.get_parameter("bias"), PRIOR_LOGIT)
        for name, weights in self.named_parameters():
            if direct and (".out_proj." in name or ".forwards.3." in name):
                weights.data *= RESIDUAL_INIT_SCALE

    def forward(self, flow: Tensor) -> tuple[Tensor, Tensor]:
        """Predict the layers of clips.

        Args:
            flow: (B, T, 4, H, W) from `see`; sides are multiples of 16.

        Returns:
            Logits (B, T, K, H, W) of amodal masks, and depths (B, K); the smaller is in front.
        """
        check_shapes(flow=(flow, "B T 4 H W"))
        clips, length = flow.shape[:2]
        *skips, smallest = self.down(flow.flatten(0, 1))  # (BT, C, h, w)
        tokens = self.between(smallest.unflatten(0, (clips, length)))  # (B, Thw, C)

        queries = self.queries[:, None] + self.time(coordinate_grid(flow, length))  # (K, T, C)
        queries = queries.flatten(0, 1).expand(clips, -1, -1)
        for layer in self.ask:
            queries = layer(queries, tokens)  # (B, KT, C)
        queries = queries.unflatten(1, (self.objects, length))

        heads = (HEADS, -1)
        maps = torch.einsum(
            "bktgc,btygc->btykg",
            queries.unflatten(-1, heads),
            tokens.unflatten(1, (length, -1)).unflatten(-1, heads),
        )  # (B, T, hw, K, heads)
        x = F.relu(self.maps(maps.flatten(3))).flatten(0, 1)  # (BT, hw, C)
        x = x.transpose(1, 2).unflatten(2, smallest.shape[-2:])
        order = self.order(queries.amax(2)).squeeze(-1)  # (B, K)
        logits = self.up(x, skips)
        if self.direct:
            coarse = maps.mean(4).flatten(0, 1).mT.unflatten(2, smallest.shape[-2:])
            logits = logits + F.interpolate(coarse, flow.shape[-2:], mode="bilinear")
        return logits.unflatten(0, (clips, length)), order


class QueryLayer(nn.Module):
    """Queries attend to each other, then to all tokens."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.own, self.attention = attention(channels), attention(channels)
        self.forwards = feed_forward(channels)
        self.norms = nn.ModuleList(Norm(channels) for _ in range(3))
        self.drop = nn.Dropout(DROPOUT)

    def forward(self, x: Tensor, tokens: Tensor) -> Tensor:
        """Update queries (B, Q, C) from tokens (B, N, C)."""
        x = self.norms[0](x + self.drop(self.own(x, x, x, need_weights=False)[0]))
        seen = self.attention(x, tokens, tokens, need_weights=False)[0]
        x = self.norms[1](x + self.drop(seen))
        return self.norms[2](x + self.drop(self.forwards(x)))


def build_layered(config: NetworkConfig) -> Layered:
    """Build OCLR with a layer for each component except the background."""
    return Layered(config.components - 1, config.width, direct=config.width < PUBLISHED_WIDTH)


def build_layered_released(config: NetworkConfig) -> Layered:
    """Build the network as the authors trained it; see `NETWORKS`."""
    return Layered(config.components - 1, config.width, plain_input)


def plain_input(flows: np.ndarray) -> np.ndarray:
    """Stack the raw forward and backward flow (4, h, w) float32, as the authors' code does.

    Args:
        flows: as for `flow_input`.
    """
    return np.concatenate([flows[0], -flows[1]]).astype(np.float32)
