"""DAVIS's 1080p frames in the workflow: who reads them, and whether the user's copy has them."""

import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from lrtl.datasets import davis, davis_1080p
from lrtl.datasets.folder_rules import as_inputs
from lrtl.datasets.registry import copy_of
from lrtl.datasets.sparse import split_part
from lrtl.files.archive import Archive
from lrtl.machine.cores import FETCH_MIRROR
from lrtl.workflow.inputs.paths import Paths
from lrtl.workflow.jobs import Job


def large_frames(paths: Paths, job: Any) -> list[str]:
    """Input: the 1080p frames of a flow job's whole sequence, if it estimates flow on them."""
    if paths.settings(job)["flow"]["davis_frames"] != davis_1080p.LEVEL:
        return []
    return [f"results/datasets/{job.dataset}/@1080p/{split_part(job.sequence)[1]}"]


def source_of_large_frames(paths: Paths, job: Any) -> list[str]:
    """Input: the archive, or the folder of a sequence's 1080p frames in an unpacked copy.

    Raises:
        LayoutError: the copy lacks them.
    """
    if copy := copy_of(paths.config, davis.NAME):
        from lrtl.datasets.davis_copy import large_folder  # a slow import

        return as_inputs([large_folder(copy, job.sequence)])
    return [davis.archive_of(job.sequence)]


def missing_large_frames(jobs: Sequence[Job]) -> tuple[str, str] | None:
    """Give the problem and its remedy if planned jobs would not find their 1080p frames.

    An archive that has yet to be downloaded cannot be checked.
    """
    preparing = (job.command for job in jobs if job.step.output == "sequence")
    commands = [call for call in preparing if call.value("davis_frames") == davis_1080p.LEVEL]
    if not commands or not (path := _archive_on_disk(commands[0].value("archive"), jobs)):
        return None
    try:
        archive = Archive(path)
    except ValueError:  # the job that reads a damaged archive reports that
        return None
    for command in commands:
        if problem := davis_1080p.missing_frame(archive, command.value("sequence")):
            return f"{problem}.", davis_1080p.REMEDY
    return None


def _archive_on_disk(target: str, jobs: Sequence[Job]) -> Path | None:
    """Find an archive where it was fetched to, or in the folder from which it will be."""
    path = Path(target)
    if fetch := next((job.command for job in jobs if target in job.outputs), None):
        mirror = fetch.value("mirror", os.environ.get(FETCH_MIRROR, ""))
        if not mirror:
            return None
        path = Path(mirror, path.name)
    return path if path.is_file() else None
