"""Predict the soft components of frames with a trained network, from RGB or from flow."""

from collections.abc import Callable, Iterator, Sequence
from functools import lru_cache, partial

import numpy as np
import torch
from torch import Tensor, nn
from tqdm import tqdm

from lrtl.datasets import layout
from lrtl.files.images import resize_frame
from lrtl.inference.job_runner import job_runner
from lrtl.inference.key_frames import KEY_STRIDE, propose_on_key_frames
from lrtl.inference.layers import predict_layers
from lrtl.inference.proposer import REACH, Side, gather_motion, propose, propose_by_gaps
from lrtl.machine.device import device
from lrtl.models.feature_store import FeatureStore
from lrtl.models.gaps_input import DETAIL
from lrtl.models.gaps_net import GapsNet
from lrtl.models.inputs import network_input
from lrtl.models.layered import Layered
from lrtl.motion.reading import flow_around, steps_from
from lrtl.motion.store import FlowStore
from lrtl.postprocess.window import OnDemand
from lrtl.settings.methods import READ_FEATURES
from lrtl.settings.stages import NetworkConfig

BATCH = 8


class FlipAveraged(nn.Sequential):
    """A segmenter that averages the components of a frame and of its mirror image."""

    def forward(self, input: Tensor) -> Tensor:
        """Map frames (B, 3, H, W) to logits (B, K, H, W)."""
        logits = torch.stack([self[0](input), self[0](input.flip(3)).flip(3)])
        return logits.log_softmax(2).logsumexp(0)


def predict(
    model: nn.Module, sequence: layout.Sequence, network: NetworkConfig, frames: Sequence[int]
) -> Iterator[Tensor]:
    """Yield the components (K, h, w) of some frames of a sequence, at the network's output size."""
    for start in tqdm(range(0, len(frames), BATCH), f"components {sequence.name}"):
        batch = [sequence.frame(frame) for frame in frames[start : start + BATCH]]
        yield from soft_masks(model, batch, network)


@torch.inference_mode()
def soft_masks(model: nn.Module, frames: list[np.ndarray], network: NetworkConfig) -> Tensor:
    """Predict components (B, K, h, w) of RGB frames (H, W, 3) uint8, at the network's size."""
    resize = "area" if network.network in READ_FEATURES else network.resize  # as they are stored
    images = network_input(frames, network.at_inference.frame_size, resize)
    where = device()
    return model.to(where)(images.to(where)).softmax(1).cpu()


def predict_from_features(
    model: nn.Module, features: FeatureStore, frames: Sequence[int]
) -> Iterator[Tensor]:
    """Yield the components (K, h, w) of some frames, from their stored features."""
    model = model.to(device())

    @torch.inference_mode()
    def of_frame(frame: int) -> Tensor:
        stored = features.read(frame, "colours", "keys")
        inputs = (torch.tensor(part, device=device())[None] for part in stored)
        return model(*inputs)[0].softmax(0).cpu()

    return _on_cores(of_frame, frames, features.path.parent.name)


def predict_from_flow(
    model: nn.Module,
    sequence: layout.Sequence,
    flow: FlowStore,
    gap: int,
    size: tuple[int, int],
    frames: Sequence[int],
) -> Iterator[Tensor]:
    """Yield the components (K, h, w) of some frames, with a network that takes flow."""
    if isinstance(model, Layered):  # it takes many frames together
        read = partial(flow_around, flow, gap=gap, size=size)
        found = predict_layers(model, read, flow.attributes["frames"])
        yield from (components for t, components in enumerate(found) if t in frames)
        return
    model = model.to(device())
    if isinstance(model, GapsNet):
        yield from _predict_by_gaps(model, sequence, flow, gap, size, frames)
        return

    def of_batch(start: int) -> Tensor:
        batch = frames[start : start + BATCH]
        flows = [flow_around(flow, t, gap, size) for t in batch]
        return propose(model, flows, [sequence.frame(t) for t in batch])

    for components in _on_cores(of_batch, range(0, len(frames), BATCH), sequence.name):
        yield from components


def _predict_by_gaps(
    model: GapsNet,
    sequence: layout.Sequence,
    flow: FlowStore,
    gap: int,
    size: tuple[int, int],
    frames: Sequence[int],
) -> Iterator[Tensor]:
    @lru_cache(maxsize=4 * REACH)
    def picture(t: int) -> np.ndarray:
        return resize_frame(sequence.frame(t), (DETAIL * size[0], DETAIL * size[1]))

    def side(frame: int, way: int) -> Side:
        steps = steps_from(flow, frame, way * gap, size, REACH)
        return Side(steps, [picture(frame + way * (t + gap)) for t in range(len(steps))])

    def nearest(t: int, way: int) -> np.ndarray:
        return steps_from(flow, t, way, size, 1)[0].flow

    def probabilities(t: int) -> np.ndarray:
        seen = gather_motion(sequence.frame(t), picture(t), (side(t, 1), side(t, -1)))
        return runner.on_device(propose_by_gaps)(model, seen)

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


def _on_cores(work: Callable[[int], Tensor], items: Sequence[int], name: str) -> Iterator[Tensor]:
    """Yield the result for each item in order, computed on all of the job's cores."""
    with job_runner() as runner:
        results = runner.map("components", runner.on_device(work), items)
        yield from tqdm(results, f"components {name}", len(items))
