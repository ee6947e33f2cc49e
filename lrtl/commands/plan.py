"""`lrtl plan`: the time, disk space and memory of each rule, before anything runs.

A dry run of Snakemake writes its jobs to a file, and `lrtl.workflow.costs` estimates them.
"""

import json
import logging
import subprocess
import tempfile
from pathlib import Path

import pandas as pd

from lrtl.commands.jobs import SNAKEMAKE, environment
from lrtl.machine.gpu import list_cards
from lrtl.machine.timings import Timing, processor, read_timings
from lrtl.workflow.costs import estimate_job, measured, read_costs
from lrtl.workflow.jobs import PLAN_FILE, Command, Job
from lrtl.workflow.lengths import describe_guesses
from lrtl.workflow.preflight import HEADING

SUMMED = ["jobs", "hours", "disk_gb"]
LARGEST = ["memory_gb", "gpu_memory_gb"]
COLUMNS = ["rule", "device", *SUMMED, *LARGEST, "known_from"]

logger = logging.getLogger(__name__)


def plan(targets: list[str], *, config: tuple[str, ...] = (), profile: str | None = None) -> None:
    """Estimate the hours, disk space and memory of each rule, and run the preflight check.

    Args:
        targets: the output files or rule names to plan, as passed to snakemake.
        config: KEY=VALUE settings, as passed to snakemake --config.
        profile: a profile such as slurm, for jobs that run on other machines.
    """
    options = [
        *(["--profile", profile] if profile else []),
        *(["--config", *config] if config else []),
    ]
    jobs, notices = read_dry_run([*targets, *options], Path())
    print(as_text(tabulate(jobs, Path())), *describe_guesses(jobs, Path()), sep="\n")
    if not any(notice.startswith(HEADING) for notice in notices):
        notices.append("The preflight check found nothing missing.")
    print("", *notices, sep="\n")


def estimate(arguments: list[str], folder: Path = Path()) -> pd.DataFrame:
    """Estimate the jobs that Snakemake would run in a folder, and log the warnings of its dry run.

    Args:
        arguments: of Snakemake: files or rules, then for instance `--config preset=cpu`.
        folder: where Snakemake works.

    Returns:
        See `tabulate`.

    Raises:
        ValueError: there is no Snakefile, or Snakemake does not take the arguments.
    """
    jobs, notices = read_dry_run(arguments, folder)
    for notice in notices:
        logger.warning(notice)
    return tabulate(jobs, folder)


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
        jobs, key=lambda j: (places.get(j.command.verb, -1), j.rule, *j.wildcards.values())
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


def as_text(table: pd.DataFrame) -> str:
    """Format a plan with its sums. A question mark stands where nothing is known."""
    if table.empty:
        return "nothing to be done"
    sources = {source: f"[{n}]" for n, source in enumerate(table["known_from"].unique(), 1)}
    short = table.replace({"known_from": sources})
    text = short.to_string(index=False, float_format="%.2f", na_rep="?")
    text += "".join(f"\n{number} {source}" for source, number in sources.items())
    if not table["known_from"][table["device"] == "CPU"].str.startswith("measured here").all():
        text += (
            f"\nCPU times from elsewhere are scaled by a short measurement of this {processor()}."
        )
    unknown = table.loc[table["hours"].isna(), "rule"].unique()
    without = f", without the time of {', '.join(unknown)}" if len(unknown) else ""
    return f"In total: {describe_total(table)}{without}\n\n{text}"


def describe_total(table: pd.DataFrame) -> str:
    """Give the time on each kind of device, and the disk space, of a plan."""
    times = [
        f"{60 * hours:.0f} {device} minutes" if hours < 2 else f"{hours:.1f} {device} hours"
        for device, hours in table.groupby("device")["hours"].sum().items()
    ]
    return ", ".join([*times, f"{table['disk_gb'].sum():.1f} GB on disk"])


def dry_run(arguments: list[str], folder: Path) -> list[Job]:
    """List the `lrtl` jobs that Snakemake would run in a folder."""
    return read_dry_run(arguments, folder)[0]


def read_dry_run(arguments: list[str], folder: Path) -> tuple[list[Job], list[str]]:
    """List the jobs of a dry run, and the warnings that lrtl gives in it."""
    if "--snakefile" not in arguments and not Path("Snakefile").exists():
        raise ValueError(
            "there is no Snakefile here; run it in a checkout of the project, or "
            "in a folder made by `lrtl init`"
        )
    command = [*SNAKEMAKE, "--dry-run", "--quiet", "rules", "progress", "--nocolor", *arguments]
    with tempfile.TemporaryDirectory() as temporary:
        path = Path(temporary, "plan.json")
        variables = environment(folder) | {PLAN_FILE: str(path)}
        run = subprocess.run(command, capture_output=True, text=True, env=variables)
        if run.returncode or not path.exists():
            lines = [*run.stdout.splitlines(), *run.stderr.splitlines()]
            said = [line for line in lines if not line.startswith(("  File ", "Traceback:"))]
            start = next((i for i, line in enumerate(said) if line.startswith("Error:")), -5)
            text = "\n".join(said[start:]) if run.returncode else "its Snakefile is not lrtl's"
            raise ValueError(f"snakemake cannot plan {' '.join(arguments)}:\n{text}")
        planned = json.loads(path.read_text())
    jobs = [
        Job(rule, wildcards, resources, Command(*command), tuple(inputs), tuple(outputs), lengths)
        for rule, wildcards, resources, command, inputs, outputs, lengths in planned["jobs"]
    ]
    return jobs, planned["notices"]
