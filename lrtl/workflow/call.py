"""The steps before the first job of a call: the preflight check, notices, and the plan as data."""

import json
import logging
import os
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

from snakemake.logging import logger as snakemake_logger

from lrtl.machine.cores import GPU_FOUND
from lrtl.settings.overridden import Use
from lrtl.settings.resolve import combine, job_layers
from lrtl.settings.subcommands import step_of
from lrtl.workflow.cache.actions import Cache
from lrtl.workflow.cache.imported_motion import warn_of_imports
from lrtl.workflow.inputs.corrections import describe_corrections
from lrtl.workflow.inputs.teaching import advise_corrections
from lrtl.workflow.invocation import Call
from lrtl.workflow.jobs import PLAN_FILE, Job
from lrtl.workflow.local_gpus import describe_use
from lrtl.workflow.planning.changed_defaults import ChangedDefaults
from lrtl.workflow.planning.graph import JobGraph
from lrtl.workflow.planning.lengths import with_lengths
from lrtl.workflow.planning.notices import notices
from lrtl.workflow.planning.preflight import first_step, preflight, report
from lrtl.workflow.planning.sources import describe_downloads, describe_missing_rows
from lrtl.workflow.planning.upgrading import KEY, describe_stop
from lrtl.workflow.slurm.requests import describe_submissions

logger = logging.getLogger(__name__)


class Warnings(logging.Handler):
    """Collects lrtl's warnings for `lrtl plan`."""

    def __init__(self) -> None:
        super().__init__(logging.WARNING)
        self.texts: list[str] = []

    def emit(self, record: logging.LogRecord) -> None:
        """Keep the text of a warning."""
        self.texts.append(record.getMessage().strip())


WARNINGS = Warnings()


class Postponed(logging.Handler):
    """Holds notices back until a call has listed its jobs, which can take thousands of lines."""

    def __init__(self) -> None:
        super().__init__()
        self.texts: list[str] = []

    def emit(self, record: logging.LogRecord) -> None:
        """Log the notices after the last line of a dry run."""
        if "The order of jobs does not reflect" in str(record.msg):
            self.flush()

    def flush(self) -> None:
        """Log the notices now. If that line never comes, `logging` calls this at the exit."""
        texts, self.texts = self.texts, []
        for text in texts:
            logger.warning(f"\n{text}")


POSTPONED = Postponed()


def collect_warnings() -> None:
    """Collect lrtl's warnings from now on, if `lrtl plan` has started this call."""
    if PLAN_FILE in os.environ:
        logging.getLogger("lrtl").addHandler(WARNINGS)


def settings_used(
    config: dict[str, Any], jobs: Iterable[Job], planned: Iterable[Job]
) -> Iterator[Use]:
    """List the sections of the settings that jobs read, once for all sequences and seeds."""

    def kind(job: Job) -> tuple[str, ...]:
        names = "dataset", "experiment", job.command.verb  # a store's wildcard is its subcommand
        return job.command.verb, *(job.wildcards.get(name, "") for name in names)

    kinds = dict.fromkeys(map(kind, jobs), False) | dict.fromkeys(map(kind, planned), True)
    for (subcommand, dataset, experiment, store), is_planned in sorted(kinds.items()):
        for section in step_of(subcommand).sections:
            layers = job_layers(config, dataset, experiment, section, store)
            # The excerpts of self-training are its teacher's.
            unread = ("excerpts",) if step_of(subcommand).self_trains else ()
            resolved = combine(config, dataset, layers)[section]
            yield Use(section, layers, resolved, is_planned, unread)


def before_jobs(
    call: Call, jobs: Sequence[Job], cache: Cache, planned: Sequence[Job], overridden: list[str]
) -> None:
    """Check the machine and give notice.

    Args:
        call: how Snakemake was called.
        jobs: all of lrtl's jobs that are to run, with their resources.
        cache: the results in the working folder.
        planned: the jobs of the cache among them.
        overridden: warnings about the user's settings. A call that runs jobs repeats them last.

    Raises:
        ValueError: the jobs cannot run here, or a changed default would cost finished outputs.
    """
    cache.protect_converted()
    jobs = with_lengths(jobs)
    if not call.config[KEY] and (
        changes := [*ChangedDefaults(call.config, call.written, cache.verdicts, planned)]
    ):
        raise ValueError(describe_stop(changes, jobs, _cost(jobs, call)))
    asks_servers = call.config["preflight"] and not call.dry_run
    findings = preflight(jobs, call.on_cluster, call.conda, call.config, asks_servers)
    if any(finding.fatal for finding in findings) and call.config["preflight"] and not call.dry_run:
        ending = "Nothing was started. `--config preflight=false` turns these errors into warnings."
        lines = [report(findings), *describe_downloads(JobGraph(jobs)), ending, *first_step(jobs)]
        raise ValueError("\n".join(lines))
    is_local = not (call.dry_run or call.on_cluster)
    if is_local and any(job.uses_gpu for job in jobs) and not any(f.lacks_gpu for f in findings):
        os.environ[GPU_FOUND] = "1"  # if the GPU fails later, a job must not take weeks on the CPU
    texts = notices(cache, planned, call.dry_run)
    if any(job.uses_gpu for job in jobs) and not call.on_cluster:
        texts += describe_use(call.gpu_jobs)
    is_listed = call.dry_run and bool(jobs) and PLAN_FILE not in os.environ
    texts += describe_corrections(call.config, cache.verdicts.jobs.values(), jobs)
    texts += advise_corrections(call.config, jobs)
    texts += describe_missing_rows(jobs)
    texts += describe_downloads(JobGraph(jobs)) if call.dry_run else []
    texts += first_step(jobs) if call.dry_run or findings else []
    texts += [report(findings)] * bool(findings) + overridden
    if is_listed:
        cost = f"This call needs {_cost(jobs, call)}. `lrtl plan` estimates each rule."
        if call.on_cluster:
            cost += f"\n{describe_submissions(jobs)}"
        POSTPONED.texts = [*texts, cost]
        snakemake_logger.addHandler(POSTPONED)
    elif jobs and not call.dry_run:
        POSTPONED.texts += overridden
    for text in () if is_listed else texts:
        logger.warning(f"{text}\n")
    warn_of_imports(job for job in cache.verdicts.jobs.values() if cache.verdicts.of(job).record)
    if path := os.environ.get(PLAN_FILE):
        plan = {"jobs": jobs, "notices": WARNINGS.texts}
        Path(path).write_text(json.dumps(plan, default=str))


def _cost(jobs: Sequence[Job], call: Call) -> str:
    from lrtl.workflow.planning.estimates import describe_total, tabulate  # a slow import

    return describe_total(tabulate([*jobs], Path(), call.on_cluster))
