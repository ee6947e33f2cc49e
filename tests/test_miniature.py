"""The default preset in miniature: the real classes of all networks, with random weights.

Without CoTracker's code, chained flow takes the tracker's place, and the table has fewer rows.
"""

import subprocess

import pandas as pd
import pytest
import torch

from tests.conftest import command_line, environment, snakemake
from tests.miniature import (
    FRAMES,
    HAS_COTRACKER,
    TABLE,
    TRACKER,
    assert_whole_table,
    lay_out_miniature,
)
from tests.parity.inputs import random_state

pytestmark = pytest.mark.long

SMALL_CURVE = "results/learning/davis/small/seed0.csv"
SMALL_SCORES = "results/scores/davis/small_as_paper/seed0.csv"


def assert_the_curve_ends_with_the_score_of_the_merged_masks(folder):
    last = pd.read_csv(folder / SMALL_CURVE).sort_values("step").iloc[-1]
    merged = 100 * pd.read_csv(folder / SMALL_SCORES).query("released")["J_gt_choice"].mean()
    assert merged > 50 and last["J_as_paper"] == pytest.approx(merged, abs=0.5)


@pytest.mark.usefixtures("small_networks")
def test_the_default_preset_reaches_its_table(checkout, comet):
    lay_out_miniature(checkout, comet)
    # Unprepared, `dog` is planned at its published length, which preflight refuses on a slow CPU.
    prepared = snakemake(checkout, "results/datasets/davis/dog", config=["preset=paper"])
    assert prepared.returncode == 0, prepared.stdout + prepared.stderr
    targets = TABLE, SMALL_CURVE, SMALL_SCORES
    run = snakemake(checkout, *targets, "--resources=gpu=1", config=["preset=paper"])
    said = run.stdout + run.stderr
    assert run.returncode == 0, said
    assert_whole_table(checkout)
    assert_the_curve_ends_with_the_score_of_the_merged_masks(checkout)
    assert not HAS_COTRACKER or said.index(f"{TRACKER}.zarr") < said.index("raft_large.zarr")
    assert ("preflight check" in said) != torch.cuda.is_available()
    # Forks share their imports and their hash seed. No record may depend on either.
    fresh = environment() | {"LRTL_TEST_SERVER": "", "PYTHONHASHSEED": "random"}
    command = command_line("-n", TABLE, config=["preset=paper", "split=2"])
    again = subprocess.run(command, cwd=checkout, env=fresh, capture_output=True, text=True)
    assert "Nothing to be done" in again.stdout + again.stderr


def test_a_checkpoint_of_the_authors_is_scored_without_motion(checkout, comet):
    lay_out_miniature(checkout, comet)
    saved = {"model": random_state("head_tensors"), "iteration": 4750, "iou": 79.5}
    torch.save(saved, checkout / "mirror/gwm_davis.pth")  # GWM's network takes smaller frames
    target = "results/authors/davis/gwm_davis.csv"
    run = snakemake(checkout, target, config=["preset=paper"])
    assert run.returncode == 0, run.stdout + run.stderr
    (row,) = pd.read_csv(checkout / target).itertuples()
    assert (row.step, row.frames) == (4750, FRAMES - 3) and 0 < row.J_as_paper <= row.J_oracle
    summary = run.stdout.partition(f"{target} in short")[2]
    assert "79.50" in summary and f"{row.J_as_paper:.2f}" in summary
    made = {path.name for path in (checkout / "results").iterdir()}
    assert made == {"datasets", "converted", "authors"}
