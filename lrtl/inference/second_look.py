"""Apply a segmenter again, to an enlarged crop that its own components give (our addition)."""

from itertools import islice

import cv2
import numpy as np
import torch
from torch import Tensor, nn

from lrtl.files.images import with_aspect
from lrtl.machine.device import device
from lrtl.masks.crops import MAX_CROPS, Crop, follow_groups
from lrtl.masks.merge import extents
from lrtl.masks.shares import Foreground
from lrtl.models.dino_decoder import DinoDecoder
from lrtl.models.inputs import network_input
from lrtl.settings.stages import PATCH, NetworkConfig

WEIGHT = 0.7  # of the crop's components, where it is enlarged enough
MAX_BORDER_RATIO = 0.25  # of a component's fraction of the border to its fraction of the area


@torch.inference_mode()
def look_again(
    model: nn.Module, network: NetworkConfig, frame: np.ndarray, components: Tensor
) -> Tensor:
    """Refine the components (K, h, w) of a frame (H, W, 3) uint8. A large object keeps its own.

    The crop gets as many pixels as a frame of training.
    """
    crop = Crop.around(_object_in(components))
    if crop is None or not (weight := _weight(crop, network)):
        return components
    close = _predict(model, network, crop.cut(frame))[0].numpy()
    return torch.from_numpy(crop.blend(components.numpy(), close, weight))


@torch.inference_mode()
def foreground_in_detail(
    model: nn.Module, network: NetworkConfig, combine: Foreground, frame: np.ndarray, soft: Tensor
) -> Tensor:
    """Enlarge a frame's foreground (h, w) to (H, W), with a crop for each group of objects."""
    size = frame.shape[:2]
    large = cv2.resize(soft.numpy(), size[::-1])[None]
    for crops in islice(follow_groups(soft[None].numpy() > 0.5, size), MAX_CROPS):
        if weight := _weight(crop := crops[0], network):
            close = combine(_predict(model, network, crop.cut(frame)))[0].numpy()
            large = crop.blend(large, cv2.resize(close, crop.shape[::-1])[None], weight)
    return torch.from_numpy(large[0])


def _weight(crop: Crop, network: NetworkConfig) -> float:
    budget = np.prod(network.frame_size) / np.prod(network.at_inference.frame_size)
    return WEIGHT * crop.weight(float(budget))


def _predict(model: nn.Module, network: NetworkConfig, picture: np.ndarray) -> Tensor:
    """Predict the components (1, K, h, w) of a crop, at the size of training."""
    size = network.frame_size
    if "features" in network.reads:  # such a network takes any aspect ratio
        size = with_aspect(size, picture.shape[:2], PATCH)
    image = network_input([picture], size, "area").to(device())
    inputs = model.features.colours_and_keys(image) if isinstance(model, DinoDecoder) else [image]
    return model.to(device())(*inputs).softmax(1).cpu()


def _object_in(components: Tensor) -> np.ndarray:
    """Mark (h, w) the components that keep away from the border, however faint they are."""
    (border,), (area,) = extents(components[None])
    ratios = (border + 1e-5) / (area + 1e-5)  # 1 for an unused component
    soft = components[ratios <= ratios.min().clamp(min=MAX_BORDER_RATIO)].sum(0)
    return (soft > (soft.quantile(0.25) + soft.max()) / 2).numpy()
