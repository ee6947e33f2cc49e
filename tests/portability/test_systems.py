"""`lrtl segment`, `lrtl export` and the Python API on simulated macOS and Windows."""

import os
import platform
import subprocess
import sys

import pytest

from lrtl import __main__ as command_line
from tests.conftest import ROOT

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


@pytest.mark.long
def test_macos_segments_but_says_that_training_needs_linux(python_on):
    words = "-m", "lrtl", "segment", CLIP, "-o", "out", "--frames", "0:4"
    done = python_on("Darwin", *words, "--quality", "fast")
    (message,) = done.stderr.splitlines()
    assert done.returncode == 1 and "Linux" in message and "macOS" in message
    done = python_on("Darwin", *words)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("subcommand", command_line.LINUX_ONLY)
def test_subcommands_that_need_linux_say_so(monkeypatch, capsys, subcommand):
    monkeypatch.setattr(platform, "system", lambda: "Windows")
    assert command_line._run(subcommand, "anything") == 1
    (message,) = capsys.readouterr().err.splitlines()
    assert "Linux" in message and "WSL" in message
