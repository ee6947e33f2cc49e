"""Put the wrappers of `lrtl.workflow.slurm` around Snakemake's executor."""

import logging
import os
from collections.abc import Callable
from functools import cached_property, partial
from pathlib import Path
from typing import Any

from lrtl.workflow.adapter.internals import (
    INSTALL_TESTED_PLUGIN,
    as_workflow_error,
    require,
    wrap,
    writes,
)
from lrtl.workflow.planning.costs import time_limit
from lrtl.workflow.slurm import requests
from lrtl.workflow.slurm.job_states import Watch
from lrtl.workflow.slurm.queued import note_call
from lrtl.workflow.slurm.site_limits import GpuPartitions, Partitions, Refusals

SCHEDULER_INTERNALS = ("running", "_executor")
EXECUTOR_INTERNALS = (
    *("run_uuid", "run_job", "run_jobs", "format_job_exec", "check_active_jobs"),
    *("report_job_submission", "report_job_error", "next_seconds_between_status_checks"),
    "workflow.executor_settings.partition_config",
)
PARTITION_FILE = "SNAKEMAKE_SLURM_PARTITIONS"  # a variable that has the plugin choose partitions

logger = logging.getLogger(__name__)


class SlurmCall:
    """Submits the jobs of a call to Slurm as the site asks, and watches them."""

    def __init__(self, workflow: Any) -> None:
        self.workflow = workflow
        self.is_following = False
        self.shortened_rules: set[str] = set()

    def follow(self) -> None:
        """Submit as the site asks. Watch the jobs too, unless they are to outlive this call."""
        workflow = self.workflow
        if self.is_following or not writes(workflow) or workflow.executor_plugin.name != "slurm":
            return
        self.is_following = True
        scheduler = workflow.scheduler
        require(scheduler, SCHEDULER_INTERNALS)
        executor = scheduler._executor
        require(executor, EXECUTOR_INTERNALS, INSTALL_TESTED_PLUGIN)
        wrap(executor, "run_jobs", self._run_as_site_asks)
        wrap(executor, "format_job_exec", requests.format_command)
        wrap(executor, "report_job_submission", requests.report_job)
        wrap(executor, "report_job_error", requests.report_job)
        if workflow.remote_execution_settings.immediate_submit:
            return
        note_call(executor.run_uuid, scheduler.running)
        watch, refusals = Watch(executor), Refusals(executor.run_job)
        executor.check_active_jobs = partial(refusals.check_active_jobs, watch.check_active_jobs)
        wrap(executor, "report_job_error", refusals.report_job_error)
        wrap(executor, "run_jobs", watch.run_jobs)

    @cached_property
    def _partitions(self) -> Partitions:
        return Partitions(is_chosen_by_plugin=self._gpu_partitions is not None)

    @cached_property
    def _gpu_partitions(self) -> GpuPartitions | None:
        file = self.workflow.executor_settings.partition_config or os.getenv(PARTITION_FILE)
        return GpuPartitions(Path(file)) if file else None

    def _run_as_site_asks(self, submit: Callable[[list[Any]], None], jobs: list[Any]) -> None:
        with as_workflow_error():
            submissions = [*map(self._as_site_asks, jobs)]
        submit(submissions)

    def _as_site_asks(self, job: Any) -> Any:
        """Give a job the site's partition and GPU request, and lrtl's own their memory and time."""
        stated = dict(job.resources.items())
        resources = requests.with_gpu_request(stated)
        if self._partitions.of_user and not resources.get("slurm_partition"):
            resources["slurm_partition"] = self._partitions.of_user
        nodes = job.jobs if job.is_group() else [job]
        is_own = all(node in self.workflow.lrtl_adapter.described for node in nodes)
        if is_own:
            resources = requests.with_enough_memory(resources, job.threads)
        if stated.get("gpu") and self._gpu_partitions and not resources.get("slurm_partition"):
            card = requests.card_of(stated)
            resources["slurm_partition"] = self._gpu_partitions.choose(job, resources | card)
        if is_own and all(_is_estimated(node.rule.resources.get("runtime")) for node in nodes):
            resources = self._within_partition(job, resources)
        return job if resources == stated else requests.Request(job, resources)

    def _within_partition(self, job: Any, resources: dict[str, Any]) -> dict[str, Any]:
        """Cut an estimated time limit to that of the job's partition."""
        minutes = resources.get("runtime")
        limit = self._partitions.max_minutes(requests.Request(job, resources))
        if not (limit and minutes and minutes > limit):
            return resources
        rule = " and ".join(sorted(job.rules))
        if rule not in self.shortened_rules:
            self.shortened_rules.add(rule)
            logger.warning(
                f"Jobs of {rule} ask for the {limit} minutes that their partition allows, in place "
                f"of {minutes}. If that is too short, set their partition or runtime in "
                "slurm/config.yaml."
            )
        return resources | {"runtime": limit}


def _is_estimated(runtime: Any) -> bool:
    """Tell whether a rule's resource is lrtl's own time limit, and not one of the user."""
    require(runtime, ["_evaluator"])
    return getattr(runtime._evaluator, "__module__", None) == time_limit.__module__


def has_users_limits(workflow: Any, rule_name: str) -> bool:
    """Tell whether the user has specified any resources for a rule, or limits for all jobs."""
    if workflow.resource_settings.overwrite_resources.get(rule_name):
        return True
    limits = map(workflow.global_resources.get, ("runtime", "mem_mb"))
    return any(limit is not None and limit.value is not None for limit in limits)
