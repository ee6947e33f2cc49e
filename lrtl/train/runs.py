"""The folder of a run, trained here or converted: `weights.safetensors` and `config.yaml`."""

from dataclasses import asdict
from pathlib import Path

import yaml
from pydantic import ValidationError
from safetensors import SafetensorError
from safetensors.torch import load_file, save
from torch import nn

from lrtl.compat.records import migrate_run
from lrtl.files.formats import LaterFormatError, check_format
from lrtl.files.sources import checked_sha256
from lrtl.files.whole import check_file, whole_file
from lrtl.settings.methods import NETWORKS
from lrtl.settings.stages import PACE, NetworkConfig, TrainConfig
from lrtl.settings.types import explain

WEIGHTS, CONFIG = "weights.safetensors", "config.yaml"
UNREADABLE = (OSError, ValueError, KeyError, TypeError, yaml.YAMLError, SafetensorError)


def save_run(run: Path, model: nn.Module, settings: str) -> None:
    """Write a network's weights and its settings, as `settings_text` gives them, to a folder."""
    for stale in run.glob("foreground.csv*"):  # it describes the weights that are replaced
        stale.unlink()
    with whole_file(run / CONFIG) as path:
        path.write_text(settings)
    with whole_file(run / WEIGHTS) as path:
        weights = {k: v.contiguous().cpu() for k, v in model.state_dict().items()}
        path.write_bytes(save(weights))  # save_file would hide that a disk is full


def load_run(
    weights: Path, backbone_weights: Path | None = None
) -> tuple[nn.Module, NetworkConfig]:
    """Load the network of a run with the settings it was built by.

    Args:
        weights: of the run, beside its settings.
        backbone_weights: the file of weights that the network was built on, if it was.

    Raises:
        ValueError: the folder is not a finished run, or damaged, or of another backbone.
    """
    run = weights.parent
    if not weights.exists():
        named = "results/runs/DATASET/EXPERIMENT/seed0, of lrtl segment in OUT/pipeline/together"
        raise ValueError(f"{run} is not a finished run; name the folder of one: {named}")
    try:
        check_file(run / CONFIG)
        check_file(weights)
        stored = yaml.safe_load((run / CONFIG).read_text())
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
    found = checked_sha256(network.backbone_weights)
    if found != expected:
        made = f"{run} was made on backbone weights of sha256 {expected}"
        if backbone_weights is None:
            remedy = "it serves where that file is given as backbone_weights"
            raise ValueError(f"{made}; {remedy}")
        remedy = "fetch the file again, or make the run again"
        raise ValueError(f"{made}, {backbone_weights} has {found}; {remedy}")
    model = NETWORKS[network.network](network)
    try:
        model.load_state_dict(tensors)
    except RuntimeError as error:
        reason = str(error).splitlines()[0]
        raise ValueError(
            f"{run} has other weights than {network.network} ({reason}); make it again"
        ) from error
    return model.eval(), network


def folder_of(run: Path) -> Path:
    """The folder of a run, of which the weights may be named."""
    return run.parent if run.name == WEIGHTS else run


def network_settings(network: NetworkConfig) -> dict:
    """A network's settings as a run keeps them, with its backbone's sha256 for the file's path."""
    return asdict(network) | {"backbone_weights": checked_sha256(network.backbone_weights)}


def training_settings(training: TrainConfig) -> dict:
    """Settings of a training that its result depends on."""
    return {name: value for name, value in asdict(training).items() if name not in PACE}


def settings_text(settings: dict) -> str:
    """Settings as YAML, with lists for tuples."""
    return yaml.safe_dump(settings, sort_keys=False)
