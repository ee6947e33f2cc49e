"""Run the proposer, which predicts independent motion from a frame and its flow."""

import numpy as np
import torch
from torch import Tensor, nn

from lrtl.machine.device import device
from lrtl.models.flow_unet import looks_of, proposer_input
from lrtl.settings.methods import SHIPPED

BUNDLED_RUN = SHIPPED / "proposals/seed0"  # pretrained on synthetic scenes


@torch.inference_mode()
def propose(model: nn.Module, flows: list[np.ndarray], frames: list[np.ndarray]) -> Tensor:
    """Predict components (B, K, h, w) from frames (H, W, 3) uint8 and their `flow_either_way`."""
    where, pairs = device(), zip(flows, frames, strict=True)
    inputs = [proposer_input(flow, looks_of(frame, flow.shape[2:])) for flow, frame in pairs]
    return model.to(where)(torch.from_numpy(np.stack(inputs)).to(where)).softmax(1).cpu()
