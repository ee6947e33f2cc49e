"""`lrtl plan`: the time, disk space and memory of each rule, before anything runs.

A dry run of Snakemake writes its jobs to a file, and `lrtl.workflow.planning.costs` estimates them.
"""

import json
import logging
import subprocess
import sys
import tempfile
import threading
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pandas as pd

from lrtl.commands.jobs import SNAKEMAKE, environment
from lrtl.machine.cores import usable_cores
from lrtl.machine.timings import processor
from lrtl.workflow.jobs import PLAN_FILE, Command, Job
from lrtl.workflow.planning.duration import describe_duration, describe_unknown_cards
from lrtl.workflow.planning.estimates import (
    describe_total,
    estimate_each,
    local_cards,
    sum_by_rule,
    tabulate,
)
from lrtl.workflow.planning.gpus import find_gpus
from lrtl.workflow.planning.graph import JobGraph
from lrtl.workflow.planning.lengths import describe_guesses
from lrtl.workflow.planning.preflight import HEADING
from lrtl.workflow.planning.prices import MAIN_TABLE, describe_prices, price_tables
from lrtl.workflow.planning.sources import LIST_HEADINGS
from lrtl.workflow.slurm.requests import describe_submissions

FIRST_REPORT_SECONDS = 2
REPORT_SECONDS = 10

logger = logging.getLogger(__name__)


def plan(
    targets: list[str],
    *,
    config: tuple[str, ...] = (),
    configfile: tuple[str, ...] = (),
    profile: str | None = None,
) -> None:
    """Estimate the hours, disk space and memory of each rule, and how long the call takes here.

    GPU hours are for the profile's `gpu_model`, or else for this machine's cards. A rule also shows
    the cores and the time limit that its jobs ask for. Each table of a paper gets its price, alone
    and on top of the DAVIS table. The preflight check runs too.

    Args:
        targets: the output files or rule names to plan, as passed to snakemake.
        config: KEY=VALUE settings, as passed to snakemake --config.
        configfile: further config files, as passed to snakemake --configfile.
        profile: a profile such as slurm, for jobs that run on other machines.
    """
    options = [
        *(["--profile", profile] if profile else ["--cores", str(usable_cores())]),
        *(["--configfile", *configfile] if configfile else []),
        *(["--config", *config] if config else []),
    ]
    with _showing_progress():
        jobs, notices = read_dry_run([*targets, *options], Path())
        estimates = estimate_each(jobs, Path(), on_cluster=bool(profile))
        prices = _describe_prices(jobs, estimates, options)
        unknown = describe_unknown_cards(jobs, estimates, [] if profile else local_cards(jobs))
    text = as_text(sum_by_rule(estimates), *unknown, *prices)
    print(text, *describe_guesses(jobs, Path()), sep="\n")
    if jobs:
        gpus = None if profile else find_gpus().suiting(jobs)
        duration = describe_duration(JobGraph(jobs), estimates, gpus, usable_cores())
        print("", duration, sep="\n")
    if jobs and profile:
        print(describe_submissions(jobs))
    if not any(HEADING in notice for notice in notices):
        is_listed = any(notice.startswith(LIST_HEADINGS) for notice in notices)
        notices.append(f"The preflight check found nothing {'else ' * is_listed}missing.")
    print("", *notices, sep="\n")


@contextmanager
def _showing_progress() -> Generator[None]:
    """Say at intervals that planning goes on. Snakemake cannot tell how far it is."""
    ended = threading.Event()

    def report() -> None:
        waited, interval = 0, FIRST_REPORT_SECONDS
        while not ended.wait(interval):
            waited, interval = waited + interval, REPORT_SECONDS
            print(f"Planning the jobs, for {waited} s so far", file=sys.stderr, flush=True)

    thread = threading.Thread(target=report, daemon=True)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


def _describe_prices(jobs: list[Job], estimates: pd.DataFrame, options: list[str]) -> list[str]:
    """Price the tables, if the jobs make any of a paper."""
    graph = JobGraph(jobs)
    if not any(job.name.startswith("results/tables/") for job in jobs):
        return []
    if needed := graph.tables.get(Path(MAIN_TABLE).stem):
        main = [jobs[index] for index in needed]
    else:
        try:
            main = dry_run([MAIN_TABLE, *options], Path())
        except ValueError:  # these settings have no DAVIS table, so it saves nothing
            main = []
    return [describe_prices(price_tables(graph, estimates, {job.name for job in main}))]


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


def as_text(table: pd.DataFrame, *between: str) -> str:
    """Format a plan below its sums and other texts. A question mark stands for the unknown."""
    if table.empty:
        return "nothing to be done"
    sources = {source: f"[{n}]" for n, source in enumerate(table["known_from"].unique(), 1)}
    short = table.replace({"known_from": sources})
    whole: Any = dict.fromkeys(("cores", "limit_minutes"), "{:.0f}".format)
    text = short.to_string(index=False, float_format="%.2f", formatters=whole, na_rep="?")
    text += "".join(f"\n{number} {source}" for source, number in sources.items())
    if not table["known_from"][table["device"] == "CPU"].str.startswith("measured here").all():
        text += (
            f"\nCPU times from elsewhere are scaled by a short measurement of this {processor()}."
        )
    return "\n\n".join([f"In total: {describe_total(table)}", *between, text])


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
