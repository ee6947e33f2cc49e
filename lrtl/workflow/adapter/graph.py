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

It also wraps `_handle_error` of the scheduler, which comes after each job that has failed.
"""

import gc
import logging
import math
import re
from collections.abc import Callable, Generator, Iterable
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from snakemake.exceptions import ApiError, InputFunctionException, WorkflowError
from snakemake.logging import logger as snakemake_logger

from lrtl.datasets.folder_rules import LayoutError
from lrtl.settings.overridden import Keys, describe_overridden
from lrtl.settings.types import TargetError
from lrtl.workflow import quoting
from lrtl.workflow.adapter import on_node
from lrtl.workflow.adapter.choice import Choice
from lrtl.workflow.adapter.cluster import SlurmCall
from lrtl.workflow.adapter.internals import as_workflow_error, require, unsupported, wrap, writes
from lrtl.workflow.adapter.nodes import describe_nodes, members
from lrtl.workflow.cache.actions import remove_records
from lrtl.workflow.cache.edited_rules import edited_within, expensive_among, refuse_deleting
from lrtl.workflow.cache.imported_motion import refuse_refuted, warn_before_training
from lrtl.workflow.cache.other_calls import PathLock
from lrtl.workflow.cache.replacing import keep_copy, remove
from lrtl.workflow.call import POSTPONED, before_jobs, settings_used
from lrtl.workflow.invocation import Call
from lrtl.workflow.joint.jobs import divide
from lrtl.workflow.joint.nodes import make_markers
from lrtl.workflow.local_gpus import gpu_jobs, grant_cards
from lrtl.workflow.planning.notices import print_new_tables
from lrtl.workflow.slurm.queued import cancel_left_jobs
from lrtl.workflow.slurm.submission import Submission

WRAPPED = ("update_needrun", "postprocess", "register_running", "finish", "clean")
DAG_INTERNALS = (
    *WRAPPED,
    *("check_output_mtime", "toposorted", "update_jobids", "reason", "needrun", "finished"),
    *("_dependencies", "depending", "_finished", "_needrun", "_ready_jobs", "_running", "_reason"),
    *("_len", "_n_until_ready", "update_ready"),
    *("forcerules", "forcefiles", "targetrules", "targetfiles"),
    *("workflow.persistence.metadata", "workflow.persistence.cleanup"),
    "workflow.persistence.cleanup_metadata",
    "workflow.dag_settings.force_incomplete",
)
SCHEDULER_INTERNALS = ("_handle_error", "failed", "keepgoing", "running")
DEFAULT_RATE = (100, 1)  # jobs, seconds

logger = logging.getLogger(__name__)


class Adapter(Choice):
    """The wrappers. Each takes the method that it wraps as its first argument."""

    def __init__(self, workflow: Any, config: dict[str, Any]) -> None:
        super().__init__(workflow)
        self.submission = Submission(workflow, config)
        self.slurm = SlurmCall(workflow)
        self.lock = PathLock()
        self.running: set[Any] = set()  # and those that have failed
        self.stated: dict[Keys, Any] = {}  # the user's own settings
        self.written: dict[Keys, Any] = {}  # those, without any presets that they stand for
        self.has_begun = self.is_draining = False

    def build_dag(self, build: Callable[[], None]) -> None:
        """Wrap the DAG, and build it."""
        dag = self.dag
        require(dag, DAG_INTERNALS)
        settings = self.workflow.dag_settings
        settings.force_incomplete = True  # as by --rerun-incomplete; see `_unforce_interrupted`
        _lift_default_rate(self.workflow.scheduling_settings)
        wrap(dag, "check_output_mtime", self.check_output_mtime)
        if not self.workflow.is_main_process:
            settings.target_jobs = quoting.decode_targets(settings.target_jobs)
            on_node.build_given(dag, build)
            self.described = describe_nodes(self.workflow, dag.targetjobs)
            return on_node.prepare(self.workflow, self.described)
        for name in WRAPPED:
            wrap(dag, name, getattr(self, name))
        self.forced_by_user = set(dag.forcefiles)
        if writes(self.workflow):
            with as_workflow_error():
                cancel_left_jobs()  # they would change the outputs that are judged next
        gc.disable()  # the graph stays, so looking for garbage in it only takes time
        try:
            with self._locking():
                build()
        except InputFunctionException as error:  # a user's mistake needs no traceback
            names = f"{LayoutError.__name__}|{TargetError.__name__}"
            if said := re.search(rf"(?s)(?:{names}): (.*)\nWildcards:", str(error)):
                raise WorkflowError(said[1]) from None
            raise
        finally:
            gc.freeze()
            gc.enable()
        if not self.has_judged:
            raise unsupported("has bypassed lrtl's choice of jobs")

    @contextmanager
    def _locking(self) -> Generator[None]:
        """Lock the paths of the plan that the block makes."""
        if not (writes(self.workflow) and self.workflow.execution_settings.lock):
            yield
            return
        with self.lock.others() as others:
            yield
            with as_workflow_error():
                self.lock.take(self.paths_used(), self.paths_written(), others)

    async def check_output_mtime(self, check: Callable[..., Any], node: Any, outputs: Any) -> None:
        """Compare dates only for the rules of users. Dates decide nothing for those of lrtl."""
        if node not in self.described:
            await check(node, outputs)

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
            planned = {job.name: job for node in nodes for job in self._planned(node)}
            with as_workflow_error(ApiError):  # which is printed without a traceback
                uses = settings_used(workflow.config, self.described.values(), jobs)
                is_due = self.stated and not self.has_begun
                overridden = describe_overridden(self.stated, uses) if is_due else []
                grant_cards(workflow, jobs)
                before_jobs(self.call(), jobs, self.cache, [*planned.values()], overridden)
                if writes(self.workflow) and workflow.non_local_exec:
                    quoting.check_executor(workflow)
                    self.submission.share(j for n in self.cached for j in divide(self.described[n]))
        if writes(self.workflow):
            self._forget_replaced(self.cached)
            self.cache.settle()
            if not self.has_begun:
                self._keep_temporary()
            with as_workflow_error():
                verdicts = self.cache.verdicts
                refuse_refuted(job for job in verdicts.jobs.values() if verdicts.of(job).record)
            if not self.has_begun and not any(map(dag.needrun, dag.jobs)):  # no `onsuccess` follows
                self.lock.release()
                say_closing(dag)
                print_new_tables(math.inf, self.workflow.dag_settings.targets)
        self.has_begun = True

    def register_running(self, register: Callable[[Any], None], batch: Any) -> None:
        """Keep the outputs that Snakemake is about to delete."""
        if not self.has_begun:
            raise unsupported("has bypassed lrtl's choice of jobs")
        self.slurm.follow()  # `--no-hooks` leaves out `on_start`
        scheduler = self.workflow.scheduler
        if writes(self.workflow) and "_handle_error" not in vars(scheduler):
            require(scheduler, SCHEDULER_INTERNALS)
            wrap(scheduler, "_handle_error", self.handle_error)
        for node in members(self.dag, batch) if writes(self.workflow) else ():
            self.running.add(node)
            self._start(node)
        register(batch)

    def _start(self, node: Any) -> None:
        edited = [] if node in self.cached else edited_within(map(str, node.output))
        for home in {*self._unguarded(node), *edited}:
            keep_copy(home)
        make_markers(node)
        if node in self.joint:
            self.joint.start(node, self.cache)
        elif node in self.cached:
            (job,) = self.cached[node]
            self.cache.start(job)
            if self._is_part(node):  # its declared output is only a mark
                remove(job.home)
            warn_before_training(job, self.cache.verdicts.producers)

    def _keep_temporary(self) -> None:
        """Keep the finished outputs that an edited rule has since declared `temp`."""
        dag = self.dag
        for node in dag.jobs:
            if node.temp_output and any(map(dag.needrun, dag.depending[node])):
                if node in self.cached and not self._is_part(node):
                    for job in self.cached[node]:
                        self.cache.keep(job)
                elif not dag.needrun(node):
                    for home in expensive_among(map(str, node.temp_output)):
                        keep_copy(home)

    def handle_error(self, handle: Callable[..., None], batch: Any, **options: Any) -> None:
        """After a job's last attempt, record the sequences that it has made, and go on."""
        handle(batch, **options)
        scheduler = self.workflow.scheduler
        if batch not in scheduler.failed:
            return
        failed = members(self.dag, [batch])
        made = [job for node in failed if node in self.joint for job in self.joint.made_by(node)]
        if [outdated for job in made for outdated in self.cache.finish(job)]:
            self.is_draining = True
            self.dag._ready_jobs.clear()
        if scheduler.keepgoing and self.joint.shares and not self.is_draining:
            self.joint.go_on(failed, self.running)

    def end(self) -> None:
        """Remove the markers that no other call needs, and unlock this call's paths."""
        with self.lock.others() as others:
            self.joint.remove_markers({path for call in others for path in call.uses})
        self.lock.release()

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
                jobs = self.joint.made_by(node) if node in self.joint else self.cached[node]
                for job in jobs:
                    outdated += cache.finish(job)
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
        """Delete the outputs of joint jobs too, and records with their outputs."""
        await clean(**options)
        if options.get("only_temp"):
            return
        is_dry = bool(options.get("dryrun"))
        self.joint.remove_outputs(is_dry)
        for job in () if is_dry else self.cache.verdicts.jobs.values():
            remove_records(job)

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

    async def _skip_if_spared(self, ready: Any, finish: Callable[..., Any]) -> None:
        nodes = members(self.dag, [ready])
        jobs = [j for node in nodes for j in self.joint.shares.get(node, self.cached.get(node, ()))]
        if all(node in self.cached for node in nodes) and all(map(self.cache.is_spared, jobs)):
            self._forget_replaced(nodes)
            for job in jobs:
                self.cache.spare(job)
            self.dag._running.add(ready)
            self.dag._len -= len(nodes)
            await finish(ready)

    def _forget_replaced(self, nodes: Iterable[Any]) -> None:
        """Drop Snakemake's metadata where outputs are restored. It may call them incomplete."""
        for node in nodes:
            if any(self.cache.verdicts.of(job).kept for job in self.cached[node]):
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
        with self._locking():
            await dag.postprocess()
        dag._len += scheduler.finished_jobs

    def _unguarded(self, node: Any) -> list[Path]:
        """List the finished stores and runs that a job would replace without the cache's care."""
        guarded = [job.home for job in self.cached.get(node, ()) if job.step.is_expensive]
        return [home for home in expensive_among(map(str, node.output)) if home not in guarded]


def _lift_default_rate(settings: Any) -> None:
    """Drop the default limit of jobs a second, which no option does.

    To hold it, Snakemake starts one more timer with every job that ends. After 200 jobs, they take
    42 % of a core.
    """
    limit = settings and settings.max_jobs_per_timespan
    if limit and (limit.max_jobs, limit.timespan) == DEFAULT_RATE:
        settings.max_jobs_per_timespan = None


def say_closing(dag: Any) -> None:
    """End the call with the param `closing` of each of its targets."""
    closings = filter(None, (node.params.get("closing") for node in dag.targetjobs))
    POSTPONED.texts += sorted(map(str, closings))
