"""Keep the limits of a site: the time that a partition allows, and the number of submitted jobs."""

import logging
import os
import re
from collections import deque
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any

from lrtl.workflow.slurm.job_states import SlurmError, clusters_of, slurm
from lrtl.workflow.slurm.requests import Request, partition_of

# Such as QOSMaxSubmitJobPerUserLimit and AssocGrpSubmitJobsLimit, or the controller's MaxJobCount.
QUEUE_IS_FULL = re.compile(r"\w*(?:Max|Grp)SubmitJob\w*|unable to accept job|job queue full")
PARTITION_LIMIT = re.compile(r"(?m)^ *([^\s|*]+)(\*?) *\| *(\S+)")
DURATION = re.compile(r"(?:(?:(\d+)-)?(\d+):)?(\d+):\d+")

logger = logging.getLogger(__name__)


class Partitions:
    """The time limits of the local cluster's partitions, as far as `sinfo` tells them.

    Args:
        is_chosen_by_plugin: the Slurm plugin selects a partition for each job that names none.
    """

    def __init__(self, is_chosen_by_plugin: bool = False) -> None:
        try:
            rows = PARTITION_LIMIT.findall(slurm("sinfo", "--all", "--noheader", "--format=%P|%l"))
        except SlurmError, FileNotFoundError:  # the submission reports that
            rows = []
        self.minutes = {name: _read_minutes(limit) for name, _, limit in rows}
        default = next((name for name, star, _ in rows if star), "")
        self.of_user = "" if is_chosen_by_plugin else os.environ.get("SBATCH_PARTITION", "")
        self.default = "" if is_chosen_by_plugin else self.of_user or default

    def max_minutes(self, job: Any) -> int | None:
        """Give the longest time limit with which a job can start, if there is one."""
        if clusters_of(job):
            return None
        names = str(partition_of(job.resources) or self.default).split(",")
        limits = [self.minutes.get(name) for name in names]
        return max(filter(None, limits)) if all(limits) else None


class GpuPartitions:
    """Chooses a GPU job's partition from the Slurm plugin's file, with the plugin's own scores.

    The plugin cannot do so itself once `with_gpu_request` has moved the GPU into `slurm_extra`.
    """

    def __init__(self, path: Path) -> None:
        from snakemake_executor_plugin_slurm.partitions import read_partition_file  # only on Linux

        self.path, self.partitions = path, read_partition_file(path)

    def choose(self, job: Any, resources: dict[str, Any]) -> str:
        """Name the partition that fits best, or the longest one if all are too short for the job.

        Args:
            job: Snakemake's job or group.
            resources: those of its submission, with the GPU as the job has stated it.

        Raises:
            ValueError: no partition has that GPU and the job's other resources.
        """
        if scores := self._scores(Request(job, resources)):
            return max(scores, key=scores.__getitem__)
        untimed = self._scores(Request(job, resources | {"runtime": 0}))
        if short := [one for one in self.partitions if one.name in untimed]:
            return max(short, key=lambda one: one.limits.max_runtime).name
        raise ValueError(
            f"No partition in {self.path} has the GPU ({resources.get('gpu_model') or 'any'}), "
            f"memory and cores of {job.name}. Correct that file or gpu_model, or state "
            "gpu_partition in slurm/config.yaml."
        )

    def _scores(self, request: Any) -> dict[str, float]:
        """Score the partitions on which a request can run."""
        scored = ((one.name, one.score_job_fit(request)) for one in self.partitions)
        return {name: score for name, score in scored if score is not None}


class Refusals:
    """Holds the submissions that find the queue full, and repeats them after each status check.

    Snakemake takes them for running jobs, so they keep their places and their attempts.

    Args:
        submit: submits one job or group, and reports the outcome before it returns.
    """

    def __init__(self, submit: Callable[[Any], None]) -> None:
        self.submit = submit
        self.waiting: deque[Any] = deque()
        self.refused_rules: set[str] = set()  # since the last status check
        self.named: set[str] = set()

    def report_job_error(
        self, report: Callable[..., None], submitted: Any, msg: str | None = None, **options: Any
    ) -> None:
        """Hold a submission that the site's limit has refused, and report any other error."""
        said = (msg or "").partition("sbatch call:")[0]  # the call has the names of users' files
        limit = None if submitted.external_jobid else QUEUE_IS_FULL.search(said)
        if not limit:
            return report(submitted, msg, **options)
        if limit[0] not in self.named:
            self.named.add(limit[0])
            logger.warning(
                f"Slurm accepts no more jobs for now ({limit[0]}), so the others wait. If none of "
                "yours is queued, end the call, and check the account in slurm/config.yaml."
            )
        self.refused_rules.add(submitted.job.name)
        self.waiting.append(submitted.job)

    async def check_active_jobs(
        self, check: Callable[[list[Any]], AsyncIterator[Any]], active: list[Any]
    ) -> AsyncIterator[Any]:
        """Check the active jobs, and then repeat each rule's submissions until one is refused."""
        async for submitted in check(active):
            yield submitted
        if not self.waiting or not _answers():
            return
        self.refused_rules.clear()
        for _ in range(len(self.waiting)):
            job = self.waiting.popleft()
            if job.name in self.refused_rules:
                self.waiting.append(job)
            else:
                self.submit(job)


def _answers() -> bool:
    """Tell whether the controller is up. In an outage, a submission would use up an attempt."""
    try:
        slurm("sinfo", "--noheader", "--format=%P")
    except SlurmError:
        return False
    return True


def _read_minutes(duration: str) -> int | None:
    """Read a time limit as `sinfo` prints it.

    >>> [*map(_read_minutes, ["30:00", "2:00:00", "1-00:05:00", "infinite"])]
    [30, 120, 1445, None]
    """
    if not (found := DURATION.fullmatch(duration)):
        return None
    days, hours, minutes = map(int, found.groups("0"))
    return (24 * days + hours) * 60 + minutes
