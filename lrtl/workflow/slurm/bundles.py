"""Submit short jobs that are ready at the same time as one Slurm job.

Snakemake's groups are fixed in the plan. A group waits for the inputs of all its jobs, a failure
deletes the outputs of all, and checking the groups takes quadratic time. A bundle is formed only at
submission. Its script runs each job's own command, and each job succeeds or fails by itself.
"""

import math
import os
import shlex
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from lrtl.workflow.jobs import Job
from lrtl.workflow.planning.costs import START_MINUTES, TIME_MARGIN, estimate_job
from lrtl.workflow.quoting import for_sbatch
from lrtl.workflow.slurm.submission import mark_of

MAX_JOB_SECONDS = 120  # the estimate of a short job
START_SECONDS = 15  # of Snakemake on the node, for each job
MAX_BUNDLE_SECONDS = 15 * 60  # the estimate of a bundle, whose time limit is then an hour
MAX_JOBS = 32  # a power of two, so that their fractions of a place in the queue add up exactly
SIZES = ("runtime", "mem", "disk", "tmpdir")  # resources in which the jobs of a bundle may differ
IS_BUNDLED = "is_bundled"  # a key in the `aux` of a submitted job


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
    seconds = {index: short_seconds(job) for index, job in enumerate(jobs)}
    for level in _levels(jobs):
        # Jobs that wait for the same submissions are ready at the same time.
        ready: dict[Hashable, list[int]] = defaultdict(list)
        for index in level:
            job = jobs[index]
            awaited = frozenset(map(submission_of.get, job.inputs))
            ready[_kind(job.rule, job.resources), awaited].append(index)
        for together in ready.values():
            for members in _pack(together, seconds):
                outputs = (path for index in members for path in jobs[index].outputs)
                submission_of |= dict.fromkeys(outputs, len(submissions))
                submissions.append(members)
    on_gpu = sum(jobs[members[0]].uses_gpu for members in submissions)
    return f"Submissions on Slurm: about {len(submissions)}, of which {on_gpu} ask for a GPU."


class Bundle:
    """Stands for several of Snakemake's jobs while the executor submits them."""

    def __init__(self, nodes: list[Any], seconds: float) -> None:
        self.nodes = nodes
        self.largest = max(nodes, key=lambda node: node.resources.get("mem_mb") or 0)
        own_limits = (node.resources.get("runtime") or 0 for node in nodes)
        runtime = max(START_MINUTES + math.ceil(TIME_MARGIN * seconds / 60), *own_limits)
        resources = self.largest.resources
        self.resources = type(resources)(fromdict=dict(resources.items()) | {"runtime": runtime})

    def __getattr__(self, name: str) -> Any:
        return getattr(self.largest, name)

    def log_info(self) -> None:
        """Announce each job."""
        for node in self.nodes:
            node.log_info()


class Bundler:
    """Bundles the short jobs of a call."""

    def __init__(self) -> None:
        self.seconds: dict[Any, float | None] = {}  # by Snakemake's job; see `short_seconds`

    def plan(self, jobs: Mapping[Any, Job]) -> None:
        """Note the short jobs. Each takes only a fraction of one of the places of `--jobs`."""
        for node, job in jobs.items():
            if node not in self.seconds and not (node.is_local or node.group):
                self.seconds[node] = short_seconds(job)
                if self.seconds[node]:
                    node.scheduler_resources["_nodes"] = 1 / MAX_JOBS

    def attach(self, executor: Any) -> None:
        """Have a Slurm executor submit bundles, and report on their jobs."""
        executor.run_jobs = partial(self._run_jobs, executor.run_jobs)
        executor.format_job_exec = partial(_format_command, executor.format_job_exec)
        executor.report_job_submission = partial(_report_each, executor.report_job_submission)
        executor.report_job_error = partial(_report_each, executor.report_job_error)

    def _run_jobs(self, submit: Callable[[list[Any]], None], nodes: list[Any]) -> None:
        """Submit the jobs that are ready. A job that has failed before is submitted alone."""
        submissions, alike = [], defaultdict(list)
        for node in nodes:
            if self.seconds.get(node) and node.attempt == 1:
                alike[_kind(node.rule.name, node.resources)].append(node)
            else:
                submissions.append(node)
        for together in alike.values():
            for members in _pack(sorted(together, key=lambda node: node.jobid), self.seconds):
                seconds = sum(self.seconds[node] or 0 for node in members)
                submissions.append(Bundle(members, seconds) if len(members) > 1 else members[0])
        submit(submissions)


def _format_command(command_of: Callable[[Any], str], job: Any) -> str:
    """Write a bundle's script. After a requeue, it skips the jobs that have finished."""
    if not isinstance(job, Bundle):
        return command_of(job)
    lines = ["status=0"]
    for node in job.nodes:
        mark = shlex.quote(str(mark_of(node)))
        lines.append(f"test -e {mark} || ( {command_of(node)} ) || status=1")
    lines.append("exit $status\n")
    script: Path = mark_of(job.nodes[0]).with_suffix(".sh")
    script.write_bytes(os.fsencode("\n".join(lines)))
    return for_sbatch(f"sh {shlex.quote(str(script))}")


def _report_each(report: Callable[..., None], submitted: Any, *args: Any, **options: Any) -> None:
    if not isinstance(submitted.job, Bundle):
        return report(submitted, *args, **options)
    aux = (submitted.aux or {}) | {IS_BUNDLED: True}
    for node in submitted.job.nodes:
        report(replace(submitted, job=node, aux=aux), *args, **options)


def _kind(rule: str, resources: Any) -> Hashable:
    """Describe what the jobs of a bundle have in common, such as the GPU and the partition."""
    shared = ((name, str(value)) for name, value in resources.items() if not name.startswith(SIZES))
    return rule, frozenset(shared)


def _pack[Item: Hashable](
    items: Iterable[Item], seconds: Mapping[Item, float | None]
) -> list[list[Item]]:
    """Divide jobs among submissions. One without `seconds` has its own.

    >>> _pack("abcd", {"a": 500, "b": None, "c": 300, "d": 300})
    [['b'], ['a', 'c'], ['d']]
    """
    alone: list[list[Item]] = []
    bundles: list[list[Item]] = []
    room = 0.0
    for item in items:
        if (needed := seconds[item]) is None:
            alone.append([item])
            continue
        if needed > room or len(bundles[-1]) == MAX_JOBS:
            bundles.append([])
            room = MAX_BUNDLE_SECONDS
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
