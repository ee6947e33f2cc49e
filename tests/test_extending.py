"""docs/extending.md, followed: its files created, its lines changed, its commands run.

The last name above a block is its file's.
"""

import shutil
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from scipy.ndimage import binary_fill_holes

from lrtl.datasets.layout import Sequence
from lrtl.files.images import read_mask
from tests.conftest import ROOT, SMALLER
from tests.extending import change, follow

pytestmark = pytest.mark.long

EDITS = {  # not in the text: fewer steps, frames and pixels
    "workflow/defaults.yaml": SMALLER | {"steps: 60, decay_steps: 60": "steps: 2"},
    "workflow/presets/fast.yaml": {"  steps: 2000\n": "  steps: 2\n", "width: 16": "width: 4"},
    "lrtl/datasets/demo.py": {"OVER_FRAMES = 48,": "OVER_FRAMES = 12,"},
}


@pytest.fixture(scope="module")
def checkout(tmp_path_factory) -> Path:
    """A copy of the checkout with smaller sizes."""
    folder = tmp_path_factory.mktemp("extending")
    for name in ("Snakefile", "config.yaml"):
        shutil.copy(ROOT / name, folder)
    for name in ("lrtl", "workflow", "envs", "examples"):
        shutil.copytree(ROOT / name, folder / name, ignore=shutil.ignore_patterns("__pycache__"))
    for name, edits in EDITS.items():
        for old, new in edits.items():
            change(folder / name, old, new, times=None)
    return folder


def test_a_dataset(checkout):
    assert follow(checkout, "A dataset") == 3
    sequence = Sequence.open(checkout / "results/datasets/balls/left")
    assert (len(sequence.frames), len(sequence.annotated)) == (12, 12)
    table = pd.read_csv(checkout / "results/balls_table.csv")
    assert list(table["experiment"]) == ["lrtl"]
    assert table["sequences"][0] == 2
    assert table["frames"][0] == 24


def test_a_post_processing_step(checkout):
    assert follow(checkout, "A post-processing step") == 5
    folder = checkout / "results/masks/demo/proposals/seed0/comet"
    assert "filled" in (folder / ".record.json").read_text()
    masks = [read_mask(path) > 0 for path in folder.glob("*.png")]
    assert len(masks) == 12 and np.any(masks)
    assert all(np.array_equal(mask, binary_fill_holes(mask)) for mask in masks)


def test_a_rule(checkout):
    assert follow(checkout, "A rule") == 14
    assert len((checkout / "results/lists/demo/comet.txt").read_text().split()) == 12
    assert (checkout / "results/counts/demo/comet.txt").read_text() == "12\n"
    assert (checkout / "results/counts/demo/.comet.txt.record.json").exists()
