"""Propagate the masks of exemplar frames to other frames, by features or by colours."""

from typing import NamedTuple, Self

import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.refinement.oclr_blocks import MASKED_SCORE, coordinate_grid

NEIGHBOURS, TEMPERATURE = 5, 0.1  # of the softmax over the cosines of the nearest features
SEARCH_RADIUS = 0.25  # fraction of the frame's sides
BINS, COLOUR_RANGE = 24, 2.7  # per channel, over normalised values from -2.7 to 2.7
BACKGROUND_PRIOR = 0.1  # pixels in each bin, so that unseen colours are background


class Exemplars(NamedTuple):
    """The E best frames of each of K objects."""

    frames: Tensor  # (K, E, 3, H, W) normalised
    masks: Tensor  # (K, E, H, W) of the object, 0 or 1
    features: Tensor  # (K, E, C, h, w) of the frame
    scores: Tensor  # (K, E) the selector's scores
    times: Tensor  # (K, E) frame indices

    @classmethod
    def of(
        cls, frames: Tensor, masks: Tensor, features: Tensor, scores: Tensor, times: Tensor
    ) -> Self:
        """Gather exemplars from a clip's frames (T, 3, H, W), masks (T, K, H, W) and features."""
        own = torch.arange(len(times), device=masks.device)[:, None]
        return cls(frames[times], masks[times, own], features[times], scores, times)

    def weights_for(self, times: Tensor) -> Tensor:
        """Return normalised weights (T, K, E) for frames (T,); a frame's own weight is 0."""
        useful = (times[:, None, None] != self.times) & (self.masks.amax((2, 3)) > 0)
        return F.normalize(useful * self.scores.clamp(min=1e-6), p=1, dim=2)


def propagate_labels(features: Tensor, times: Tensor, exemplars: Exemplars) -> Tensor:
    """Predict soft masks (T, K, H, W) from the nearest features (Jabri et al. 2020).

    Args:
        features: (T, C, h, w) of some frames.
        times: (T,) their indices.
        exemplars: the source of the labels.
    """
    height, width = features.shape[-2:]
    grid = coordinate_grid(features, height, width).flatten(0, 1)
    far = (grid[:, None] - grid).abs().amax(2) > 2 * SEARCH_RADIUS  # (hw, hw)
    queries, keys = (
        F.normalize(some.flatten(-2), dim=-2) for some in (features, exemplars.features)
    )
    similarity = torch.einsum("tcn,kecm->tknem", queries, keys) / TEMPERATURE
    prior = exemplars.weights_for(times).log().clamp(min=MASKED_SCORE)[:, :, None, :, None]
    near = (
        (similarity + prior + MASKED_SCORE * far[:, None]).flatten(3).topk(NEIGHBOURS)
    )  # (T, K, hw, n)
    labels = F.adaptive_avg_pool2d(exemplars.masks, (height, width)).flatten(1)  # (K, Ehw)
    found = labels[None, :, None].take_along_dim(near.indices, 3) * (near.values > MASKED_SCORE / 2)
    soft = (near.values.softmax(3) * found).sum(3).unflatten(2, (height, width))
    return F.interpolate(soft, exemplars.masks.shape[-2:], mode="bilinear")


@torch.no_grad()
def colour_votes(frames: Tensor, times: Tensor, exemplars: Exemplars) -> Tensor:
    """Compute the fraction (T, K, H, W) of exemplar pixels of each colour on each object.

    Args:
        frames: (T, 3, H, W) normalised.
        times, exemplars: as for `propagate_labels`.
    """
    counted = torch.stack([exemplars.masks, torch.ones_like(exemplars.masks)]).flatten(
        3
    )  # (2, K, E, HW)
    counts = counted.new_zeros(*counted.shape[:3], BINS**3)
    counts = counts.scatter_add(3, _bins(exemplars.frames).expand_as(counted), counted)
    steps = torch.arange(BINS, device=frames.device)
    blur = torch.exp(-((steps[:, None] - steps) ** 2).clamp(max=30))
    cube = counts.unflatten(3, (BINS,) * 3)
    for _ in range(3):
        cube = (cube @ blur).movedim(5, 3)
    inside, total = torch.einsum("tke,skeb->stkb", exemplars.weights_for(times), cube.flatten(3))
    votes = (inside / (total + BACKGROUND_PRIOR)).take_along_dim(_bins(frames)[:, None], 2)
    return votes.unflatten(2, frames.shape[-2:])


def _bins(frames: Tensor) -> Tensor:
    """Find the colour bin (..., HW) of every pixel of normalised frames (..., 3, H, W)."""
    red, green, blue = ((frames / COLOUR_RANGE + 1) * BINS / 2).long().clamp(0, BINS - 1).unbind(-3)
    return ((red * BINS + green) * BINS + blue).flatten(-2)
