"""Run the jobs that a cluster's node was given, and record them there."""

import os
from collections.abc import Callable
from typing import Any

from lrtl.machine.cores import GPU_REQUIRED
from lrtl.workflow.adapter.internals import as_workflow_error, wrap, writes
from lrtl.workflow.adapter.nodes import hidden, is_cached, is_part, members
from lrtl.workflow.cache.actions import Cache
from lrtl.workflow.cache.verdicts import Verdicts
from lrtl.workflow.jobs import Job
from lrtl.workflow.joint.jobs import divide
from lrtl.workflow.joint.nodes import unrecorded
from lrtl.workflow.slurm.submission import check_submitted, mark_finished


def build_given(dag: Any, build: Callable[[], None]) -> None:
    """Plan only the given jobs. Snakemake would judge others of their rules by dates."""

    async def update_given(update: Callable[..., Any], **options: Any) -> None:
        with hidden(dag, {*dag.jobs} - dag.targetjobs - dag._finished):
            await update(**options)

    wrap(dag, "update_needrun", update_given)
    build()


def prepare(workflow: Any, described: dict[Any, Job]) -> None:
    """Check that the jobs are the submitted ones, and require any GPU that they asked for."""
    dag = workflow.dag
    with as_workflow_error():
        check_submitted(one for job in described.values() if job.outputs for one in divide(job))
    if workflow.remote_exec and any(node.resources.get("gpu") for node in dag.targetjobs):
        os.environ[GPU_REQUIRED] = "1"
    if writes(workflow) and workflow.remote_exec and workflow.local_exec:
        _record(dag, described)


def _record(dag: Any, described: dict[Any, Job]) -> None:
    """Have a node record its jobs, so that they count even if Snakemake has been killed."""
    jobs = {
        node: job
        for node, job in described.items()
        if is_cached(node, job) and job.step.has_record and not is_part(job)
    }
    cache = Cache(Verdicts(job for own in jobs.values() for job in divide(own)))

    def register_running(register: Callable[[Any], None], batch: Any) -> None:
        for node in jobs.keys() & batch:
            for job in unrecorded(jobs[node]):
                cache.hash_inputs(job)
        register(batch)

    async def finish(finish: Callable[..., Any], done: Any, **options: Any) -> bool:
        for job in unrecorded(jobs[done]) if done in jobs else ():
            cache.record_on_node(job)
        for node in members(dag, [done]):
            mark_finished(node)
        return await finish(done, **options)

    wrap(dag, "register_running", register_running)
    wrap(dag, "finish", finish)
