"""Let the cache choose, keep and record the jobs of Snakemake's graph.

No public mechanism can do so. `ancient()` misses changed data, `update()` copies every output
and queues an empty job for it, and the rerun triggers apply to all rules alike. So this module
turns Snakemake's jobs into data, and wraps these methods of its DAG:

- `update_needrun` chooses the jobs to run, also after an interruption. Snakemake decides only on
  the rules of users.
- `postprocess` is the first step under the folder's lock. Kept outputs are restored there.
- `register_running` and `finish` come before and after each job, also on a cluster's nodes.
- `clean` is `--delete-all-output`.
- `check_output_mtime` fails a job that has an input dated in the future.
"""

import logging
import math
import os
import re
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path
from typing import Any

from snakemake.exceptions import ApiError, InputFunctionException, WorkflowError
from snakemake.logging import logger as snakemake_logger

from lrtl.datasets.folder_rules import LayoutError
from lrtl.files.formats import LaterFormatError
from lrtl.settings.overridden import Keys, describe_overridden
from lrtl.settings.types import TargetError
from lrtl.workflow import quoting, shortcuts
from lrtl.workflow.adapter import on_node
from lrtl.workflow.adapter.cluster import SlurmCall, user_minutes
from lrtl.workflow.adapter.internals import as_workflow_error, require, unsupported, wrap, writes
from lrtl.workflow.adapter.nodes import (
    describe_nodes,
    hidden,
    is_cached,
    is_on_disk,
    is_part,
    members,
)
from lrtl.workflow.cache.actions import Cache, remove_records
from lrtl.workflow.cache.adoption import LastRun
from lrtl.workflow.cache.edited_rules import expensive_among, refuse_deleting
from lrtl.workflow.cache.imported_motion import refuse_refuted, warn_before_training
from lrtl.workflow.cache.replacing import keep_copy
from lrtl.workflow.cache.verdicts import Verdicts
from lrtl.workflow.call import POSTPONED, before_jobs, settings_used
from lrtl.workflow.invocation import Call
from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.local_gpus import gpu_jobs
from lrtl.workflow.planning.notices import print_new_tables
from lrtl.workflow.rules import own_rules
from lrtl.workflow.slurm import bundles
from lrtl.workflow.slurm.queued import cancel_left_jobs
from lrtl.workflow.slurm.submission import Submission

WRAPPED = ("update_needrun", "postprocess", "register_running", "finish", "clean")
DAG_INTERNALS = (
    *WRAPPED,
    *("check_output_mtime", "toposorted", "update_jobids", "reason", "needrun", "finished"),
    *("_dependencies", "depending", "_finished", "_needrun", "_ready_jobs", "_running", "_reason"),
    *("_len", "forcerules", "forcefiles", "targetrules", "targetfiles"),
    *("workflow.persistence.metadata", "workflow.persistence.cleanup"),
    "workflow.dag_settings.force_incomplete",
)

logger = logging.getLogger(__name__)


class Adapter:
    """The wrappers. Each takes the method that it wraps as its first argument."""

    def __init__(self, workflow: Any, config: dict[str, Any]) -> None:
        self.workflow, self.submission = workflow, Submission(workflow, config)
        self.described: dict[Any, Job] = {}  # the nodes of lrtl's own rules
        self.cached: dict[Any, Job] = {}  # those with local outputs; a part has its store's job
        self.cache = Cache(Verdicts([]))
        self.slurm = SlurmCall(workflow)
        self.running: set[Any] = set()
        self.forced_by_user: set[Any] = set()  # files; Snakemake adds those of interrupted jobs
        self.stated: dict[Keys, Any] = {}  # the user's own settings
        self.written: dict[Keys, Any] = {}  # those, without any presets that they stand for
        self.has_judged = self.has_begun = self.is_draining = False

    @property
    def dag(self) -> Any:
        """Snakemake's graph of jobs."""
        return self.workflow.dag

    def prepare_dag(self, prepare: Callable[..., None], *arguments: Any, **options: Any) -> None:
        """Resume interrupted jobs, and decode a job's wildcards."""
        settings = self.workflow.dag_settings
        settings.force_incomplete = True  # as by --rerun-incomplete; see `_unforce_interrupted`
        if not self.workflow.is_main_process:
            settings.target_jobs = quoting.decode_targets(settings.target_jobs)
        prepare(*arguments, **options)

    def build_dag(self, build: Callable[[], None]) -> None:
        """Wrap the DAG, and build it."""
        dag = self.dag
        require(dag, DAG_INTERNALS)
        wrap(dag, "check_output_mtime", self.check_output_mtime)
        if not self.workflow.is_main_process:
            on_node.build_given(dag, build)
            self.described = describe_nodes(self.workflow, dag.targetjobs)
            return on_node.prepare(self.workflow, self.described)
        for name in WRAPPED:
            wrap(dag, name, getattr(self, name))
        self.forced_by_user = set(dag.forcefiles)
        if writes(self.workflow):
            with as_workflow_error():
                cancel_left_jobs()  # they would change the outputs that are judged next
        try:
            with shortcuts.building(dag, own_rules(self.workflow.rules)):
                build()
        except InputFunctionException as error:  # a user's mistake needs no traceback
            names = f"{LayoutError.__name__}|{TargetError.__name__}"
            if said := re.search(rf"(?s)(?:{names}): (.*)\nWildcards:", str(error)):
                raise WorkflowError(said[1]) from None
            raise
        if not self.has_judged:
            raise unsupported("has bypassed lrtl's choice of jobs")

    async def check_output_mtime(self, check: Callable[..., Any], node: Any, outputs: Any) -> None:
        """Compare dates only for the rules of users. Dates decide nothing for those of lrtl."""
        if node not in self.described:
            await check(node, outputs)

    async def update_needrun(self, update: Callable[..., Any], **options: Any) -> None:
        """Let the cache choose among lrtl's jobs, and Snakemake among the others."""
        dag, verdicts = self.dag, self._read_dag()
        if len(self.cached) == len(self.described):  # local dates need not be read in advance
            options.pop("create_inventory", None)
        others = [node for node in dag.jobs if node not in self.cached and not dag.finished(node)]
        wanted = {*map(str, dag.targetfiles)}
        wanted |= {str(f) for n in dag.targetjobs if n.rule in dag.targetrules for f in n.output}
        parts = filter(self._is_part, dag.targetjobs & self.cached.keys())
        wanted |= {self.cached[node].name for node in parts}
        running = {node for node in others if node in dag.targetjobs and not is_on_disk(node)}
        while True:  # a user's job that runs needs its inputs, and changes its outputs
            try:
                planned = self._plan(wanted, others, running)
            except LaterFormatError as error:
                raise WorkflowError(str(error)) from None
            idle = {n for n, job in self.cached.items() if job.name not in planned}
            with hidden(dag, {node for node in idle if not dag.finished(node)}):
                await update(**options)
            found = {node for node in others if dag.needrun(node)}
            if found <= running:
                break
            running |= found
        verdicts.changing &= {str(file) for node in found for file in node.output}
        self.has_judged = True

    async def postprocess(self, process: Callable[..., Any], *args: Any, **options: Any) -> None:
        """Check the machine, give notice, and restore kept outputs."""
        workflow, dag = self.workflow, self.dag
        await process(*args, **options)
        with as_workflow_error(ApiError):
            for node in () if workflow.touch else dag.needrun_jobs():
                if (homes := self._unguarded(node)) and not self._is_forced(node):
                    refuse_deleting(node.rule.name, homes)
        if workflow.executor_plugin is not None and not workflow.touch:
            nodes = [n for n in self.described if dag.needrun(n) and not dag.finished(n)]
            jobs = [*map(self.with_resources, nodes)]
            planned = {self.cached[n].name: self.cached[n] for n in nodes if n in self.cached}
            with as_workflow_error(ApiError):  # which is printed without a traceback
                uses = settings_used(workflow.config, self.described.values(), jobs)
                is_due = self.stated and not self.has_begun
                overridden = describe_overridden(self.stated, uses) if is_due else []
                before_jobs(self.call(), jobs, self.cache, [*planned.values()], overridden)
                if writes(self.workflow) and workflow.non_local_exec:
                    quoting.check_executor(workflow)
                    self.submission.share(self.described[node] for node in self.cached)
                self.slurm.note_lengths(nodes, jobs)
        if writes(self.workflow):
            self._forget_replaced(self.cached)
            self.cache.settle()
            with as_workflow_error():
                verdicts = self.cache.verdicts
                refuse_refuted(job for job in verdicts.jobs.values() if verdicts.of(job).record)
            if not self.has_begun and not any(map(dag.needrun, dag.jobs)):  # no `onsuccess` follows
                say_closing(dag)
                print_new_tables(math.inf, self.workflow.dag_settings.targets)
        self.has_begun = True

    def register_running(self, register: Callable[[Any], None], batch: Any) -> None:
        """Keep the outputs that Snakemake is about to delete."""
        if not self.has_begun:
            raise unsupported("has bypassed lrtl's choice of jobs")
        self.slurm.follow()  # `--no-hooks` leaves out `on_start`
        for node in members(self.dag, batch) if writes(self.workflow) else ():
            self.running.add(node)
            for home in self._unguarded(node):
                keep_copy(home)
            if node in self.cached:
                self.cache.start(self.cached[node])
                warn_before_training(self.cached[node], self.cache.verdicts.producers)
        register(batch)

    def check_announced(self, record: logging.LogRecord) -> bool:
        """Stop if Snakemake logs the start of its first jobs without having registered them."""
        if getattr(record, "event", None) == "job_started":
            snakemake_logger.removeFilter(self.check_announced)
            if writes(self.workflow) and not self.running:
                raise unsupported("would start a job without lrtl keeping what it replaces")
        return True

    async def finish(self, finish: Callable[..., Any], done: Any, **options: Any) -> bool:
        """Record a job, skip the jobs that it has spared, and plan again after a surprise."""
        if not writes(self.workflow) or self.workflow.remote_execution_settings.immediate_submit:
            return await finish(done, **options)
        dag, cache, outdated = self.dag, self.cache, []
        for node in members(self.dag, [done]):
            if node not in self.running:
                raise unsupported("has started a job without lrtl keeping what it replaces")
            self.running.remove(node)
            if node not in self.cached:
                paths = [*map(str, node.output)]
                cache.verdicts.changing -= {*paths}
                outdated += cache.outdated_among(cache.verdicts.forget(paths))
            elif not self._is_part(node):
                outdated += cache.finish(self.cached[node])
        before = set(dag._ready_jobs)
        await finish(done, **options)
        if outdated and not self.is_draining:
            logger.warning(f"{outdated[0].home} has become out of date. The plan is made again.")
            self.is_draining = True
        if self.is_draining:
            await self._plan_again()
            return True
        while fresh := dag._ready_jobs - before:
            before |= fresh
            for ready in fresh:
                await self._skip_if_spared(ready, finish)
        return True

    async def clean(self, clean: Callable[..., Any], **options: Any) -> None:
        """Delete records with their outputs."""
        await clean(**options)
        for job in () if options.get("dryrun") else self.cached.values():
            remove_records(job)

    def with_resources(self, node: Any) -> Job:
        """Describe a job with what it asks for."""
        resources = dict(node.resources.items())
        if minutes := user_minutes(self.workflow, node):
            resources[bundles.USER_MINUTES] = minutes
        return self.described[node]._replace(resources=resources)

    def call(self) -> Call:
        """Say how Snakemake was called."""
        workflow = self.workflow
        # A dry run does not know its executor, and takes `--jobs` for a cluster.
        has_nodes = workflow.resource_settings.nodes is not None
        methods = workflow.deployment_settings.deployment_method
        return Call(
            dry_run=workflow.dryrun,
            on_cluster=has_nodes if workflow.dryrun else workflow.non_local_exec,
            conda="conda" in {getattr(method, "name", method).lower() for method in methods},
            config=workflow.config,
            written=self.written,
            gpu_jobs=gpu_jobs(workflow),
        )

    def _read_dag(self) -> Verdicts:
        """Set up the cache for Snakemake's jobs."""
        in_order = (node for level in self.dag.toposorted() for node in level)
        self.described = describe_nodes(self.workflow, in_order)
        self.cached, nodes = {}, {}
        for node, job in self.described.items():
            if is_cached(node, job):
                nodes[job.name] = node  # the job that finishes a store comes after its parts
        for node, job in self.described.items():
            if job.outputs and job.name in nodes:
                self.cached[node] = self.described[nodes[job.name]]
        if not self.has_judged:
            self._unforce_interrupted()
        forced = [job.name for n, job in self.cached.items() if self._is_forced(n)]
        triggers = {trigger.name for trigger in self.workflow.rerun_triggers}
        history = partial(self._last_run, nodes)
        self.cache = Cache(
            Verdicts(self.cached.values(), forced, history, "PARAMS" not in triggers)
        )
        return self.cache.verdicts

    def _unforce_interrupted(self) -> None:
        """Let the cache judge what an interrupted job has left, if that is costly to compute.

        Such an output appears only when it is complete, and states what made it. So it is kept if
        its job finished and Snakemake did not live to record that. Other jobs run again.
        """
        for node, job in self.cached.items():
            if job.step.is_source or job.step.is_expensive:
                self.dag.forcefiles -= {*node.output} - self.forced_by_user

    def _plan(self, wanted: set[str], others: list[Any], running: set[Any]) -> dict[str, Job]:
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
        planned = self.cache.needed(wanted | read)
        restored = {path for job in self.cache.restorable() for path in job.outputs}
        for node in filter(is_on_disk, others):
            dag.reason(node).updated_input_run.update(f for f in node.input if f in restored)
        for node, job in self.cached.items():
            if job.name in planned and not dag.finished(node):
                verdict, reason = verdicts.of(job), dag.reason(node)
                reason.missing_output.update(f for f in node.output if not os.path.exists(f))
                reason.updated_input_run.update(f for f in node.input if f in verdict.waits_for)
                if is_on_disk(node) and not (verdict.waits_for or self._is_part(node)):
                    reason.params_changed = _Reasons(verdict.reasons or ["an output is damaged"])
        return planned

    async def _skip_if_spared(self, ready: Any, finish: Callable[..., Any]) -> None:
        nodes = members(self.dag, [ready])
        if all(node in self.cached and self.cache.is_spared(self.cached[node]) for node in nodes):
            self._forget_replaced(nodes)
            for node in nodes:
                self.cache.spare(self.cached[node])
            self.dag._running.add(ready)
            self.dag._len -= len(nodes)
            await finish(ready)

    def _forget_replaced(self, nodes: Iterable[Any]) -> None:
        """Drop Snakemake's metadata where outputs are restored. It may call them incomplete."""
        for node in nodes:
            if self.cache.verdicts.of(self.cached[node]).kept:
                self.workflow.persistence.cleanup(node)

    async def _plan_again(self) -> None:
        """Start no more jobs. When none is running, judge all of them again."""
        dag, scheduler = self.dag, self.workflow.scheduler
        dag._ready_jobs.clear()
        if scheduler.running or scheduler.failed:
            return
        self.is_draining = False
        dag.forcefiles = {f for node in dag.jobs if self._is_forced(node) for f in node.output}
        dag.forcerules = set()
        for state in (dag._finished, dag._running, dag._reason):
            state.clear()
        await dag.postprocess()
        dag._len += scheduler.finished_jobs

    def _unguarded(self, node: Any) -> list[Path]:
        """List the finished stores and runs that a job would replace without the cache's care."""
        job = self.cached.get(node)
        guarded = job.home if job and job.step.is_expensive else None
        return [home for home in expensive_among(map(str, node.output)) if home != guarded]

    def _is_forced(self, node: Any) -> bool:
        dag = self.dag
        is_named = node.rule in dag.forcerules or not dag.forcefiles.isdisjoint(node.output)
        return is_named and not dag.finished(node)

    def _is_part(self, node: Any) -> bool:
        return is_part(self.described[node])

    def _last_run(self, nodes: dict[str, Any], job: Job) -> LastRun | None:
        metadata = self.workflow.persistence.metadata(nodes[job.name].output[0])
        if metadata and (command := Command.from_shell(metadata.shellcmd)):
            return LastRun(command, metadata.input or [], metadata.input_checksums or {})
        return None


def say_closing(dag: Any) -> None:
    """End the call with the param `closing` of each of its targets."""
    closings = filter(None, (node.params.get("closing") for node in dag.targetjobs))
    POSTPONED.texts += sorted(map(str, closings))


class _Reasons(tuple[str, ...]):
    """Takes the place of Snakemake's `ParamsChange`, which is printed as the reason of a job."""

    def __str__(self) -> str:
        return "; ".join(self)
