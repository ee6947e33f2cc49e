"""Write the folder of a run, which `lrtl.inference.runs` loads."""

from dataclasses import asdict
from pathlib import Path

import yaml
from safetensors.torch import save
from torch import nn

from lrtl.files.sources import checked_sha256
from lrtl.files.whole import remove_if_recorded, whole_file
from lrtl.inference.runs import CONFIG, WEIGHTS
from lrtl.settings.stages import PACE, NetworkConfig, TrainConfig


def save_run(run: Path, model: nn.Module, settings: str) -> None:
    """Write a network's weights and its settings, as `settings_text` gives them, to a folder."""
    shares = run / "foreground.csv"  # it describes the weights that are replaced
    remove_if_recorded(shares)
    if shares.exists():
        print(f"{shares} is not lrtl's, so it is kept. Check that it suits the new weights.")
    with whole_file(run / CONFIG) as path:
        path.write_text(settings)
    save_weights(run / WEIGHTS, model)


def save_weights(file: Path, model: nn.Module) -> None:
    """Write a network's weights as safetensors, with their checksum."""
    with whole_file(file) as path:
        # Tied weights are cloned, because safetensors refuses shared memory.
        weights = {k: v.contiguous().cpu().clone() for k, v in model.state_dict().items()}
        path.write_bytes(save(weights))  # save_file would hide that a disk is full


def network_settings(network: NetworkConfig) -> dict:
    """A network's settings as a run keeps them, with its backbone's sha256 for the file's path."""
    return asdict(network) | {"backbone_weights": checked_sha256(network.backbone_weights)}


def training_settings(training: TrainConfig) -> dict:
    """Settings of a training that its result depends on."""
    return {name: value for name, value in asdict(training).items() if name not in PACE}


def settings_text(settings: dict) -> str:
    """Settings as YAML, with lists for tuples."""
    return yaml.safe_dump(settings, sort_keys=False)
