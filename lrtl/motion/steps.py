"""The flow from frame to frame, read when it is asked for: that of a long video fills memory."""

from collections.abc import Sequence
from functools import lru_cache

import torch
from torch import Tensor

from lrtl.motion.neighbours import smaller_flow
from lrtl.motion.store import FlowStore


def steps_of(
    flow: FlowStore, kept: int, size: tuple[int, int] | None = None
) -> tuple["Steps", "Steps"]:
    """The flow of every frame but the last to the next one, and back.

    Args:
        flow: the store.
        kept: how many steps in a row are used again and again, so that they stay in memory.
        size: to which flow is brought, (h, w); by default its own.

    Raises:
        ValueError: there is no flow of gaps 1 and -1.
    """
    if not {-1, 1} <= set(flow.attributes["gaps"]):
        raise ValueError(
            f"{flow.path} has no flow of gaps -1 and 1; set flow.gaps and run its rule"
        )
    return Steps(flow, 1, kept, size), Steps(flow, -1, kept, size)


class Steps(Sequence[Tensor]):
    """Flow (1, 2, h, w) of a gap of 1 or -1, in px of its size."""

    def __init__(
        self, flow: FlowStore, gap: int, kept: int, size: tuple[int, int] | None = None
    ) -> None:
        def read(step: int) -> Tensor:
            field = flow.read(step if gap > 0 else step + 1, gap)
            return torch.from_numpy(smaller_flow(field, size) if size else field)[None]

        self.read = lru_cache(kept + 2)(read)
        self.length = flow.attributes["frames"] - 1

    def __len__(self) -> int:
        return self.length

    def __getitem__(self, at: slice) -> list[Tensor]:  # ty: ignore[incompatible-method-override]
        return [self.read(step) for step in range(self.length)[at]]
