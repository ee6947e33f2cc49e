"""Tell from a patch's appearance whether it belongs to an object that can move."""

import logging
from pathlib import Path
from typing import Any

import torch
from safetensors.torch import load_file
from torch import Tensor

from lrtl.files.sources import checked_sha256
from lrtl.files.whole import checked
from lrtl.machine.guest import private_random
from lrtl.models.dino_decoder import DinoDecoder
from lrtl.settings.layers import read_yaml
from lrtl.settings.stages import NetworkConfig

logger = logging.getLogger(__name__)


class ObjectPrior:
    """The patch classifier of a `dino_decoder` whose later half of components is the foreground.

    It is small, so it always runs on the CPU.
    """

    def __init__(self, weights: Path) -> None:
        with private_random():
            decoder = DinoDecoder(NetworkConfig(**_network(weights) | {"backbone_weights": None}))
        decoder.load_state_dict(load_file(checked(weights)))
        self.head = decoder.key_head.eval()

    @torch.inference_mode()
    def __call__(self, keys: Tensor) -> Tensor:
        """Map DINOv2's keys (C, h, w) to the logits (h, w) of the foreground."""
        background, foreground = self.head(keys[None].float().cpu())[0].chunk(2)
        return foreground.logsumexp(0) - background.logsumexp(0)


def load_prior(weights: Path | None, backbone: Path | str | None) -> ObjectPrior | None:
    """Load a network if one is given, and was trained on the features of this backbone.

    The backbone is given by the file of its weights, or by their sha256.
    """
    if weights is None:
        return None
    digest = backbone if isinstance(backbone, str) else checked_sha256(backbone)
    if _network(weights)["backbone_weights"] != digest:
        logger.info(f"Not using {weights}, which was trained on another backbone than {backbone}")
        return None
    return ObjectPrior(weights)


def _network(weights: Path) -> Any:
    return read_yaml(weights.with_name("config.yaml"))["network"]
