"""Run the proposers, which predict independent motion from a frame and its flow."""

from collections.abc import Callable, Sequence
from itertools import takewhile
from typing import NamedTuple

import numpy as np
import torch
from torch import Tensor, nn

from lrtl.models.bundled import load_bundled
from lrtl.models.flow_unet import appearance_channels, proposer_input
from lrtl.models.gaps_input import GAPS, Neighbour, distant_neighbour, gaps_input
from lrtl.motion.neighbours import MAX_REPEATS, FlowStep, first_moving
from lrtl.settings.methods import SHIPPED
from lrtl.settings.stages import NetworkConfig

BUNDLED_RUN = SHIPPED / "gap_proposals/seed0"  # pretrained on synthetic videos
REACH = GAPS[-1]  # frames on either side that `GapsNet` looks at


class Side(NamedTuple):
    """Up to `REACH` frames after a frame, or before it, the nearest first."""

    steps: Sequence[FlowStep]  # the flow that arrives at each of them from the one before
    pictures: Sequence[np.ndarray]  # (2h, 2w, 3) uint8


def load_bundled_proposer() -> tuple[nn.Module, NetworkConfig]:
    """Load the proposer of `lrtl segment` for inference."""
    return load_bundled(BUNDLED_RUN)


def compare_sides(
    picture: np.ndarray,
    ahead: Side,
    behind: Side,
    correct: Callable[[np.ndarray], np.ndarray] | None = None,
) -> np.ndarray:
    """Build the `gaps_input` of a picture, from neighbours that are neither copies nor past a cut.

    `correct` changes each flow that is estimated here.
    """
    counts = [
        len([*takewhile(lambda step: step.same_scene, side.steps)]) for side in (ahead, behind)
    ]
    if not any(counts):  # too fast for the flow, which is all there is
        counts = [min(len(side.steps), 1) for side in (ahead, behind)]

    def neighbours(side: Side, count: int) -> list[Neighbour]:
        if not count:
            return []
        first = first_moving(side.steps[: min(count, MAX_REPEATS)])
        further = sorted(t for t in {min(gap, count) - 1 for gap in GAPS} if t > first)
        distant = (distant_neighbour(picture, side.pictures[t]) for t in further)
        return [
            Neighbour(side.pictures[first], side.steps[first].flow),
            *(one._replace(flow=correct(one.flow)) if correct else one for one in distant),
        ]

    return gaps_input(picture, *map(neighbours, (ahead, behind), counts))


@torch.inference_mode()
def propose_by_gaps(model: nn.Module, seen: np.ndarray) -> Tensor:
    """Predict components (K, h, w) from a `gaps_input`."""
    inputs = torch.from_numpy(seen[None]).permute(0, 3, 1, 2)
    return model(inputs.to(next(model.parameters()).device))[0].softmax(0).cpu()


@torch.inference_mode()
def propose(model: nn.Module, flows: list[np.ndarray], frames: list[np.ndarray]) -> Tensor:
    """Predict components (B, K, h, w) from frames (H, W, 3) uint8 and their `flow_either_way`."""
    where, pairs = next(model.parameters()).device, zip(flows, frames, strict=True)
    inputs = [
        proposer_input(flow, appearance_channels(frame, flow.shape[2:])) for flow, frame in pairs
    ]
    return model(torch.from_numpy(np.stack(inputs)).to(where)).softmax(1).cpu()
