"""Supervised training on synthetic videos that are generated on the fly. No real video is used."""

from pathlib import Path
from pkgutil import resolve_name

import torch

import lrtl
from lrtl.files.formats import FORMAT
from lrtl.models.interface import Batch, Task
from lrtl.settings.methods import NETWORKS, network_entry
from lrtl.settings.stages import NetworkConfig, TrainConfig
from lrtl.settings.types import require
from lrtl.train.loop import fit, stop_at_sigterm
from lrtl.train.runs import network_settings, settings_text, training_settings
from lrtl.train.task import TrainingTask


def train_synthetic(out: Path, seed: int, network: NetworkConfig, training: TrainConfig) -> None:
    """Train a network to segment independent motion in flow, or to refine such masks.

    Only synthetic videos are used. SIGTERM saves a checkpoint and stops the run.

    Args:
        out: the run's folder, `results/runs/synthetic/{experiment}/seed{seed}`.
        seed: the random seed for initialisation and for the synthetic videos.
        network: the settings of a network that takes flow or masks as input.
        training: the optimisation settings.
    """
    settings = {
        "network": network_settings(network),
        "training": training_settings(training),
        "seed": seed,
        "version": lrtl.__version__,
        "format": FORMAT,
    }
    torch.manual_seed(seed)
    model, stop = NETWORKS[network.network](network), stop_at_sigterm()
    task, count = task_of(network.network), network.components
    require(
        count == task.components,
        "network.components",
        count,
        f"{task.components}, as synthetic videos have",
    )

    def draw(seed: int, step: int) -> Batch:
        return task.draw(seed, step, network)

    text = settings_text(settings)
    fit(model, TrainingTask(draw, task.objective), training, seed, text, out, stop)


def task_of(network: str) -> Task:
    """Return a network's task on synthetic videos, or raise ValueError if it has none."""
    task = network_entry(network).task
    require(task is not None, "network", network, "one that is pretrained on synthetic videos")
    return resolve_name(str(task))
