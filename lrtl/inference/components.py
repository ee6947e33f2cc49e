"""Predict the soft components of frames with a trained network, from RGB or from features."""

from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, nullcontext
from itertools import chain

import numpy as np
import torch
from torch import Tensor, nn
from tqdm import tqdm

from lrtl.datasets import layout
from lrtl.machine.device import device
from lrtl.machine.precision import with_tf32
from lrtl.machine.threads import on_cores
from lrtl.models.backbones import FrozenDino
from lrtl.models.dino_decoder import DinoDecoder
from lrtl.models.feature_store import FeatureStore
from lrtl.models.inputs import network_input, undistorted
from lrtl.models.interface import Inputs
from lrtl.settings.stages import NetworkConfig

BATCH = 8


class FlipAveraged(nn.Sequential):
    """A segmenter that averages the components of a frame and of its mirror image."""

    def forward(self, input: Tensor) -> Tensor:
        """Map frames (B, 3, H, W) to logits (B, K, H, W)."""
        logits = torch.stack([self[0](input), self[0](input.flip(3)).flip(3)])
        return logits.log_softmax(2).logsumexp(0)


def in_batches(frames: Sequence[int]) -> list[list[int]]:
    """Split frames into the batches that suit the device. A CPU is fastest with single frames."""
    length = 1 if device().type == "cpu" else BATCH
    return [[*frames[start : start + length]] for start in range(0, len(frames), length)]


def stored_inputs(store: FeatureStore, frames: list[int]) -> list[Tensor]:
    """Read the colours and the keys of some frames, as a batch on the device."""
    parts = zip(*(store.read(frame, "colours", "keys") for frame in frames), strict=True)
    return [torch.from_numpy(np.stack(part)).to(device()) for part in parts]


def as_trained(model: nn.Module) -> AbstractContextManager:
    """Allow TF32 inside a block, if a network was trained on a frozen DINO in half precision."""
    is_half = any(isinstance(part, FrozenDino) and part.is_half for part in model.modules())
    return with_tf32() if is_half and device().type == "cuda" else nullcontext()


def predict(
    model: nn.Module, sequence: layout.Sequence, network: NetworkConfig, frames: Sequence[int]
) -> Iterator[Tensor]:
    """Yield the components (K, h, w) of some frames of a sequence, at the network's output size."""
    for start in tqdm(range(0, len(frames), BATCH), f"components {sequence.name}"):
        batch = [sequence.frame(frame) for frame in frames[start : start + BATCH]]
        with as_trained(model):
            components = soft_masks(model, batch, network)
        yield from components


@torch.inference_mode()
def soft_masks(model: nn.Module, frames: list[np.ndarray], network: NetworkConfig) -> Tensor:
    """Predict components (B, K, h, w) of RGB frames (H, W, 3) uint8, at the network's size."""
    resize = "area" if "features" in network.reads else network.resize  # as they are stored
    images = network_input(frames, network.at_inference.frame_size, resize)
    where = device()
    return model.to(where)(images.to(where)).softmax(1).cpu()


@torch.inference_mode()
def soft_masks_near(
    model: nn.Module, frame: np.ndarray, network: NetworkConfig, guess: np.ndarray | None
) -> Tensor:
    """Compute `soft_masks` of a frame in its own aspect ratio.

    Given rough probabilities (h, w), a decoder on DINOv2 approximates them in half the time.
    """
    network = undistorted(network, frame.shape[:2])
    if not isinstance(model, DinoDecoder):
        return soft_masks(model, [frame], network)
    image = network_input([frame], network.at_inference.frame_size, "area").to(device())
    return model.to(device())(*model.features.colours_and_keys(image, guess)).softmax(1).cpu()


def predict_from_frames(
    model: nn.Module, network: NetworkConfig, inputs: Inputs, frames: Sequence[int]
) -> Iterator[Tensor]:
    """Yield the components (K, h, w) of some frames, from their RGB."""
    model = FlipAveraged(model) if inputs.mirrored else model
    return predict(model, inputs.sequence, network, frames)


def predict_from_features(
    model: nn.Module, network: NetworkConfig, inputs: Inputs, frames: Sequence[int]
) -> Iterator[Tensor]:
    """Yield the components (K, h, w) of some frames, from stored features if there are any."""
    if inputs.mirrored or not inputs.features:
        return predict_from_frames(model, network, inputs, frames)
    store = FeatureStore.open_for(inputs.features, inputs.sequence, network.at_inference)
    model, batches = model.to(device()), in_batches(frames)

    @torch.inference_mode()
    def of_batch(index: int) -> Tensor:
        return model(*stored_inputs(store, batches[index])).softmax(1).cpu()

    label = f"components {inputs.sequence.name}"
    return chain.from_iterable(on_cores(of_batch, range(len(batches)), label))
