"""Give a cluster's jobs the settings with which they were submitted.

A node reads the Snakefile again, perhaps days later. By then the user may have edited a config
file, a rule or a dataset's folder, while the cache records what was known at the submission. So
the node gets a copy of the config, and refuses a job whose command has changed all the same.
"""

import atexit
import os
import shutil
import tempfile
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from lrtl.files.digests import hash_values
from lrtl.workflow.jobs import Job
from lrtl.workflow.records import read_json, write_json

SUBMISSION = "LRTL_SUBMISSION"  # this variable names the file that the jobs of a call read


class Submission:
    """The files that one call shares with its jobs.

    Args:
        outlives_call: jobs still run after this process has ended, so the files stay.
    """

    def __init__(self, outlives_call: bool) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="submission.", dir=".snakemake")).absolute()
        if not outlives_call:
            atexit.register(shutil.rmtree, self.folder, ignore_errors=True)

    def write(
        self, overrides: Mapping[str, Any], config: Mapping[str, Any] | None, jobs: Iterable[Job]
    ) -> Path:
        """Store the settings of a call.

        Args:
            overrides: the contents of `--configfile` and `--config`.
            config: the checked config, unless the Snakefile puts it together itself.
            jobs: those that may be submitted.

        Returns:
            A config file that takes the place of `--configfile` and `--config`.
        """
        commands = {_key(job): _digest(job) for job in jobs}
        write_json(self.folder / "jobs.json", {"config": config, "commands": commands})
        write_json(self.folder / "overrides.json", overrides)
        os.environ[SUBMISSION] = str(self.folder / "jobs.json")
        return self.folder / "overrides.json"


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
