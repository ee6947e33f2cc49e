"""A network from the flow of a clip to its objects as layers: whole masks, and which is in front.

OCLR (Xie et al. 2022), as the refinement paper uses it: a U-Net over every frame, a transformer
between all frames at its bottom, and a query for each object.
"""

from collections.abc import Callable

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.losses.shapes import check_shapes
from lrtl.models.between import (
    DROPOUT,
    HEADS,
    LAYERS,
    Across,
    Ascent,
    Descent,
    Norm,
    attention,
    forwards,
    places,
)
from lrtl.models.flow_unet import flow_input
from lrtl.settings.stages import NetworkConfig

PRIOR = -3.0  # logit that layers begin with: an object covers little of a frame (Lin et al. 2017)
LARGE = 32  # the published width; a narrower network has little time, and is `direct`
QUIET = 0.05  # of the usual size, the first weights by which its layers add to their tokens


class Layered(nn.Module):
    """20.7 M parameters at width 32 and three objects, as published.

    One that is `direct` adds where a query looks to the logits of its object, and its transformer
    begins near the identity. Without that, a short training makes all tokens and queries the same,
    and leaves a U-Net of single frames (rank collapse, Noci et al. 2022).
    """

    def __init__(
        self, objects: int, width: int, see: Callable = flow_input, direct: bool = False
    ) -> None:
        super().__init__()
        self.objects, self.direct = objects, direct
        self.see = see  # what it is given (4, h, w) of the flow (2, 2, h, w) at a frame
        self.down = Descent(4, width, 5)
        channels = self.down.sizes[-1]
        self.between = Across(channels)
        self.queries = nn.Parameter(torch.randn(objects, channels))
        self.time = nn.Linear(1, channels)
        self.ask = nn.ModuleList(QueryLayer(channels) for _ in range(LAYERS))
        self.maps = nn.Linear(HEADS * objects, channels)
        self.order = nn.Sequential(nn.Linear(channels, channels), nn.ReLU(), nn.Linear(channels, 1))
        self.up = Ascent(self.down.sizes, objects)
        nn.init.constant_(self.up.head.get_parameter("bias"), PRIOR)
        for name, weights in self.named_parameters():
            if direct and (".out_proj." in name or ".forwards.3." in name):
                weights.data *= QUIET

    def forward(self, flow: Tensor) -> tuple[Tensor, Tensor]:
        """Find the layers of clips.

        Args:
            flow: (B, T, 4, H, W) what a network sees of the flow at a frame; sides are multiples of
                16.

        Returns:
            logits (B, T, K, H, W) of whole objects, what is hidden of them too, and (B, K) how far
            back they are: of two objects, the one with less is in front.
        """
        check_shapes(flow=(flow, "B T 4 H W"))
        clips, length = flow.shape[:2]
        *passed, smallest = self.down(flow.flatten(0, 1))  # (BT, C, h, w)
        tokens = self.between(smallest.unflatten(0, (clips, length)))  # (B, Thw, C)

        asked = self.queries[:, None] + self.time(places(flow, length))  # (K, T, C)
        asked = asked.flatten(0, 1).expand(clips, -1, -1)
        for layer in self.ask:
            asked = layer(asked, tokens)  # (B, KT, C)
        asked = asked.unflatten(1, (self.objects, length))

        heads = (HEADS, -1)
        maps = torch.einsum(
            "bktgc,btygc->btykg",
            asked.unflatten(-1, heads),
            tokens.unflatten(1, (length, -1)).unflatten(-1, heads),
        )  # (B, T, hw, K, heads)
        x = F.relu(self.maps(maps.flatten(3))).flatten(0, 1)  # (BT, hw, C)
        x = x.transpose(1, 2).unflatten(2, smallest.shape[-2:])
        order = self.order(asked.amax(2)).squeeze(-1)  # (B, K)
        logits = self.up(x, passed)
        if self.direct:
            coarse = maps.mean(4).flatten(0, 1).mT.unflatten(2, smallest.shape[-2:])
            logits = logits + F.interpolate(coarse, flow.shape[-2:], mode="bilinear")
        return logits.unflatten(0, (clips, length)), order


class QueryLayer(nn.Module):
    """Queries look at each other, and at all tokens."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.own, self.attention = attention(channels), attention(channels)
        self.forwards = forwards(channels)
        self.norms = nn.ModuleList(Norm(channels) for _ in range(3))
        self.drop = nn.Dropout(DROPOUT)

    def forward(self, x: Tensor, tokens: Tensor) -> Tensor:
        """Queries (B, Q, C) and tokens (B, N, C)."""
        x = self.norms[0](x + self.drop(self.own(x, x, x, need_weights=False)[0]))
        seen = self.attention(x, tokens, tokens, need_weights=False)[0]
        x = self.norms[1](x + self.drop(seen))
        return self.norms[2](x + self.drop(self.forwards(x)))


def build_layered(config: NetworkConfig) -> Layered:
    """Build the network; see `NETWORKS` in lrtl/settings/methods.py. The background is no layer."""
    return Layered(config.components - 1, config.width, direct=config.width < LARGE)


def build_layered_released(config: NetworkConfig) -> Layered:
    """Build the network as the authors trained it; see `NETWORKS`."""
    return Layered(config.components - 1, config.width, plain_input)


def plain_input(flows: np.ndarray) -> np.ndarray:
    """What the authors' network sees, (4, h, w) float32: flow in px, to the next frame and back.

    Args:
        flows: as for `flow_input`.
    """
    return np.concatenate([flows[0], -flows[1]]).astype(np.float32)
