"""docs/extending.md, followed: its files created, its lines changed, its commands run.

The last name above a block is its file's.
"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from scipy.ndimage import binary_fill_holes

from lrtl.datasets.layout import Sequence
from lrtl.files.images import read_mask
from tests.conftest import ROOT, SMALLER

pytestmark = pytest.mark.long

BLOCK = re.compile(r"^```(\w+)\n(.*?)^```\n", re.MULTILINE | re.DOTALL)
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


def change(path: Path, old: str, new: str, times: int | None = 1) -> None:
    """Replace lines that have to be there, once unless `times` is None."""
    text = path.read_text()
    assert old in text if times is None else text.count(old) == times, f"{path} has no {old!r}"
    path.write_text(text.replace(old, new))


def follow(checkout: Path, title: str, site: Path | None = None) -> int:
    """Do what a section of the text says; the number of lines changed in existing files."""
    text = (ROOT / "docs/extending.md").read_text()
    section = text.partition(f"\n## {title}\n")[2].partition("\n## ")[0]
    added = 0
    for block in BLOCK.finditer(section):
        kind, body = block.groups()
        names = re.findall(r"`([^`]+)`", BLOCK.sub("", section[: block.start()]))
        if kind == "python":
            assert not (checkout / names[-1]).exists()
            (checkout / names[-1]).write_text(body)
        elif kind == "yaml":
            (checkout / names[-1]).write_text(body)
        elif kind == "diff":
            lines = body.splitlines(keepends=True)
            sides = ["".join(line[1:] for line in lines if line[0] in (" ", s)) for s in "-+"]
            change(checkout / names[-1], *sides)
            added += sum(line.startswith("+") for line in lines)
        else:
            run(checkout, body, site)
    return added


def run(checkout: Path, command: str, site: Path | None = None) -> None:
    """Run a command of the text with the code of the copy, or of a `site` of packages."""
    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    modules = ":".join(filter(None, [str(site or checkout), os.environ.get("PYTHONPATH")]))
    environment = os.environ | {"PATH": path, "PYTHONPATH": modules}
    environment["LRTL_TEST_COPY"] = str(site or checkout)  # see tests/warm
    done = subprocess.run(
        ["bash", "-euc", command], cwd=checkout, capture_output=True, text=True, env=environment
    )
    assert done.returncode == 0, done.stdout + done.stderr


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
