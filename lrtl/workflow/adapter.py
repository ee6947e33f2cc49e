"""Make Snakemake follow the cache. Only this module, `quoting` and `shortcuts` use its internals.

No public mechanism can do that. `ancient()` misses changed data, `update()` copies every output
and queues an empty job for it, and the rerun triggers apply to all rules alike. So this module
turns Snakemake's jobs into data, and wraps these methods of its DAG:

- `update_needrun` chooses the jobs to run, also after an interruption. Snakemake decides only on
  the rules of users.
- `postprocess` is the first step under the folder's lock. Kept outputs are restored there.
- `register_running` and `finish` come before and after each job, also on a cluster's nodes.
- `clean` is `--delete-all-output`.
- `check_output_mtime` fails a job that has an input dated in the future.

For Slurm, it also puts the wrappers of `lrtl.workflow.slurm` around the scheduler and the executor.

The run stops if an internal is missing, or if Snakemake bypasses a wrapper. It stops before a job
deletes an output that was not kept.
"""

import logging
import os
import re
from collections.abc import Callable, Generator, Iterable
from contextlib import contextmanager
from functools import partial
from operator import attrgetter
from pathlib import Path
from typing import Any

import snakemake
from snakemake.exceptions import ApiError, InputFunctionException, WorkflowError
from snakemake.logging import logger as snakemake_logger

from lrtl.datasets.folder_rules import LayoutError
from lrtl.files.formats import LaterFormatError
from lrtl.machine.cores import GPU_REQUIRED
from lrtl.settings.overridden import Keys, describe_overridden
from lrtl.settings.types import TargetError
from lrtl.workflow import quoting, shortcuts
from lrtl.workflow.cache.actions import Cache, remove_records
from lrtl.workflow.cache.adoption import LastRun
from lrtl.workflow.cache.imported_motion import (
    refuse_refuted,
    warn_before_training,
    warn_of_imports,
)
from lrtl.workflow.cache.verdicts import Verdicts
from lrtl.workflow.call import POSTPONED, before_jobs, settings_used
from lrtl.workflow.invocation import Call
from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.planning.costs import time_limit
from lrtl.workflow.planning.lengths import with_lengths
from lrtl.workflow.rules import describe, own_rules
from lrtl.workflow.slurm import bundles
from lrtl.workflow.slurm.job_states import Watch
from lrtl.workflow.slurm.queued import cancel_left_jobs, note_call
from lrtl.workflow.slurm.site_limits import Partitions, Refusals
from lrtl.workflow.slurm.submission import SUBMISSION, Submission, check_submitted, mark_finished

TESTED_VERSION = "9.27"
INSTALL_TESTED = f"pip install 'snakemake=={TESTED_VERSION}.*'"
INSTALL_TESTED_PLUGIN = f"{INSTALL_TESTED} snakemake-executor-plugin-slurm==2.8.0"
WORKFLOW_INTERNALS = (
    *("_prepare_dag", "_build_dag", "dag_settings", "is_main_process"),
    *("scheduling_settings", "remote_execution_settings", "deployment_settings"),
    *("resource_settings.max_threads", "global_resources"),
    *("config_settings.configfiles", "config_settings.config_args"),
)
SELECTORS = ("_job_selector", "job_selector_greedy")  # the second takes over if the first fails
SCHEDULER_INTERNALS = (*SELECTORS, "running", "resources", "_executor")
EXECUTOR_INTERNALS = (
    *("run_uuid", "run_job", "run_jobs", "format_job_exec", "check_active_jobs"),
    *("report_job_submission", "report_job_error", "next_seconds_between_status_checks"),
)
PLACES = "_nodes"  # the resource that `--jobs` limits, of which every job takes one
PARTITION_FILE = "SNAKEMAKE_SLURM_PARTITIONS"  # a variable that has the plugin choose partitions
WRAPPED = ("update_needrun", "postprocess", "register_running", "finish", "clean")
DAG_INTERNALS = (
    *(
        *WRAPPED,
        "check_output_mtime",
        "toposorted",
        "update_jobids",
        "reason",
        "needrun",
        "finished",
    ),
    *("_dependencies", "depending", "_finished", "_needrun", "_ready_jobs", "_running", "_reason"),
    *("_len", "forcerules", "forcefiles", "targetrules", "targetfiles"),
    *("workflow.persistence.metadata", "workflow.persistence.cleanup"),
    "workflow.dag_settings.force_incomplete",
)

logger = logging.getLogger(__name__)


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
    _require(workflow, WORKFLOW_INTERNALS)
    _check_version(warns=workflow.is_main_process)
    workflow.lrtl_adapter = adapter = Adapter(workflow, config)
    quoting.install()
    shortcuts.install()
    _wrap(workflow, "_prepare_dag", adapter.prepare_dag)
    _wrap(workflow, "_build_dag", adapter.build_dag)


def on_start(workflow: Any) -> None:
    """Check that the cache has chosen the jobs. The workflow's `onstart` calls this."""
    if workflow.is_main_process and not workflow.lrtl_adapter.has_begun:
        raise _unsupported("has bypassed lrtl's choice of jobs")
    if workflow.is_main_process:
        snakemake_logger.addFilter(workflow.lrtl_adapter.check_announced)
        workflow.lrtl_adapter.follow_slurm_call()
    # To hold a limit of jobs a second, Snakemake starts one more timer with every job that ends.
    # After 200 jobs they took 42 % of a core. No option lifts the default limit, so this does.
    limit = workflow.scheduling_settings.max_jobs_per_timespan
    if limit and (limit.max_jobs, limit.timespan) == (100, 1):
        _require(workflow, ["scheduler.job_rate_limiter"])
        workflow.scheduler.job_rate_limiter = None


def on_success(workflow: Any) -> None:
    """Check that every job was recorded. The workflow's `onsuccess` calls this."""
    submits_only = workflow.remote_execution_settings.immediate_submit
    if workflow.lrtl_adapter.running and not submits_only:
        raise _unsupported("has finished jobs without lrtl recording them")
    warn_of_imports(jobs_of(workflow))
    if not submits_only:
        _say_closing(workflow.dag)


def _say_closing(dag: Any) -> None:
    """End the call with the param `closing` of each of its targets."""
    closings = filter(None, (node.params.get("closing") for node in dag.targetjobs))
    POSTPONED.texts += sorted(map(str, closings))


def count_local_jobs(workflow: Any) -> int:
    """Count lrtl's planned jobs, unless they run on a cluster or in deployed software."""
    adapter = workflow.lrtl_adapter
    is_local = workflow.is_main_process and adapter.writes and not workflow.non_local_exec
    if not is_local or workflow.deployment_settings.deployment_method:
        return 0
    return sum(map(workflow.dag.needrun, adapter.described))


def planned_jobs(workflow: Any) -> list[Job]:
    """List lrtl's jobs that a call has yet to run, with their resources."""
    described = workflow.lrtl_adapter.described
    nodes = (node for node in workflow.dag.needrun_jobs() if node in described)
    return [*map(workflow.lrtl_adapter.with_resources, nodes)]


def call_of(workflow: Any) -> Call:
    """Say how Snakemake was called. That is known once it builds its graph of jobs."""
    return workflow.lrtl_adapter._call()


def jobs_of(workflow: Any) -> list[Job]:
    """List the jobs that a call's targets depend on, whether or not they had to run."""
    return [*workflow.lrtl_adapter.cache.verdicts.jobs.values()]


class Adapter:
    """The wrappers. Each takes the method that it wraps as its first argument.

    A `node` is one of Snakemake's jobs, and a `job` is one of lrtl's.
    """

    def __init__(self, workflow: Any, config: dict[str, Any]) -> None:
        self.workflow, self.submission = workflow, Submission(workflow, config)
        self.described: dict[Any, Job] = {}  # the nodes of lrtl's own rules
        self.cached: dict[Any, Job] = {}  # those with local outputs; a part has its store's job
        self.cache = Cache(Verdicts([]))
        self.short_seconds: dict[Any, float | None] = {}  # of the nodes that may be bundled
        self.running: set[Any] = set()
        self.forced_by_user: set[Any] = set()  # files; Snakemake adds those of interrupted jobs
        self.stated: dict[Keys, Any] = {}  # the user's own settings
        self.written: dict[Keys, Any] = {}  # those, without any presets that they stand for
        self.has_judged = self.has_begun = self.is_following = self.is_draining = False

    @property
    def dag(self) -> Any:
        """Snakemake's graph of jobs."""
        return self.workflow.dag

    @property
    def writes(self) -> bool:
        """Whether this call really runs jobs."""
        workflow = self.workflow
        return workflow.executor_plugin is not None and not (workflow.dryrun or workflow.touch)

    @property
    def follows_slurm(self) -> bool:
        """Whether this call submits its jobs to Slurm, and waits for them."""
        submits_only = self.workflow.remote_execution_settings.immediate_submit
        return self.writes and self.workflow.executor_plugin.name == "slurm" and not submits_only

    @property
    def bundles(self) -> bool:
        """Whether short jobs share submissions. They need a shared folder, and no job arrays."""
        is_possible = self.follows_slurm and SUBMISSION in os.environ
        return is_possible and not self.workflow.executor_settings.array_jobs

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
        _require(dag, DAG_INTERNALS)
        _wrap(dag, "check_output_mtime", self.check_output_mtime)
        if not self.workflow.is_main_process:
            return self._build_on_node(build)
        for name in WRAPPED:
            _wrap(dag, name, getattr(self, name))
        self.forced_by_user = set(dag.forcefiles)
        if self.writes:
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
            raise _unsupported("has bypassed lrtl's choice of jobs")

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
        running = {node for node in others if node in dag.targetjobs and not _is_on_disk(node)}
        while True:  # a user's job that runs needs its inputs, and changes its outputs
            try:
                planned = self._plan(wanted, others, running)
            except LaterFormatError as error:
                raise WorkflowError(str(error)) from None
            idle = {n for n, job in self.cached.items() if job.name not in planned}
            with _hidden(dag, {node for node in idle if not dag.finished(node)}):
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
        if workflow.executor_plugin is not None and not workflow.touch:
            nodes = [n for n in self.described if dag.needrun(n) and not dag.finished(n)]
            jobs = [*map(self.with_resources, nodes)]
            planned = {self.cached[n].name: self.cached[n] for n in nodes if n in self.cached}
            with as_workflow_error(ApiError):  # which is printed without a traceback
                uses = settings_used(workflow.config, self.described.values(), jobs)
                is_due = self.stated and not self.has_begun
                overridden = describe_overridden(self.stated, uses) if is_due else []
                before_jobs(self._call(), jobs, self.cache, [*planned.values()], overridden)
                if self.writes and workflow.non_local_exec:
                    quoting.check_executor(workflow)
                    self.submission.share(self.described[node] for node in self.cached)
                if self.bundles:
                    for node, job in zip(nodes, with_lengths(jobs), strict=True):
                        if not (node.is_local or node.group):
                            self.short_seconds.setdefault(node, bundles.short_seconds(job))
        if self.writes:
            self._forget_replaced(self.cached)
            self.cache.settle()
            with as_workflow_error():
                verdicts = self.cache.verdicts
                refuse_refuted(job for job in verdicts.jobs.values() if verdicts.of(job).record)
            if not self.has_begun and not any(map(dag.needrun, dag.jobs)):  # no `onsuccess` follows
                _say_closing(dag)
        self.has_begun = True

    def register_running(self, register: Callable[[Any], None], batch: Any) -> None:
        """Keep the outputs that Snakemake is about to delete."""
        if not self.has_begun:
            raise _unsupported("has bypassed lrtl's choice of jobs")
        self.follow_slurm_call()  # `--no-hooks` leaves out `on_start`
        for node in self._members(batch) if self.writes else ():
            self.running.add(node)
            if node in self.cached:
                self.cache.start(self.cached[node])
                warn_before_training(self.cached[node], self.cache.verdicts.producers)
        register(batch)

    def check_announced(self, record: logging.LogRecord) -> bool:
        """Stop if Snakemake logs the start of its first jobs without having registered them."""
        if getattr(record, "event", None) == "job_started":
            snakemake_logger.removeFilter(self.check_announced)
            if self.writes and not self.running:
                raise _unsupported("would start a job without lrtl keeping what it replaces")
        return True

    async def finish(self, finish: Callable[..., Any], done: Any, **options: Any) -> bool:
        """Record a job, skip the jobs that it has spared, and plan again after a surprise."""
        if not self.writes or self.workflow.remote_execution_settings.immediate_submit:
            return await finish(done, **options)
        dag, cache, outdated = self.dag, self.cache, []
        for node in self._members([done]):
            if node not in self.running:
                raise _unsupported("has started a job without lrtl keeping what it replaces")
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
        if minutes := self._user_minutes(node):
            resources[bundles.USER_MINUTES] = minutes
        return self.described[node]._replace(resources=resources)

    def follow_slurm_call(self) -> None:
        """Watch this call's jobs and let a later call find them, unless they are to outlive it."""
        if self.is_following or not self.follows_slurm:
            return
        self.is_following = True
        scheduler = self.workflow.scheduler
        _require(scheduler, SCHEDULER_INTERNALS)
        executor = scheduler._executor
        _require(executor, EXECUTOR_INTERNALS, INSTALL_TESTED_PLUGIN)
        note_call(executor.run_uuid, scheduler.running)
        if self.bundles:
            self._bundle_jobs(scheduler, executor)
        watch, refusals = Watch(executor), Refusals(executor.run_job)
        executor.check_active_jobs = partial(refusals.check_active_jobs, watch.check_active_jobs)
        _wrap(executor, "report_job_error", refusals.report_job_error)
        _wrap(executor, "run_jobs", watch.run_jobs)

    def _build_on_node(self, build: Callable[[], None]) -> None:
        """Plan only the given jobs. Snakemake would judge others of their rules by dates."""
        dag = self.dag

        async def update_given(update: Callable[..., Any], **options: Any) -> None:
            with _hidden(dag, {*dag.jobs} - dag.targetjobs - dag._finished):
                await update(**options)

        _wrap(dag, "update_needrun", update_given)
        build()
        self._describe(dag.targetjobs)
        with as_workflow_error():
            check_submitted(job for job in self.described.values() if job.outputs)
        if self.workflow.remote_exec and any(node.resources.get("gpu") for node in dag.targetjobs):
            os.environ[GPU_REQUIRED] = "1"
        if self.writes and self.workflow.remote_exec and self.workflow.local_exec:
            self._record_on_node()

    def _record_on_node(self) -> None:
        """Have a node record its jobs, so that they count even if Snakemake has been killed."""
        jobs = {
            node: job
            for node, job in self.described.items()
            if _is_cached(node, job) and job.step.has_record and not self._is_part(node)
        }
        cache = Cache(Verdicts(jobs.values()))

        def register_running(register: Callable[[Any], None], batch: Any) -> None:
            for node in jobs.keys() & batch:
                cache.hash_inputs(jobs[node])
            register(batch)

        async def finish(finish: Callable[..., Any], done: Any, **options: Any) -> bool:
            if done in jobs:
                cache.record_on_node(jobs[done])
            for node in self._members([done]):
                mark_finished(node)
            return await finish(done, **options)

        _wrap(self.dag, "register_running", register_running)
        _wrap(self.dag, "finish", finish)

    def _bundle_jobs(self, scheduler: Any, executor: Any) -> None:
        """Have short jobs share submissions, and `--jobs` count those."""
        workflow = self.workflow
        _require(workflow, ["executor_settings.partition_config"], INSTALL_TESTED_PLUGIN)
        if PLACES not in scheduler.resources:
            raise _unsupported(f"lacks the resource {PLACES}")
        partition_file = workflow.executor_settings.partition_config or os.getenv(PARTITION_FILE)
        bundler = bundles.Bundler(
            self.short_seconds,
            places=workflow.resource_settings.nodes,
            running=scheduler.running,
            user_minutes=self._user_minutes,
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
            _wrap(scheduler, name, select_jobs)
        _wrap(executor, "run_jobs", bundler.run_jobs)
        _wrap(executor, "format_job_exec", bundles.format_command)
        _wrap(executor, "report_job_submission", bundles.report_each)
        _wrap(executor, "report_job_error", bundles.report_each)

    def _user_minutes(self, node: Any) -> int | None:
        """Give the time limit that the user has specified for a job's rule, or for all jobs."""
        runtime = node.rule.resources.get("runtime")
        if runtime is None or _is_estimated(runtime):
            for_all = self.workflow.global_resources.get("runtime")
            minutes = None if for_all is None else for_all.value
        else:
            minutes = node.resources.get("runtime")
        return minutes if isinstance(minutes, int) else None  # it may depend on missing inputs

    def _describe(self, nodes: Iterable[Any]) -> None:
        """Turn the jobs of lrtl's rules into data."""
        rules = own_rules(self.workflow.rules)
        self.dag.update_jobids()  # a command cannot be formatted without
        self.described = {
            node: describe(node.rule.name, node.wildcards_dict, command, node.input, node.output)
            for node in nodes
            if node.rule in rules and (command := Command.from_shell(shortcuts.shell_command(node)))
        }

    def _read_dag(self) -> Verdicts:
        """Set up the cache for Snakemake's jobs."""
        self._describe(node for level in self.dag.toposorted() for node in level)
        self.cached, nodes = {}, {}
        for node, job in self.described.items():
            if _is_cached(node, job):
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
        for node in filter(_is_on_disk, others):
            dag.reason(node).updated_input_run.update(f for f in node.input if f in restored)
        for node, job in self.cached.items():
            if job.name in planned and not dag.finished(node):
                verdict, reason = verdicts.of(job), dag.reason(node)
                reason.missing_output.update(f for f in node.output if not os.path.exists(f))
                reason.updated_input_run.update(f for f in node.input if f in verdict.waits_for)
                if _is_on_disk(node) and not (verdict.waits_for or self._is_part(node)):
                    reason.params_changed = _Reasons(verdict.reasons or ["an output is damaged"])
        return planned

    async def _skip_if_spared(self, ready: Any, finish: Callable[..., Any]) -> None:
        nodes = self._members([ready])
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

    def _is_forced(self, node: Any) -> bool:
        dag = self.dag
        is_named = node.rule in dag.forcerules or not dag.forcefiles.isdisjoint(node.output)
        return is_named and not dag.finished(node)

    def _is_part(self, node: Any) -> bool:
        return "part" in self.described[node].command.flags

    def _members(self, batch: Iterable[Any]) -> list[Any]:
        """List the nodes of single jobs and of groups, each after those that it depends on."""
        nodes = {node for one in batch for node in (one.jobs if one.is_group() else [one])}
        return [node for level in self.dag.toposorted(nodes) for node in level]

    def _last_run(self, nodes: dict[str, Any], job: Job) -> LastRun | None:
        metadata = self.workflow.persistence.metadata(nodes[job.name].output[0])
        if metadata and (command := Command.from_shell(metadata.shellcmd)):
            return LastRun(command, metadata.input or [], metadata.input_checksums or {})
        return None

    def _call(self) -> Call:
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
        )


class _Reasons(tuple[str, ...]):
    """Takes the place of Snakemake's `ParamsChange`, which is printed as the reason of a job."""

    def __str__(self) -> str:
        return "; ".join(self)


@contextmanager
def as_workflow_error(kind: type[Exception] = WorkflowError) -> Generator[None]:
    """Have Snakemake print a `ValueError` as a message, without a traceback."""
    try:
        yield
    except ValueError as error:
        raise kind(str(error)) from None


@contextmanager
def _hidden(dag: Any, nodes: set[Any]) -> Generator[None]:
    """Make jobs look finished, and independent of their inputs, while Snakemake decides."""
    cut = {node: dict(dag._dependencies[node]) for node in nodes}
    depending = [(one, node, dag.depending[one].pop(node)) for node in nodes for one in cut[node]]
    for node in nodes:
        dag._dependencies[node].clear()
    dag._finished |= nodes
    try:
        yield
    finally:
        dag._finished -= nodes
        dag._len = len(dag._finished | dag._needrun)
        for node in nodes:
            dag._dependencies[node].update(cut[node])
        for one, node, files in depending:
            dag.depending[one][node] = files


def _is_cached(node: Any, job: Job) -> bool:
    return bool(job.outputs) and not any(file.is_storage for file in (*node.output, *node.input))


def _is_estimated(runtime: Any) -> bool:
    """Tell whether a rule's resource is lrtl's own time limit, and not one of the user."""
    _require(runtime, ["_evaluator"])
    return getattr(runtime._evaluator, "__module__", None) == time_limit.__module__


def _is_on_disk(node: Any) -> bool:
    return bool(node.output) and all(map(os.path.exists, node.output))


def _wrap(owner: Any, name: str, wrapper: Callable[..., Any]) -> None:
    setattr(owner, name, partial(wrapper, getattr(owner, name)))


def _check_version(warns: bool) -> None:
    found, tested = (
        [*map(int, re.findall(r"\d+", version)[:2])]
        for version in (snakemake.__version__, TESTED_VERSION)
    )
    if found < tested or found[0] > tested[0]:
        raise _unsupported("is not supported")
    if found > tested and warns:
        logger.warning(
            f"lrtl was not tested with Snakemake {snakemake.__version__}. "
            f"If the workflow fails, install the tested version: {INSTALL_TESTED}"
        )


def _require(owner: Any, names: Iterable[str], remedy: str = INSTALL_TESTED) -> None:
    for name in names:
        try:
            attrgetter(name)(owner)
        except AttributeError:
            raise _unsupported(f"lacks {type(owner).__name__}.{name}", remedy) from None


def _unsupported(problem: str, remedy: str = INSTALL_TESTED) -> WorkflowError:
    return WorkflowError(
        f"Snakemake {snakemake.__version__} {problem}, so finished results would not be safe. "
        f"Install the tested version: {remedy}"
    )
