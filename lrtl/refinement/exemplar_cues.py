"""Compare the DINOv2 tokens of a clip with those of each object's exemplar frames.

A network that takes tokens learns the appearance of its synthetic training videos. These cues are
comparisons within one clip, so they mean the same on real video. They take the place of the object
and background queries of Xie et al. 2024 (Sec. 3.3).

Exemplars alone cannot correct an error that all frames share, such as a wake or smoke. A token's
*novelty* can: it is the part of the token that the background far from all masks does not explain.
"""

from typing import NamedTuple, Self

import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.models.regression import principal_components, regress

CUES = 4  # channels of `exemplar_cues`
TOKEN_SIDE = 4  # in pixels of the masks
MARGIN = 2  # tokens between the masks and the far background
BACKGROUND_RANK = 24  # dimensions of the far background's subspace
TYPICAL_QUANTILE = 0.75  # of the novelty inside the masks, which becomes 1
NEUTRAL_NOVELTY, NOVELTY_SLOPE = 0.75, 15.0  # convert novelty to a logit
MASK_EPS = 0.05  # masks are clipped this far from 0 and 1, which is a logit of 2.9
MAX_NOVELTY_LOGIT = 3.0  # so that novelty alone leaves a token undecided
LABEL_EPS = 1e-4  # keeps the regression finite if an object has no novel token
MAX_LOGIT = 8.0


class Appearance(NamedTuple):
    """T frames of a clip, with h x w tokens each."""

    colours: Tensor  # (T, 3, 4h, 4w) in 0..255
    tokens: Tensor  # (T, h, w, C) of unit length
    reduced: Tensor  # (T, h, w, D), their principal components

    @classmethod
    def of(cls, colours: Tensor, tokens: Tensor) -> Self:
        """Prepare the colours (T, 3, 8h, 8w) and tokens (T, C, h, w) of a `FeatureEncoder`."""
        tokens = F.normalize(tokens.permute(0, 2, 3, 1).float(), dim=3).contiguous()
        reduced = principal_components(tokens.flatten(0, 2)).unflatten(0, tokens.shape[:3])
        return cls(F.avg_pool2d(colours.float(), 2), tokens, reduced)


def exemplar_cues(clip: Appearance, masks: Tensor, exemplars: Tensor) -> Tensor:
    """Compute the evidence (T, K, CUES, h, w) for each object, from about -1 to 1.

    The cues are a token's novelty, its cosine with the object's mean token, and two regressions.
    One is fitted to the exemplars' masks, and the other to their novel part.

    Args:
        clip: the frames.
        masks: (T, K, 4h, 4w) from 0 to 1. Only the frames of exemplars are read.
        exemplars: (T, K) bool, with at least one frame for each object.
    """
    masks, shown = F.avg_pool2d(masks, TOKEN_SIDE), exemplars.any(1)
    novel = novelty(clip.tokens, clip.tokens[shown], masks[shown].sum(1)) - NEUTRAL_NOVELTY
    prior, cues = (NOVELTY_SLOPE * novel).clamp(max=MAX_NOVELTY_LOGIT), []
    for mask, chosen in zip(masks.unbind(1), exemplars.T, strict=True):
        known, own = clip.reduced[chosen].flatten(0, 2), mask[chosen]
        others = (masks[chosen].sum(1) - own).clamp(0, 1)
        cleaned = (own.logit(MASK_EPS) + prior[chosen]).sigmoid() * (1 - others)
        logits = [
            regress(known, labels.clamp(LABEL_EPS, 1 - LABEL_EPS), 1 + labels, clip.reduced)
            for labels in (own, cleaned)
        ]
        cosine = F.cosine_similarity(clip.reduced, (own * cleaned).flatten() @ known, dim=3)
        cues.append(torch.stack([2 * novel, cosine, *(one / MAX_LOGIT for one in logits)], 1))
    return torch.stack(cues, 1).clamp(-1, 1)


def novelty(tokens: Tensor, known: Tensor, foreground: Tensor) -> Tensor:
    """Measure the squared distance (T, h, w) of tokens from the subspace of the far background.

    Args:
        tokens: (T, h, w, C) of unit length.
        known: (E, h, w, C) the tokens of some frames.
        foreground: (E, h, w) their masks. A typical token of these has a novelty of 1.
    """
    near = F.max_pool2d(foreground, 2 * MARGIN + 1, 1, MARGIN)
    background = known[near < MASK_EPS]
    axes = torch.linalg.eigh(background.T @ background).eigenvectors[:, -BACKGROUND_RANK:]

    def distance(some: Tensor) -> Tensor:
        return 1 - (some @ axes).square().sum(-1)

    typical = distance(known[foreground >= foreground.max() / 2]).quantile(TYPICAL_QUANTILE)
    return distance(tokens) / typical.clamp(min=1e-3)
