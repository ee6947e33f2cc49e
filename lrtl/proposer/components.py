"""Predict the components of a prepared sequence with a proposer, from its stored flow."""

from collections.abc import Iterator, Sequence
from functools import lru_cache

import numpy as np
import torch
from torch import Tensor, nn
from tqdm import tqdm

from lrtl.files.on_demand import OnDemand
from lrtl.machine.device import device
from lrtl.machine.threads import job_runner, on_cores
from lrtl.models.inputs import input_size
from lrtl.models.interface import Inputs
from lrtl.motion.reading import flow_around, steps_from
from lrtl.motion.store import FlowStore
from lrtl.proposer.inference import REACH, Side, picture_of, propose, propose_frame
from lrtl.proposer.key_frames import KEY_STRIDE, propose_on_key_frames
from lrtl.settings.stages import NetworkConfig

BATCH = 8


def predict_by_one_gap(
    model: nn.Module, network: NetworkConfig, inputs: Inputs, frames: Sequence[int]
) -> Iterator[Tensor]:
    """Yield the components (2, h, w) of some frames, with the one-gap proposer."""
    assert inputs.flow
    sequence, flow, model = inputs.sequence, FlowStore.open(inputs.flow), model.to(device())
    size = input_size(network, sequence.size)

    def of_batch(start: int) -> Tensor:
        batch = frames[start : start + BATCH]
        flows = [flow_around(flow, t, inputs.gap, size) for t in batch]
        return propose(model, flows, [sequence.frame(t) for t in batch])

    starts = range(0, len(frames), BATCH)
    for components in on_cores(of_batch, starts, f"components {sequence.name}"):
        yield from components


def predict_by_gaps(
    model: nn.Module, network: NetworkConfig, inputs: Inputs, frames: Sequence[int]
) -> Iterator[Tensor]:
    """Yield the components (2, h, w) of some frames, with a `GapsNet`."""
    assert inputs.flow
    sequence, flow, model = inputs.sequence, FlowStore.open(inputs.flow), model.to(device())
    size, gap = input_size(network, sequence.size), inputs.gap

    @lru_cache(maxsize=4 * REACH)
    def picture(t: int) -> np.ndarray:
        return picture_of(sequence.frame(t), size)

    def side(frame: int, way: int) -> Side:
        steps = steps_from(flow, frame, way * gap, size, REACH)
        return Side(steps, [picture(frame + way * (t + gap)) for t in range(len(steps))])

    def nearest(t: int, way: int) -> np.ndarray:
        return steps_from(flow, t, way, size, 1)[0].flow

    def probabilities(t: int) -> np.ndarray:
        return propose_frame(
            model, runner, sequence.frame(t), picture(t), (side(t, 1), side(t, -1))
        )

    with job_runner() as runner:
        if gap == 1 and frames:  # as in `lrtl segment`
            first, wanted = frames[0] - frames[0] % KEY_STRIDE, set(frames)
            steps = range(first, flow.attributes["frames"] - 1)
            forward = OnDemand(lambda t: nearest(t, 1), steps)
            backward = OnDemand(lambda t: nearest(t + 1, -1), steps)
            every = propose_on_key_frames(
                lambda t: probabilities(first + t), forward, backward, first, runner
            )
            found = (soft for t, soft in enumerate(every, first) if t in wanted)
        else:
            found = runner.map("components", probabilities, frames)
        for soft in tqdm(map(torch.from_numpy, found), f"components {sequence.name}", len(frames)):
            yield torch.stack([1 - soft, soft])
