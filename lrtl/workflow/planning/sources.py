"""Find the datasets, weights and packages that a call lacks, and the tables that need each."""

import os
from collections import defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from lrtl.datasets.registry import ARCHIVES
from lrtl.files.availability import is_at_hand, why_unavailable
from lrtl.machine.cores import FETCH_MIRROR
from lrtl.settings.left_out import describe_left_out
from lrtl.settings.methods import WEIGHTS
from lrtl.settings.packages import packages_for
from lrtl.workflow.jobs import Job
from lrtl.workflow.planning.graph import JobGraph

ROWS_HEADING = "Some rows cannot be made here:"
DOWNLOADS_HEADING = "These files have yet to be downloaded. A call tries their addresses first:"
LIST_HEADINGS = (ROWS_HEADING, DOWNLOADS_HEADING)
MOVI_FILES = ("*.tfrecord*", "*.npz")
MOVI_FIX = (
    "copy some files of gs://kubric-public/tfds/movi_f/128x128/1.0.0/ to a folder, and set "
    "movi_source to it"
)


class Missing(NamedTuple):
    """Something without which some jobs would fail."""

    problem: str
    fix: str


def missing_packages(graph: JobGraph) -> Iterator[Missing]:
    """Find the optional packages that the jobs import, and that are not installed."""
    users, methods = defaultdict(list), defaultdict(dict)
    for index, job in enumerate(graph.jobs):
        settings = {name: values[0] for name, values in job.command.flags.items() if values}
        for method, package in packages_for(settings):
            users[package].append(index)
            methods[package][method] = None
    for package, indices in users.items():
        if not package.is_installed():
            needs = (f"{method} needs the package {package.name}." for method in methods[package])
            problem = " ".join([*needs, f"Its licence is {package.licence}."])
            yield Missing(problem + _tables(graph, indices), package.install)


def missing_files(graph: JobGraph, asks_servers: bool) -> Iterator[Missing]:
    """Find MOVi-F, and the downloads, if they cannot be had. Only those of tables are tried."""
    for index, job in _downloads(graph):
        name, tables = job.command.value("name"), _tables(graph, [index])
        source = (WEIGHTS | ARCHIVES)[name]
        if reason := why_unavailable(name, source, _mirror(job), asks_servers and bool(tables)):
            fix = f"put {name} from {source.url} into a folder, and set `mirror` to that folder"
            yield Missing(reason + tables, fix)
    videos = defaultdict(list)
    for index, job in enumerate(graph.jobs):
        if job.command.verb == "exact-video" and job.command.value("dataset") == "movi":
            videos[job.command.value("source")].append(index)
    for folder, indices in videos.items():
        if not folder:
            yield Missing(f"MOVi-F has no source.{_tables(graph, indices)}", MOVI_FIX)
        elif not any(path for pattern in MOVI_FILES for path in Path(folder).glob(pattern)):
            yield Missing(f"{folder} has no files of MOVi-F.{_tables(graph, indices)}", MOVI_FIX)


def describe_downloads(graph: JobGraph) -> list[str]:
    """List the downloads of tables that are in no mirror folder and no cache."""
    lines = []
    for index, job in _downloads(graph):
        name, tables = job.command.value("name"), graph.describe_users([index])
        source = (WEIGHTS | ARCHIVES)[name]
        if tables and not source.login and not is_at_hand(name, source, _mirror(job)):
            lines.append(f"  {name}, for {tables}")
    return ["\n".join([DOWNLOADS_HEADING, *sorted(lines)])] if lines else []


def describe_missing_rows(jobs: Sequence[Job]) -> list[str]:
    """List the rows that the call's tables leave out, with the reasons."""
    lines = {}
    for job in jobs:
        for note in describe_left_out(job.command.flags.get("left_out")):
            lines[f"  {job.wildcards.get('table') or Path(job.name).stem}: {note}"] = None
    return ["\n".join([ROWS_HEADING, *sorted(lines)])] if lines else []


def _downloads(graph: JobGraph) -> Iterator[tuple[int, Job]]:
    return (pair for pair in enumerate(graph.jobs) if pair[1].step.output == "download")


def _mirror(job: Job) -> str | None:
    return job.command.value("mirror") or os.environ.get(FETCH_MIRROR)


def _tables(graph: JobGraph, indices: list[int]) -> str:
    names = graph.describe_users(indices)
    return f" It is needed for {names}." if names else ""
