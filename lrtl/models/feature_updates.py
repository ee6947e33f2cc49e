"""Encode a video with DINOv2 by updating only some patches of each frame.

The other patches keep the features of the previous frame, moved along the flow. Updated patches
attend to the stored keys and values of all patches, so they still have the whole frame as context.
"""

from functools import partial
from typing import cast

import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.machine.precision import autocast, resolve_precision
from lrtl.models.dino import Attend, Block
from lrtl.models.feature_encoder import FeatureEncoder, Features, attend, pack_features
from lrtl.models.feature_schedule import PatchSchedule


class UpdatingEncoder:
    """Encode consecutive frames of one size. The first frame is encoded in full.

    Args:
        encoder: the frozen backbone.
        fraction: the smallest fraction of the patches that is encoded in each later frame.
    """

    def __init__(self, encoder: FeatureEncoder, fraction: float) -> None:
        self.encoder, self.schedule = encoder, PatchSchedule(fraction)
        self.memory: list[Tensor] = []  # per block, (2, heads, 1 + N, d): keys and values
        self.tokens = self.attention = torch.empty(0)  # (N, C) and (N,)
        self.positions = torch.empty(0)  # (1, 1 + N, C)

    def __call__(self, frames: Tensor) -> Features:
        """Encode the next RGB frame (1, 3, 14h, 14w) in 0..255."""
        dino = self.encoder.dino_on(frames.device)
        image = frames[0].permute(1, 2, 0).cpu().numpy()
        if self.memory:
            steps = self.schedule.step(image, self.attention.cpu().numpy() * len(self.attention))
            sources, chosen = (torch.from_numpy(step).to(frames.device) for step in steps)
        else:
            self.schedule.start(image)
            sources = chosen = torch.arange(len(self.schedule.centres), device=frames.device)
            heads = cast(Block, dino.blocks[0]).heads
            shape = 2, heads, 1 + len(sources), dino.channels // heads
            # In bfloat16, attention reads the memory without converting it.
            is_reduced = resolve_precision("auto", frames.device) == "bfloat16"
            dtype = torch.bfloat16 if is_reduced else torch.float16
            self.memory = [frames.new_zeros(shape, dtype=dtype) for _ in dino.blocks]
            self.tokens = frames.new_zeros(len(sources), dino.channels)
            self.positions = dino.positions(*self.schedule.grid)
        rows = [F.pad(patches + 1, (1, 0)) for patches in (sources, chosen)]  # the class token is 0
        kernels: list[Attend] = [partial(self._attend, i, *rows) for i in range(len(self.memory))]
        with autocast(frames.device, "auto"):
            updated = dino.some_tokens(frames, rows[1], kernels, self.positions)
        self.tokens = self.tokens[sources].index_copy_(0, chosen, updated[0, 1:].float())
        keys = self.memory[-1][0, :, 1:].permute(2, 0, 1).flatten(0, 1)  # heads run fastest
        parts = self.tokens.T, keys, self.attention
        return pack_features(frames, *(p.unflatten(-1, self.schedule.grid)[None] for p in parts))

    def _attend(
        self, block: int, sources: Tensor, chosen: Tensor, queries: Tensor, *updated: Tensor
    ) -> Tensor:
        """Move and update a block's keys and values, and let the queries attend to all of them."""
        memory = self.memory[block].index_select(2, sources)
        self.memory[block] = memory.index_copy_(2, chosen, torch.cat(updated).to(memory.dtype))
        keys, values = memory.to(queries.dtype).split(1)
        if block == len(self.memory) - 1:
            logits = keys[0, :, 1:] @ queries[0, :, 0, :, None] / queries.shape[3] ** 0.5
            self.attention = logits[..., 0].float().softmax(1).mean(0)
        return attend(queries, keys, values)
