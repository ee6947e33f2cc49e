"""Load and apply a run, which is a folder with `weights.safetensors` and `config.yaml`."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from pkgutil import resolve_name

import yaml
from pydantic import ValidationError
from safetensors import SafetensorError
from safetensors.torch import load_file
from torch import Tensor, nn

from lrtl.files.formats import LaterFormatError, check_format, migrate_run
from lrtl.files.runs import CONFIG, WEIGHTS
from lrtl.files.sources import checked_sha256
from lrtl.files.whole import check_file
from lrtl.files.yaml_files import load_yaml
from lrtl.machine.guest import private_random
from lrtl.models.backbones import FrozenDino
from lrtl.models.building import build_network
from lrtl.models.interface import Inputs, Predict
from lrtl.settings.custom import is_custom, trusted
from lrtl.settings.methods import network_entry, network_in
from lrtl.settings.stages import NetworkConfig
from lrtl.settings.types import explain

UNREADABLE = (OSError, ValueError, KeyError, TypeError, yaml.YAMLError, SafetensorError)


@private_random()
def load_run(
    weights: Path, backbone_weights: Path | None = None
) -> tuple[nn.Module, NetworkConfig]:
    """Load the network of a run, in evaluation mode, with its settings.

    Args:
        weights: of the run, beside its settings.
        backbone_weights: the pretrained backbone, if the network has one.

    Raises:
        ValueError: the run is unfinished or damaged, was trained on another backbone, or has a
            user's network that `LRTL_TRUSTED` does not list.
    """
    run = weights.parent
    if not weights.exists():
        named = "results/runs/DATASET/EXPERIMENT/seed0 (lrtl segment: in OUT/pipeline/together)"
        raise ValueError(f"{run} is not a finished run; pass a folder such as {named}")
    try:
        check_file(run / CONFIG)
        check_file(weights)
        stored = load_yaml(run / CONFIG)
        check_format(stored, run)
        settings = migrate_run(stored)["network"]
        tensors, expected = load_file(weights), settings["backbone_weights"]
        given = expected and backbone_weights  # a run that names none needs none
        network = NetworkConfig(**settings | {"backbone_weights": given})
    except LaterFormatError:
        raise
    except UNREADABLE as error:
        reason = explain(error) if isinstance(error, ValidationError) else error
        remedy = f"make it again, in the workflow with --forcerun {weights}"
        raise ValueError(f"{run} is not a finished run ({reason}); {remedy}") from error
    if is_custom(network.network):
        network = replace(network, network=trusted(network.network, run))
    if not network_entry(network.network).predict:
        remedy = "set merge.outlines to learned in an experiment that has masks"
        raise ValueError(f"{run} only refines boundaries; {remedy}")
    found = checked_sha256(network.backbone_weights)
    if found != expected:
        name = network_in(settings).weights
        made = f"{run} was trained on the backbone weights {name} with sha256 {expected}"
        if backbone_weights is None:
            remedy = "pass that file as backbone_weights"
            raise ValueError(f"{made}; {remedy}")
        remedy = "fetch the file again, or make the run again"
        raise ValueError(f"{made}, {backbone_weights} has {found}; {remedy}")
    model = build_network(network)
    try:
        model.load_state_dict(tensors)
    except RuntimeError as error:
        reason = str(error).splitlines()[0]
        raise ValueError(
            f"{run} does not fit the network {network.network} ({reason}); train it again"
        ) from error
    if isinstance(backbone := getattr(model, "backbone", None), FrozenDino):
        backbone.is_half = "bfloat16" in stored.get("computed_in", ())
    return model.eval(), network


def predict_components(
    model: nn.Module, network: NetworkConfig, inputs: Inputs, frames: Sequence[int]
) -> Iterator[Tensor]:
    """Yield the components (K, h, w) of some frames, with the function that a network names."""
    predict: Predict = resolve_name(str(network_in(vars(network)).predict))
    return predict(model, network, inputs, frames)


def folder_of(run: Path) -> Path:
    """Return the folder of a run, given the folder or its weights."""
    return run.parent if run.name == WEIGHTS else run
