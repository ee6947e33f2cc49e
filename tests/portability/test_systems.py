"""The commands and the Python API on simulated macOS and Windows, and the workflow on macOS."""

import os
import platform
import subprocess
import sys

import pytest
from PIL import Image

from lrtl.commands import command_line
from tests.conftest import ROOT
from tests.dry_runs import dry_run
from tests.workflow.projects import CONFIG, NAME, add_sequence

CLIP = ROOT / "lrtl/datasets/data/box.mp4"


@pytest.fixture
def python_on(tmp_path):
    """Run Python on a simulated system, which the processes that it starts see too."""

    def run(system, *words):
        start = f"from tests.portability.simulation import simulate\nsimulate({system!r})\n"
        (tmp_path / "sitecustomize.py").write_text(start)
        variables = os.environ | {"PYTHONPATH": f"{tmp_path}:{ROOT}"}
        command = [sys.executable, *map(str, words)]
        return subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True)

    return run


@pytest.mark.long
@pytest.mark.parametrize(
    ("statement", "error"),
    [
        ("import fcntl", "ModuleNotFoundError"),
        ("import os; os.sched_getaffinity(0)", "AttributeError"),
        ("Path('a').write_text('猫')", "UnicodeEncodeError"),
        ("file = open('a', 'w'); Path('a').unlink()", "PermissionError"),
        ("Path('a').touch(); Path('b').touch(); Path('a').rename('b')", "FileExistsError"),
    ],
)
def test_the_simulation_stops_code_that_needs_linux(python_on, statement, error):
    script = f"from pathlib import Path; {statement}"
    assert python_on("Windows", "-c", script).returncode == 0
    assert error in python_on("Windows", "-c", f"__package__ = 'lrtl'; {script}").stderr


@pytest.mark.long
def test_first_use_on_windows(python_on):
    """Windows lacks everything that macOS lacks."""
    done = python_on("Windows", ROOT / "tests/portability/first_use.py")
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize(
    ("statement", "error"),
    [
        ("open('/proc/cpuinfo')", "FileNotFoundError"),
        ("import multiprocessing as m; m.get_context('fork').Process().start()", "RuntimeError"),
    ],
)
def test_the_simulation_of_macos_stops_code_that_needs_linux(python_on, statement, error):
    assert error in python_on("Darwin", "-c", f"__package__ = 'lrtl'; {statement}").stderr


@pytest.mark.long
def test_macos_segments(python_on):
    done = python_on("Darwin", "-m", "lrtl", "segment", CLIP, "-o", "out", "--frames", "0:4")
    assert done.returncode == 0, done.stderr


@pytest.mark.long
def test_macos_runs_the_workflow_from_frames_to_a_table(python_on, tmp_path):
    """Its training asks for workers, which macOS does without."""
    assert python_on("Darwin", "-m", "lrtl", "init", "project").returncode == 0
    annotations = add_sequence(tmp_path / "project", NAME).parents[1] / "Annotations" / NAME
    annotations.mkdir(parents=True)
    mask = Image.new("L", (96, 64))
    mask.paste(255, (20, 20, 50, 40))
    mask.save(annotations / "00003.png")
    config = CONFIG.replace("{steps: 2", "{workers: 2, steps: 2") + "tables: {mine: [first]}"
    (tmp_path / "project/config.yaml").write_text(config)
    where = "--snakefile=project/Snakefile", "--directory=project"
    done = python_on("Darwin", "-m", "snakemake", "results/mine_table.csv", "--cores=1", *where)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "first" in (tmp_path / "project/results/mine_table.csv").read_text()


@pytest.mark.long
def test_macos_refuses_datasets_that_differ_only_in_case(monkeypatch, tmp_path):
    monkeypatch.setattr(platform, "system", lambda: "Darwin")
    (tmp_path / "config.yaml").write_text("datasets: {DAVIS: {folder: .}}")
    run = dry_run(tmp_path, "results/demo_table.csv")
    assert run.status and "config.datasets.DAVIS" in run.text


@pytest.mark.parametrize("subcommand", command_line.LINUX_ONLY)
def test_subcommands_that_need_linux_say_so(monkeypatch, capsys, subcommand):
    monkeypatch.setattr(platform, "system", lambda: "Windows")
    assert command_line._run(subcommand, "anything") == 1
    (message,) = capsys.readouterr().err.splitlines()
    assert "Linux" in message and "WSL" in message
