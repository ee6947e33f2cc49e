"""Run the proposers, which predict independent motion from a frame and its flow."""

from collections.abc import Callable, Sequence
from functools import cache
from itertools import takewhile
from typing import NamedTuple

import cv2
import numpy as np
import torch
from torch import Tensor, nn

from lrtl.files.images import resize_frame
from lrtl.machine.runner import Runner
from lrtl.models.bundled import bundled_config, load_bundled
from lrtl.models.inputs import input_size
from lrtl.motion.neighbours import (
    MAX_REPEATS,
    FlowStep,
    first_moving,
    flow_either_way,
    smaller_flow,
)
from lrtl.proposer.blending import likely_parallax, missed_objects
from lrtl.proposer.flow_unet import appearance_channels, proposer_input
from lrtl.proposer.gaps_input import (
    DETAIL,
    GAPS,
    Neighbour,
    distant_neighbour,
    flow_advantage,
    gaps_input,
    mirrored,
    nearest_speeds,
    time_reversed,
)
from lrtl.settings.methods import SHIPPED
from lrtl.settings.stages import NetworkConfig

BUNDLED_RUN = SHIPPED / "gap_proposals/seed0"  # pretrained on synthetic videos
ONE_GAP_RUN = SHIPPED / "proposals/seed0"  # pretrained on synthetic frames
REACH = GAPS[-1]  # frames on either side that `GapsNet` looks at


class Side(NamedTuple):
    """Up to `REACH` frames after a frame, or before it, the nearest first."""

    steps: Sequence[FlowStep]  # the flow that arrives at each of them from the one before
    pictures: Sequence[np.ndarray]  # (2h, 2w, 3) uint8


def load_bundled_proposer() -> tuple[nn.Module, NetworkConfig]:
    """Load the proposer of `lrtl segment` for inference."""
    return load_bundled(BUNDLED_RUN)


def picture_of(frame: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Resize a frame to the picture that is compared for probabilities of a size (h, w)."""
    return resize_frame(frame, (DETAIL * size[0], DETAIL * size[1]))


def propose_frame(
    model: nn.Module,
    runner: Runner,
    frame: np.ndarray,
    picture: np.ndarray,
    sides: tuple[Side, Side],
    correct: Callable[[np.ndarray], np.ndarray] | None = None,
    averaged: bool = True,
) -> np.ndarray:
    """Predict a frame's probabilities (h, w). Callers differ only in how they get its `sides`."""
    by_gaps = compare_sides(picture, *sides, correct)
    ahead, behind = (side.steps[:MAX_REPEATS] for side in sides)
    size = input_size(bundled_config(ONE_GAP_RUN), frame.shape[:2])
    flows = np.stack([smaller_flow(flow, size) for flow in flow_either_way(ahead, behind, size)])
    one_gap = proposer_input(flows, appearance_channels(frame, size))
    return runner.on_device(propose_by_gaps)(model, by_gaps, one_gap, averaged)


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
def propose_by_gaps(
    model: nn.Module, by_gaps: np.ndarray, one_gap: np.ndarray, averaged: bool = True
) -> np.ndarray:
    """Predict foreground probabilities (h, w) with a `GapsNet` and the bundled one-gap proposer.

    If `averaged`, `GapsNet` runs on both directions of time and on their mirror images. On an
    ambiguous scene, such as a hull on water, its four answers can differ widely.
    """
    where = next(model.parameters()).device

    def run(network: nn.Module, inputs: np.ndarray) -> np.ndarray:
        return network(torch.from_numpy(inputs).to(where)).softmax(1)[:, 1].mean(0).cpu().numpy()

    ways = np.stack([by_gaps, time_reversed(by_gaps)]) if averaged else by_gaps[None]
    soft = run(model, ways.transpose(0, 3, 1, 2))
    if averaged:
        soft = (soft + run(model, mirrored(ways).transpose(0, 3, 1, 2))[:, ::-1]) / 2
    other = cv2.resize(run(_one_gap_proposer(where), one_gap[None]), soft.shape[::-1])
    more = missed_objects(soft, other, flow_advantage(by_gaps))
    less = likely_parallax(soft, other, *nearest_speeds(by_gaps))
    return (soft + more - less).astype(np.float32)


@cache
def _one_gap_proposer(where: torch.device) -> nn.Module:
    return load_bundled(ONE_GAP_RUN)[0].to(where)


@torch.inference_mode()
def propose(model: nn.Module, flows: list[np.ndarray], frames: list[np.ndarray]) -> Tensor:
    """Predict components (B, K, h, w) from frames (H, W, 3) uint8 and their `flow_either_way`."""
    where, pairs = next(model.parameters()).device, zip(flows, frames, strict=True)
    inputs = [
        proposer_input(flow, appearance_channels(frame, flow.shape[2:])) for flow, frame in pairs
    ]
    return model(torch.from_numpy(np.stack(inputs)).to(where)).softmax(1).cpu()
