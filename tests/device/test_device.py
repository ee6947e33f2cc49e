"""The checks of a GPU, short and on a CPU, and on a machine that lacks packages."""

import csv
import os
import subprocess
import sys
import time
import zipfile
from pathlib import Path

import pytest
import torch

from bench.device.__main__ import Call, run
from bench.device.carry import FRAMES, MASKS, reduce
from bench.device.motion import tracks
from bench.device.rows import COLUMNS, Rows
from tests.conftest import ROOT

pytestmark = pytest.mark.long

LACKING = """
import runpy, sys
for name in ("av", "sklearn", "snakemake", "torchvision", *{missing}):
    sys.modules[name] = None
sys.argv[1:] = {arguments}
runpy.run_module("bench.device", run_name="__main__")
"""


def call(folder: Path, *arguments: str, missing: tuple = ()) -> tuple[str, list[dict]]:
    """Run the checks where packages are missing; what they print, and their rows."""
    where = ["--short", "--out", str(folder), "--work", str(folder / "work"), *arguments]
    script = LACKING.format(missing=missing, arguments=where)
    command = [sys.executable, "-c", script]
    on_cpu = os.environ | {"LRTL_DEVICE": "cpu"}
    run = subprocess.run(command, cwd=ROOT, env=on_cpu, capture_output=True, text=True)
    assert run.returncode == 0, run.stdout + run.stderr
    with (folder / "device.csv").open(newline="") as file:
        return run.stdout, list(csv.DictReader(file))


def test_all_parts_end_on_a_cpu_and_are_not_done_twice(tmp_path):
    printed, rows = call(tmp_path, "--minutes", "60", missing=("cotracker",))
    assert list(rows[0]) == COLUMNS
    finished = [row["part"] for row in rows if row["name"] == "finished"]
    assert finished == [
        "agreement",
        "proposers",
        "flow",
        "losses",
        "halves",
        "training",
        "best_row",
    ]
    assert "tracks: the rest is left out" in printed
    assert "0 above their bound" in printed
    assert printed.splitlines()[-1].endswith("Not compared with the CPU: cotracker")
    assert {row["name"] for row in rows} >= {"J", "training_steps", "flow_over_authors"}
    assert {row["name"] for row in rows} >= {"J_shipped", "J_with_segmenter", "J_trained"}
    _, again = call(tmp_path, "--parts", *finished)
    assert again == rows


def test_cotracker_is_timed_beside_the_authors_call_if_its_code_is_there(tmp_path):
    pytest.importorskip("cotracker.predictor", reason="cotracker is not installed")
    rows = {name: value for name, value, *_ in tracks(Call(torch.device("cpu"), True, tmp_path, 0))}
    assert rows["tracks_over_authors"] > 0
    assert rows["tracks_float32_median_error"] < 1e-3


def test_a_part_that_lacks_a_package_says_so(tmp_path):
    printed, rows = call(tmp_path, "--parts", "flow", "training", missing=("zarr",))
    assert rows == []
    for part in ("flow", "training"):
        assert f"{part}: the rest is left out" in printed
    assert printed.count("pip install zarr") == 2


def test_a_part_that_fails_is_a_row_and_spares_the_others(tmp_path, capsys):
    def broken(told):
        yield "first", 1.0, "s"
        raise RuntimeError("CUDA error: an illegal memory access\nmore")

    def whole(told):
        yield "second", 2.0, "s"

    rows = Rows(tmp_path / "device.csv", "a GPU")
    for part in (broken, whole):
        run(part, Call(torch.device("cpu"), True, tmp_path, time.monotonic() + 9), rows)
    names = [row["name"] for row in rows.rows]
    assert names == ["first", "failed", "second", "finished"]
    assert rows.rows[1]["reference"] == "RuntimeError: CUDA error: an illegal memory access"
    assert rows.summary() == 1


@pytest.mark.parametrize(("value", "status"), [(0.1, 0), (0.3, 1), (float("nan"), 1)])
def test_a_value_above_its_bound_ends_with_status_1(tmp_path, capsys, value, status):
    rows = Rows(tmp_path / "device.csv", "a GPU")
    rows.write("agreement", "error", value, "relative", "float64", 0.2)
    assert rows.summary() == status
    assert ("ABOVE ITS BOUND" in capsys.readouterr().out) == bool(status)


def test_rows_of_another_device_are_kept(tmp_path):
    path = tmp_path / "device.csv"
    Rows(path, "a GPU").write("raft", "finished", 1, "s")
    other = Rows(path, "another GPU")
    assert not other.finished("raft")
    other.begin("raft")
    assert Rows(path, "a GPU").finished("raft")


def test_a_small_archive_has_the_first_frames_and_their_masks(tmp_path):
    with zipfile.ZipFile(tmp_path / "whole.zip", "w") as file:
        for root, suffix in ((FRAMES, "jpg"), (MASKS, "png")):
            for sequence in ("bear", "camel"):
                for t in range(5):
                    file.writestr(f"{root}{sequence}/{t:05d}.{suffix}", f"{sequence} {t}")
        file.writestr("DAVIS/README.md", "text")
    assert reduce(tmp_path / "whole.zip", tmp_path / "small.zip", 2) == ["bear", "camel"]
    with zipfile.ZipFile(tmp_path / "small.zip") as file:
        assert len(file.namelist()) == 2 * 2 * 2
        assert file.read(f"{MASKS}camel/00001.png") == b"camel 1"
