"""Stop a call before a changed default spends compute, and say how to keep the outputs."""

import re
from collections.abc import Collection, Sequence
from functools import reduce
from pathlib import Path
from typing import Any

import yaml

from lrtl.compat.faults import fault_of
from lrtl.settings.layers import CONFIG, overlay
from lrtl.settings.overridden import Keys
from lrtl.workflow.cache.replacing import RESULTS
from lrtl.workflow.jobs import Job
from lrtl.workflow.planning.changed_defaults import Change, earlier_description
from lrtl.workflow.planning.notices import listed

KEY = "upgrade"  # of the config; with true, the call goes on


def describe_stop(changes: Collection[Change], jobs: Sequence[Job], cost: str) -> str:
    """Write the message with which a call stops.

    Args:
        changes: the finished outputs that it would compute again, with the lines that keep them.
        jobs: all jobs that it would run.
        cost: the estimate for those.
    """
    new, lost = _new_work(changes, jobs), set[Path]()
    text = [
        "An earlier release made these outputs with other settings than today's defaults:",
        *listed(sorted({one.output for one in changes})),
        f"This call would compute them again, and needs {cost}. Nothing was started.",
    ]
    for keys, value in {one.keys: one.value for one in changes}.items():
        if not (fault := fault_of(keys, value)):
            continue
        remedy = "Remove its line before you start new work."
        if job := next((job for job in new if _reaches(keys, job)), None):
            remedy = f"No line keeps it, because it would reach new work, such as {job.home}."
            lost |= {one.output for one in changes if one.keys == keys}
        text.append(f"The earlier `{keys[-1]}` is a known fault: {fault}. {remedy}")
    if lost:
        text.append("To keep all these outputs, ask only for targets that were finished.")
    if lines := {one.keys: one.value for one in changes if one.output not in lost}:
        kept = "the settings of those without a fault" if lost else "these outputs"
        text += [f"To keep {kept}, merge these lines into {CONFIG}:", "", _as_yaml(lines)]
    way = f"pass `--config {KEY}=true`, with any other settings after the same flag"
    return "\n".join([*text, f"To go on with today's defaults, {way}. No output is deleted."])


def _new_work(changes: Collection[Change], jobs: Sequence[Job]) -> list[Job]:
    """List the expensive jobs that were never done, and that the lines would not spare."""
    runs = (job for job in jobs if job.step.trains)
    done = {
        (job.wildcards["dataset"], sequence)
        for job in runs
        for sequence in (earlier_description(job.command.verb, job.home) or {}).get("sequences", ())
    }
    drops_rows = any(one.keys[0] == "tables" or one.keys[-1] == "teachers" for one in changes)
    superseding = {one.job.name for one in changes}

    def is_new(job: Job) -> bool:
        if job.step.trains:
            is_dropped = drops_rows and not any(job.home.parent.glob("seed*/config.yaml"))
            return not (Path(job.name).exists() or is_dropped)
        dataset, sequence = job.wildcards["dataset"], re.sub("^.*/", "", job.wildcards["sequence"])
        has_store = any((RESULTS / job.command.verb / dataset / sequence).glob("*.zarr"))
        return not (has_store or (dataset, sequence) in done)

    expensive = (job for job in jobs if job.step.is_expensive)
    return [job for job in expensive if job.name not in superseding and is_new(job)]


def _reaches(keys: Keys, job: Job) -> bool:
    """Tell whether a line lies in the dataset or the experiment of a job, or above all of them."""
    wildcard = {"datasets": "dataset", "experiments": "experiment"}.get(keys[0])
    return not wildcard or job.wildcards.get(wildcard) == keys[1]


def _as_yaml(lines: dict[Keys, Any]) -> str:
    nested = (reduce(lambda v, key: {key: v}, keys[::-1], value) for keys, value in lines.items())
    return yaml.safe_dump(reduce(overlay, nested, {}), sort_keys=False)
