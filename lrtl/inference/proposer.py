"""Run the proposer, which predicts independent motion from a frame and its flow."""

from itertools import pairwise

import numpy as np
import torch
from torch import Tensor, nn
from torch.nn.utils import fuse_conv_bn_eval

from lrtl.inference.runs import WEIGHTS, load_run
from lrtl.machine.device import device
from lrtl.models.flow_unet import appearance_channels, proposer_input
from lrtl.settings.methods import SHIPPED
from lrtl.settings.stages import NetworkConfig

BUNDLED_RUN = SHIPPED / "proposals/seed0"  # pretrained on synthetic scenes


def load_bundled_proposer() -> tuple[nn.Module, NetworkConfig]:
    """Load the bundled proposer for inference, with batch norms folded into the convolutions."""
    model, network = load_run(BUNDLED_RUN / WEIGHTS)
    for block in [module for module in model.modules() if isinstance(module, nn.Sequential)]:
        for index, (convolution, norm) in enumerate(pairwise([*block])):
            if isinstance(convolution, nn.Conv2d) and isinstance(norm, nn.BatchNorm2d):
                block[index], block[index + 1] = fuse_conv_bn_eval(convolution, norm), nn.Identity()
    model = model.to(device(), memory_format=torch.channels_last)  # ty: ignore[no-matching-overload]
    return model, network


@torch.inference_mode()
def propose(model: nn.Module, flows: list[np.ndarray], frames: list[np.ndarray]) -> Tensor:
    """Predict components (B, K, h, w) from frames (H, W, 3) uint8 and their `flow_either_way`."""
    where, pairs = next(model.parameters()).device, zip(flows, frames, strict=True)
    inputs = [
        proposer_input(flow, appearance_channels(frame, flow.shape[2:])) for flow, frame in pairs
    ]
    return model(torch.from_numpy(np.stack(inputs)).to(where)).softmax(1).cpu()
