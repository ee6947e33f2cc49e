"""What targets will take, before anything runs: time, disk and memory of each rule.

Snakemake says in a dry run which jobs there are and with which commands; the commands' flags say
how much each job has to do. `costs.csv` has the cost of a unit of work and where it was measured.
Earlier jobs of the same rule and data set count more: their mean time replaces the estimate.
"""

import json
import math
import re
import shlex
import subprocess
from importlib.resources import files
from pathlib import Path
from typing import NamedTuple

import pandas as pd

from lrtl.commands.jobs import SNAKEMAKE, environment
from lrtl.datasets import clips
from lrtl.datasets.clips import Shot
from lrtl.datasets.registry import DATASETS

COLUMNS = ["rule", "device", "jobs", "hours", "disk_gb", "memory_gb", "known_from"]


class Job(NamedTuple):
    """A job of a dry run."""

    rule: str
    wildcards: dict[str, str]
    benchmark: str | None
    resources: dict[str, str]
    verb: str | None  # of its command; None for a rule without one
    flags: dict[str, list[str]]  # of its command, and their values

    def number(self, flag: str) -> int:
        """The value of a flag that has one."""
        return int(self.flags[flag][0])


def plan(targets: list[str], *, config: tuple[str, ...] = ()) -> None:
    """Say what targets will take, before anything runs: hours, disk and memory of each rule.

    Args:
        targets: files or rules, as for snakemake.
        config: settings, as for snakemake.
    """
    print(as_text(estimate([*targets, *(["--config", *config] if config else [])])))


def estimate(arguments: list[str], folder: Path = Path()) -> pd.DataFrame:
    """Price the jobs that Snakemake would run, a row per rule, device and source.

    Columns: `jobs`; `hours`, the sum of the jobs' times, on their own GPU or core; `disk_gb` that
    their products take; `memory_gb`, the largest of earlier jobs, else what the rule asks for;
    `known_from`, what the hours are known from: `measured here` or a source in `costs.csv`. Hours
    and disk space are empty where nothing is known.

    Args:
        arguments: of Snakemake: files or rules, then for instance `--config preset=cpu`.
        folder: where Snakemake works.

    Raises:
        ValueError: there is no Snakefile, or Snakemake does not take the arguments.
    """
    if "--snakefile" not in arguments and not Path("Snakefile").exists():
        raise ValueError(
            "there is no Snakefile here; run it in a checkout of the project, or "
            "in a folder made by `lrtl init`"
        )
    costs = pd.read_csv(str(files("lrtl.commands") / "costs.csv")).set_index(
        ["verb", "method", "device"]
    )
    places = {verb: place for place, verb in enumerate(costs.index.unique("verb"))}
    # Snakemake's own order differs from call to call.
    jobs = sorted(
        dry_run(arguments, folder),
        key=lambda job: (places.get(job.verb, -1), job.rule, *job.wildcards.values()),
    )
    split = {job.rule.removesuffix("_part") for job in jobs if job.rule.endswith("_part")}
    rows = [price(job, costs, folder) for job in jobs if job.verb and job.rule not in split]
    table = pd.DataFrame(rows, columns=COLUMNS)
    groups = table.groupby(["rule", "device", "known_from"], sort=False)
    sums = groups[["jobs", "hours", "disk_gb"]].sum(min_count=1)
    return sums.assign(memory_gb=groups["memory_gb"].max()).reset_index()[COLUMNS]


def as_text(table: pd.DataFrame) -> str:
    """A plan to print, with the sums; a question mark where nothing is known."""
    if table.empty:
        return "nothing to be done"
    text = table.to_string(index=False, float_format="%.2f", na_rep="?")
    sums = table.groupby("device")["hours"].sum()
    total = [
        f"{60 * hours:.0f} {device} minutes" if hours < 2 else f"{hours:.1f} {device} hours"
        for device, hours in sums.items()
    ]
    total.append(f"{table['disk_gb'].sum():.1f} GB on disk")
    unknown = table.loc[table["hours"].isna(), "rule"].unique()
    without = f", without {', '.join(unknown)}" if len(unknown) else ""
    return f"{text}\ntogether {', '.join(total)}{without}"


def dry_run(arguments: list[str], folder: Path) -> list[Job]:
    """The jobs that Snakemake would run in a folder."""
    command = [*SNAKEMAKE, "--dry-run", "--printshellcmds", "--nocolor", *arguments]
    run = subprocess.run(command, capture_output=True, text=True, env=environment(folder))
    if run.returncode:
        lines = [*run.stdout.splitlines(), *run.stderr.splitlines()]
        said = [line for line in lines if not line.startswith(("  File ", "Traceback:"))]
        start = next((i for i, line in enumerate(said) if line.startswith("Error:")), -5)
        text = "\n".join(said[start:])
        raise ValueError(f"snakemake cannot plan {' '.join(arguments)}:\n{text}")
    blocks = re.split(r"^(?:local)?rule (\w+):\n", run.stdout, flags=re.MULTILINE)[1:]
    return [_job(*block) for block in zip(blocks[::2], blocks[1::2], strict=True)]


def _job(rule: str, block: str) -> Job:
    lines = dict(re.findall(r"^    (\w+): (.*)$", block, re.MULTILINE))
    command = re.search(r"^ +lrtl (.*?)2>&1 \| tee ", block, re.MULTILINE | re.DOTALL)
    verb, flags = None, {}
    for word in shlex.split(command[1].replace("\\\n", "")) if command else ():
        if verb is None:
            verb = word
        elif word.startswith("--"):
            name, _, value = word.partition("=")
            values = flags[name.removeprefix("--")] = [value] if "=" in word else []
        elif flags:
            values.append(word)
    wildcards, resources = (_pairs(lines.get(name, "")) for name in ("wildcards", "resources"))
    return Job(rule, wildcards, lines.get("benchmark"), resources, verb, flags)


def _pairs(text: str) -> dict[str, str]:
    """Read `name=value, name=value`."""
    return dict(part.split("=", 1) for part in text.split(", ") if "=" in part)


def price(job: Job, costs: pd.DataFrame, folder: Path = Path()) -> dict:
    """A row of the plan for one job."""
    device = "GPU" if int(job.resources.get("gpu", 0)) else "CPU"
    row = {"rule": job.rule, "device": device, "jobs": 1, "known_from": "unknown"}
    row["memory_gb"] = int(job.resources["mem_mb"]) / 1000
    work = amount(job, folder)
    for method in (_method(job), "any"):
        if (job.verb, method, device) in costs.index:
            cost = costs.xs((job.verb, method, device))
            row["hours"], row["disk_gb"] = work * cost.seconds / 3600, work * cost.megabytes / 1000
            row["known_from"] = cost.source
            break
    if "adapt" in job.flags and "hours" in row:  # it learns from the sequence first
        step = costs.xs(("adapt", "any", device)).seconds
        row["hours"] += step * job.number("adapt") / 3600
    if "refinement-weights" in job.flags and "hours" in row:
        row["hours"] += work * costs.xs(("merge", "probe", device)).seconds / 3600
    return row | _measured(job, folder)


def amount(job: Job, folder: Path = Path()) -> float:
    """How much a job has to do, in the units of `costs.csv`."""
    match job.verb:
        case "flow":  # megapixels of pairs
            pairs = _frames(job, folder) * len(job.flags["gaps"])
            return _share(job) * pairs * _pixels(job) / 1e6
        case "tracks":  # millions of points times frames
            points, window = _pixels(job) / job.number("stride") ** 2, 2 * job.number("radius") + 1
            return _share(job) * _frames(job, folder) * points * window / 1e6
        case "train" | "train-synthetic" | "adapt":
            return job.number("steps")
        case "components" | "merge" | "objects" | "landscape" | "pictures" | "prepare":
            return _frames(job, folder)
        case "score" | "score-selection":
            return sum(_frames(job, folder, name) for name in job.flags["names"][0].split(","))
        case _:
            return 1


def _pixels(job: Job) -> int:
    return math.prod(map(int, job.flags["size"]))


def _share(job: Job) -> float:
    return 1 / int(job.flags["part"][0].partition("/")[2]) if "part" in job.flags else 1


def _frames(job: Job, folder: Path, sequence: str | None = None) -> int:
    """Frames of a sequence, counted if it is prepared or a shot of somebody's clip."""
    names = job.wildcards["dataset"], sequence or job.wildcards["sequence"]
    about = folder / Path("results/datasets", *names, "sequence.json")
    if about.exists():
        return len(json.loads(about.read_text())["frames"])
    if names[0] == clips.NAME:
        return Shot.open(folder / clips.archive_of(names[1])).length
    return DATASETS[names[0]].LENGTH


def _method(job: Job) -> str:
    """What does the work: a flow estimator, a tracker, a network or what compares components."""
    stage = {"flow": "estimator", "tracks": "tracker", "train": "network", "merge": "affinity"}
    return job.flags.get(stage.get(job.verb, ""), ["any"])[0]


def _measured(job: Job, root: Path) -> dict:
    """Time and memory of earlier jobs of the same rule and data set, by their benchmarks."""
    if not job.benchmark:
        return {}
    depth = 3 if "dataset" in job.wildcards else 2
    # Others learn nothing first: its own experiment alone counts.
    depth += "adapt" in job.flags or "refinement-weights" in job.flags
    folder = root / Path(*Path(job.benchmark).parts[:depth])
    files = (path for path in sorted(folder.glob("**/*.tsv")) if path.stat().st_size)
    rows = [pd.read_csv(path, sep="\t") for path in files]  # a full disk leaves empty ones
    if not rows:
        return {}
    seen = pd.concat(rows)
    measured = {"hours": seen["s"].mean() / 3600, "known_from": "measured here"}
    memory = pd.to_numeric(seen["max_rss"], errors="coerce").max() / 1000  # none of short jobs
    return measured | ({"memory_gb": memory} if pd.notna(memory) else {})
