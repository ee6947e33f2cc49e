"""What the good frames of a video say of the pixels of others, without anything being learnt."""

from typing import NamedTuple, Self

import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.models.between import HIDDEN, places

NEAREST, TEMPERATURE = 5, 0.1  # features that say what a place is, and of their cosines
REACH = 0.25  # of a frame's sides, beyond which they are not looked for
BINS, SPREAD = 24, 2.7  # along each colour, and the normalised values either way that they cover
UNSEEN = 0.1  # px of background in every bin: a colour that no exemplar has is not the object's


class Exemplars(NamedTuple):
    """The best frames of each of K objects, E of them."""

    frames: Tensor  # (K, E, 3, H, W) normalised
    masks: Tensor  # (K, E, H, W) of the object, 0 or 1
    features: Tensor  # (K, E, C, h, w) of the frame
    scores: Tensor  # (K, E) how good each is
    times: Tensor  # (K, E) which frame it is

    @classmethod
    def of(
        cls, frames: Tensor, masks: Tensor, features: Tensor, scores: Tensor, times: Tensor
    ) -> Self:
        """Pick them from a clip's frames (T, 3, H, W), masks (T, K, H, W) and features."""
        own = torch.arange(len(times), device=masks.device)[:, None]
        return cls(frames[times], masks[times, own], features[times], scores, times)

    def say(self, times: Tensor) -> Tensor:
        """Their weights (T, K, E) for frames (T,), of a sum of 1 or 0: none speaks of itself."""
        useful = (times[:, None, None] != self.times) & (self.masks.amax((2, 3)) > 0)
        return F.normalize(useful * self.scores.clamp(min=1e-6), p=1, dim=2)


def propagation(features: Tensor, times: Tensor, known: Exemplars) -> Tensor:
    """Soft masks (T, K, H, W) by the exemplars' nearest features (Jabri et al. 2020).

    Args:
        features: (T, C, h, w) of some frames.
        times: (T,) which frames they are.
        known: the exemplars.
    """
    height, width = features.shape[-2:]
    grid = places(features, height, width).flatten(0, 1)
    far = (grid[:, None] - grid).abs().amax(2) > 2 * REACH  # (hw, hw)
    asked, keys = (F.normalize(some.flatten(-2), dim=-2) for some in (features, known.features))
    alike = torch.einsum("tcn,kecm->tknem", asked, keys) / TEMPERATURE
    prior = known.say(times).log().clamp(min=HIDDEN)[:, :, None, :, None]
    near = (alike + prior + HIDDEN * far[:, None]).flatten(3).topk(NEAREST)  # (T, K, hw, n)
    labels = F.adaptive_avg_pool2d(known.masks, (height, width)).flatten(1)  # (K, Ehw)
    found = labels[None, :, None].take_along_dim(near.indices, 3) * (near.values > HIDDEN / 2)
    soft = (near.values.softmax(3) * found).sum(3).unflatten(2, (height, width))
    return F.interpolate(soft, known.masks.shape[-2:], mode="bilinear")


@torch.no_grad()
def colour_votes(frames: Tensor, times: Tensor, known: Exemplars) -> Tensor:
    """The share (T, K, H, W) of the exemplars' pixels of the same colour that are the object's.

    Args:
        frames: (T, 3, H, W) normalised.
        times, known: as for `propagation`.
    """
    counted = torch.stack([known.masks, torch.ones_like(known.masks)]).flatten(3)  # (2, K, E, HW)
    counts = counted.new_zeros(*counted.shape[:3], BINS**3)
    counts = counts.scatter_add(3, _bins(known.frames).expand_as(counted), counted)
    steps = torch.arange(BINS, device=frames.device)
    blur = torch.exp(-((steps[:, None] - steps) ** 2).clamp(max=30))
    cube = counts.unflatten(3, (BINS,) * 3)
    for _ in range(3):
        cube = (cube @ blur).movedim(5, 3)
    inside, total = torch.einsum("tke,skeb->stkb", known.say(times), cube.flatten(3))
    votes = (inside / (total + UNSEEN)).take_along_dim(_bins(frames)[:, None], 2)
    return votes.unflatten(2, frames.shape[-2:])


def _bins(frames: Tensor) -> Tensor:
    """The bin (..., HW) of every pixel of normalised frames (..., 3, H, W)."""
    red, green, blue = ((frames / SPREAD + 1) * BINS / 2).long().clamp(0, BINS - 1).unbind(-3)
    return ((red * BINS + green) * BINS + blue).flatten(-2)
