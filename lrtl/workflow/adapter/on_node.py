"""Run the jobs that a cluster's node was given, and record them there."""

import os
from collections.abc import Callable
from typing import Any

from lrtl.machine.cores import GPU_REQUIRED
from lrtl.workflow.adapter.internals import as_workflow_error, wrap, writes
from lrtl.workflow.adapter.nodes import hidden, is_cached, is_part, members
from lrtl.workflow.cache.actions import Cache
from lrtl.workflow.cache.records import record_path
from lrtl.workflow.cache.verdicts import Verdicts
from lrtl.workflow.jobs import Job
from lrtl.workflow.joint_jobs import divide, is_joint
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
        check_submitted(job for job in described.values() if job.outputs)
    if workflow.remote_exec and any(node.resources.get("gpu") for node in dag.targetjobs):
        os.environ[GPU_REQUIRED] = "1"
    if writes(workflow) and workflow.remote_exec and workflow.local_exec:
        _record(dag, described)


def _record(dag: Any, described: dict[Any, Job]) -> None:
    """Have a node record its jobs, so that they count even if Snakemake has been killed."""
    jobs = {
        node: divide(job)
        for node, job in described.items()
        if is_cached(node, job) and job.step.has_record and not is_part(job)
    }
    cache = Cache(Verdicts(job for own in jobs.values() for job in own))

    def unrecorded(node: Any) -> list[Job]:
        """Leave out the current sequences of a joint job."""
        if not is_joint(described[node]):
            return jobs[node]
        return [job for job in jobs[node] if not record_path(job.home).exists()]

    def register_running(register: Callable[[Any], None], batch: Any) -> None:
        for node in jobs.keys() & batch:
            for job in unrecorded(node):
                cache.hash_inputs(job)
        register(batch)

    async def finish(finish: Callable[..., Any], done: Any, **options: Any) -> bool:
        for job in unrecorded(done) if done in jobs else ():
            cache.record_on_node(job)
        for node in members(dag, [done]):
            mark_finished(node)
        return await finish(done, **options)

    wrap(dag, "register_running", register_running)
    wrap(dag, "finish", finish)
