"""Apply a segmenter again, to an enlarged crop that its own components give (our addition)."""

import numpy as np
import torch
from torch import Tensor, nn

from lrtl.files.images import with_aspect
from lrtl.machine.device import device
from lrtl.masks.crops import Crop
from lrtl.masks.merge import extents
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
    size = network.frame_size
    budget = float(np.prod(size) / np.prod(network.at_inference.frame_size))
    crop = Crop.around(_object_in(components))
    if crop is None or not (weight := crop.weight(budget)):
        return components
    picture = crop.cut(frame)
    if "features" in network.reads:  # such a network takes any aspect ratio
        size = with_aspect(size, picture.shape[:2], PATCH)
    logits = model.to(device())(network_input([picture], size, "area").to(device()))
    close = logits[0].softmax(0).cpu().numpy()
    return torch.from_numpy(crop.blend(components.numpy(), close, WEIGHT * weight))


def _object_in(components: Tensor) -> np.ndarray:
    """Mark (h, w) the components that keep away from the border, however faint they are."""
    (border,), (area,) = extents(components[None])
    ratios = (border + 1e-5) / (area + 1e-5)  # 1 for an unused component
    soft = components[ratios <= ratios.min().clamp(min=MAX_BORDER_RATIO)].sum(0)
    return (soft > (soft.quantile(0.25) + soft.max()) / 2).numpy()
