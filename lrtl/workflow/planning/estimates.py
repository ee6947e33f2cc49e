"""Sum the estimates of a call's jobs by rule and by device."""

import json
import re
from collections import defaultdict
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Any

import pandas as pd

from lrtl.datasets.sparse import PART
from lrtl.machine.gpu import Card, list_cards
from lrtl.machine.timings import Timing, processor, read_timings
from lrtl.settings.subcommands import STEPS
from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.planning.costs import amount, estimate_job, map_estimates
from lrtl.workflow.planning.duration import MEASURED
from lrtl.workflow.planning.gpus import find_gpus
from lrtl.workflow.planning.lengths import footage_of, with_lengths
from lrtl.workflow.planning.rates import on_cards, rates_of
from lrtl.workflow.slurm.requests import model_of

SUMMED = ["jobs", "hours", "disk_gb"]
LARGEST = ["memory_gb", "gpu_memory_gb", "cores", "limit_minutes"]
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
MAX_TIMINGS = 5  # of earlier jobs that a job is compared with
SEQUENCE_PATH = re.compile(rf"results/(?:datasets|flow)/([^/]+)/((?:{PART})?[^/]+)")


def tabulate(jobs: list[Job], folder: Path, on_cluster: bool = False) -> pd.DataFrame:
    """Estimate jobs, with one row per rule, device and source; see `sum_by_rule`."""
    return sum_by_rule(estimate_each(jobs, folder, on_cluster))


def sum_by_rule(estimates: pd.DataFrame) -> pd.DataFrame:
    """Join the estimates of single jobs into one row per rule, device and source.

    `hours` and `disk_gb` are sums over the jobs, each on its own GPU or core. `memory_gb` (of the
    host), `gpu_memory_gb`, `cores` and `limit_minutes` (of the first attempt on a cluster) are the
    largest of any job. `known_from` is `measured here` or a source in `costs.csv`, whose CPU times
    are scaled to this processor. A cell is empty where nothing is known.
    """
    groups = estimates.groupby(["rule", "device", "known_from"], sort=False)
    return groups[SUMMED].sum(min_count=1).join(groups[LARGEST].max()).reset_index()[COLUMNS]


def estimate_each(jobs: list[Job], folder: Path, on_cluster: bool = False) -> pd.DataFrame:
    """Estimate each job, in the order of the steps. A row's index is that of its job.

    The job that finishes a split store has no row, because its parts do the work. GPU jobs are
    estimated for their `gpu_model`, or else for this machine's cards unless they run on a cluster.
    """
    from lrtl.workflow.planning.calibration import slowdown  # a slow import

    places = {verb: place for place, verb in enumerate(STEPS)}

    def place_of(index: int) -> tuple:  # Snakemake's own order differs from call to call
        job = jobs[index]
        return places.get(job.command.family, -1), job.rule, *job.wildcards.values()

    split = {job.rule.removesuffix("_part") for job in jobs if job.rule.endswith("_part")}
    timings: dict[str, list[Timing]] = defaultdict(list)  # by kind of job, the longest first
    for timing in sorted(timings_of_this_machine(folder, on_cluster), key=lambda one: -one.seconds):
        timings[_key(Command.from_words(timing.arguments), timing.device)].append(timing)

    def alike(job: Job) -> list[Timing]:
        device = "GPU" if job.uses_gpu else "CPU"
        found = timings[_key(job.command, device)] if timings else []
        if job.uses_gpu and (model := model_of(job.resources)):
            found = [one for one in found if rates_of(one.model) == rates_of(model)]
        return found[:MAX_TIMINGS]

    order = [n for n in sorted(range(len(jobs)), key=place_of) if jobs[n].rule not in split]
    ordered = [jobs[index] for index in order]
    estimates = map_estimates(partial(estimate_job, folder=folder, slowdown=slowdown), ordered)
    cards = [] if on_cluster else local_cards(jobs)
    rows = [
        {"rule": job.rule, "device": "GPU" if job.uses_gpu else "CPU", "jobs": 1}
        | _requested(job)
        | estimate._asdict()
        | on_cards(job, cards, folder)
        | measured(job, alike(job), folder)
        for job, estimate in zip(ordered, estimates, strict=True)
    ]
    table = pd.DataFrame(rows, index=order, columns=COLUMNS)
    return table.astype(dict.fromkeys([*SUMMED[1:], *LARGEST], float))


def local_cards(jobs: Sequence[Job]) -> list[Card]:
    """List the cards that a local call would give some jobs. If all are busy, it has to wait."""
    if not any(job.uses_gpu for job in jobs):
        return []
    gpus = find_gpus().suiting(jobs)
    return gpus.used or gpus.visible.likely[:1]


def _requested(job: Job) -> dict[str, Any]:
    """Read the cores and the time limit that a job asks a cluster for."""
    cores = job.resources.get("cpus_per_task") or job.resources.get("_cores")
    requested = {"cores": cores, "limit_minutes": job.resources.get("runtime")}
    return {name: value for name, value in requested.items() if isinstance(value, int | float)}


def measured(job: Job, timings: Sequence[Timing], folder: Path = Path()) -> dict[str, Any]:
    """Take the fields of an `Estimate` from earlier jobs with the same settings and kind of device.

    Their times are scaled to this job's estimate. Their memory counts only if their frames were as
    large. Without such jobs the result is empty.
    """
    device = "GPU" if job.uses_gpu else "CPU"
    key = _key(job.command, device) if timings else ""
    alike = [t for t in timings if _key(Command.from_words(t.arguments), t.device) == key]
    if not alike:
        return {}
    earlier = [_earlier(job, Command.from_words(timing.arguments)) for timing in alike]
    taken = sum(t.seconds if job.uses_gpu else t.cpu_seconds or t.seconds for t in alike)
    then = sum(_size(one, folder) for one in earlier)
    now, *others = (max([0, *(f.pixels for f in footage_of(j, folder))]) for j in (job, *earlier))
    return {
        "hours": taken * (_size(job, folder) / then if then else 1 / len(alike)) / 3600,
        "gpu_memory_gb": max(timing.gpu_memory_gb or 0.0 for timing in alike),
        "known_from": f"{MEASURED}, {', '.join(sorted({timing.model for timing in alike}))}",
    } | ({"memory_gb": max(timing.memory_gb for timing in alike)} if now <= max(others) else {})


def _earlier(job: Job, command: Command) -> Job:
    """Rebuild the job that ran a command of the same kind as that of another."""
    read = command.value("sequence") or command.value("source")
    name = (
        path[2] if (path := SEQUENCE_PATH.search(read)) else read or Path(command.value("out")).name
    )
    wildcards = {**job.wildcards} | ({"sequence": name} if "sequence" in job.wildcards else {})
    inputs = (read,) if path else job.inputs
    return with_lengths([job._replace(wildcards=wildcards, command=command, inputs=inputs)])[0]


def _size(job: Job, folder: Path) -> float:
    """Give a number that is proportional to the time of jobs of one kind."""
    return estimate_job(job, folder).hours or amount(job, folder)


def _key(command: Command, device: str) -> str:
    """Describe a job by its dataset, settings and device, without its sequence and its seed."""
    kind: dict[str, Any] = command.meaning()
    dataset = SEQUENCE_PATH.search(" ".join(word for words in kind.values() for word in words))
    own = {*PER_JOB_FLAGS} - ({"gaps"} if command.step.output == "flow" else set())
    kind = {flag: flag in own or value for flag, value in kind.items()}
    if "weights" in kind:  # a run of any seed
        kind["weights"] = re.sub(r"seed\d+", "", command.value("weights"))
    own_dataset = dataset[1] if dataset else command.value("dataset")
    return json.dumps([command.verb, device, own_dataset, kind], sort_keys=True)


def timings_of_this_machine(folder: Path, on_cluster: bool = False) -> list[Timing]:
    """Read the timings of this machine's CPU and GPUs. Without a GPU, those of any GPU count."""
    timings = read_timings(folder)
    asks_driver = not on_cluster and any(one.device == "GPU" for one in timings)
    cards = list_cards() if asks_driver else []
    models = {"CPU": {processor()}, "GPU": {card.name for card in cards}}
    return [one for one in timings if one.model in (models[one.device] or {one.model})]


def describe_total(table: pd.DataFrame) -> str:
    """Give the time on each kind of device, and the disk space. Unknown times come first."""
    known = table[table["hours"].notna()]
    parts = [_describe_time(*pair) for pair in known.groupby("device")["hours"].sum().items()]
    parts += [f"{size:.1f} GB on disk"] if (size := table["disk_gb"].sum()) >= 0.05 else []
    rules = [*table.loc[table["hours"].isna(), "rule"].unique()]
    unknown = ["downloads"] if "fetch" in rules else []
    if others := [rule for rule in rules if rule != "fetch"]:
        unknown.append(f"the rule{'s' * (len(others) > 1)} {', '.join(others)}")
    totals = [f"an unknown time for {' and '.join(unknown)}"] if unknown else []
    return ". Apart from that, the call needs ".join(filter(None, [*totals, ", ".join(parts)]))


def _describe_time(device: object, hours: float) -> str:
    if (minutes := round(60 * hours)) < 2:
        return f"{'under' if 60 * hours < 1 else 'about'} a {device} minute"
    return f"about {minutes} {device} minutes" if hours < 2 else f"about {hours:.1f} {device} hours"
