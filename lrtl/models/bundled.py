"""Load the small pretrained networks that are bundled with lrtl."""

from functools import cache
from itertools import pairwise
from pathlib import Path

import torch
from safetensors.torch import load_file
from torch import nn
from torch.nn.utils import fuse_conv_bn_eval

from lrtl.files.yaml_files import load_yaml
from lrtl.machine.device import device
from lrtl.machine.guest import private_random
from lrtl.settings.methods import NETWORKS
from lrtl.settings.stages import NetworkConfig


@cache
def bundled_config(run: Path) -> NetworkConfig:
    """Read the settings of a run's network."""
    return NetworkConfig(**load_yaml(run / "config.yaml")["network"])


@private_random()
def load_bundled(run: Path) -> tuple[nn.Module, NetworkConfig]:
    """Load a run on the device for inference, with batch norms folded into the convolutions."""
    network = bundled_config(run)
    model = NETWORKS[network.network](network).eval()
    model.load_state_dict(load_file(run / "weights.safetensors"))
    for block in [module for module in model.modules() if isinstance(module, nn.Sequential)]:
        for index, (convolution, norm) in enumerate(pairwise([*block])):
            if isinstance(convolution, nn.Conv2d) and isinstance(norm, nn.BatchNorm2d):
                block[index], block[index + 1] = fuse_conv_bn_eval(convolution, norm), nn.Identity()
    return model.to(device(), memory_format=torch.channels_last), network
