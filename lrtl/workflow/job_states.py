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
from collections import Counter
from collections.abc import AsyncIterator, Callable, Collection
from contextlib import suppress
from typing import Any

from snakemake.exceptions import WorkflowError

from lrtl.workflow.submission import take_finished

ENDED = {
    *("BOOT_FAIL", "CANCELLED", "COMPLETED", "DEADLINE", "FAILED", "NODE_FAIL"),
    *("OUT_OF_MEMORY", "PREEMPTED", "TIMEOUT"),
}
REVOKED = "REVOKED"  # in a federation: another cluster has taken the job
MAX_ANSWER_SECONDS = 60
MAX_OUTAGE_HOURS = 6
MAX_UNLISTED_CHECKS = 3  # the queue, the accounting or a network file system may lag behind

logger = logging.getLogger(__name__)


class SlurmError(Exception):
    """A command of Slurm has failed. The text is its own message."""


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


def queue_states(name: str, clusters: str | None = None) -> dict[str, str]:
    """Map the id of each job with a name to its state, as far as the controller remembers it."""
    where = f"--clusters={clusters}" if clusters else "--federation"
    options = "--all", "--array", "--states=all", "--noheader", "--format=%i|%T"
    return _read_states(slurm("squeue", f"--name={name}", where, *options))


def _accounted_states(name: str, ids: Collection[str]) -> dict[str, str]:
    """Look jobs up in the accounting, if the site has one that answers."""
    options = "--allocations", "--clusters=all", "--parsable2", "--noheader", "--format=JobID,State"
    with suppress(SlurmError, FileNotFoundError):
        return _read_states(slurm("sacct", f"--name={name}", f"--jobs={','.join(ids)}", *options))
    return {}


def _read_states(text: str) -> dict[str, str]:
    r"""Read the id and the first word of the state from each line.

    >>> _read_states("CLUSTER: a\n7|CANCELLED by 1000\n8|RUNNING\n8|REVOKED")
    {'8': 'RUNNING', '7': 'CANCELLED'}
    """
    jobs = re.findall(r"(?m)^ *(\S+) *\| *([A-Z_]+)", text)
    return dict(sorted(jobs, key=lambda job: job[1] != REVOKED))


class Watch:
    """Follows the jobs that a Slurm executor submits."""

    def __init__(self, executor: Any) -> None:
        self.executor, self.settings = executor, executor.workflow.executor_settings
        self.unlisted = Counter[str]()  # checks in a row without a trace of a job, by its id
        self.has_answered = False
        self.silent_since: float | None = None

    async def check_active_jobs(self, active: list[Any]) -> AsyncIterator[Any]:
        """Report the jobs that have ended to the executor, and yield the others."""
        executor = self.executor
        executor.next_seconds_between_status_checks = self._interval
        try:
            states = self._states(active)
        except SlurmError as error:
            self._bear(error)
            states = {}
        for one in active:
            state, log = states.get(one.external_jobid), one.aux["slurm_logfile"]
            if state is None:
                yield one
                continue
            take_finished(one.job)  # a mark must not count for the next attempt
            if state != "COMPLETED":
                text = f"SLURM-job '{one.external_jobid}' failed, SLURM status is: '{state}'. "
                executor.report_job_error(one, msg=text, aux_logs=[str(log)])
                continue
            executor.report_job_success(one)
            if not self.settings.keep_successful_logs:
                with suppress(OSError):
                    log.unlink()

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

    def _states(self, active: list[Any]) -> dict[str, str]:
        """Find the final states. The queue comes first, as only it knows of a requeued job."""
        name, jobs = self.executor.run_uuid, {one.external_jobid: one.job for one in active}
        states: dict[str, str] = {}
        for clusters in {*map(_clusters_of, jobs.values())}:
            states |= queue_states(name, clusters)
            self.has_answered, self.silent_since = True, None
        ended = {number: state for number, state in states.items() if state in ENDED}
        missing = jobs.keys() - states.keys()
        self.unlisted = Counter({number: self.unlisted[number] + 1 for number in missing})
        accounted = _accounted_states(name, missing) if missing else {}
        for number in missing:
            if accounted.get(number) in ENDED:
                ended[number] = accounted[number]
            elif self.unlisted[number] >= MAX_UNLISTED_CHECKS:
                ended[number] = "COMPLETED" if take_finished(jobs[number]) else "no longer listed"
        return ended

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


def _clusters_of(job: Any) -> str | None:
    stated = map(job.resources.get, ("clusters", "cluster", "slurm_cluster"))
    return next(filter(None, stated), os.environ.get("SBATCH_CLUSTERS"))
