"""Build the network that some settings name, whether it is built in or a user's own."""

from copy import deepcopy
from functools import partial
from typing import Any

import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.models.feature_encoder import FeatureEncoder
from lrtl.settings.custom import load_custom, read_options, unpinned
from lrtl.settings.methods import NETWORKS
from lrtl.settings.stages import NetworkConfig


def build_network(config: NetworkConfig) -> nn.Module:
    """Build a network. Hooks adapt a user's own, so its weights keep their names."""
    if config.network in NETWORKS:
        return NETWORKS[config.network](config)
    model = load_custom(config.network)(config, **read_options(config.network_options))
    if not isinstance(model, nn.Module):
        found = type(model).__name__
        raise ValueError(f"{unpinned(config.network)} returned {found}; return a torch.nn.Module")
    if config.stored_features:
        model.register_forward_pre_hook(partial(_encode, FeatureEncoder(config.backbone_weights)))
    model.register_forward_hook(partial(_resize, config))
    vars(model)["keeps_layout"] = True  # `fit` would put channels last, where `view` may fail
    vars(model)["built_from"] = config
    return model


def copy_network(model: nn.Module) -> nn.Module:
    """Copy a network. A user's is built again, because its hooks may refer to the original."""
    if (config := vars(model).get("built_from")) is None:
        return deepcopy(model)
    copy = build_network(config).to(next(model.parameters()).device)
    copy.load_state_dict(model.state_dict())
    return copy


def start_training(model: nn.Module) -> nn.Module:
    """Put a network in training mode, except the parts that a user has put in evaluation mode.

    If that is all of it, as libraries load their models, only the frozen parts keep that mode.
    """
    resting = [
        part for part in model.modules() if "built_from" in vars(model) and not part.training
    ]
    if not model.training:
        states = {part: {p.requires_grad for p in part.parameters()} for part in resting}
        resting = [inner for part in resting if states[part] == {False} for inner in part.modules()]
    model.train()
    for part in resting:
        part.training = False
    return model


def _encode(encoder: FeatureEncoder, _model: nn.Module, inputs: tuple) -> tuple[Tensor, Tensor]:
    """Compute the features of pictures that have no stored ones, such as photos and crops."""
    colours, keys = inputs if len(inputs) == 2 else encoder.colours_and_keys(*inputs)
    return colours.float().contiguous(), keys.float().contiguous()


def _resize(config: NetworkConfig, _model: nn.Module, inputs: tuple, logits: Any) -> Tensor:
    """Give logits of any height and width the size that the built-in networks predict."""
    count, _, *size = inputs[0].shape
    found = tuple(logits.shape) if isinstance(logits, Tensor) else type(logits).__name__
    if len(found) != 4 or found[:2] != (count, config.components):
        expected = f"logits ({count}, {config.components}, h, w), for config.components segments"
        raise ValueError(f"{unpinned(config.network)} returned {found}; return {expected}")
    size = [side // 2 for side in size] if config.stored_features else size
    return logits if [*found[2:]] == size else F.interpolate(logits, size, mode="bilinear")
