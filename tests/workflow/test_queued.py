"""Which jobs a call cancels, with a mock of Slurm's queue."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from lrtl.workflow.cache.records import read_json, write_json
from lrtl.workflow.slurm import queued

NOTE = queued.NOTES / "ours.json"
QUEUE = "ours 1|PENDING\nours 2|RUNNING\nours 3|COMPLETED\ntheirs 4|PENDING\n"
SLURM = {
    "squeue": 'test -z "$SQUEUE_PARTITION" && sed -n "s/^${1#--name=} //p" "$QUEUE"',
    "scancel": """if rm "$QUEUE.lost" 2>/dev/null; then echo Socket timed out >&2; exit 1; fi
        test $# = 1 && sed -Ei "/^${1#--name=} /s/PENDING|RUNNING/CANCELLED/" "$QUEUE" """,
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


@pytest.mark.parametrize("place", ["here", "on another host", "in a container"])
def test_a_living_call_keeps_its_jobs(queue, monkeypatch, place):
    if place != "here":
        change_note(pid=ended_process(), **({"host": "login2"} if "host" in place else {}))
        monkeypatch.setattr(queued.time, "sleep", lambda _seconds: os.utime(NOTE, (0, 0)))
    queued.cancel_left_jobs()
    assert queue.read_text() == QUEUE and NOTE.exists()


def test_a_suspended_call_with_a_hidden_process_keeps_its_jobs(queue):
    change_note(pid=ended_process())
    with NOTE.open("r+") as file:
        assert queued._try_lock(file)
        queued.cancel_left_jobs()
    assert queue.read_text() == QUEUE


def test_a_failed_scancel_is_shown_and_repeated(queue, caplog):
    change_note(pid=ended_process())
    queue.with_suffix(".lost").touch()
    queued.cancel_left_jobs()
    assert "Socket timed out" in caplog.text and queue.read_text().count("CANCELLED") == 2


def test_a_refused_scancel_stops_the_call_with_its_message(queue):
    change_note(pid=ended_process())
    queue.with_name("scancel").write_text("#!/bin/sh\necho Access denied >&2; exit 1\n")
    with pytest.raises(ValueError, match="Access denied"):
        queued.cancel_left_jobs()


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
