"""Sum the estimates of a call's jobs by rule and by device."""

import re
from collections.abc import Sequence
from pathlib import Path
from statistics import fmean
from typing import Any

import pandas as pd

from lrtl.datasets.sparse import PART
from lrtl.machine.gpu import list_cards
from lrtl.machine.timings import Timing, processor, read_timings
from lrtl.workflow.costs import amount, estimate_job, read_costs
from lrtl.workflow.jobs import Command, Job

SUMMED = ["jobs", "hours", "disk_gb"]
LARGEST = ["memory_gb", "gpu_memory_gb"]
COLUMNS = ["rule", "device", *SUMMED, *LARGEST, "known_from"]
# A measured job stands for others of the same dataset that differ only in these flags.
PER_JOB_FLAGS = (
    *("", "out", "seed", "sequence", "sequences", "source", "part", "archive", "flow", "tracks"),
    *(
        "components",
        "features",
        "masks",
        "proposals",
        "targets",
        "objects",
        "overlay",
        "sheet",
        "start",
        "gaps",
        "positions",
        "footage",
        "footage_masks",
        "corrections",
        "videos",
    ),
)
SEQUENCE_PATH = re.compile(rf"results/(?:datasets|flow)/([^/]+)/((?:{PART})?[^/]+)")


def tabulate(jobs: list[Job], folder: Path) -> pd.DataFrame:
    """Estimate jobs, with one row per rule, device and source.

    `hours` and `disk_gb` are sums over the jobs, each on its own GPU or core. `memory_gb` (of the
    host) and `gpu_memory_gb` are those of the largest job. `known_from` is `measured here` or a
    source in `costs.csv`, whose CPU times are scaled to this processor. A cell is empty where
    nothing is known.
    """
    from lrtl.workflow.calibration import slowdown  # a slow import

    verbs = list(dict.fromkeys(verb for verb, _, _ in read_costs()))
    places = {verb: place for place, verb in enumerate(verbs)}
    # Snakemake's own order differs from call to call.
    jobs = sorted(
        jobs, key=lambda j: (places.get(j.command.family, -1), j.rule, *j.wildcards.values())
    )
    split = {job.rule.removesuffix("_part") for job in jobs if job.rule.endswith("_part")}
    timings = timings_of_this_machine(folder)
    rows = [
        {"rule": job.rule, "device": "GPU" if job.uses_gpu else "CPU", "jobs": 1}
        | estimate_job(job, folder, slowdown=slowdown)._asdict()
        | measured(job, timings, folder)
        for job in jobs
        if job.rule not in split
    ]
    table = pd.DataFrame(rows, columns=COLUMNS).astype(
        dict.fromkeys([*SUMMED[1:], *LARGEST], float)
    )
    groups = table.groupby(["rule", "device", "known_from"], sort=False)
    return groups[SUMMED].sum(min_count=1).join(groups[LARGEST].max()).reset_index()[COLUMNS]


def measured(job: Job, timings: Sequence[Timing], folder: Path = Path()) -> dict[str, Any]:
    """Take the fields of an `Estimate` from earlier jobs with the same settings and kind of device.

    Their times are scaled to this job's estimate. Without such jobs the result is empty.
    """
    device, kind = "GPU" if job.uses_gpu else "CPU", _kind(job.command)
    alike, seconds = [], []
    for timing in timings:
        if timing.device == device and timing.arguments[0] == job.command.verb:
            command = Command.from_words(timing.arguments)
            if _kind(command) == kind:
                path = SEQUENCE_PATH.search(command.value("sequence") or command.value("source"))
                wildcards = {**job.wildcards} | ({"sequence": path[2]} if path else {})
                earlier = job._replace(wildcards=wildcards, command=command, lengths={})
                then, now = (_size(one, folder) for one in (earlier, job))
                taken = timing.seconds if job.uses_gpu else timing.cpu_seconds or timing.seconds
                seconds.append(taken * (now / then if then else 1))
                alike.append(timing)
    if not alike:
        return {}
    return {
        "hours": fmean(seconds) / 3600,
        "memory_gb": max(timing.memory_gb for timing in alike),
        "gpu_memory_gb": max(timing.gpu_memory_gb or 0.0 for timing in alike),
        "known_from": f"measured here, {', '.join(sorted({timing.model for timing in alike}))}",
    }


def _size(job: Job, folder: Path) -> float:
    """Give a number that is proportional to the time of jobs of one kind."""
    return estimate_job(job, folder).hours or amount(job, folder)


def _kind(command: Command) -> dict[str, Any]:
    """Describe a job by its dataset and its settings, without its sequence and its seed."""
    kind: dict[str, Any] = command.meaning()
    dataset = SEQUENCE_PATH.search(" ".join(word for words in kind.values() for word in words))
    own = {*PER_JOB_FLAGS} - ({"gaps"} if command.verb == "flow" else set())
    kind = {flag: flag in own or value for flag, value in kind.items() if flag != "part"}
    if "weights" in kind:  # a run of any seed
        kind["weights"] = re.sub(r"seed\d+", "", command.value("weights"))
    return kind | {"dataset": dataset and dataset[1]}


def timings_of_this_machine(folder: Path) -> list[Timing]:
    """Read the timings of this machine's CPU and GPUs. Without a GPU, those of any GPU count."""
    models = {"CPU": {processor()}, "GPU": {card.name for card in list_cards()}}
    timings = read_timings(folder)
    return [one for one in timings if one.model in (models[one.device] or {one.model})]


def describe_total(table: pd.DataFrame) -> str:
    """Give the time on each kind of device, and the disk space, of a plan."""
    times = [
        f"{60 * hours:.0f} {device} minutes" if hours < 2 else f"{hours:.1f} {device} hours"
        for device, hours in table.groupby("device")["hours"].sum().items()
    ]
    unknown = table.loc[table["hours"].isna(), "rule"].unique()
    without = [f"without the time of {', '.join(unknown)}"] if len(unknown) else []
    return ", ".join([*times, f"{table['disk_gb'].sum():.1f} GB on disk", *without])
