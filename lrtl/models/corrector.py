"""A network that makes the masks of a video anew from those of its good frames.

The corrector of appearance-based refinement (Xie et al. 2024, Sec. 3.3).
"""

from abc import ABC, abstractmethod
from typing import NamedTuple

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.losses.shapes import check_shapes
from lrtl.models.between import (
    HEADS,
    LAYERS,
    Ascent,
    Descent,
    PlaceLayer,
    SlotLayer,
    convolutions,
    places,
)
from lrtl.models.draft import draft_for
from lrtl.models.votes import Exemplars


class Composition(NamedTuple):
    """Features of T frames as they are made of those of K objects and B parts of the background."""

    features: Tensor  # (T, C, h, w)
    shares: Tensor  # (T, K + B, h, w) whose a feature is


class Correction(NamedTuple):
    """What the corrector says of T frames."""

    logits: Tensor  # (T, K, H, W) of objects
    composed: Composition | None


class Corrector(nn.Module, ABC):
    """What correctors have in common; `look` is what the frames and exemplars say of each place.

    One that is `drafted` adds its logits to those of a `Draft`; the paper's learns masks from
    nothing.
    """

    def __init__(self, objects: int, width: int, features: int, drafted: bool = False) -> None:
        super().__init__()
        self.objects, self.widest = objects, 8 * width
        self.composes = True  # features, see `NetworkConfig`
        self.frame, self.mask = convolutions(3, width), convolutions(objects, width)
        self.down = Descent(2 * width, width, 3)
        self.seen = nn.Linear(3, features)  # where in the frames
        self.known = nn.Linear(2, features)  # where in an exemplar
        self.whose = nn.Linear(1, features)  # which object is there
        self.up = Ascent([*self.down.sizes, self.widest], objects)
        self.draft = draft_for(self.up) if drafted else None

    def forward(
        self,
        frames: Tensor,
        masks: Tensor | None,
        features: Tensor,
        times: Tensor,
        known: Exemplars,
    ) -> Correction:
        """Make the masks of some frames anew.

        Args:
            frames: (T, 3, H, W) normalised; sides are multiples of 8.
            masks: (T, K, H, W) what was proposed for them, 0 or 1; None where it is to be said
                without.
            features: (T, C, H / 8, W / 8).
            times: (T,) which frames they are.
            known: the exemplars; none is looked at for the frame that it is itself.
        """
        if masks is None:
            masks = torch.zeros_like(frames[:, :1]).expand(-1, self.objects, -1, -1)
        check_shapes(frames=(frames, "T 3 H W"), masks=(masks, "T K H W"))
        passed = self.down(torch.cat([self.frame(frames), self.mask(masks)], 1))
        said, composed = self.look(features, times, known)
        logits = self.up(said.permute(0, 3, 1, 2), passed)
        if self.draft:
            logits = logits + self.draft(frames, masks, features, times, known)
        return Correction(logits, composed)

    @abstractmethod
    def look(
        self, features: Tensor, times: Tensor, known: Exemplars
    ) -> tuple[Tensor, Composition | None]:
        """Map features (T, C, h, w) to what they and the exemplars say (T, h, w, 8 width)."""

    def keys_of(self, features: Tensor) -> Tensor:
        """Features (T, C, h, w) as keys (T, h, w, C) that know where they are."""
        length, _, height, width = features.shape
        return features.permute(0, 2, 3, 1) + self.seen(places(features, length, height, width))

    def keys_of_exemplars(self, known: Exemplars, count: int) -> Tensor:
        """Their features (K, E, h, w, C), marked where the object is, the first of `count`."""
        size = known.features.shape[-2:]
        inside = F.interpolate(known.masks, size, mode="bilinear") > 0.5
        marks = self.whose(places(known.masks, count))[: self.objects]  # (K, C)
        keys = known.features.permute(0, 1, 3, 4, 2) + self.known(places(known.masks, *size))
        return keys + inside[..., None] * marks[:, None, None, None]


class QueryCorrector(Corrector):
    """The paper's: queries of objects and background look at frames and exemplars.

    12.7 M parameters at width 64, 384 features and three objects, as published; the released code
    has 3.5 M more, which nothing reads.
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
        self.asked = nn.Linear(2, features)  # which query it is, of which frame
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
        """Say where the queries of objects look, or which shares are theirs."""
        length, _, height, width = features.shape
        queries = torch.cat([self._describe(known), self.background])  # (Q, C)
        count = len(queries)
        queries = queries[:, None] + self.asked(places(features, count, length))  # (Q, T, C)
        keys, exemplars = self.keys_of(features), self.keys_of_exemplars(known, count)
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
        """Features as the queries (Q, T, C) make them."""
        spread = asked[:, :, None, None] + self.where(places(features, *features.shape[-2:]))
        spread = F.relu(self.spread(spread))  # (Q, T, h, w, C)
        shares = self.share(spread).softmax(0)  # (Q, T, h, w, 1)
        made = (shares * self.feature(spread)).sum(0).permute(0, 3, 1, 2)
        return Composition(made, shares.squeeze(-1).transpose(0, 1))

    def _describe(self, known: Exemplars) -> Tensor:
        """The mean feature (K, C) of each object in its exemplars."""
        inside = F.interpolate(known.masks, known.features.shape[-2:])  # (K, E, h, w)
        means = torch.einsum("kehw,kechw->kec", inside, known.features)
        means = means / (inside.sum((2, 3)) + 1e-12)[..., None]
        scores = known.scores[..., None]
        return (means * scores).sum(1) / (scores.sum(1) + 1e-12)


class PlaceCorrector(Corrector):
    """Without queries: every place of a frame looks at those of exemplars (Table 5)."""

    def __init__(self, objects: int, width: int, features: int, drafted: bool = False) -> None:
        super().__init__(objects, width, features, drafted)
        self.layers = nn.ModuleList(PlaceLayer(features) for _ in range(LAYERS))
        self.mix = nn.Linear(features, self.widest)

    def look(self, features: Tensor, times: Tensor, known: Exemplars) -> tuple[Tensor, None]:
        """Say what is alike in the exemplars."""
        height, width = features.shape[-2:]
        asked = self.keys_of(features).flatten(1, 2)  # (T, hw, C)
        exemplars = self.keys_of_exemplars(known, self.objects).flatten(0, 3)
        itself = times[:, None] == known.times.flatten().repeat_interleave(height * width)
        for layer in self.layers:
            asked = layer(asked, exemplars, itself)
        return self.mix(asked).unflatten(1, (height, width)), None
