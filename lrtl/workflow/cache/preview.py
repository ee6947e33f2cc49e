"""Find out in advance whether a changed archive or folder gives other frames."""

import logging
import tempfile
from pathlib import Path

import lrtl
from lrtl.datasets.registry import prepare
from lrtl.files.digests import digest_of, remembered
from lrtl.workflow.jobs import Job

logger = logging.getLogger(__name__)


def preview_frames(job: Job, key: str) -> str | None:
    """Hash the frames that a job of `prepare` would write, by preparing them in a temporary folder.

    This takes about a second per sequence, and keeps a plan from listing days of flow, tracks and
    training when only annotations have changed. The result is None if the job cannot run now.
    """
    if not all(Path(path).exists() for path in job.inputs):
        return None
    try:
        return remembered(f"frames {job.name}", f"{key} {lrtl.__version__}", lambda: _frames(job))
    except OSError, ValueError:  # the job itself reports this
        return None


def _frames(job: Job) -> str | None:
    logger.info(f"Comparing the frames of {job.name} with their source.")
    command = job.command
    archives = [*map(Path, command.flags.get("archive", []))]
    with tempfile.TemporaryDirectory() as folder:
        out = Path(folder, "sequence")
        prepare(
            command.value("dataset"),
            command.value("sequence"),
            out,
            archives,
            skip_repeats="skip_repeats" in command.flags,
            davis_frames="1080p" if command.value("davis_frames") == "1080p" else "480p",
        )
        digest = digest_of(out)
    return digest.frames if digest else None
