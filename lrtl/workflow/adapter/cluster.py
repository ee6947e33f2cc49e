"""Put the wrappers of `lrtl.workflow.slurm` around Snakemake's scheduler and its executor."""

import os
from collections.abc import Callable
from functools import partial
from typing import Any

from lrtl.workflow.adapter.internals import (
    INSTALL_TESTED_PLUGIN,
    as_workflow_error,
    require,
    unsupported,
    wrap,
    writes,
)
from lrtl.workflow.jobs import Job
from lrtl.workflow.planning.costs import time_limit
from lrtl.workflow.planning.lengths import with_lengths
from lrtl.workflow.slurm import bundles
from lrtl.workflow.slurm.job_states import Watch
from lrtl.workflow.slurm.queued import note_call
from lrtl.workflow.slurm.requests import with_enough_memory, with_gpu_request
from lrtl.workflow.slurm.site_limits import Partitions, Refusals
from lrtl.workflow.slurm.submission import SUBMISSION

SELECTORS = ("_job_selector", "job_selector_greedy")  # the second takes over if the first fails
SCHEDULER_INTERNALS = (*SELECTORS, "running", "resources", "_executor")
EXECUTOR_INTERNALS = (
    *("run_uuid", "run_job", "run_jobs", "format_job_exec", "check_active_jobs"),
    *("report_job_submission", "report_job_error", "next_seconds_between_status_checks"),
)
PLACES = "_nodes"  # the resource that `--jobs` limits, of which every job takes one
PARTITION_FILE = "SNAKEMAKE_SLURM_PARTITIONS"  # a variable that has the plugin choose partitions


class SlurmCall:
    """Watches the jobs that a call submits to Slurm, and bundles the short ones."""

    def __init__(self, workflow: Any) -> None:
        self.workflow = workflow
        self.short_seconds: dict[Any, float | None] = {}  # of the nodes that may be bundled
        self.is_following = False

    @property
    def submits(self) -> bool:
        """Whether this call submits its jobs to Slurm."""
        return writes(self.workflow) and self.workflow.executor_plugin.name == "slurm"

    @property
    def is_followed(self) -> bool:
        """Whether it also waits for them."""
        return self.submits and not self.workflow.remote_execution_settings.immediate_submit

    @property
    def bundles(self) -> bool:
        """Whether short jobs share submissions. They need a shared folder, and no job arrays."""
        is_possible = self.is_followed and SUBMISSION in os.environ
        return is_possible and not self.workflow.executor_settings.array_jobs

    def note_lengths(self, nodes: list[Any], jobs: list[Job]) -> None:
        """Estimate which of the planned jobs are short enough to share a submission."""
        if not self.bundles:
            return
        for node, job in zip(nodes, with_lengths(jobs), strict=True):
            if not (node.is_local or node.group):
                self.short_seconds.setdefault(node, bundles.short_seconds(job))

    def follow(self) -> None:
        """Submit as the site asks. Watch the jobs too, unless they are to outlive this call."""
        if self.is_following or not self.submits:
            return
        self.is_following = True
        scheduler = self.workflow.scheduler
        require(scheduler, SCHEDULER_INTERNALS)
        executor = scheduler._executor
        require(executor, EXECUTOR_INTERNALS, INSTALL_TESTED_PLUGIN)
        wrap(executor, "run_jobs", self._run_as_site_asks)
        wrap(executor, "format_job_exec", bundles.format_command)
        wrap(executor, "report_job_submission", bundles.report_each)
        wrap(executor, "report_job_error", bundles.report_each)
        if not self.is_followed:
            return
        note_call(executor.run_uuid, scheduler.running)
        if self.bundles:
            self._bundle_jobs(scheduler, executor)
        watch, refusals = Watch(executor), Refusals(executor.run_job)
        executor.check_active_jobs = partial(refusals.check_active_jobs, watch.check_active_jobs)
        wrap(executor, "report_job_error", refusals.report_job_error)
        wrap(executor, "run_jobs", watch.run_jobs)

    def _run_as_site_asks(self, submit: Callable[[list[Any]], None], jobs: list[Any]) -> None:
        with as_workflow_error():
            submissions = [*map(self._as_site_asks, jobs)]
        submit(submissions)

    def _as_site_asks(self, job: Any) -> Any:
        """Give a job or bundle the site's request for a GPU, and lrtl's own jobs their memory."""
        bundle = job if isinstance(job, bundles.Bundle) else bundles.Bundle([job])
        stated = dict(job.resources.items())
        resources = with_gpu_request(stated)
        if bundle.largest in self.workflow.lrtl_adapter.described:
            resources = with_enough_memory(resources, job.threads)
        if resources == stated:
            return job
        bundle.ask_for(resources)
        return bundle

    def _bundle_jobs(self, scheduler: Any, executor: Any) -> None:
        """Have short jobs share submissions, and `--jobs` count those."""
        workflow = self.workflow
        require(workflow, ["executor_settings.partition_config"], INSTALL_TESTED_PLUGIN)
        if PLACES not in scheduler.resources:
            raise unsupported(f"lacks the resource {PLACES}")
        partition_file = workflow.executor_settings.partition_config or os.getenv(PARTITION_FILE)
        bundler = bundles.Bundler(
            self.short_seconds,
            places=workflow.resource_settings.nodes,
            running=scheduler.running,
            user_minutes=partial(user_minutes, workflow),
            partitions=Partitions(is_chosen_by_plugin=bool(partition_file)),
        )

        def select_jobs(
            select: Callable[..., Any], ready: Any, remaining: Any, resources: Any, sizes: Any
        ) -> Any:
            """Let Snakemake keep all limits but that of `--jobs`, which the bundler keeps."""
            if not bundler.free_places:
                return []
            selected = select(ready, remaining, resources | {PLACES: len(ready)}, sizes)
            return selected and bundler.admit(selected)

        for name in SELECTORS:
            wrap(scheduler, name, select_jobs)
        wrap(executor, "run_jobs", bundler.run_jobs)


def user_minutes(workflow: Any, node: Any) -> int | None:
    """Give the time limit that the user has specified for a job's rule, or for all jobs."""
    runtime = node.rule.resources.get("runtime")
    if runtime is None or _is_estimated(runtime):
        for_all = workflow.global_resources.get("runtime")
        minutes = None if for_all is None else for_all.value
    else:
        minutes = node.resources.get("runtime")
    return minutes if isinstance(minutes, int) else None  # it may depend on missing inputs


def _is_estimated(runtime: Any) -> bool:
    """Tell whether a rule's resource is lrtl's own time limit, and not one of the user."""
    require(runtime, ["_evaluator"])
    return getattr(runtime._evaluator, "__module__", None) == time_limit.__module__
