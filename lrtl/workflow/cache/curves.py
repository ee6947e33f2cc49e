"""Learning curves and the snapshots that they read.

Snapshots are the one output that the cache never computes again, because that would repeat a whole
training run. A curve therefore outlasts its snapshots, and is kept when another replaces it.
"""

import csv
from contextlib import suppress
from pathlib import Path

from lrtl.files.runs import check_snapshots
from lrtl.workflow.jobs import Job


def is_curve(job: Job) -> bool:
    """Tell whether a job scores the snapshots of a run."""
    return job.step.output == "curve"


def lost_steps(job: Job) -> list[int]:
    """List the steps of the missing or damaged snapshots that a curve's job would read."""
    snapshots = check_snapshots(Path(job.command.value("weights")).parent)
    return [step for step, is_intact in snapshots.items() if not is_intact]


def has_regained_snapshots(job: Job) -> bool:
    """Tell whether a job's curve has skipped a snapshot that is intact by now."""
    with suppress(OSError, ValueError, csv.Error), open(job.name, encoding="utf-8") as file:
        skipped = int(next(csv.DictReader(file), {}).get("lost_snapshots") or 0)
        return skipped > 0 and skipped > len(lost_steps(job))
    return False
