"""Run DINOv2 faster by merging similar tokens (Bolya et al. 2023), mostly in the background."""

from functools import partial
from typing import cast

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.models.dino import Block, DinoKeys

BLOCKS = (1, 3, 5)  # after which tokens are merged
FRACTION = 0.3  # of the tokens that disappear each time
PROTECTION = 4.0  # extra cost of merging a token that is fully of interest


@torch.inference_mode()
def attend_to(dino: DinoKeys, frame: Tensor, soft: np.ndarray) -> tuple[Tensor, Tensor]:
    """Approximate `DinoKeys.attended`. The patches of a merged token share its results.

    Args:
        dino: the backbone.
        frame: (1, 3, H, W) RGB in 0..255.
        soft: (h, w) probabilities of any size. Patches near them tend to keep their tokens.
    """
    x, size = dino._embed(frame)
    token_of, counts = torch.arange(x.shape[1], device=x.device), x.new_ones(x.shape[1])
    interest = F.max_pool2d(F.adaptive_max_pool2d(torch.tensor(soft)[None], [*size]), 3, 1, 1)
    interest = F.pad(interest.flatten(), (1, 0)).to(x.device)
    *blocks, last = cast(list[Block], dino.blocks)
    for index, block in enumerate(blocks):
        # A token draws as much attention as all of its patches would.
        x = block(x, partial(F.scaled_dot_product_attention, attn_mask=counts.log()[None]))
        if index in BLOCKS and (fewer := int(FRACTION * len(counts))):
            targets = _pair_up(x[0], counts, interest, fewer)
            rows = counts[:, None] * F.pad(torch.column_stack([x[0], interest]), (0, 1), value=1)
            sums = torch.zeros_like(rows[fewer:]).index_add_(0, targets, rows)
            token_of, counts = targets[token_of], sums[:, -1]
            x, interest = sums[None, :, :-2] / counts[:, None], sums[:, -2] / counts
    keys, attention = last.class_attention(x[:, token_of])
    return keys.unflatten(2, size), attention.unflatten(1, size)


def _pair_up(tokens: Tensor, counts: Tensor, interest: Tensor, fewer: int) -> Tensor:
    """Give tokens (N, C) new indices (N,). Some odd ones join even ones, by Ward's criterion."""
    own = torch.arange(len(tokens), device=tokens.device)
    odd, even = own[1::2], own[2::2]  # without the class token
    costs = torch.cdist(tokens[odd], tokens[even]).square()
    costs /= 1 / counts[odd, None] + 1 / counts[even]
    costs *= 1 + PROTECTION * torch.maximum(interest[odd, None], interest[even])
    lowest, partners = costs.min(1)
    chosen = lowest.argsort(stable=True)[:fewer]
    targets = own.index_copy(0, odd[chosen], even[partners[chosen]])
    return ((targets == own).cumsum(0) - 1)[targets]
