"""Train for a few steps with an own loss or an own network, as a job of the workflow does."""

import csv
import json
import subprocess
import sys
from functools import partial
from pathlib import Path
from tempfile import mkdtemp

from safetensors.numpy import load_file

MY_CODE = """
import torch
from torch import nn

edges = nn.Conv2d(1, 1, 3, bias=False)  # a fixed filter, which nobody has frozen
edges.weight.data = torch.tensor([[[[1.0, 0, -1], [2, 0, -2], [1, 0, -1]]]])


def entropy(masks, batch, config):
    return -(masks * masks.clamp(min=1e-6).log()).sum(1).mean()


def boundary_length(masks, batch, config):
    return edges(masks.flatten(0, 1)[:, None]).square().mean()


class Net(nn.Module):
    def __init__(self, config):
        super().__init__()
        hidden = nn.Conv2d(3, config.width, 3, padding=1), nn.Tanh()
        self.layers = nn.Sequential(*hidden, nn.Conv2d(config.width, config.components, 1))

    def forward(self, frames):
        return self.layers(frames / 64 - 2)
"""


def train(**settings):
    """Give the losses and the gradient's norm at each step, and the weights of an own network."""
    Path("my_code.py").write_text(MY_CODE)
    words = json.loads(Path("extra/commands.json").read_text())["train"]
    words[words.index("--out") + 1] = out = mkdtemp(dir=".") + "/run"
    flags = {f"--{key.replace('_', '-')}": value for key, value in settings.items()}
    flags |= {"--steps": 4}
    words = [word for word in words if word.partition("=")[0] not in flags]
    words += [f"{flag}={value}" for flag, value in flags.items()]
    done = subprocess.run([sys.executable, "-m", "lrtl", *words], capture_output=True, text=True)
    if done.returncode:
        raise RuntimeError(done.stderr[-300:])
    rows = [*csv.DictReader(Path(out, "metrics.csv").read_text().splitlines())]
    columns = rows[0].keys() & {"loss", "custom", "gradient_norm"}
    weights = load_file(f"{out}/weights.safetensors") if "network" in settings else {}
    return {column: [float(row[column]) for row in rows] for column in columns} | weights


CASES = {
    "own loss with a filter": partial(
        train, custom_loss="my_code:boundary_length", custom_weight=1
    ),
    "own network and loss": partial(
        train, network="my_code:Net", custom_loss="my_code:entropy", custom_weight=0.1
    ),
}
