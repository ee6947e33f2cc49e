"""Turn Snakemake's graph into jobs of the cache, and let the cache choose those that run."""

import os
from collections.abc import Callable
from pathlib import Path
from typing import Any

from snakemake.exceptions import WorkflowError
from snakemake.io import IOFile

from lrtl.files.formats import LaterFormatError
from lrtl.workflow.adapter.nodes import describe_nodes, hidden, is_cached, is_on_disk, is_part
from lrtl.workflow.cache.actions import Cache
from lrtl.workflow.cache.adoption import LastRun
from lrtl.workflow.cache.verdicts import Verdict, Verdicts
from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.joint.jobs import divide
from lrtl.workflow.joint.nodes import JointNodes
from lrtl.workflow.slurm.requests import SUBMITTED_WITH


class Choice:
    """The jobs of a call, and the verdicts on them."""

    def __init__(self, workflow: Any) -> None:
        self.workflow = workflow
        self.described: dict[Any, Job] = {}  # the nodes of lrtl's own rules
        # Those with local outputs. A part has its store's job, and a joint job its sequences'.
        self.cached: dict[Any, list[Job]] = {}
        self.joint = JointNodes(workflow)
        self.cache = Cache(Verdicts([]))
        self.forced_by_user: set[Any] = set()  # files; Snakemake adds those of interrupted jobs
        self.has_judged = False

    @property
    def dag(self) -> Any:
        """Snakemake's graph of jobs."""
        return self.workflow.dag

    async def update_needrun(self, update: Callable[..., Any], **options: Any) -> None:
        """Let the cache choose among lrtl's jobs, and Snakemake among the others."""
        dag, verdicts = self.dag, self._read_dag()
        if len(self.cached) == len(self.described):  # local dates need not be read in advance
            options.pop("create_inventory", None)
        others = [node for node in dag.jobs if node not in self.cached and not dag.finished(node)]
        wanted = {*map(str, dag.targetfiles)}
        wanted |= {str(f) for n in dag.targetjobs if n.rule in dag.targetrules for f in n.output}
        parts = filter(self._is_part, dag.targetjobs & self.cached.keys())
        wanted |= {job.name for node in parts for job in self.cached[node]}
        running = {node for node in others if node in dag.targetjobs and not is_on_disk(node)}
        while True:  # a user's job that runs needs its inputs, and changes its outputs
            try:
                self._plan(wanted, others, running)
            except LaterFormatError as error:
                raise WorkflowError(str(error)) from None
            self.joint.take_over(self.cache.planned)
            idle = {n for n in self.cached if not self._planned(n)} | self.joint.joined.keys()
            with hidden(dag, {node for node in idle if not dag.finished(node)}):
                await update(**options)
            found = {node for node in others if dag.needrun(node)}
            if found <= running:
                break
            running |= found
        verdicts.changing &= {str(file) for node in found for file in node.output}
        for node in filter(dag.needrun, self.joint.whole):
            self.joint.narrow(node, self._planned(node))
        self.has_judged = True

    def with_resources(self, node: Any) -> Job:
        """Describe a job with what it asks for, and with the work that is left."""
        job = self.described[node]._replace(resources=dict(node.resources.items()))
        if group := self.dag.get_job_group(node):
            job = job._replace(resources={**job.resources, SUBMITTED_WITH: group.jobid})
        return self.joint.for_plan(node, job)

    def paths_used(self) -> set[str]:
        """Collect the inputs and outputs of all jobs that the targets depend on."""
        declared = {str(file) for node in self.dag.jobs for file in (*node.input, *node.output)}
        return declared | self.cache.verdicts.producers.keys()

    def paths_written(self) -> set[str]:
        """Collect the outputs that this call computes or restores."""
        nodes = [*self.dag.needrun_jobs()]
        jobs = [*(job for node in nodes for job in self._planned(node)), *self.cache.restorable()]
        declared = {str(file) for node in nodes for file in node.output}
        return declared | {path for job in jobs for path in job.outputs}

    def _read_dag(self) -> Verdicts:
        """Set up the cache for Snakemake's jobs."""
        self.joint.widen()
        in_order = (node for level in self.dag.toposorted() for node in level)
        self.described = describe_nodes(self.workflow, in_order)
        # The job that finishes a store comes after its parts.
        last = {job.name: job for node, job in self.described.items() if is_cached(node, job)}
        divided = {name: divide(job) for name, job in last.items()}
        self.cached = {
            node: divided[job.name]
            for node, job in self.described.items()
            if job.outputs and job.name in divided
        }
        self.joint.find(self.described, self.cached)
        if not self.has_judged:
            self._unforce_interrupted()
        forced = [job.name for n, jobs in self.cached.items() if self._is_forced(n) for job in jobs]
        triggers = {trigger.name for trigger in self.workflow.rerun_triggers}
        jobs = (job for own in self.cached.values() for job in own)
        verdicts = Verdicts(jobs, forced, self._last_run, "PARAMS" not in triggers)
        self.cache = Cache(verdicts)
        return verdicts

    def _unforce_interrupted(self) -> None:
        """Let the cache judge what an interrupted job has left, if that is costly to compute.

        Such an output appears only when it is complete, and states what made it. So it is kept if
        its job finished and Snakemake did not live to record that. So are the finished sequences of
        a joint job. Other jobs run again.
        """
        for node in self.cached:
            job = self.described[node]
            if job.step.is_source or job.step.is_expensive or node in self.joint:
                self.dag.forcefiles -= {*node.output} - self.forced_by_user

    def _plan(self, wanted: set[str], others: list[Any], running: set[Any]) -> None:
        """Ask the cache for the jobs to run, and tell Snakemake their reasons."""
        dag, verdicts = self.dag, self.cache.verdicts
        changing = {str(file) for node in running for file in node.output} - verdicts.changing
        verdicts.changing |= changing
        verdicts.forget(changing)
        read = {
            path
            for node in others
            for path in map(str, node.input)
            if node in running or Path(path).exists() or verdicts.is_pending(path)
        }
        self.cache.needed(wanted | read)
        restored = {path for job in self.cache.restorable() for path in job.outputs}
        for node in filter(is_on_disk, others):
            dag.reason(node).updated_input_run.update(f for f in node.input if f in restored)
        for node in self.cached:
            if (planned := self._planned(node)) and not dag.finished(node):
                self._give_reason(node, verdicts.of(planned[0]))

    def _give_reason(self, node: Any, verdict: Verdict) -> None:
        reason = self.dag.reason(node)
        reason.missing_output.update(f for f in node.output if not os.path.exists(f))
        reason.updated_input_run.update(f for f in node.input if f in verdict.waits_for)
        if node in self.joint:
            if verdict.reasons or not reason:
                reason.params_changed = _Reasons(verdict.reasons or ["a sequence is unfinished"])
        elif is_on_disk(node) and not (verdict.waits_for or self._is_part(node)):
            reason.params_changed = _Reasons(verdict.reasons or ["an output is damaged"])

    def _planned(self, node: Any) -> list[Job]:
        return [job for job in self.cached.get(node, ()) if job.name in self.cache.planned]

    def _is_forced(self, node: Any) -> bool:
        dag = self.dag
        is_named = node.rule in dag.forcerules or not dag.forcefiles.isdisjoint(node.output)
        return is_named and not dag.finished(node)

    def _is_part(self, node: Any) -> bool:
        return is_part(self.described[node])

    def _last_run(self, job: Job) -> LastRun | None:
        output = IOFile(job.name, self.workflow.get_rule(job.rule))
        metadata = self.workflow.persistence.metadata(output)
        if metadata and (command := Command.from_shell(metadata.shellcmd)):
            return LastRun(command, metadata.input or [], metadata.input_checksums or {})
        return None


class _Reasons(tuple[str, ...]):
    """Takes the place of Snakemake's `ParamsChange`, which is printed as the reason of a job."""

    def __str__(self) -> str:
        return "; ".join(self)
