"""Sum the estimates of a call's jobs by rule and by device."""

from pathlib import Path

import pandas as pd

from lrtl.machine.gpu import list_cards
from lrtl.machine.timings import Timing, processor, read_timings
from lrtl.workflow.costs import estimate_job, measured, read_costs
from lrtl.workflow.jobs import Job

SUMMED = ["jobs", "hours", "disk_gb"]
LARGEST = ["memory_gb", "gpu_memory_gb"]
COLUMNS = ["rule", "device", *SUMMED, *LARGEST, "known_from"]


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
