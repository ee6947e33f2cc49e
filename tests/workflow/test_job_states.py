"""When a job on Slurm counts as ended, with mocks of its commands and of the executor."""

import asyncio
import os
from pathlib import Path
from types import SimpleNamespace as Namespace

import pytest
from snakemake.exceptions import WorkflowError

from lrtl.workflow.slurm import job_states
from lrtl.workflow.slurm.job_states import MAX_RELEASES, MAX_UNLISTED_CHECKS, Watch
from lrtl.workflow.slurm.submission import SUBMISSION, mark_finished

# Each prints a file, and fails without it.
SLURM = {
    "squeue": 'case "$*" in *--clusters=far*) cat far;; *) cat queue;; esac',
    "sacct": "cat accounts",
    "sinfo": "cat queue",
    "scancel": 'echo scancel "$@" >> acts; test ! -e refusal || { cat refusal >&2; exit 1; }',
    "scontrol": 'echo "$@" >> acts',
}


class Executor:
    """Has one job, with the id 7."""

    def __init__(self):
        settings = Namespace(init_seconds_before_status_checks=40, keep_successful_logs=False)
        self.workflow, self.run_uuid, self.ends = Namespace(executor_settings=settings), "ours", []
        self.job = Namespace(rule=Namespace(name="flow"), wildcards_dict={}, resources={})
        self.job.log = ["own.log"]
        self.job.is_group = lambda: False
        self.aux = {"slurm_logfile": Path("log")}
        self.watch = Watch(self)

    def report_job_success(self, _submitted):
        self.ends.append("success")

    def report_job_error(self, _submitted, msg, aux_logs):
        self.ends.append("error")
        self.said = msg

    def check(self, times=1):
        """Return the job's end, or None if it is still active after some checks."""

        async def active():
            one = Namespace(job=self.job, external_jobid="7", aux=self.aux)
            return [one async for one in self.watch.check_active_jobs([one])]

        for _ in range(times):
            if not asyncio.run(active()):
                return self.ends.pop()
        assert not self.ends
        return None


@pytest.fixture
def executor(tmp_path, monkeypatch):
    for name, text in SLURM.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setenv(SUBMISSION, str(tmp_path / "settings.json"))
    monkeypatch.chdir(tmp_path)
    return Executor()


@pytest.mark.parametrize(
    ("queue", "accounts", "end"),
    [
        ("7|COMPLETED", "", "success"),
        *((f"7|{state}", "", "error") for state in ("CANCELLED", "PREEMPTED", "NODE_FAIL")),
        ("7|PENDING", "7|PREEMPTED", None),  # it is requeued
        ("7|RUNNING\n7|REVOKED", "", None),
        ("8|FAILED", "7|COMPLETED", "success"),
        ("", "7|CANCELLED by 1000", "error"),
        ("", "", None),
    ],
)
def test_the_queue_decides_and_then_the_accounting(executor, queue, accounts, end):
    Path("queue").write_text(queue)
    Path("accounts").write_text(accounts)
    assert executor.check() == end


@pytest.mark.parametrize("accounts", [None, "7|RUNNING"])
def test_a_forgotten_job_has_succeeded_only_if_its_node_says_so(executor, accounts):
    Path("queue").touch()
    if accounts:
        Path("accounts").write_text(accounts)
    mark_finished(executor.job)
    assert executor.check(MAX_UNLISTED_CHECKS) == "success"
    assert not Path("acts").exists()
    executor.watch = Watch(executor)
    assert executor.check(MAX_UNLISTED_CHECKS) is None  # the mark counts once
    assert Path("acts").read_text() == "scancel 7\n"
    assert executor.check() == "error"


def test_a_job_that_may_still_run_fails_only_once_it_is_cancelled(executor, caplog):
    Path("queue").touch()
    Path("accounts").write_text("7|RUNNING")
    Path("refusal").write_text("Socket timed out")
    assert executor.check(3 * MAX_UNLISTED_CHECKS) is None
    assert caplog.text.count("Socket timed out") == 1
    Path("refusal").write_text("Kill job error on job id 7: Invalid job id specified")
    assert executor.check(2) == "error"


def test_a_failed_job_is_cancelled_so_that_slurm_does_not_requeue_it(executor):
    Path("queue").write_text("7|NODE_FAIL|NodeDown")
    assert executor.check() == "error" and Path("acts").read_text() == "scancel 7\n"


@pytest.mark.parametrize(("own_log", "is_shown"), [(None, True), ("", True), ("Error", False)])
def test_the_end_of_slurms_log_stands_in_for_an_empty_one(executor, own_log, is_shown):
    Path("queue").write_text("7|FAILED")
    command = 100 * b"            --flag\n"
    Path("log").write_bytes(b"first\n" + 100 * b"\xff\n" + b"srun: fatal\n" + command)
    if own_log is not None:
        Path("own.log").write_text(own_log)
    assert executor.check() == "error"
    assert ("srun: fatal" in executor.said) == is_shown and "first" not in executor.said


def test_a_failed_launch_is_released_but_not_for_ever(executor):
    Path("queue").write_text("7|PENDING|launch failed requeued held")
    assert executor.check(MAX_RELEASES + 2) == "error"
    assert Path("acts").read_text().startswith(MAX_RELEASES * "release 7\n" + "scancel 7\n")


@pytest.mark.parametrize(
    ("status", "named"),
    [
        ("PENDING|JobHeldAdmin", "scontrol release 7"),
        ("REQUEUE_HOLD|None", "scontrol release 7"),
        ("PENDING|PartitionTimeLimit", "PartitionTimeLimit"),
        ("PENDING|ReqNodeNotAvail, UnavailableNodes:a", "UnavailableNodes:a"),
        ("SUSPENDED|None", "SUSPENDED"),
        ("PENDING|Priority", None),
        ("RUNNING|Prolog", None),
    ],
)
def test_an_unusual_reason_to_wait_is_named_once(executor, caplog, status, named):
    Path("queue").write_text(f"7|{status}")
    assert executor.check(3) is None and not Path("acts").exists()
    assert [named in text for text in caplog.messages] == [True] * bool(named)


def test_a_job_on_another_cluster_is_not_forgotten(executor):
    executor.job.resources["clusters"] = "far"
    Path("queue").touch()
    Path("far").write_text("CLUSTER: far\n7|PENDING\n")
    assert executor.check(2 * MAX_UNLISTED_CHECKS) is None


def test_jobs_outlast_an_outage_but_not_one_without_end(executor, monkeypatch, caplog):
    assert executor.check(2 * MAX_UNLISTED_CHECKS) is None
    assert caplog.text.count("cat: queue") == 1
    monkeypatch.setattr(job_states, "MAX_OUTAGE_HOURS", 0)
    with pytest.raises(WorkflowError, match="cat: queue"):
        executor.check()
    Path("queue").write_text("7|COMPLETED")
    assert executor.check() == "success"


def test_a_submission_waits_only_for_a_controller_that_has_answered_before(executor, monkeypatch):
    is_up = []
    monkeypatch.setattr(job_states, "time", Namespace(monotonic=float, sleep=lambda _: up()))
    up = Path("queue").touch
    for change in (lambda: None, up, Path("queue").unlink):
        change()
        executor.watch.run_jobs(lambda _jobs: is_up.append(Path("queue").exists()), [])
    assert is_up == [False, True, True]
