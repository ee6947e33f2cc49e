"""Give a cluster's jobs the settings with which they were submitted.

A node reads the Snakefile again, perhaps days later. By then the user may have edited a config
file, a rule or a dataset's folder, while the cache records what was known at the submission. So
the node gets a copy of the config, and refuses a job whose command has changed all the same.
"""

import atexit
import os
import shutil
import tempfile
from collections.abc import Iterable
from contextlib import suppress
from copy import deepcopy
from functools import cached_property
from pathlib import Path
from typing import Any

from snakemake.settings.types import SharedFSUsage

from lrtl.files.digests import hash_values
from lrtl.machine.cores import FETCH_MIRROR
from lrtl.workflow.cache.records import read_json, write_json
from lrtl.workflow.jobs import Job

SUBMISSION = "LRTL_SUBMISSION"  # this variable names the file that the jobs of a call read
SHARED_FOLDER = {SharedFSUsage.SOURCES, SharedFSUsage.PERSISTENCE}


class Submission:
    """The settings that one call shares with its jobs.

    Args:
        workflow: Snakemake's workflow.
        config: the checked config, unless the Snakefile puts it together itself.
    """

    def __init__(self, workflow: Any, config: dict[str, Any] | None) -> None:
        self.workflow, self.config = workflow, deepcopy(config)

    def share(self, jobs: Iterable[Job]) -> None:
        """Store the config and the commands of jobs, and have Snakemake pass them on."""
        workflow, given = self.workflow, self.workflow.config_settings
        # A node is started with all of its cores, so it needs the limit of this call's jobs.
        granted = workflow.resource_settings
        granted.max_threads = min(filter(None, (granted.cores, granted.max_threads)), default=None)
        # Without a shared folder, jobs get an archive of the files as they are now.
        if SHARED_FOLDER.issubset(workflow.storage_settings.shared_fs_usage):
            settings, overrides = self._folder / "settings.json", self._folder / "overrides.json"
            commands = {_key(job): _digest(job) for job in jobs}
            write_json(settings, {"config": self.config, "commands": commands})
            write_json(overrides, given.overwrite_config)  # of `--configfile` and `--config`
            os.environ[SUBMISSION] = str(settings)
            given.configfiles, given.config_args = [overrides], []
        workflow.register_envvars(*{SUBMISSION, FETCH_MIRROR} & os.environ.keys())

    @cached_property
    def _folder(self) -> Path:
        folder = Path(tempfile.mkdtemp(prefix="submission.", dir=".snakemake")).absolute()
        if not self.workflow.remote_execution_settings.immediate_submit:  # jobs outlive that call
            atexit.register(shutil.rmtree, folder, ignore_errors=True)
        return folder


def submitted_config() -> dict[str, Any] | None:
    """Read the config of the call that submitted this job, if it has stored one."""
    return _submitted().get("config")


def check_submitted(jobs: Iterable[Job]) -> None:
    """Check that jobs would run the commands with which they were submitted.

    Raises:
        ValueError: a command differs.
    """
    commands = _submitted().get("commands", {})
    for job in jobs:
        if commands.get(_key(job)) not in (None, _digest(job)):
            raise ValueError(
                f"The rule, settings or sequences of {job.home} have changed since its job was "
                "submitted, so the job was not run. Call snakemake again."
            )


def mark_finished(node: Any) -> None:
    """Tell the call that one of Snakemake's jobs has succeeded, which Slurm may not know."""
    with suppress(KeyError, OSError):  # the call may share no folder, or may have ended
        mark_of(node).touch()


def has_finished(batch: Any) -> bool:
    """Tell whether a job, or all jobs of a group, are marked."""
    marks = _marks(batch)
    return bool(marks) and all(map(Path.exists, marks))


def remove_marks(batch: Any) -> None:
    """Remove the marks of a job or of a group's jobs, which must not count for another attempt."""
    for mark in _marks(batch):
        mark.unlink(missing_ok=True)


def _marks(batch: Any) -> list[Path]:
    if SUBMISSION not in os.environ:
        return []
    return [*map(mark_of, batch.jobs if batch.is_group() else [batch])]


def mark_of(node: Any) -> Path:
    """Name the file that marks one of Snakemake's jobs as finished."""
    name = hash_values([node.rule.name, node.wildcards_dict])
    return Path(os.environ[SUBMISSION]).with_name(f"{name}.finished")


def _submitted() -> dict[str, Any]:
    if not (path := os.environ.get(SUBMISSION)):
        return {}
    if (submitted := read_json(Path(path))) is None:
        raise ValueError(f"Cannot read this job's settings in {path}. Call snakemake again.")
    return submitted


def _key(job: Job) -> str:
    return f"{job.rule} {job.name}"


def _digest(job: Job) -> str:
    return hash_values(job.command.meaning())
