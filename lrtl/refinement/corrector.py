"""The corrector of appearance-based refinement (Xie et al. 2024, Sec. 3.3).

It redraws the masks of a video from those of its exemplar frames.
"""

from abc import ABC, abstractmethod
from typing import NamedTuple

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.losses.shapes import check_shapes
from lrtl.refinement.coarse_corrector import coarse_corrector_for
from lrtl.refinement.label_propagation import Exemplars
from lrtl.refinement.oclr_blocks import (
    HEADS,
    LAYERS,
    CrossAttentionLayer,
    SlotLayer,
    UNetDecoder,
    UNetEncoder,
    convolutions,
    coordinate_grid,
)


class Composition(NamedTuple):
    """The features of T frames, reconstructed from K object and B background queries."""

    features: Tensor  # (T, C, h, w)
    shares: Tensor  # (T, K + B, h, w) the weight of each query


class Correction(NamedTuple):
    """The corrector's output for T frames."""

    logits: Tensor  # (T, K, H, W) of objects
    composed: Composition | None


class Corrector(nn.Module, ABC):
    """The U-Net that all correctors share. Subclasses compute its bottleneck in `look`.

    With `drafted`, its logits are added to those of a `CoarseCorrector`. The paper's has none.
    """

    def __init__(self, objects: int, width: int, features: int, drafted: bool = False) -> None:
        super().__init__()
        self.objects, self.widest = objects, 8 * width
        self.composes = True  # features, see `NetworkConfig`
        self.frame, self.mask = convolutions(3, width), convolutions(objects, width)
        self.down = UNetEncoder(2 * width, width, 3)
        self.seen = nn.Linear(3, features)  # positional encoding of the frames
        self.known = nn.Linear(2, features)  # positional encoding of an exemplar
        self.whose = nn.Linear(1, features)  # encoding of the object
        self.up = UNetDecoder([*self.down.sizes, self.widest], objects)
        self.draft = coarse_corrector_for(self.up) if drafted else None

    def forward(
        self,
        frames: Tensor,
        masks: Tensor | None,
        features: Tensor,
        times: Tensor,
        known: Exemplars,
    ) -> Correction:
        """Predict new masks for some frames.

        Args:
            frames: (T, 3, H, W) normalised; sides are multiples of 8.
            masks: (T, K, H, W) binary input masks, or None to predict without them.
            features: (T, C, H / 8, W / 8).
            times: (T,) frame indices.
            known: the exemplars. A frame does not attend to itself as an exemplar.
        """
        if masks is None:
            masks = torch.zeros_like(frames[:, :1]).expand(-1, self.objects, -1, -1)
        check_shapes(frames=(frames, "T 3 H W"), masks=(masks, "T K H W"))
        skips = self.down(torch.cat([self.frame(frames), self.mask(masks)], 1))
        said, composed = self.look(features, times, known)
        logits = self.up(said.permute(0, 3, 1, 2), skips)
        if self.draft:
            logits = logits + self.draft(frames, masks, features, times, known)
        return Correction(logits, composed)

    @abstractmethod
    def look(
        self, features: Tensor, times: Tensor, known: Exemplars
    ) -> tuple[Tensor, Composition | None]:
        """Compare features (T, C, h, w) with the exemplars; return (T, h, w, 8 width)."""

    def frame_keys(self, features: Tensor) -> Tensor:
        """Add positional encodings to features (T, C, h, w): keys (T, h, w, C)."""
        length, _, height, width = features.shape
        return features.permute(0, 2, 3, 1) + self.seen(
            coordinate_grid(features, length, height, width)
        )

    def exemplar_keys(self, known: Exemplars, count: int) -> Tensor:
        """Add position and object encodings to exemplar features: (K, E, h, w, C)."""
        size = known.features.shape[-2:]
        inside = F.interpolate(known.masks, size, mode="bilinear") > 0.5
        marks = self.whose(coordinate_grid(known.masks, count))[: self.objects]  # (K, C)
        keys = known.features.permute(0, 1, 3, 4, 2) + self.known(
            coordinate_grid(known.masks, *size)
        )
        return keys + inside[..., None] * marks[:, None, None, None]


class QueryCorrector(Corrector):
    """The paper's corrector: object and background queries attend to frames and exemplars.

    It has 12.7 M parameters at width 64 with 384 features and three objects, as published. The
    authors' code has 3.5 M more, which are unused.
    """

    def __init__(
        self,
        objects: int,
        width: int,
        features: int,
        drafted: bool = False,
        background: int = 4,
        by_shares: bool = False,
    ) -> None:
        super().__init__(objects, width, features, drafted)
        self.by_shares, widest = by_shares, self.widest
        self.background = nn.Parameter(torch.randn(background, features))
        self.asked = nn.Linear(2, features)  # encoding of the query and the frame
        self.layers = nn.ModuleList(SlotLayer(features) for _ in range(LAYERS))
        self.maps = nn.Linear(1 if by_shares else HEADS, widest)
        self.mix = nn.Linear(objects * widest, widest)
        self.where = nn.Linear(2, features)
        self.spread = nn.Linear(features, features)
        self.feature = nn.Linear(features, features)
        self.share = nn.Sequential(nn.Linear(features, widest), nn.ReLU(), nn.Linear(widest, 1))

    def look(
        self, features: Tensor, times: Tensor, known: Exemplars
    ) -> tuple[Tensor, Composition | None]:
        """Build the bottleneck from the object queries' attention maps or weights."""
        length, _, height, width = features.shape
        queries = torch.cat([self._describe(known), self.background])  # (Q, C)
        count = len(queries)
        queries = queries[:, None] + self.asked(
            coordinate_grid(features, count, length)
        )  # (Q, T, C)
        keys, exemplars = self.frame_keys(features), self.exemplar_keys(known, count)
        when = times.repeat(count)  # (QT,)
        own = when[:, None] == times.repeat_interleave(height * width)  # (QT, Thw)
        itself = when[:, None] == known.times.flatten().repeat_interleave(height * width)
        asked = queries.flatten(0, 1)
        for layer in self.layers:
            asked = layer(asked, keys.flatten(0, 2), own, exemplars.flatten(0, 3), itself)
        asked = asked.unflatten(0, (count, length))  # (Q, T, C)

        composed = self._compose(asked, features) if self.composes or self.by_shares else None
        if composed and self.by_shares:
            shares = composed.shares[:, : self.objects].permute(0, 2, 3, 1)  # (T, h, w, K)
            maps = shares[..., None]
        else:
            heads = (HEADS, -1)
            maps = torch.einsum(
                "ktgc,tyxgc->tyxkg",
                asked[: self.objects].unflatten(-1, heads),
                keys.unflatten(-1, heads),
            )
        said = self.mix(F.relu(self.maps(maps)).flatten(3))
        return said, composed if self.composes else None

    def _compose(self, asked: Tensor, features: Tensor) -> Composition:
        """Reconstruct the features from the queries (Q, T, C)."""
        spread = asked[:, :, None, None] + self.where(
            coordinate_grid(features, *features.shape[-2:])
        )
        spread = F.relu(self.spread(spread))  # (Q, T, h, w, C)
        shares = self.share(spread).softmax(0)  # (Q, T, h, w, 1)
        made = (shares * self.feature(spread)).sum(0).permute(0, 3, 1, 2)
        return Composition(made, shares.squeeze(-1).transpose(0, 1))

    def _describe(self, known: Exemplars) -> Tensor:
        """Average the features (K, C) of each object over its exemplars."""
        inside = F.interpolate(known.masks, known.features.shape[-2:])  # (K, E, h, w)
        means = torch.einsum("kehw,kechw->kec", inside, known.features)
        means = means / (inside.sum((2, 3)) + 1e-12)[..., None]
        scores = known.scores[..., None]
        return (means * scores).sum(1) / (scores.sum(1) + 1e-12)


class SpatialCorrector(Corrector):
    """A corrector without queries, whose tokens attend to the exemplars (Table 5)."""

    def __init__(self, objects: int, width: int, features: int, drafted: bool = False) -> None:
        super().__init__(objects, width, features, drafted)
        self.layers = nn.ModuleList(CrossAttentionLayer(features) for _ in range(LAYERS))
        self.mix = nn.Linear(features, self.widest)

    def look(self, features: Tensor, times: Tensor, known: Exemplars) -> tuple[Tensor, None]:
        """Build the bottleneck by cross-attention to the exemplars."""
        height, width = features.shape[-2:]
        asked = self.frame_keys(features).flatten(1, 2)  # (T, hw, C)
        exemplars = self.exemplar_keys(known, self.objects).flatten(0, 3)
        itself = times[:, None] == known.times.flatten().repeat_interleave(height * width)
        for layer in self.layers:
            asked = layer(asked, exemplars, itself)
        return self.mix(asked).unflatten(1, (height, width)), None
