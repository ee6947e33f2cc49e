"""A project with a tiny folder dataset, whose one sequence has a name that a shell would run."""

import shutil
from pathlib import Path

import numpy as np
from PIL import Image

from lrtl.settings.layers import ROOT

NAME = """'a$(touch ran) `touch ran` 100%j "é\""""
RUN = "results/runs/mine/{}/seed0"
CONFIG = """
preset: short
datasets:
  mine:
    folder: bob's $HOME
    flow: {size: [64, 96]}
    training: {steps: 2, decay_steps: 9, warmup_steps: 1, precision: float32}
experiments:
  first: {losses: &flow_only {trajectory_weight: 0, smoothness_weight: 0}}
  second: {losses: *flow_only, start: first}
"""


def lay_out_project(folder: Path) -> Path:
    shutil.copytree(ROOT / "slurm", folder / "slurm")
    (folder / "Snakefile").write_text(f'include: "{ROOT}/Snakefile"\n')
    (folder / "config.yaml").write_text(CONFIG)
    add_sequence(folder, NAME)
    return folder


def add_sequence(project: Path, name: str) -> Path:
    """Write the frames of a texture that moves to the right, and return their folder."""
    (folder := project / "bob's $HOME/JPEGImages" / name).mkdir(parents=True)
    texture = np.random.default_rng(0).integers(0, 256, (16, 24, 3), np.uint8)
    for t in range(8):
        frame = np.roll(texture.repeat(4, 0).repeat(4, 1), t, axis=1)
        Image.fromarray(frame).save(folder / f"{t:05}.jpg")
    return folder
