"""Ask Slurm how jobs are doing, and tell Snakemake which of them have ended.

The Slurm plugin takes no status command of its user. Its own check waits forever after one failed
`scontrol`, and for jobs that are preempted for good, forgotten by `squeue`, or `CANCELLED by` a
user. `Watch.check_active_jobs` takes the place of that public method of the executor.
"""

import logging
import os
import re
import subprocess
import time
from collections import Counter, deque
from collections.abc import AsyncIterator, Callable, Collection
from contextlib import suppress
from itertools import filterfalse
from pathlib import Path
from textwrap import indent
from typing import Any, NamedTuple

from snakemake.exceptions import WorkflowError

from lrtl.workflow.slurm.submission import has_finished, remove_marks

ENDED = {
    *("BOOT_FAIL", "CANCELLED", "COMPLETED", "DEADLINE", "FAILED", "NODE_FAIL"),
    *("OUT_OF_MEMORY", "PREEMPTED", "TIMEOUT"),
}
REVOKED = "REVOKED"  # in a federation: another cluster has taken the job
UNLISTED = "no longer listed"  # our name for the state of a job that has left no trace
ACTIVE = ("RUNNING", "CONFIGURING", "COMPLETING")
# These reasons to wait go away by themselves. The call names any other.
USUAL_REASONS = ("", "None", "Priority", "Resources", "BeginTime", "Prolog", "Cleaning")
LAUNCH_FAILED = re.compile(r"launch.failed.requeued.held")
HELD = re.compile(r"held|hold|SPECIAL_EXIT", re.IGNORECASE)
IS_GONE = re.compile(r"Invalid job id|already completing or completed")  # errors of scancel
MAX_RELEASES = 2  # of a job that Slurm holds after a failed launch
MAX_ANSWER_SECONDS = 60
MAX_OUTAGE_HOURS = 6
MAX_UNLISTED_CHECKS = 3  # the queue, the accounting or a network file system may lag behind
SHOWN_LOG_LINES = 30  # Snakemake's own report of the error takes about half of them
ECHOED_COMMAND = re.compile(r" {8}|\s*$")  # its lines in that report, which would hide the cause

logger = logging.getLogger(__name__)


class SlurmError(Exception):
    """A command of Slurm has failed. The text is its own message."""


class Status(NamedTuple):
    """The state of a job, and Slurm's reason for it."""

    state: str
    reason: str = ""


def slurm(*command: str) -> str:
    """Run a command of Slurm without the user's default filters, and return its output.

    Raises:
        SlurmError: it fails, or does not answer.
        FileNotFoundError: it is not installed.
    """
    env = {k: v for k, v in os.environ.items() if not k.startswith(("SQUEUE_", "SCANCEL_"))}
    try:
        return subprocess.check_output(
            command, env=env, stderr=subprocess.PIPE, text=True, timeout=MAX_ANSWER_SECONDS
        )
    except subprocess.CalledProcessError as error:
        raise SlurmError(error.stderr.strip() or str(error)) from None
    except subprocess.TimeoutExpired as error:
        raise SlurmError(str(error)) from None


def queue_states(name: str, clusters: str | None = None) -> dict[str, Status]:
    """Map the id of each job with a name to its status, as far as the controller remembers it."""
    where = f"--clusters={clusters}" if clusters else "--sibling"  # all records in a federation
    options = "--all", "--array", "--states=all", "--noheader", "--format=%i|%T|%r"
    return _read_states(slurm("squeue", f"--name={name}", where, *options))


def _accounted_states(name: str, ids: Collection[str]) -> dict[str, Status]:
    """Look jobs up in the accounting, if the site has one that answers."""
    options = "--allocations", "--clusters=all", "--parsable2", "--noheader", "--format=JobID,State"
    with suppress(SlurmError, FileNotFoundError):
        return _read_states(slurm("sacct", f"--name={name}", f"--jobs={','.join(ids)}", *options))
    return {}


def _read_states(text: str) -> dict[str, Status]:
    r"""Read the id, the first word of the state and any reason from each line.

    >>> _read_states("CLUSTER: a\n7|CANCELLED by 1000\n8|PENDING|Priority\n8|REVOKED|None")
    {'8': Status(state='PENDING', reason='Priority'), '7': Status(state='CANCELLED', reason='')}
    """
    jobs = re.findall(r"(?m)^ *([^\s|]+) *\| *([A-Z_]+)[^|\n]*\|? *(.*)", text)
    jobs.sort(key=lambda job: job[1] != REVOKED)
    return {number: Status(state, reason.strip()) for number, state, reason in jobs}


class Watch:
    """Follows the jobs that a Slurm executor submits."""

    def __init__(self, executor: Any) -> None:
        self.executor, self.settings = executor, executor.workflow.executor_settings
        self.unlisted = Counter[str]()  # checks in a row without a trace of a job, by its id
        self.failing = Counter[str]()  # checks since a job's failure was seen, by its id
        self.releases = Counter[str]()
        self.named: set[str] = set()  # reasons to wait, and ids of held jobs
        self.has_answered = False
        self.silent_since: float | None = None

    async def check_active_jobs(self, active: list[Any]) -> AsyncIterator[Any]:
        """Report the jobs that have ended to the executor, and yield the others."""
        executor = self.executor
        executor.next_seconds_between_status_checks = self._interval
        submissions = {one.external_jobid: one for one in active}
        try:
            states = self._final_states(submissions)
        except SlurmError as error:
            self._bear(error)
            states = {}
        for number, one in submissions.items():
            if number in states and self._is_settled(number, states[number], one):
                self._report(number, states[number], one)
            else:
                yield one

    def run_jobs(self, submit: Callable[[list[Any]], None], jobs: list[Any]) -> None:
        """Submit jobs after an outage, in which they would only use up their attempts."""
        while True:
            try:
                slurm("sinfo", "--noheader", "--format=%P")
            except (SlurmError, FileNotFoundError) as error:
                if not self.has_answered:  # Slurm may not be set up, which the submission reports
                    return submit(jobs)
                self._bear(error)
                time.sleep(self._interval)
            else:
                self.has_answered, self.silent_since = True, None
                return submit(jobs)

    @property
    def _interval(self) -> int:
        return self.settings.init_seconds_before_status_checks

    def _final_states(self, submissions: dict[str, Any]) -> dict[str, str]:
        """Find the jobs that have ended. The queue comes first, as only it knows of a requeue."""
        name = self.executor.run_uuid
        clusters = {number: clusters_of(one.job) for number, one in submissions.items()}
        listed: dict[str, Status] = {}
        for some in {*clusters.values()}:
            listed |= queue_states(name, some)
            self.has_answered, self.silent_since = True, None
        ended = {}
        for number in sorted(submissions.keys() & listed.keys()):
            if listed[number].state in ENDED:
                ended[number] = listed[number].state
            elif not self._may_wait(number, listed[number], clusters[number]):
                ended[number] = listed[number].reason
        missing = submissions.keys() - listed.keys()
        self.unlisted = Counter({number: self.unlisted[number] + 1 for number in missing})
        accounted = _accounted_states(name, missing) if missing else {}
        for number in missing:
            if number in accounted and accounted[number].state in ENDED:
                ended[number] = accounted[number].state
            elif self.unlisted[number] >= MAX_UNLISTED_CHECKS:
                is_marked = has_finished(submissions[number].job)
                ended[number] = "COMPLETED" if is_marked else UNLISTED
        self.failing = Counter({number: self.failing[number] + 1 for number in ended})
        return ended

    def _may_wait(self, number: str, status: Status, clusters: str | None) -> bool:
        """Release a job after a failed launch, or say why it waits. False gives the job up."""
        reason = status.reason if status.state == "PENDING" else status.state
        if reason in (*USUAL_REASONS, *ACTIVE, REVOKED):
            return True
        if LAUNCH_FAILED.search(reason):
            self.releases[number] += 1
            if self.releases[number] > MAX_RELEASES:
                return False
            logger.warning(f"Slurm holds job {number} ({reason}). It is released.")
            try:
                slurm("scontrol", *_on(clusters), "release", number)
            except (SlurmError, FileNotFoundError) as error:
                logger.warning(f"Job {number} could not be released: {error}")
        elif HELD.search(reason):
            self._say_once(
                number,
                f"Slurm holds job {number} ({reason}), and the call waits for it. Run `scontrol "
                f"release {number}`, or `scancel {number}` to have it submitted again.",
            )
        else:
            self._say_once(
                reason,
                f"Job {number} waits on Slurm: {reason}. If that will not change, end the call, "
                "and adapt the partition, account or resources in slurm/config.yaml.",
            )
        return True

    def _say_once(self, key: str, text: str) -> None:
        if key not in self.named:
            self.named.add(key)
            logger.warning(text)

    def _is_settled(self, number: str, state: str, submitted: Any) -> bool:
        """Cancel a failed job, which Slurm might requeue or still run."""
        if state == "COMPLETED":
            return True
        try:
            slurm("scancel", *_on(clusters_of(submitted.job)), number)
        except (SlurmError, FileNotFoundError) as error:
            if state not in ENDED and not IS_GONE.search(str(error)):
                self._say_once(f"cancel {number}", f"Waiting to cancel job {number}: {error}")
                self.failing[number] = 0
                return False
        return state in ENDED or self.failing[number] > 1  # it has had the time to stop

    def _report(self, number: str, state: str, submitted: Any) -> None:
        """Tell the executor how a job has ended."""
        log = submitted.aux["slurm_logfile"]
        remove_marks(submitted.job)
        if state == "COMPLETED":
            self.executor.report_job_success(submitted)
        else:
            text = f"SLURM-job '{number}' failed, SLURM status is: '{state}'. "
            if not _has_logged(submitted.job):
                text += _describe_end(log)
            if submitted.job.is_group():  # Snakemake drops the message of a group
                logger.warning(text)
            self.executor.report_job_error(submitted, msg=text, aux_logs=[str(log)])
        if state == "COMPLETED" and not self.settings.keep_successful_logs:
            with suppress(OSError):
                log.unlink()

    def _bear(self, error: Exception) -> None:
        """Warn at the start of an outage, and end the call if it lasts too long."""
        if self.silent_since is None:
            self.silent_since = time.monotonic()
            logger.warning(f"Waiting up to {MAX_OUTAGE_HOURS} hours for Slurm to answer: {error}")
        elif time.monotonic() - self.silent_since > 3600 * MAX_OUTAGE_HOURS:
            raise WorkflowError(
                f"Slurm has not answered for {MAX_OUTAGE_HOURS} hours: {error}\n"
                "Run the same command when it is back. Finished jobs are kept."
            )


def _has_logged(job: Any) -> bool:
    """Tell whether all logs of a job have a line. Snakemake shows none after an empty one."""
    with suppress(OSError):
        return bool(job.log) and all(Path(log).stat().st_size for log in job.log)
    return False


def _describe_end(log: Path) -> str:
    """Quote the last lines of Slurm's log, which a job that never started does not have."""
    with suppress(OSError), log.open(encoding="utf-8", errors="replace") as file:
        if lines := deque(filterfalse(ECHOED_COMMAND.match, file), maxlen=SHOWN_LOG_LINES):
            return f"The end of {log} is:\n{indent(''.join(lines), 8 * ' ').rstrip()}\n"
    return ""


def _on(clusters: str | None) -> list[str]:
    return [f"--clusters={clusters}"] if clusters else []


def clusters_of(job: Any) -> str | None:
    """Name the clusters that a job is submitted to, unless that is the local one."""
    stated = map(job.resources.get, ("clusters", "cluster", "slurm_cluster"))
    return next(filter(None, stated), os.environ.get("SBATCH_CLUSTERS"))
