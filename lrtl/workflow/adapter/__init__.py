"""Make Snakemake follow the cache. Only this package and `quoting` replace its internals.

`choice` and `graph` wrap its graph of jobs, `on_node` does so on a cluster's node, and `cluster`
wraps its executor for Slurm. A `node` is one of Snakemake's jobs, and a `job` is one of
lrtl's.

The run stops if an internal is missing, or if Snakemake bypasses a wrapper. It stops before a job
deletes an output that was not kept.
"""

from collections.abc import Callable
from typing import Any

from snakemake.logging import logger as snakemake_logger

from lrtl.datasets.registry import is_benchmark
from lrtl.workflow import quoting
from lrtl.workflow.adapter.cluster import has_users_limits
from lrtl.workflow.adapter.graph import Adapter, say_closing
from lrtl.workflow.adapter.internals import check_version, require, unsupported, wrap, writes
from lrtl.workflow.cache.imported_motion import warn_of_imports
from lrtl.workflow.invocation import Call
from lrtl.workflow.jobs import Job

WORKFLOW_INTERNALS = (
    *("_build_dag", "dag_settings", "execution_settings", "is_main_process"),
    *("scheduling_settings", "remote_execution_settings", "deployment_settings"),
    *("resource_settings.max_threads", "global_resources"),
    *("config_settings.configfiles", "config_settings.config_args"),
)


def attach(workflow: Any, config: dict[str, Any]) -> None:
    """Put an adapter between a workflow and its DAG, unless there is one.

    Args:
        workflow: Snakemake's workflow.
        config: the checked config, which a cluster's jobs receive.

    Raises:
        WorkflowError: this Snakemake is of another major version, or lacks an internal.
    """
    if "lrtl_adapter" in vars(workflow):
        return
    require(workflow, WORKFLOW_INTERNALS)
    check_version(warns=workflow.is_main_process)
    workflow.lrtl_adapter = adapter = Adapter(workflow, config)
    quoting.install()
    wrap(workflow, "_build_dag", adapter.build_dag)


def on_start(workflow: Any) -> None:
    """Check that the cache has chosen the jobs. The workflow's `onstart` calls this."""
    if workflow.is_main_process and not workflow.lrtl_adapter.has_begun:
        raise unsupported("has bypassed lrtl's choice of jobs")
    if workflow.is_main_process:
        snakemake_logger.addFilter(workflow.lrtl_adapter.check_announced)
        workflow.lrtl_adapter.slurm.follow()


def on_success(workflow: Any) -> None:
    """Check that every job was recorded. The workflow's `onsuccess` calls this."""
    submits_only = workflow.remote_execution_settings.immediate_submit
    if workflow.lrtl_adapter.running and not submits_only:
        raise unsupported("has finished jobs without lrtl recording them")
    warn_of_imports(jobs_of(workflow))
    if not submits_only:
        workflow.lrtl_adapter.end()
        say_closing(workflow.dag)


def on_error(workflow: Any) -> None:
    """Tidy up after a failure, unless jobs may be left on a cluster. `onerror` calls this."""
    if workflow.is_main_process and not workflow.non_local_exec:
        workflow.lrtl_adapter.end()


def count_local_jobs(workflow: Any) -> int:
    """Count lrtl's planned jobs, unless they run on a cluster or in deployed software."""
    adapter = workflow.lrtl_adapter
    is_local = workflow.is_main_process and writes(workflow) and not workflow.non_local_exec
    if not is_local or workflow.deployment_settings.deployment_method:
        return 0
    return sum(map(workflow.dag.needrun, adapter.described))


def planned_jobs(workflow: Any) -> list[Job]:
    """List lrtl's jobs that a call has yet to run, with their resources."""
    described = workflow.lrtl_adapter.described
    nodes = (node for node in workflow.dag.needrun_jobs() if node in described)
    return [*map(workflow.lrtl_adapter.with_resources, nodes)]


def group_of(workflow: Any, rule: str) -> Callable[[Any], str | None]:
    """Build a rule's `group` for benchmarks. A group adds up resources, so limits turn it off."""

    def of(wildcards: Any) -> str | None:
        on_cluster = workflow.resource_settings.nodes or not workflow.is_main_process
        is_grouped = on_cluster and is_benchmark(wildcards.dataset)
        return rule if is_grouped and not has_users_limits(workflow, rule) else None

    return of


def call_of(workflow: Any) -> Call:
    """Say how Snakemake was called. That is known once it builds its graph of jobs."""
    return workflow.lrtl_adapter.call()


def jobs_of(workflow: Any) -> list[Job]:
    """List the jobs that a call's targets depend on, whether or not they had to run."""
    return [*workflow.lrtl_adapter.cache.verdicts.jobs.values()]
