"""Check a user's loss and network, so that they fail early and not silently."""

import sys
from functools import cache, partial
from inspect import isclass

import torch
from safetensors.torch import load, save
from torch import Tensor, nn

from lrtl.machine.device import device
from lrtl.models.building import build_network
from lrtl.models.feature_encoder import FeatureEncoder
from lrtl.settings.custom import is_custom, load_custom, read_options, unpinned
from lrtl.settings.stages import CELL, LossConfig, NetworkConfig


def custom_term(masks: Tensor, batch: dict[str, Tensor], losses: LossConfig) -> Tensor:
    """Compute a user's loss. Warn once of parameters that are not trained.

    Raises:
        ValueError: it is no scalar, or has no gradient.
    """
    name, masks = unpinned(losses.custom_loss), masks.contiguous()
    loss = _loss(losses.custom_loss, losses.loss_options)
    module = loss.func.to(masks.device) if isinstance(loss.func, nn.Module) else nn.Module()
    value = loss(masks, batch, losses)
    if not isinstance(value, Tensor) or value.numel() != 1:
        found = tuple(value.shape) if isinstance(value, Tensor) else type(value).__name__
        raise ValueError(f"{name} returned {found}; return a scalar tensor, such as a mean")
    if masks.requires_grad and not value.requires_grad:
        remedy = (
            "compute it from the masks, without detach or argmax; for zero, use 0 * masks.sum()"
        )
        raise ValueError(f"{name} has no gradient; {remedy}")
    if _has_parameters(value, masks, {*module.parameters()}):
        _warn_of_parameters(name)
    return value.reshape(())


def start_loss(losses: LossConfig) -> nn.Module | None:
    """Build a user's loss anew for a run, and return it if it is a module."""
    _loss.cache_clear()
    if not losses.custom_weight:
        return None
    found = _loss(losses.custom_loss, losses.loss_options).func
    return found if isinstance(found, nn.Module) else None


@cache
def _warn_of_parameters(name: str) -> None:
    print(
        f"Warning: some parameters of {name} stay fixed. To train them, make the loss an "
        "nn.Module that holds them. requires_grad_(False) ends this warning.",
        file=sys.stderr,
    )


@cache  # so that an edit during a run does not end it
def _loss(name: str, options: str) -> partial[Tensor]:
    """Load a function, which gets the options in each call, or build a class from them."""
    found, given = load_custom(name), read_options(options)
    found, given = (found(**given), {}) if isclass(found) else (found, given)
    return partial(found, **given)


def _has_parameters(value: Tensor, masks: Tensor, trained: set[Tensor]) -> bool:
    """Tell whether a gradient would reach any tensor but `trained`, and not through the masks."""
    waiting, seen = [value.grad_fn], {None, masks.grad_fn}
    while waiting:
        if (node := waiting.pop()) is not None and node not in seen:
            seen.add(node)
            if getattr(node, "variable", masks) not in {masks, *trained}:
                return True
            waiting += [earlier for earlier, _ in node.next_functions]
    return False


@torch.no_grad()
def rehearse(model: nn.Module, network: NetworkConfig) -> None:
    """Save a user's network, load it again, and apply it to one frame, as later jobs will."""
    if not is_custom(network.network):
        return
    name, (height, width) = unpinned(network.network), network.at_inference.input_size
    try:
        stored = save({k: v.contiguous().cpu().clone() for k, v in model.state_dict().items()})
        with torch.random.fork_rng(devices=[]):
            again = build_network(network)
        again.load_state_dict(load(stored))
        inputs = [torch.full((1, 3, height, width), 128.0)]
        if network.stored_features:
            inputs.append(
                torch.ones(1, FeatureEncoder(None).channels, height // CELL, width // CELL)
            )
        again.to(device()).eval()(*(one.to(device()) for one in inputs))
    except Exception as error:
        error.add_note(
            f"{name} would fail like this after its training, when it is saved, built again, and "
            f"applied in evaluation mode to one frame of {width} x {height} pixels."
        )
        raise
