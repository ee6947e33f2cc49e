"""What Snakemake is started with, and what is said when its jobs fail."""

import resource
import signal
import subprocess
import sys
from itertools import count
from pathlib import Path

import pandas as pd
import pytest

from lrtl.commands import jobs
from lrtl.commands.jobs import (
    ROOT,
    SNAKEMAKE,
    environment,
    own_paths,
)
from lrtl.commands.progress import Progress


def test_commands_are_those_of_this_python(monkeypatch):
    for path in ("/usr/bin:/bin", None):
        monkeypatch.setenv("PATH", path) if path else monkeypatch.delenv("PATH")
        first, *others = own_paths()["PATH"].split(":")
        assert first == str(Path(sys.executable).parent) and "/usr/bin" in others
    monkeypatch.setenv("PYTHONPATH", "/mine")
    assert own_paths()["PYTHONPATH"] == f"{ROOT}:/mine"


@pytest.mark.long
def test_modules_of_the_folder_of_a_call_are_not_taken(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "yaml.py").write_text("raise SystemExit('not mine')")
    command = [*SNAKEMAKE, "--version"]
    done = subprocess.run(command, env=environment(tmp_path), capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


def test_a_python_without_the_command_is_named(monkeypatch, tmp_path):
    monkeypatch.setattr(sys, "executable", "/usr/lib/python")
    monkeypatch.setenv("PATH", "/usr/sbin")
    with pytest.raises(ValueError, match=r"/usr/lib/python .*PATH.*pip install"):
        environment(tmp_path)


def test_what_cannot_be_written_lies_in_the_folder(monkeypatch, tmp_path, capsys):
    for name in ("XDG_CACHE_HOME", "TMPDIR", "MPLCONFIGDIR"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    given = environment(tmp_path / "work")
    assert not {"XDG_CACHE_HOME", "TMPDIR", "MPLCONFIGDIR"} & given.keys()
    assert capsys.readouterr().out == "" and not (tmp_path / "work").exists()
    monkeypatch.setenv("HOME", "/proc/home")  # where nobody makes a folder, root neither
    monkeypatch.setenv("TMPDIR", "/proc/tmp")
    given, printed = environment(tmp_path / "work"), capsys.readouterr().out
    for name in ("XDG_CACHE_HOME", "TMPDIR", "MPLCONFIGDIR"):
        assert Path(given[name]).is_dir() and Path(given[name]).is_relative_to(tmp_path / "work")
        assert f"{name} is {given[name]}: the usual folder is not writable" in printed
    environment(tmp_path / "work")
    assert capsys.readouterr().out == ""  # said once


def test_a_full_folder_takes_no_files(tmp_path):
    """A limit on the size of files stands for the room that lacks."""
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    before = signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (1000, limits[1]))
    try:
        assert not jobs._takes_files(str(tmp_path))
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)
        signal.signal(signal.SIGXFSZ, before)
    assert jobs._takes_files(str(tmp_path)) and not jobs._takes_files("~/.cache")


def test_a_bar_goes_on_by_the_time_of_jobs():
    plan = pd.DataFrame({"rule": ["flow", "train"], "jobs": [2, 1], "hours": [0.02, 0.08]})
    begun = "rule {}:\n    input: a\n    jobid: {}\n    wildcards: b\n"
    with Progress(plan) as progress:
        progress.follow(told := begun.format("flow", 3) + begun.format("train", 1))
        assert (
            progress.n == pytest.approx(0, abs=1)
            and progress.postfix == "estimating motion, training"
        )
        progress.follow(told + "Finished jobid: 3 (Rule: flow)\n")
        assert progress.n == pytest.approx(36, abs=1) and progress.postfix == "training"
        progress.follow(told + "Finished jobid: 3 (Rule: flow)\ntrain:  20%|##   | 2/10\r")
        assert progress.n == pytest.approx(36 + 0.2 * 288)
        assert progress.total == pytest.approx(360)


def test_a_bar_follows_both_networks_of_self_training_and_not_its_teacher():
    told = "train: 100%|\nrule self_train:\n    jobid: 1\n"
    with Progress(pd.DataFrame({"rule": ["self_train"], "jobs": [1], "hours": [1]})) as progress:
        for more, fraction in {"": 0, "train: 100%|": 0.5, "\rfixed camera:  40%|": 0.7}.items():
            progress.follow(told := told + more)
            assert progress.n == pytest.approx(3600 * fraction)


def test_a_bar_never_runs_backwards(monkeypatch):
    plan = pd.DataFrame({"rule": ["train"], "jobs": [1], "hours": [0.01]})
    told, clock, shown = "rule train:\n    jobid: 1\n", count(0, 20), []
    monkeypatch.setattr("lrtl.commands.progress.monotonic", lambda: next(clock))
    with Progress(plan) as progress:
        for more in ("", "", "train:  10%|", "train:  60%|", "train:   0%|"):
            progress.follow(told := told + more)
            shown.append(progress.n)
    assert shown == sorted(shown) and shown[-1] == pytest.approx(0.6 * 36)
