"""Predict the components of a whole video with a layered network, in clips that overlap by half.

The network may order the objects differently in each clip. They are matched by their masks in the
overlapping frames, without ground truth, as in the published evaluation of OCLR.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import partial

import numpy as np
import torch
from scipy.optimize import linear_sum_assignment
from torch import Tensor

from lrtl.losses.layers import compose
from lrtl.machine.device import device
from lrtl.models.inputs import input_size
from lrtl.models.interface import Inputs, only
from lrtl.motion.reading import flow_around
from lrtl.motion.store import FlowStore
from lrtl.refinement.layered import Layered
from lrtl.settings.stages import NetworkConfig

CLIP_FRAMES = 30  # frames


def predict(
    model: Layered, network: NetworkConfig, inputs: Inputs, frames: Sequence[int]
) -> Iterator[Tensor]:
    """Yield the components (1 + K, h, w) of some frames, from the sequence's stored flow."""
    assert inputs.flow
    flow, size = FlowStore.open(inputs.flow), input_size(network, inputs.sequence.size)
    read = partial(flow_around, flow, gap=inputs.gap, size=size)
    return only(predict_layers(model, read, flow.attributes["frames"]), frames)


@torch.inference_mode()
def predict_layers(
    model: Layered, flow: Callable[[int], np.ndarray], count: int
) -> Iterator[Tensor]:
    """Yield the components (1 + K, h, w) of every frame of a video, the background first.

    Args:
        model: the network.
        flow: returns the flow (2, 2, h, w) at a frame; see `flow_input`.
        count: the number of frames.
    """
    where, overlap = device(), []  # masks (K, h, w) of frames that the next clip has too
    model = model.to(where)
    starts = [*range(0, max(count - CLIP_FRAMES, 0), CLIP_FRAMES // 2), max(count - CLIP_FRAMES, 0)]
    for start, after in zip(starts, [*starts[1:], count], strict=True):
        inputs = [model.see(flow(t)) for t in range(start, min(start + CLIP_FRAMES, count))]
        logits, order = model(torch.from_numpy(np.stack(inputs))[None].to(where))
        masks = compose(logits.sigmoid(), order)[0].cpu()  # (T, K, h, w)
        if overlap:
            before = torch.stack(overlap)
            shared = len(before)
            masks = masks[:, match_objects(before, masks[:shared])]
            share = torch.linspace(0, 1, shared + 2)[1:-1, None, None, None]
            masks[:shared] = (1 - share) * before + share * masks[:shared]
        overlap = list(masks[after - start :])
        for objects in masks[: after - start]:
            background = (1 - objects.sum(0, keepdim=True)).clamp(0, 1)
            components = torch.cat([background, objects])
            yield components / components.sum(0)


def match_objects(before: Tensor, after: Tensor) -> list[int]:
    """Find the permutation of a clip's objects with the largest total IoU with another's.

    Args:
        before, after: (T, K, h, w) soft masks of the frames that both clips have.

    Returns:
        For each object of `before`, its index in `after`.
    """
    first, second = (masks.transpose(0, 1).flatten(1) for masks in (before, after))  # (K, Thw)
    shared = first @ second.T
    overlap = shared / (first.sum(1)[:, None] + second.sum(1) - shared).clamp(min=1e-6)
    return linear_sum_assignment(overlap.numpy(), maximize=True)[1].tolist()
