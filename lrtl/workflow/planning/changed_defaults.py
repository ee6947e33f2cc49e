"""Find the finished outputs of earlier releases that today's defaults would compute again.

No earlier default is stored. An output describes the settings that made it, and a difference counts
as a changed default unless the user has written the setting that now applies.
"""

import re
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

import lrtl
from lrtl.compat.faults import fault_of
from lrtl.files.formats import migrate_run
from lrtl.files.tables import read_csv
from lrtl.files.whole import SUMS, check_record
from lrtl.settings.comparing import TRAINED_BY, canonical, differing, unread_settings
from lrtl.settings.config import converted
from lrtl.settings.excerpts import GAPS, gaps_in, split_name
from lrtl.settings.overridden import Keys, keys_of
from lrtl.settings.resolve import combine, job_layers
from lrtl.settings.subcommands import step_of
from lrtl.workflow.cache.adoption import UNREADABLE, description
from lrtl.workflow.cache.lineages import Lineage
from lrtl.workflow.cache.preview import preview_frames
from lrtl.workflow.cache.records import ignored_flags, read_record
from lrtl.workflow.cache.verdicts import Verdicts
from lrtl.workflow.jobs import Command, Job

Stored = dict[str, Any]  # the description in an output
Lines = Iterator[tuple[Keys, Any]]

# These defaults name stores and runs, so their successors do not replace them, but lie beside them.
FORMER_TRACKERS: dict[str, tuple[str, ...]] = {"long_dis": ("long_flow", "joint_flow")}
# The experiments of LRTL's Table 8 read the longer stores that have their own names.
SHORTENED_STORES = {f"{name}-20": name for name in ("tapir", "pips2", "bootstapir")}
FORMER_TRACKERS |= {store: (name,) for store, name in SHORTENED_STORES.items()}
FORMER_TEACHERS = {"lrtl_on_excerpts": "lrtl_rescaled"}


class Change(NamedTuple):
    """A finished output, and a config line without which a job takes its place."""

    job: Job
    output: Path
    keys: Keys
    value: Any


def earlier_description(subcommand: str, output: Path) -> Stored | None:
    """Read the description of a store or run, if another release made it."""
    with suppress(*UNREADABLE):
        stored = dict(description(subcommand, output))
        if stored.get("version") != lrtl.__version__:
            return migrate_run(stored) if step_of(subcommand).trains else stored
    return None


class ChangedDefaults:
    """The changes of defaults that cost a call flow, tracks, features or a network.

    Args:
        config: the checked config.
        written: the settings that the user has written.
        verdicts: those of the call.
        planned: the jobs that it is going to run.
    """

    def __init__(
        self,
        config: dict[str, Any],
        written: Collection[Keys],
        verdicts: Verdicts,
        planned: Collection[Job],
    ) -> None:
        self.config, self.written, self.verdicts = config, written, verdicts
        self.planned = {job.name: job for job in planned if not verdicts.of(job).unsettled}

    def __iter__(self) -> Iterator[Change]:
        expensive = [job for job in self.planned.values() if job.step.is_expensive]
        finished = [job for job in expensive if Path(job.name).exists()]
        new = [job for job in expensive if not job.step.trains and not job.home.exists()]
        costly = self._reached(finished, self._producers) | self._reached(new, self._readers)
        for job in self.planned.values():
            output, verb, lines = job.home, job.command.verb, iter(())
            if job.step.is_expensive:
                output = _predecessor(job)
                if stored := earlier_description(verb, output):
                    compare = self._of_run if job.step.trains else self._of_store
                    lines = compare(job, stored)
            elif (job.step.output == "table" and expensive) or job.name in costly:
                lines = self._of_record(job)
            for keys, value in lines:
                if keys not in self.written:
                    yield Change(job, output, keys, value)

    def _reached(self, jobs: list[Job], neighbours: Callable[[Job], Iterable[Job]]) -> set[str]:
        """Name the planned jobs that some others lead to."""
        waiting, found = [*jobs], set[str]()
        while waiting:
            for job in neighbours(waiting.pop()):
                if job.name in self.planned and job.name not in found:
                    found.add(job.name)
                    waiting.append(job)
        return found

    def _producers(self, job: Job) -> Iterable[Job]:
        return filter(None, map(self.verdicts.producers.get, job.inputs))

    def _readers(self, job: Job) -> Iterable[Job]:
        """List the readers of a job's outputs, except training, which answers for itself."""
        readers = (one for path in job.outputs for one in self.verdicts.readers.get(path, ()))
        return (reader for reader in readers if not reader.step.trains)

    def _of_store(self, job: Job, stored: Stored, is_copy: bool = False) -> Lines:
        """Compare a store's job with its description, or with the copy of that in a run."""
        kind, flags = job.command.verb, job.command.flags
        if "positions" in flags and "excerpts" in stored and not ("starts" in stored or is_copy):
            yield ("excerpt_choice",), "even"
        if kind == "features":
            return
        former = SHORTENED_STORES.get(job.home.stem)
        if former and stored.get("radius") != job.command.number("radius"):
            yield ("experiments", former, "tracks"), former
        if "height" in stored:
            stored = stored | {"size": (stored["height"], stored["width"])}
        method = {"tracker": [stored["tracker"]]} if kind == "tracks" else {}
        ignored = ignored_flags(Command(kind, flags | method))
        for key, value in differing(kind, stored, flags, ignored).items():
            if key == "gaps" and gaps_in(job.home.name):
                yield ("complete_stores",), True
            elif not (key == "gaps" and is_copy):
                lines = self._line(job, kind, key, value)
                yield from (line for line in lines if not (is_copy and line[0][0] == "stores"))

    def _of_run(self, job: Job, stored: Stored) -> Lines:
        flags, experiment = job.command.flags, job.wildcards["experiment"]
        # The encoded fraction names a store of features, and the boundary follows the windows.
        unread = {*unread_settings(stored), "boundary"} - {"encoded_fraction"}
        for section in filter(stored.get, TRAINED_BY):
            if (job.step.learns_from, section) != ("refined masks", "network"):
                for key, value in differing(section, stored[section], flags, unread).items():
                    yield from self._line(job, section, key, value)
        if "positions" in flags and stored["samples"].get("excerpts") and "starts" not in stored:
            yield ("excerpt_choice",), "even"
        for kind in ("flow", "tracks"):
            store = self.verdicts.producers.get(job.command.value(kind))
            if store and store.name in self.planned and isinstance(stored.get(kind), dict):
                yield from self._of_store(store, stored[kind], is_copy=True)
        if job.step.self_trains and "self_training" in stored:
            for key, value in differing("self_training", stored["self_training"], flags).items():
                yield from self._line(job, "self_training", key, value)
        elif job.step.self_trains:
            lines = [*self._line(job, "self_training", "fixed_camera_steps", 0)]
            yield from lines
            if lines:  # the same release sampled videos, and replaced a teacher
                yield from self._line(job, "self_training", "max_videos", 0)
                teachers = self.config["experiments"][experiment]["teachers"]
                if teachers != (former := [FORMER_TEACHERS.get(one, one) for one in teachers]):
                    yield ("experiments", experiment, "teachers"), former

    def _of_record(self, job: Job) -> Lines:
        """Compare the job of a table, of masks or of a sequence with its finished output."""
        if not job.home.exists() or self._is_damaged(job):  # a purge may have left its folders
            return
        record, verb, flags = read_record(job.home), job.command.verb, job.command.flags
        version = record and record.code and record.code["version"]
        if version == lrtl.__version__:
            return
        if job.step.output == "masks" and record:
            for key, value in differing(verb, record.settings, flags).items():
                yield from self._line(job, verb, key, value)
        elif job.step.output == "sequence" and "skip_repeats" in flags:
            has_kept = not record or "skip_repeats" not in record.settings
            if has_kept and self._changes_frames(job):
                yield ("repeated_frames",), "keep"
        elif job.step.output == "table" and (dataset := job.wildcards.get("dataset")):
            with suppress(*UNREADABLE):
                table, today = read_csv(job.home), self.config["tables"][dataset]
                rows = [*table["experiment"][table["source"] == "measured"]]
                if rows and {*rows} < {*today}:
                    yield ("tables", dataset), rows

    def _is_damaged(self, job: Job) -> bool:
        return job.home.is_dir() and any(fault for _, fault in check_record(job.home / SUMS, ""))

    def _changes_frames(self, job: Job) -> bool:
        was, key = self.verdicts.digest(job.name), self.verdicts.key_of(job, Lineage())
        return not (was and key and preview_frames(job, key) == was.frames)

    def _line(self, job: Job, section: str, key: str, value: Any) -> Lines:
        """Place a stored value where it applies to the job, and to little else."""
        dataset, experiment = job.wildcards["dataset"], job.wildcards.get("experiment")
        layers = job_layers(self.config, dataset, experiment, section, job.wildcards.get(section))
        stating = [place for place, layer in layers if key in (layer.get(section) or {})]
        keys = (*keys_of(stating[-1] if stating else (), section), key)
        today = combine(self.config, dataset, layers)[section].get(key)
        if keys in self.written or canonical(today) == canonical(value):
            return
        if keys[0] == "stores" and keys[2] not in self.config["stores"][section]:
            return  # the target or the experiment names this method
        value = converted(section, key, value)
        if keys[0] not in ("experiments", "stores", "paper_merge"):
            keys = ("datasets", dataset, section, key)
            runs = Path("results/runs").glob(f"*/{experiment}")
            if experiment and len([*runs]) == 1 and not fault_of(keys, value):
                keys = ("experiments", experiment, section, key)
        yield keys, value


def _predecessor(job: Job) -> Path:
    """Find a job's output, or else the store beside it that an earlier default has named."""
    if job.home.exists() or job.step.trains:
        return job.home
    name = job.home.stem
    method, excerpts = split_name(name)
    others = {path.stem: path for path in job.home.parent.glob("*.zarr")}
    alike = [other for other in sorted(others) if split_name(other)[0] == method]
    names = [] if alike else [*FORMER_TRACKERS.get(method, ())]
    if gaps_in(name) and not any(map(gaps_in, alike)):
        names.append(re.sub(GAPS, "", name))
    if excerpts:  # another number of them, if they are spread evenly
        frames = excerpts.partition("x")[2]
        names += [other for other in alike if split_name(other)[1].partition("x")[2] == frames]
    return next((others[other] for other in names if other in others), job.home)
