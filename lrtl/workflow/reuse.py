"""Decide by content which finished jobs are reused, and make Snakemake follow the decision.

Snakemake reruns a job when the text of its rule or of its parameters changes, or when an input is
newer. No option limits that to some rules, and none reads the records of earlier releases. So
this module wraps the step in which Snakemake decides, `DAG.update_needrun`:

- An expensive job is judged by the record inside its output; see `lrtl.workflow.records`.
- Any other job is reused if its command means the same as last time and no input has changed.
- Snakemake decides all remaining cases itself.
"""

from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from snakemake.dag import DAG
from snakemake.exceptions import WorkflowError
from snakemake.jobs import Job
from snakemake.persistence import ParamsChange
from snakemake.settings.types import RerunTrigger

from lrtl.datasets.folder import NEW_ANNOTATIONS
from lrtl.files.formats import LaterFormatError
from lrtl.files.whole import sha256_of
from lrtl.workflow.jobs import Command, portable
from lrtl.workflow.records import COMPUTED, SOURCES, changes, modified

READ_BY_PATH = ("start", "targets", "masks")  # inputs that another experiment may take the place of


class Reuse:
    """The verdicts on the jobs of one call of Snakemake."""

    def __init__(self, dag: DAG) -> None:
        self.dag = dag
        self.commands: dict[Job, Command] = {}
        self.planned: dict[str, Command] = {}
        self.reused: set[Job] = set()
        self.outdated: dict[Job, list[str]] = {}  # with the reasons; their dependents are, too

    def install(self) -> None:
        """Wrap the methods of the DAG that decide on jobs and finish them."""
        dag: Any = self.dag
        update_needrun, finish = dag.update_needrun, dag.finish

        async def update_by_content(*arguments: Any, **options: Any) -> None:
            self._judge_all()
            with _hidden(dag, self.reused):
                await update_needrun(*arguments, **options)

        async def finish_and_recheck(job: Any, *arguments: Any, **options: Any) -> bool:
            ready = await finish(job, *arguments, **options)
            for member in job.jobs if job.is_group() else [job]:
                self._recheck_dependents(member)
            return ready

        dag.update_needrun, dag.finish = update_by_content, finish_and_recheck

    def is_expensive(self, job: Job, verbs: tuple[str, ...] = (*SOURCES, *COMPUTED)) -> bool:
        """Tell whether a job writes an output that records what made it."""
        command = self.commands.get(job)
        return command is not None and command.verb in verbs and "part" not in command.flags

    def _judge_all(self) -> None:
        self.reused, self.outdated = set(), {}
        self.dag.update_jobids()  # a command cannot be formatted without
        for level in self.dag.toposorted():
            for job in level:
                calls_lrtl = "lrtl" in (job.rule.shellcmd or "")
                if calls_lrtl and (command := Command.from_shell(job.shellcmd)):
                    self.commands[job] = command
                    self.planned |= dict.fromkeys(map(str, job.output), command)
                if not self.dag.finished(job):
                    self._judge(job)

    def _judge(self, job: Job) -> None:
        dag = self.dag
        if job.rule in dag.forcerules or not dag.forcefiles.isdisjoint(job.output):
            if not self.is_expensive(job, SOURCES):  # these give the same content again
                self.outdated[job] = ["the call forces it, or it was left incomplete"]
            return
        upstream = [self.outdated[one] for one in dag.job_dependencies(job) if one in self.outdated]
        if upstream:
            self.outdated[job] = upstream[0]
        elif job in self.commands and not any(file.is_storage for file in job.output):
            reasons = self._changes(job) if self.is_expensive(job) else self._command_changes(job)
            if reasons == []:
                self.reused.add(job)
            elif reasons and RerunTrigger.PARAMS in dag.workflow.rerun_triggers:
                if reasons != [NEW_ANNOTATIONS]:  # which no expensive job reads
                    self.outdated[job] = reasons
                if is_finished(job):
                    files = set(job.output)
                    dag.reason(job).params_changed = ParamsChange(set(), set(reasons), files)

    def _changes(self, job: Job) -> list[str] | None:
        """List why an expensive output is out of date. None means that it is missing or damaged."""
        if not is_finished(job):
            return None
        command, before = self.commands[job], self._last_command(job)
        try:
            reasons = changes(command, self.planned)
        except LaterFormatError as error:
            raise WorkflowError(str(error)) from None
        except (OSError, KeyError, TypeError, ValueError):
            return None
        if before and not reasons:  # the record cannot be compared with a file that is missing
            now, was = command.meaning(), before.meaning()
            for flag in READ_BY_PATH:
                missing = not all(Path(path).exists() for path in command.flags.get(flag, []))
                if missing and now.get(flag) != was.get(flag):
                    reasons.append(f"it reads other files as --{flag}")
        return reasons

    def _command_changes(self, job: Job) -> list[str] | None:
        """List how another job's command has changed. None leaves the decision to Snakemake."""
        before = self._last_command(job)
        if before is None:
            return None
        now, was = self.commands[job].meaning(), before.meaning()
        if now != was:
            flags = sorted(flag for flag in {*now, *was} if now.get(flag) != was.get(flag))
            return [f"{flags[0]} of rule {job.rule.name} has changed"]
        upstream_reused = self.reused.issuperset(self.dag.job_dependencies(job))
        return [] if is_finished(job) and upstream_reused and self._same_inputs(job) else None

    def _last_command(self, job: Job) -> Command | None:
        """Find the command that last wrote a job's output, in Snakemake's metadata."""
        record = job.output and self.dag.workflow.persistence.metadata(job.output[0])
        return Command.from_shell(record.shellcmd) if record else None

    def _same_inputs(self, job: Job) -> bool:
        """Tell whether a job has the inputs that it had. A bundled run may be reinstalled."""
        record: Any = self.dag.workflow.persistence.metadata(job.output[0])
        if sorted(map(portable, record.input or [])) != sorted(map(portable, map(str, job.input))):
            return False
        checksums = {
            portable(path): value for path, value in (record.input_checksums or {}).items()
        }
        written = min(modified(Path(file)) for file in job.output)
        for name in map(str, job.input):
            path = Path(name)
            if portable(name) == name:
                same = not path.exists() or modified(path) <= written
            else:  # the checksum files stand for the files of the run
                was = checksums.get(portable(name)) or ""
                same = path.suffix != ".sha256" or was.endswith(sha256_of(path))
            if not same:
                return False
        return True

    def _recheck_dependents(self, job: Job) -> None:
        """Stop if a job has just written something else than a reused output was computed from."""
        for dependent in self.dag.depending[job]:
            if dependent in self.reused and self.is_expensive(dependent):
                reasons = self._changes(dependent)
                if reasons and RerunTrigger.PARAMS in self.dag.workflow.rerun_triggers:
                    raise WorkflowError(
                        f"{dependent.output[0]} has become out of date: {reasons[0]}. "
                        "Run the same command again to replace it."
                    )


def is_finished(job: Job) -> bool:
    """Tell whether all outputs of a job are on disk."""
    return bool(job.output) and all(Path(file).exists() for file in job.output)


@contextmanager
def _hidden(dag: Any, jobs: set[Job]) -> Generator[None]:
    """Make jobs look finished, and independent of their inputs, while Snakemake decides."""
    cut = {job: dict(dag._dependencies[job]) for job in jobs}
    depending = [(one, job, dag.depending[one].pop(job)) for job in jobs for one in cut[job]]
    for job in jobs:
        dag._dependencies[job].clear()
    dag._finished |= jobs
    try:
        yield
    finally:
        dag._finished -= jobs
        dag._len = len(dag._finished | dag._needrun)
        for job in jobs:
            dag._dependencies[job].update(cut[job])
        for one, job, files in depending:
            dag.depending[one][job] = files
