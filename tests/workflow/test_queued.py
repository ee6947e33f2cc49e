"""Which jobs a call cancels, with a mock of Slurm's queue."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from lrtl.workflow import queued
from lrtl.workflow.records import read_json, write_json

NOTE = queued.NOTES / "ours.json"
QUEUE = "ours 1|PENDING\nours 2|RUNNING\nours 3|COMPLETED\ntheirs 4|PENDING\n"
SLURM = {
    "squeue": 'test -z "$SQUEUE_PARTITION" && sed -n "s/^${1#--name=} //p" "$QUEUE"',
    "scancel": 'shift; for id; do sed -i "s/ $id|.*/ $id|CANCELLED/" "$QUEUE"; done',
}


@pytest.fixture
def queue(tmp_path, monkeypatch):
    """The queue, in a project whose call is this process."""
    for name, text in SLURM.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    (queue := tmp_path / "queue").write_text(QUEUE)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setenv("QUEUE", str(queue))
    monkeypatch.setenv("SQUEUE_PARTITION", "another")
    monkeypatch.setattr(queued, "_beat", lambda _note: None)
    monkeypatch.setattr(queued.time, "sleep", lambda _seconds: None)
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    queued.note_call("ours", [1, 2])
    return queue


def change_note(**values):
    write_json(NOTE, read_json(NOTE) | values)


def ended_process():
    with subprocess.Popen([sys.executable, "-Sc", ""]) as process:
        return process.pid


@pytest.mark.parametrize("owner", ["ended", "its id is reused", "silent on another host"])
def test_only_the_unfinished_jobs_of_a_dead_call_are_cancelled(queue, owner):
    changes = {"ended": {"pid": ended_process()}, "its id is reused": {"command": "another"}}
    change_note(**changes.get(owner, {"host": "login2"}))
    queued.cancel_left_jobs()
    assert queue.read_text() == QUEUE.replace("1|PENDING", "1|CANCELLED").replace(
        "RUNNING", "CANCELLED"
    )
    assert not NOTE.exists()


@pytest.mark.parametrize("is_elsewhere", [False, True])
def test_a_living_call_keeps_its_jobs(queue, monkeypatch, is_elsewhere):
    if is_elsewhere:
        change_note(host="login2", pid=ended_process())
        monkeypatch.setattr(queued.time, "sleep", lambda _seconds: os.utime(NOTE, (0, 0)))
    queued.cancel_left_jobs()
    assert queue.read_text() == QUEUE and NOTE.exists()


def test_a_copy_of_a_project_leaves_the_jobs_of_the_original(queue, monkeypatch):
    change_note(pid=ended_process())
    monkeypatch.chdir(shutil.copytree(Path.cwd(), "../copy"))
    queued.cancel_left_jobs()
    assert queue.read_text() == QUEUE


@pytest.mark.parametrize("command", SLURM)
def test_nothing_starts_while_jobs_may_be_left(queue, monkeypatch, command):
    change_note(pid=ended_process())
    queue.with_name(command).write_text("#!/bin/sh\nexit 1\n")
    monkeypatch.setattr(queued, "MAX_ENDING_SECONDS", 0)
    with pytest.raises(ValueError, match=str(NOTE)):
        queued.cancel_left_jobs()
    assert NOTE.exists()


def test_a_machine_without_slurm_names_the_remedy(queue, monkeypatch, caplog):
    change_note(pid=ended_process())
    monkeypatch.setenv("PATH", "")
    queued.cancel_left_jobs()
    assert "scancel --name=ours" in caplog.text and NOTE.exists()
