"""A trained network -> the soft components of frames, from the frames themselves or their flow."""

from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path

import numpy as np
import torch
from pydantic import NonNegativeInt, PositiveInt
from torch import Tensor, nn
from tqdm import tqdm

import lrtl
from lrtl.datasets import layout
from lrtl.files.whole import sha256_of, sha256_of_folder
from lrtl.machine.device import device
from lrtl.masks.layers import layers
from lrtl.models.components import ComponentStore
from lrtl.models.flow_unet import input_size, looks_of, proposer_input
from lrtl.models.inputs import network_input
from lrtl.models.layered import Layered
from lrtl.models.refiner import Refiner
from lrtl.motion.reading import flow_around
from lrtl.motion.store import FlowStore
from lrtl.settings.methods import SEE_FLOW
from lrtl.settings.stages import NetworkConfig
from lrtl.train.runs import load_run

BATCH = 8


def write_components(
    weights: Path,
    sequence: Path,
    out: Path,
    backbone_weights: Path | None = None,
    flow: Path | None = None,
    gap: PositiveInt = 1,
    adapt: NonNegativeInt = 0,
    masks: Path | None = None,
    mirrored: bool = False,
) -> None:
    """Predict the components of a sequence, once for all ways of merging them.

    Args:
        weights: of a run, in its folder.
        sequence: the prepared sequence.
        out: the store, `results/components/{dataset}/{experiment}/seed{seed}/{sequence}.zarr`.
        backbone_weights: the file of weights that the network was built on, if it was.
        flow: the store of the sequence's flow, if the network sees or learns from it.
        gap: frames between those whose flow it sees.
        adapt: steps that the network learns from the sequence first: from its flow, see `adapted`,
            or from masks as it refines them, see `refined`.
        masks: the folder of the sequence's objects, if the network refines them.
        mirrored: whether a network that sees frames sees their mirror images, too.

    Raises:
        ValueError: the network sees flow, or masks, and there are none; or flow of another gap.
    """
    frames, (model, network) = layout.Sequence.open(sequence), load_run(weights, backbone_weights)
    sees_flow = network.network in SEE_FLOW
    size = input_size(network, frames.size) if sees_flow else network.input_size
    learns = adapt and not isinstance(model, Refiner)  # from flow
    if (sees_flow or learns) and flow is None:
        raise ValueError(f"{weights} is of a network that sees flow, or learns by it; give --flow")
    if isinstance(model, Refiner) and masks is None:
        raise ValueError(f"{weights} is of a network that refines masks; give --masks")
    if mirrored and (sees_flow or masks):
        raise ValueError(f"{weights} is of a network that sees flow or masks; leave out `mirrored`")
    about = {
        "network": network.network,
        "weights_sha256": sha256_of(weights),
        "resize": network.resize,
        "content": frames.content,
        "flow": [gap, FlowStore.open(flow).attributes] if flow else None,
        "adapted": adapt,
        "mirrored": mirrored,
        "masks": sha256_of_folder(masks) if masks else None,
        "version": lrtl.__version__,
    }
    if learns and flow:
        from lrtl.train.segmenter import adapted  # half a second, that others need not wait

        model = adapted(weights, network, sequence, flow, adapt)
    store = ComponentStore.build(out, frames.frames, network.components, size, about)
    todo = [frame for frame in range(len(frames.frames)) if not store.is_done(frame)]
    if isinstance(model, Refiner) and masks:
        from lrtl.masks.refine import refined  # half a second, that others need not wait

        found = enumerate(refined(model, frames, masks, network, adapt))
        predicted = (components for t, components in found if t in todo)
    elif flow and sees_flow:
        predicted = predict_from_flow(model, frames, FlowStore.open(flow), gap, size, todo)
    else:
        predicted = predict(BothWays(model) if mirrored else model, frames, network, todo)
    for frame, components in zip(todo, predicted, strict=True):
        store.write(frame, components.numpy())
    store.finish()


class BothWays(nn.Sequential):
    """A segmenter whose components are the mean of those of a frame and of its mirror image."""

    def forward(self, input: Tensor) -> Tensor:
        """Map frames (B, 3, H, W) to logits (B, K, H, W)."""
        logits = torch.stack([self[0](input), self[0](input.flip(3)).flip(3)])
        return logits.log_softmax(2).logsumexp(0)


def predict(
    model: nn.Module, sequence: layout.Sequence, network: NetworkConfig, frames: Sequence[int]
) -> Iterator[Tensor]:
    """The components (K, h, w) of some frames of a sequence, at the size of a network's input."""
    for start in tqdm(range(0, len(frames), BATCH), f"components {sequence.name}"):
        batch = [sequence.frame(frame) for frame in frames[start : start + BATCH]]
        yield from soft_masks(model, batch, network)


@torch.inference_mode()
def soft_masks(model: nn.Module, frames: list[np.ndarray], network: NetworkConfig) -> Tensor:
    """Components (B, K, h, w) of a few frames, RGB (H, W, 3) uint8, at the network's size."""
    images = network_input(frames, network.input_size, network.resize)
    where = device()
    return model.to(where)(images.to(where)).softmax(1).cpu()


def predict_from_flow(
    model: nn.Module,
    sequence: layout.Sequence,
    flow: FlowStore,
    gap: int,
    size: tuple[int, int],
    frames: Sequence[int],
) -> Iterator[Tensor]:
    """The components (K, h, w) of some frames of a sequence, by a network that sees their flow."""
    if isinstance(model, Layered):  # it sees many frames together
        found = layers(
            model, partial(flow_around, flow, gap=gap, size=size), flow.attributes["frames"]
        )
        yield from (components for t, components in enumerate(found) if t in frames)
        return
    for start in tqdm(range(0, len(frames), BATCH), f"components {sequence.name}"):
        batch = frames[start : start + BATCH]
        flows = [flow_around(flow, t, gap, size) for t in batch]
        yield from proposals(model, flows, [sequence.frame(t) for t in batch])


@torch.inference_mode()
def proposals(model: nn.Module, flows: list[np.ndarray], frames: list[np.ndarray]) -> Tensor:
    """Components (B, K, h, w) of frames (H, W, 3) uint8 and their flow; see `proposer_input`."""
    where, pairs = device(), zip(flows, frames, strict=True)
    inputs = [proposer_input(flow, looks_of(frame, flow.shape[2:])) for flow, frame in pairs]
    return model.to(where)(torch.from_numpy(np.stack(inputs)).to(where)).softmax(1).cpu()
