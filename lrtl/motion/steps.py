"""Flow between consecutive frames, read on demand because a long video's would fill memory."""

from collections.abc import Sequence
from functools import lru_cache

import torch
from torch import Tensor

from lrtl.motion.neighbours import smaller_flow
from lrtl.motion.store import FlowStore


def steps_of(
    flow: FlowStore, kept: int, size: tuple[int, int] | None = None
) -> tuple[Steps, Steps]:
    """Open the forward and the backward flow between all consecutive frames.

    Args:
        flow: the flow store.
        kept: the number of consecutive flow fields to cache, because the caller reuses them.
        size: (h, w) to which the flow is resized. The default is the stored size.

    Raises:
        ValueError: there is no flow of gaps 1 and -1.
    """
    if not {-1, 1} <= set(flow.attributes["gaps"]):
        raise ValueError(
            f"{flow.path} has no flow of gaps -1 and 1; set flow.gaps and run its rule"
        )
    return Steps(flow, 1, kept, size), Steps(flow, -1, kept, size)


class Steps(Sequence[Tensor]):
    """A lazy sequence of flow fields (1, 2, h, w) at a gap of 1 or -1, in px of that size."""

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
