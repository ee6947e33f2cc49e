"""The package as a wheel has it: without a checkout, in an empty folder."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.conftest import ROOT
from tests.helpers import install_wheel

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """Run Python in an empty folder, by which `lrtl` is that of a new wheel."""
    site, empty = install_wheel(tmp_path_factory), tmp_path_factory.mktemp("empty")
    environment = os.environ | {"PYTHONPATH": str(site)}

    def of(*arguments: str, folder: Path = empty) -> subprocess.CompletedProcess:
        command = [sys.executable, "-m", *arguments]
        return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)

    of.folder = empty
    return of


def test_a_clip_is_segmented(run):
    clip = ROOT / "lrtl/datasets/data/box.mp4"
    done = run("lrtl", "segment", str(clip), "-o", "out", "--frames", "0:12")
    assert done.returncode == 0, done.stdout + done.stderr
    assert len(list((run.folder / "out/box").glob("*.png"))) == 12


def test_a_workflow_is_laid_out_and_planned(run):
    done = run("lrtl", "init", "mine")
    assert done.returncode == 0, done.stderr
    plan = run(
        "snakemake", "-n", "-q", "--config", "preset=cpu", "--", "demo", folder=run.folder / "mine"
    )
    assert plan.returncode == 0, plan.stdout + plan.stderr
    assert run("lrtl", "init", "mine").returncode == 1
