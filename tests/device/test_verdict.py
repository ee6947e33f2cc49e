"""The device check passes only if it has compared the card that jobs would use."""

import subprocess
import sys
import time

import pytest
import torch

from bench.device import __main__ as check
from bench.device import paper, speed
from bench.device.comparing import CPU
from bench.device.rows import Rows
from lrtl.machine.packages import TRACKER_CODE, Package
from tests.conftest import ROOT
from tests.simulated_cuda import log

pytestmark = pytest.mark.long

HEALTHY = ", 0 above their bound"
COMPARISONS = [part.__name__ for part in check.COMPARISONS]
HAS_COTRACKER = TRACKER_CODE["cotracker"].is_installed()


def call(folder, environment, *flags):
    """Run the check, and return its status and the lines of its output."""
    places = ["--out", folder, "--work", folder / "work"]
    command = [sys.executable, "-m", "bench.device", *places, *flags]
    run = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True)
    print(run.stdout, run.stderr)
    return run.returncode, run.stdout.splitlines()


def finished(path, device, parts):
    rows = Rows(path, device)
    for part in parts:
        rows.write(part, "finished", 1, "s")
    return rows


def test_the_comparisons_run_on_the_freest_card_and_count_for_no_other(tmp_path, simulated):
    status, lines = call(tmp_path, simulated, "--short", "--parts", *COMPARISONS, "halves")
    assert status == 0 and lines[0].startswith("Device: cuda:1, Simulated GPU")
    assert lines[-1].endswith(HEALTHY if HAS_COTRACKER else "cotracker")
    assert "driver 580.65" in (tmp_path / "device.csv").read_text()
    compared = {line.split()[1] for line in lines if "(bound" in line}
    assert compared >= {"maskformer_gradient", "trajectory_calls_gradient"}
    assert ("cotracker2_tracks" in compared) == HAS_COTRACKER
    uses = log.read(simulated[log.FILE])
    assert {use.device for use in uses} == {"cuda:1"}
    assert {use.operation for use in uses} >= {"_linalg_eigh", "native_group_norm_backward"}

    chosen = simulated | {"LRTL_DEVICE": "cuda:0"}
    status, lines = call(tmp_path, chosen, "--short", "--minutes", "0.0001")
    assert status == 1 and lines[0].startswith("Device: cuda:0")
    assert "unfinished comparisons: agreement" in lines[-1] and HEALTHY not in lines[-1]


@pytest.mark.parametrize(
    ("variables", "flags"),
    [
        ({"CUDA_VISIBLE_DEVICES": ""}, []),
        ({"CUDA_VISIBLE_DEVICES": "", "LRTL_DEVICE": "cuda"}, ["--short"]),
        ({"SIMULATED_CUDA_FREE_MIB": "0,0"}, []),
        ({"LRTL_DEVICE": "cpu"}, []),
    ],
)
def test_the_check_fails_without_a_gpu(tmp_path, simulated, variables, flags):
    status, lines = call(tmp_path, simulated | variables, "--parts", "losses", *flags)
    assert status == 1 and lines[-1].startswith("FAILED")
    assert not (tmp_path / "device.csv").exists()


@pytest.mark.parametrize(("short", "status"), [(False, 1), (True, 0)])
def test_only_a_short_check_passes_without_cotracker(tmp_path, monkeypatch, capsys, short, status):
    monkeypatch.setattr(Package, "is_installed", lambda _: False)
    monkeypatch.setitem(sys.modules, "cotracker.models.core.cotracker.cotracker", None)
    rows = finished(tmp_path / "device.csv", "a GPU", ["agreement", "proposers"])
    check.run(paper.cotracker, check.Call(CPU, short, tmp_path, time.monotonic() + 60), rows)
    assert check.judge(rows, COMPARISONS, short) == status
    said = capsys.readouterr().out
    assert TRACKER_CODE["cotracker"].install in said and said.endswith("cotracker\n")


def test_only_a_passed_part_of_the_same_code_is_not_repeated(tmp_path, monkeypatch):
    errors = [1.0, 0.0, 1.0]

    def agreement(_call):
        yield "error", errors.pop(0), "relative", "", 0.1

    (package := tmp_path / "lrtl").mkdir()
    monkeypatch.setattr(check, "PACKAGE", package)
    monkeypatch.setattr(check, "PARTS", {agreement: 1})
    monkeypatch.setattr(check, "choose_device", lambda _short: CPU)
    monkeypatch.setattr(sys, "argv", ["device", "--short", "--out", str(tmp_path)])
    assert [check.main() for _ in range(3)] == [1, 0, 0] and errors == [1.0]
    (package / "edited.py").write_text("broken = True")
    assert check.main() == 1


def test_rows_of_another_device_neither_pass_nor_fail(tmp_path, capsys):
    path = tmp_path / "device.csv"
    finished(path, "another GPU", COMPARISONS).write("agreement", "error", 1, "", "", 0.1)
    assert check.judge(Rows(path, "a GPU"), COMPARISONS, False) == 1
    assert check.judge(finished(path, "a GPU", COMPARISONS), COMPARISONS, False) == 0
    assert capsys.readouterr().out.endswith(f"{HEALTHY}\n")


def test_a_call_that_only_measures_speed_does_not_end_as_a_healthy_one(tmp_path, capsys):
    assert check.judge(finished(tmp_path / "device.csv", "a GPU", ["flow"]), ["flow"], False) == 0
    assert capsys.readouterr().out.endswith(f"{', '.join(COMPARISONS)}\n")


def test_one_wrong_eigenvector_in_a_late_call_exceeds_the_bound(tmp_path, monkeypatch):
    eigh, shapes = torch.linalg.eigh, []

    def unreliable(matrices):
        found = eigh(matrices)
        shapes.append(matrices.shape)
        if len(shapes) == 12:
            found.eigenvectors[5, 0, :, 40] = found.eigenvectors[5, 0, :, 41]
        return found

    monkeypatch.setattr(torch.linalg, "eigh", unreliable)
    rows = paper.trajectory_calls(check.Call(CPU, True, tmp_path, time.monotonic() + 60))
    assert any(error > bound for _, error, _, _, bound in rows)
    assert {*shapes} == {(8, 4, 82, 82)}


def test_only_the_tf32_rows_allow_tf32(tmp_path, monkeypatch):
    monkeypatch.setattr(torch.backends.cudnn, "allow_tf32", False)  # as `device` leaves a GPU
    ways = {"tf32": "float32", "bfloat16": "bfloat16"}

    def is_allowed(precision="float32"):
        return torch.backends.cudnn.allow_tf32

    told = check.Call(CPU, True, tmp_path, time.monotonic() + 60)
    rows = speed._compared(told, "flag", is_allowed, ways, "", lambda *both: both)
    flags = {name: value for name, value, *_ in rows}
    assert flags["flag_tf32_error"] == (True, False)
    assert flags["flag_bfloat16_error"] == (False, False) and not is_allowed()
