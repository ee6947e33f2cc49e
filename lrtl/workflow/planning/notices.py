"""Tell the user what a call replaces and restores, and which results predate an edit."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from functools import cache as memoised
from os.path import relpath
from pathlib import Path

from lrtl.files.code import code_of, edited_files
from lrtl.files.runs import CORRECTED, TEACHERS
from lrtl.settings.layers import read_yaml
from lrtl.settings.resolve import SELF_TRAINED, WITHOUT_FEATURES
from lrtl.workflow.cache import adoption
from lrtl.workflow.cache.actions import Cache
from lrtl.workflow.cache.curves import is_curve, lost_steps
from lrtl.workflow.cache.edits import modules_of
from lrtl.workflow.cache.replacing import REPLACED, RESULTS
from lrtl.workflow.cache.verdicts import Verdicts
from lrtl.workflow.jobs import Job
from lrtl.workflow.planning.conflicts import describe_conflicts

MAX_LISTED = 5  # stores and other outputs per reason; trained networks are all named
TABLE_SUFFIXES = (".csv", ".md", ".tex", ".html")
PRINTED_TABLES = ("*_table.md", "tables/*_as_paper.md", "authors/*/*.md", "diagnosis/*/*/*.md")


def notices(cache: Cache, planned: Collection[Job], dry_run: bool) -> list[str]:
    """Write the messages that come before the first job."""
    texts = (
        _restored(cache, dry_run),
        _replaced(cache, planned, dry_run),
        _converted(cache),
        _lost_snapshots(planned),
        _left_over(cache, planned),
        _damaged(cache, planned),
        _edited(cache, planned),
    )
    return ["\n".join(lines) for text in texts if (lines := [*text])]


def _restored(cache: Cache, dry_run: bool) -> Iterator[str]:
    if jobs := cache.restorable():
        verb = "would restore" if dry_run else "restores"
        yield f"This call {verb} these outputs from {REPLACED}, as their records match:"
        yield from listed(job.home for job in jobs)
        if swapped := [job.home for job in jobs if cache.is_kept(job)]:
            yield f"  The {len(swapped)} that they take the place of are kept in that folder."


def _replaced(cache: Cache, planned: Collection[Job], dry_run: bool) -> Iterator[str]:
    groups: dict[tuple[str, ...], list[Path]] = defaultdict(list)
    explained: dict[str, tuple[str, ...]] = {}
    for job in sorted(filter(cache.is_kept, planned), key=lambda job: job.name):
        groups[_explain(cache.verdicts, job, explained)].append(job.home)
    if not groups:
        return
    yield f"This call {'would replace' if dry_run else 'replaces'} finished outputs:"
    for reasons, paths in groups.items():
        yield f"- Because {'; '.join(reasons)}:"
        yield from listed(paths)
    yield "  An output stays if its inputs come out as they were. To keep them all, restore the"
    yield "  earlier settings. `snakemake --rerun-triggers mtime` uses them as they are. If you go"
    yield "  on, the old ones are kept in this folder, and come back with their settings:"
    yield f"    {REPLACED.absolute()}"


def _explain(verdicts: Verdicts, job: Job, known: dict[str, tuple[str, ...]]) -> tuple[str, ...]:
    """List every setting that differs for a job or for its inputs, and the data that does."""
    if job.name in known:
        return known[job.name]
    verdict = verdicts.of(job)
    reasons = [] if verdict.unsettled else adoption.changed_description(job, verdicts.producers)
    data = [reason for reason in verdict.reasons if not reasons or " was " not in reason]
    for path in verdict.waits_for:
        if producer := verdicts.producers.get(path):
            reasons += _explain(verdicts, producer, known)
    if len(data) > MAX_LISTED and all(reason.endswith(" has changed") for reason in data):
        data = [f"{data[0]}, like {len(data) - 1} other inputs"]
    reasons = [*dict.fromkeys([*reasons, *data])]
    if not reasons and Path(job.name).exists():
        missing = [path for path in job.outputs if path not in verdict.usable]
        reasons = [f"{(verdict.waits_for or missing or job.outputs)[0]} has to be computed"]
    return known.setdefault(job.name, tuple(reasons))


def _converted(cache: Cache) -> Iterator[str]:
    if names := sorted(cache.verdicts.converted):
        yield "These runs are converted checkpoints. They are used, whatever the settings say:"
        yield from listed(cache.verdicts.jobs[name].home for name in names)


def _lost_snapshots(planned: Collection[Job]) -> Iterator[str]:
    names = {job.name for job in planned}
    for job in sorted(filter(is_curve, planned), key=lambda job: job.name):
        weights = job.command.value("weights")
        if weights not in names and (steps := lost_steps(job)):
            yield (
                f"{Path(weights).parent} has missing or damaged snapshots, so {job.name} is scored "
                f"without these steps: {', '.join(map(str, steps))}."
            )
            if job.home.exists():
                yield f"  The earlier curve is kept in {REPLACED}."


def _left_over(cache: Cache, planned: Collection[Job]) -> Iterator[str]:
    """Name the masks of a replaced network that no job makes again, as of a removed sequence."""
    verdicts = cache.verdicts
    waiting = [job for job in planned if job.step.trains and cache.is_kept(job)]
    reached: dict[str, Job] = {}
    while waiting:
        if (job := waiting.pop()).name not in reached:
            reached[job.name] = job
            waiting += [reader for path in job.outputs for reader in verdicts.readers.get(path, ())]
    folders = {j.home.parent for j in reached.values() if j.step.output in ("masks", "objects")}
    found = sorted(path for folder in folders for path in folder.glob("[!.@]*") if path.is_dir())
    if paths := [path for path in found if str(path) not in verdicts.producers]:
        yield "These masks stay as an earlier network made them, and this call does not read them:"
        yield from listed(paths)
        yield "  Delete them if you have removed their sequences."


def _damaged(cache: Cache, planned: Collection[Job]) -> Iterator[str]:
    verdicts, names = cache.verdicts, {job.name for job in planned}
    unplanned = [job for name, job in verdicts.jobs.items() if name not in names]
    if paths := [j.home for j in unplanned if (v := verdicts.of(j)).altered and not v.record]:
        yield "These outputs were changed or damaged after they were written:"
        yield from listed(paths)
        yield "  No result follows that change. They are computed again when a job needs them."


def _edited(cache: Cache, planned: Collection[Job]) -> Iterator[str]:
    current_code, names = memoised(code_of), {job.name for job in planned}
    groups: dict[tuple[str, str], list[Path]] = defaultdict(list)
    for name, job in sorted(cache.verdicts.jobs.items()):
        record = cache.verdicts.of(job).record
        if record and name not in names:
            files = edited_files(record.code, current_code(modules_of(job)))
            groups[job.rule, ", ".join(files)] += [job.home] if files else []
    edited = {key: paths for key, paths in groups.items() if paths}
    if edited:
        yield "The code has changed since these results were computed. They are used as they are."
    for (rule, files), paths in edited.items():
        yield f"- After your edit of {files}, `--forcerun {rule}` computes these again:"
        yield from listed(paths)


def listed(paths: Iterable[Path]) -> Iterator[str]:
    """Write a line for each run, and for the first few other outputs."""
    runs, others = [], []
    for path in paths:
        (runs if "runs" in path.parts[1:2] else others).append(path)
    yield from (f"    {path}" for path in (*runs, *others[:MAX_LISTED]))
    if len(others) > MAX_LISTED:
        yield f"    and {len(others) - MAX_LISTED} more"


def print_new_tables(since: float, targets: Iterable[str] = ()) -> None:
    """Print the main tables that were written after a Unix time, and then those among `targets`."""
    asked = _tables_among(targets)
    found = (path for pattern in PRINTED_TABLES for path in RESULTS.glob(pattern))
    new = sorted(path for path in found if path.stat().st_mtime >= since and path not in asked)
    for path in (*new, *asked):
        print(f"\n{path.with_suffix('.csv')} in short:\n\n{path.read_text('utf-8')}", flush=True)


def _tables_among(targets: Iterable[str]) -> list[Path]:
    """Find the short version of each table that a call asks for, in whichever format."""
    paths = (Path(relpath(target)) for target in targets if str(target).endswith(TABLE_SUFFIXES))
    short = {path.with_suffix(".md") for path in paths if path.is_relative_to(RESULTS)}
    return sorted(filter(Path.is_file, short))


def warn_of_collapses(jobs: Iterable[Job]) -> None:
    """Name the runs of some jobs that collapsed, or whose masks explain little motion."""
    runs = sorted(job.home for job in jobs if job.step.trains_segmenter)
    asked_for = {run.parts[-3] for run in runs if run.parent.name == SELF_TRAINED}
    for run in runs:
        with suppress(OSError, ValueError):  # a run may be deleted once it is scored
            outcome, dataset = read_yaml(run / "config.yaml"), run.parts[-3]
            advice = f". {SELF_TRAINED} is more dependable; ask for {dataset}_network."
            advice *= TEACHERS not in outcome
            advice *= dataset not in (*asked_for, *WITHOUT_FEATURES)
            # A self-trained run of 0.9.0 has a `failure` wherever its teachers disagreed.
            teachers = outcome.get(TEACHERS)
            if outcome.get(CORRECTED):  # corrections have outranked the teachers
                teachers = None
            if failure := describe_conflicts(teachers) if teachers else outcome.get("failure"):
                print(f"Warning: {run} may have failed: {failure}{advice}", flush=True)
            if collapse := outcome.get("collapse"):
                print(f"Warning: {run} has collapsed: {collapse}{advice}", flush=True)
