"""Submit short jobs that are ready at the same time as one Slurm job, within the user's limits.

Snakemake's groups are fixed in the plan. A group waits for the inputs of all its jobs, a failure
deletes the outputs of all, and checking the groups takes quadratic time. A bundle is formed only at
submission. Its script runs each job's own command, and each job succeeds or fails by itself.

`lrtl.workflow.adapter` puts the wrappers of this module around Snakemake's methods. A `node` is one
of Snakemake's jobs, of which only the interface for plugins is used.
"""

import logging
import math
import os
import shlex
from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from lrtl.workflow.jobs import Job
from lrtl.workflow.planning.costs import START_MINUTES, TIME_MARGIN, estimate_job, map_estimates
from lrtl.workflow.quoting import for_sbatch
from lrtl.workflow.slurm.job_states import IS_BUNDLED
from lrtl.workflow.slurm.site_limits import Partitions
from lrtl.workflow.slurm.submission import mark_of

MAX_JOB_SECONDS = 120  # the estimate of a short job
START_SECONDS = 15  # of Snakemake on the node, for each job
MAX_BUNDLE_SECONDS = 15 * 60  # the estimate of a bundle
MAX_BUNDLE_MINUTES = 60  # its time limit; under a shorter one, bundles shrink in proportion
MAX_JOBS = 32  # in a bundle
SIZES = ("runtime", "mem", "disk", "tmpdir")  # resources in which the jobs of a bundle may differ
USER_MINUTES = "user_minutes"  # among a planned job's resources: the user's time limit for it

logger = logging.getLogger(__name__)


def short_seconds(job: Job) -> float | None:
    """Estimate the time of a job in a bundle. The result is None if it is submitted alone."""
    if job.step.trains or "part" in job.command.flags:  # parts are meant to run side by side
        return None
    hours = estimate_job(job).hours
    if hours is None or 3600 * hours > MAX_JOB_SECONDS:
        return None
    return START_SECONDS + 3600 * hours


def describe_submissions(jobs: Sequence[Job]) -> str:
    """Count the submissions of some jobs, each of which is listed after those that it reads."""
    submissions: list[list[int]] = []
    submission_of: dict[str, int] = {}  # by output
    seconds = dict(enumerate(map_estimates(short_seconds, jobs)))
    for level in _levels(jobs):
        # Jobs that wait for the same submissions are ready at the same time.
        ready: dict[Hashable, list[int]] = defaultdict(list)
        for index in level:
            job = jobs[index]
            awaited = frozenset(map(submission_of.get, job.inputs))
            ready[_kind(job.rule, job.resources), awaited].append(index)
        for together in ready.values():
            limit = jobs[together[0]].resources.get(USER_MINUTES)
            for members in _pack(together, seconds, limit):
                outputs = (path for index in members for path in jobs[index].outputs)
                submission_of |= dict.fromkeys(outputs, len(submissions))
                submissions.append(members)
    on_gpu = sum(jobs[members[0]].uses_gpu for members in submissions)
    return f"Submissions on Slurm: about {len(submissions)}, of which {on_gpu} ask for a GPU."


class Bundle:
    """Stands for some of Snakemake's jobs while the executor submits them with other resources."""

    def __init__(self, nodes: list[Any], minutes: int | None = None) -> None:
        self.nodes = nodes
        self.largest = max(nodes, key=lambda node: node.resources.get("mem_mb") or 0)
        self.resources = self.largest.resources
        if minutes:
            self.ask_for(dict(self.resources.items()) | {"runtime": minutes})

    def ask_for(self, resources: dict[str, Any]) -> None:
        """Replace the resources of the submission. The jobs keep their own."""
        self.resources = type(self.resources)(fromdict=resources)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.largest, name)

    def log_info(self) -> None:
        """Announce each job."""
        for node in self.nodes:
            node.log_info()


class Bundler:
    """Bundles the short jobs of a call, and counts submissions in place of jobs for `--jobs`.

    Args:
        seconds: the `short_seconds` of the planned nodes. It may grow during the call.
        places: the number of submissions that may be queued at once.
        running: the nodes that Snakemake has started, and that have not ended.
        user_minutes: gives the time limit that the user has specified for a node, if any.
        partitions: their time limits hold for the other nodes.
    """

    def __init__(
        self,
        seconds: Mapping[Any, float | None],
        places: int,
        running: Collection[Any],
        user_minutes: Callable[[Any], int | None],
        partitions: Partitions,
    ) -> None:
        self.seconds, self.places, self.running = seconds, places, running
        self.user_minutes, self.partitions = user_minutes, partitions
        self.submission_of: dict[Any, object] = {}  # a token for each node's latest submission
        self.shortened_rules: set[str] = set()

    @property
    def free_places(self) -> int:
        """How many more submissions may be queued. A local job takes a place too."""
        taken = {self.submission_of.get(node, node) for node in self.running}
        return max(self.places - len(taken), 0)

    def admit(self, nodes: Iterable[Any]) -> list[Any]:
        """Choose those ready jobs whose submissions fit into the free places, by priority."""
        submissions = self._divide(nodes)
        submissions.sort(key=lambda members: -max(node.priority for node in members))
        return [node for members in submissions[: self.free_places] for node in members]

    def run_jobs(self, submit: Callable[[list[Any]], None], nodes: list[Any]) -> None:
        """Submit the jobs that were admitted."""
        submissions = self._divide(nodes)
        for members in submissions:
            self.submission_of |= dict.fromkeys(members, object())
        submit([*map(self._with_time_limit, submissions)])

    def _divide(self, nodes: Iterable[Any]) -> list[list[Any]]:
        """Divide jobs among submissions. A job that has failed before is submitted alone."""
        submissions, alike = [], defaultdict(list)
        for node in nodes:
            if self.seconds.get(node) and node.attempt == 1:
                alike[_kind(node.rule.name, node.resources), self._max_minutes(node)].append(node)
            else:
                submissions.append([node])
        for (_, limit), together in alike.items():
            submissions += _pack(sorted(together, key=lambda node: node.jobid), self.seconds, limit)
        return submissions

    def _max_minutes(self, node: Any) -> int | None:
        return self.user_minutes(node) or self.partitions.max_minutes(node)

    def _with_time_limit(self, members: list[Any]) -> Any:
        """Make a bundle of several jobs, or of one whose own time limit is too long."""
        first = members[0]
        if first not in self.seconds:  # a group, or a job of the user's rules
            return first
        limit = self._max_minutes(first)
        minutes = max(node.resources.get("runtime") or 0 for node in members)
        if limit and minutes > limit and first.rule.name not in self.shortened_rules:
            self.shortened_rules.add(first.rule.name)
            logger.warning(
                f"Jobs of {first.rule.name} ask for the {limit} minutes that their partition "
                f"allows, in place of {minutes}. If that is too short, set their partition or "
                "runtime in slurm/config.yaml."
            )
        if len(members) == 1:
            return Bundle(members, limit) if limit and minutes > limit else first
        seconds = sum(self.seconds[node] or 0 for node in members)
        minutes = max(minutes, START_MINUTES + math.ceil(TIME_MARGIN * seconds / 60))
        return Bundle(members, min(minutes, limit or minutes))


def format_command(command_of: Callable[[Any], str], job: Any) -> str:
    """Write a bundle's script. After a requeue, it skips the jobs that have finished."""
    nodes = job.nodes if isinstance(job, Bundle) else [job]
    if len(nodes) == 1:
        return command_of(nodes[0])
    lines = ["status=0"]
    for node in nodes:
        mark = shlex.quote(str(mark_of(node)))
        lines.append(f"test -e {mark} || ( {command_of(node)} ) || status=1")
    lines.append("exit $status\n")
    script: Path = mark_of(nodes[0]).with_suffix(".sh")
    script.write_bytes(os.fsencode("\n".join(lines)))
    return for_sbatch(f"sh {shlex.quote(str(script))}")


def report_each(report: Callable[..., None], submitted: Any, *args: Any, **options: Any) -> None:
    """Report on each job of a submission."""
    if not isinstance(submitted.job, Bundle):
        return report(submitted, *args, **options)
    aux = (submitted.aux or {}) | {IS_BUNDLED: len(submitted.job.nodes) > 1}
    for node in submitted.job.nodes:
        report(replace(submitted, job=node, aux=aux), *args, **options)


def _kind(rule: str, resources: Any) -> Hashable:
    """Describe what the jobs of a bundle have in common, such as the GPU and the partition."""
    shared = ((name, str(value)) for name, value in resources.items() if not name.startswith(SIZES))
    return rule, frozenset(shared)


def _pack[Item: Hashable](
    items: Iterable[Item], seconds: Mapping[Item, float | None], max_minutes: int | None = None
) -> list[list[Item]]:
    """Divide jobs among submissions that fit a time limit. One without `seconds` has its own.

    >>> _pack("abcd", {"a": 500, "b": None, "c": 300, "d": 300})
    [['b'], ['a', 'c'], ['d']]
    >>> _pack("abc", {"a": 100, "b": 100, "c": 150}, max_minutes=20)
    [['a', 'b'], ['c']]
    """
    fraction = min((max_minutes or MAX_BUNDLE_MINUTES) / MAX_BUNDLE_MINUTES, 1)
    alone: list[list[Item]] = []
    bundles: list[list[Item]] = []
    room = 0.0
    for item in items:
        if (needed := seconds[item]) is None:
            alone.append([item])
            continue
        if needed > room or len(bundles[-1]) == MAX_JOBS:
            bundles.append([])
            room = fraction * MAX_BUNDLE_SECONDS
        bundles[-1].append(item)
        room -= needed
    return alone + bundles


def _levels(jobs: Sequence[Job]) -> list[list[int]]:
    """Sort the indices of jobs by the longest chain of jobs that each waits for."""
    depth_of: dict[str, int] = {}  # by output
    levels: dict[int, list[int]] = defaultdict(list)
    for index, job in enumerate(jobs):
        depth = 1 + max((depth_of.get(path, 0) for path in job.inputs), default=0)
        depth_of |= dict.fromkeys(job.outputs, depth)
        levels[depth].append(index)
    return [levels[depth] for depth in sorted(levels)]
