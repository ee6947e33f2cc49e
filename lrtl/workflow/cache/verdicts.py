"""Decide for each job whether its outputs are current, can be restored, or must be computed.

There is one rule. Outputs are current if and only if their record has the job's settings, the
digests of the data that the job reads, and the digests of the outputs themselves.

An input that is deleted or out of date has no digest to compare. The record's lineage then tells
which digest its job gave with today's settings and inputs, if it ever ran with them. If it did
not, the verdict waits until that job has run.

Nothing here changes a result, and nothing here knows Snakemake.
"""

import os
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable
from pathlib import Path
from typing import NamedTuple

from lrtl.files.digests import Digest, digest_of
from lrtl.files.imported import edited_among, read_note
from lrtl.files.precisions import serves
from lrtl.files.runs import is_converted
from lrtl.workflow.cache import adoption
from lrtl.workflow.cache.collected_video import MASKS, changed_masks, loses_no_edit
from lrtl.workflow.cache.curves import has_regained_snapshots, is_curve
from lrtl.workflow.cache.imported_motion import earlier_labels
from lrtl.workflow.cache.lineages import Lineage, read_lineage
from lrtl.workflow.cache.preview import preview_frames
from lrtl.workflow.cache.records import (
    Digests,
    Record,
    Settings,
    inputs_of,
    job_key,
    lineage_key,
    output_label,
    read_json,
    read_record,
    serving,
    settings_of,
    without_unread,
)
from lrtl.workflow.cache.replacing import REPLACED, kept_copies
from lrtl.workflow.cache.users_files import lacks_masks
from lrtl.workflow.jobs import Job, portable, source_key

FORCED = "the call forces it, or it was left incomplete"
UNKNOWN = "unknown"  # the digest of an input that was deleted before its reader had a record
SKIP_REPEATS = "skip_repeats"  # a flag of `lrtl prepare`


class Verdict(NamedTuple):
    """The state of a job's outputs."""

    record: Record | None = None  # the record that matches, if the outputs are current
    usable: frozenset[str] = frozenset()  # the outputs that are current, present and intact
    kept: Path | None = None  # the kept copy that has them, if they are not in their place
    reasons: tuple[str, ...] = ()  # why outputs that exist are not current
    waits_for: tuple[str, ...] = ()  # the inputs that have yet to be computed
    altered: bool = False  # someone else has changed the outputs
    unsettled: bool = False  # the job is forced, so no earlier run predicts its outputs
    has_edited_masks: bool = False  # so no earlier run predicts its outputs either
    is_waived: bool = False  # the record does not match, but the call goes by dates


class _JobSettings(dict[str, Settings]):
    """The settings of jobs by name, spelled out when needed. Those of a new job rarely are."""

    def __init__(self, jobs: dict[str, Job]) -> None:
        self.jobs = jobs

    def __missing__(self, name: str) -> Settings:
        return self.setdefault(name, settings_of(self.jobs[name]))


class Verdicts:
    """The verdicts on the jobs of one call. Each is made when it is first asked for.

    Args:
        jobs: all jobs that the targets depend on.
        forced: the names of those that run in any case.
        history: finds how a job last ran, for outputs of releases that wrote no records.
        by_dates: use outputs as they are, unless an input has other data and is newer.
    """

    def __init__(
        self,
        jobs: Iterable[Job],
        forced: Collection[str] = (),
        history: Callable[[Job], adoption.LastRun | None] = lambda _job: None,
        by_dates: bool = False,
    ) -> None:
        self.jobs = {job.name: job for job in jobs}
        self.producers = {path: job for job in self.jobs.values() for path in job.outputs}
        self.settings = _JobSettings(self.jobs)
        self.inputs = {name: inputs_of(job) for name, job in self.jobs.items()}
        self.readers: dict[str, list[Job]] = defaultdict(list)
        for job in self.jobs.values():
            for path in job.inputs:
                self.readers[path].append(job)
        self.forced, self.history, self.by_dates = set(forced), history, by_dates
        runs = (job for job in self.jobs.values() if job.step.trains)
        self.converted = {job.name for job in runs if is_converted(job.home)}
        self.changing: set[str] = set()  # the paths that users' own rules are about to write
        self._verdicts: dict[str, Verdict] = {}
        self._digests: dict[str, Digest | None] = {}
        self._pending: dict[str, bool] = {}  # by job, for those whose outputs are missing
        self.stored: dict[str, Lineage | None] = {}  # the lineages of runs that have been read

    def of(self, job: Job) -> Verdict:
        """Judge a job."""
        if job.name not in self._verdicts:
            self._verdicts[job.name] = self._judge(job)
        return self._verdicts[job.name]

    def forget(self, paths: Collection[str]) -> list[Job]:
        """Note that paths have changed. Return the jobs downstream that were current until now."""
        self.forget_digests(paths)
        return self.forget_verdicts(paths)

    def forget_digests(self, paths: Iterable[str]) -> None:
        """Have paths hashed again."""
        for path in paths:
            self._digests.pop(path, None)

    def forget_verdicts(self, paths: Collection[str]) -> list[Job]:
        """Do the rest of `forget`. This may judge jobs, so the paths must have their records."""
        changed = {job.name: job for path in paths if (job := self.producers.get(path))}
        waiting, were_current, runs = [*changed.values()], {}, []
        waiting += [reader for path in paths for reader in self.readers[path]]
        while waiting or runs:
            if not waiting:  # the readers of a run keep their verdicts if the run keeps its own
                job, verdict = runs.pop()
                waiting += self._readers_of(job) if self.of(job) != verdict else []
            # No verdict rests on a job that has none.
            elif verdict := self._verdicts.pop((job := waiting.pop()).name, None):
                self._pending.pop(job.name, None)
                for lineage in filter(None, self.stored.values()):
                    lineage.keys.pop(job.name, None)
                were_current |= {job.name: job} if verdict.record else {}
                is_run = job.step.trains and verdict.usable >= job.required
                if is_run and job.name not in changed:
                    runs.append((job, verdict))
                else:
                    waiting += self._readers_of(job)
        return [*were_current.values()]

    def _readers_of(self, job: Job) -> list[Job]:
        return [reader for path in job.outputs for reader in self.readers[path]]

    def digest(self, path: str) -> Digest | None:
        """Hash a path once per call. Kept copies change their names, so they are not memoised."""
        if path not in self._digests or path.startswith(f"{REPLACED}/"):
            is_input = any(job.step.output == "sequence" for job in self.readers.get(path, ()))
            self._digests[path] = digest_of(Path(path), is_input) if os.path.exists(path) else None
        return self._digests[path]

    def read_by(self, job: Job, path: str) -> str | None:
        """Hash the part of a path that a job reads."""
        digest = self.digest(path)
        return digest and (digest.data if job.step.reads_annotations else digest.frames)

    def place_of(self, path: str) -> str:
        """Find the data that a path is to have: in a kept copy, or else at the path."""
        job = self.producers.get(path)
        return _within(job, self.of(job).kept, path) if job else path

    def is_source(self, path: str) -> bool:
        """Tell whether a path is taken as it is, like a fetched file or a converted run."""
        job = self.producers.get(path)
        return not (job and job.step.has_record) or job.name in self.converted

    def is_pending(self, path: str) -> bool:
        """Tell whether a path is going to differ from the data that is there, or was there."""
        if path in self.changing or self.is_source(path):
            return path in self.changing
        job = self.producers[path]
        verdict = self.of(job)
        if verdict.record or verdict.reasons or verdict.waits_for:
            return not verdict.record and not verdict.altered
        if job.name not in self._pending:
            self._pending[job.name] = any(map(self.is_pending, self.inputs[job.name].values()))
        return self._pending[job.name]

    def key_of(self, job: Job, lineage: Lineage) -> str | None:
        """Find the `job_key` that a job is going to have, if its inputs can be foreseen.

        If the lineage knows the job in another precision that serves, the key is that one's.
        """
        if job.name not in lineage.keys:
            inputs = {}
            for label, path in self.inputs[job.name].items():
                if (digest := self._expected(job, path, lineage)) is None:
                    return lineage.keys.setdefault(job.name, None)
                inputs[label] = digest
            keys = [job_key(settings, inputs) for settings in serving(self.settings[job.name])]
            known = (key for key in keys if lineage_key(key, job.name) in lineage.digests)
            lineage.keys[job.name] = next(known, keys[0])
        return lineage.keys[job.name]

    def _expected(self, reader: Job, path: str, lineage: Lineage) -> str | None:
        """Foresee the digest of what a job is going to read at a path."""
        if path in self.changing:
            return None
        if self.is_source(path):
            known = lineage.digests.get(source_key(path)) or lineage.digests.get(portable(path))
            return self.read_by(reader, path) or known
        job = self.producers[path]
        verdict = self.of(job)
        if path in verdict.usable:
            return self.read_by(reader, _within(job, verdict.kept, path))
        if name := lineage.runs.get(job.name):
            if name not in self.stored:
                self.stored[name] = read_lineage(name)
            lineage = self.stored[name] or lineage
        if verdict.unsettled or verdict.has_edited_masks or not (key := self.key_of(job, lineage)):
            return None
        frames_only = job.step.writes_frames and not reader.step.reads_annotations
        known = lineage.digests.get(lineage_key(key, path, frames_only))
        if not known and "folder" in job.command.flags:
            return self._imported_earlier(job, lineage)
        return known or (
            preview_frames(job, key) if frames_only and job.step.output == "sequence" else None
        )

    def _imported_earlier(self, job: Job, lineage: Lineage) -> str | None:
        """Find the digest of an imported store in the lineage of an earlier release."""
        paths = self.inputs[job.name]
        digests = {name: self._expected(job, p, lineage) or UNKNOWN for name, p in paths.items()}
        for labels in earlier_labels(paths, lineage.digests):
            inputs = {labels.get(name, name): digest for name, digest in digests.items()}
            key = job_key(self.settings[job.name], inputs)
            if known := lineage.digests.get(lineage_key(key, job.name)):
                return known
        return None

    def _judge(self, job: Job) -> Verdict:
        if self.is_source(job.name):
            return Verdict(usable=frozenset(filter(lambda p: Path(p).exists(), job.outputs)))
        here = self._judge_at(job, None)
        is_forced = job.name in self.forced and not job.step.is_source
        if is_forced or (not here.record and self._was_forced(job)):
            return Verdict(reasons=(FORCED, *here.reasons), altered=here.altered, unsettled=True)
        if not here.usable >= job.required:
            for copy in kept_copies(job):
                there = self._judge_at(job, copy)
                if there.usable > here.usable:
                    return there._replace(reasons=here.reasons, altered=here.altered)
        if not here.record and self.by_dates:
            return self._judge_by_dates(job) or here
        return here

    def _was_forced(self, job: Job) -> bool:
        """Tell whether a forced run of this very job has started and not finished."""
        begun = read_json(begun_path(job)) or {}
        return bool(begun.get("forced")) and begun.get("key") == self.key_of(job, Lineage())

    def _judge_at(self, job: Job, kept: Path | None) -> Verdict:
        """Apply the rule to the outputs in their place, or to a kept copy of them."""
        home, found = kept or job.home, self._outputs(job, kept)
        if job.name not in found:
            return Verdict()
        record = read_record(home) or _record_in_advance(job, found[job.name])
        if record and record.settings.get("reader") != self.settings[job.name].get("reader"):
            record = None  # adoption compares the sequence with today's reading of its folder
        if record and self._has_no_repeats(job, record, found[job.name]):
            record = None
        if damaged := [path for path, digest in found.items() if _is_damaged(job, digest)]:
            adoption.refuse_later_format(job, home)
            if job.name in damaged or not record:
                return Verdict(reasons=(f"{damaged[0]} differs from its checksum",), altered=True)
        found = {path: digest for path, digest in found.items() if path not in damaged}
        outputs = {output_label(job, path): digest.data for path, digest in found.items()}
        sums = [p for p in job.outputs if p.endswith(".sha256")]
        usable = frozenset([*found, *(p for p in sums if Path(_within(job, kept, p)).exists())])

        swapped = [
            digest
            for path, digest in found.items()
            if record and record.outputs.get(output_label(job, path)) != digest.data
        ]
        if not record or (swapped and job.step.describes_itself):
            return self._adopt(job, home, outputs, usable)
        if any(digest.intact for digest in swapped):  # one without checksums is a user's edit
            return Verdict(reasons=(f"another file has replaced {home}",), altered=True)
        if edited := edited_among(record.imported):  # no lineage foresees what it will give now
            return Verdict(reasons=tuple(f"{name} was edited" for name in edited), unsettled=True)
        record = without_unread(record, job.command)
        reasons, waits_for = self._differences(job, record)
        if is_curve(job) and has_regained_snapshots(job):
            reasons += ("a snapshot that it skipped is back",)
        if is_edited := changed_masks(job).get(MASKS) != record.outputs.get(MASKS):
            reasons += ("its masks or ids were changed, or its overlay is missing",)
        if reasons or waits_for:
            altered = bool(swapped) and not loses_no_edit(job)
            return Verdict(
                reasons=reasons, waits_for=waits_for, altered=altered, has_edited_masks=is_edited
            )
        # The record keeps what the job gave, so that an edit is never taken for that.
        stated = record.outputs | outputs if loses_no_edit(job) else outputs | record.outputs
        return Verdict(record._replace(outputs=stated), usable, kept)

    def _has_no_repeats(self, job: Job, record: Record, digest: Digest) -> bool:
        """Tell whether a sequence kept all frames, and is the same now that repeats are skipped."""
        if job.step.output != "sequence" or SKIP_REPEATS in record.settings:
            return False
        if SKIP_REPEATS not in job.command.flags or not (key := self.key_of(job, Lineage())):
            return False
        return preview_frames(job, key) == digest.frames

    def _outputs(self, job: Job, kept: Path | None) -> dict[str, Digest]:
        paths = (path for path in job.outputs if not path.endswith(".sha256"))
        digests = {path: self.digest(_within(job, kept, path)) for path in paths}
        return {path: digest for path, digest in digests.items() if digest}

    def _differences(self, job: Job, record: Record) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """List how a record differs from a job, and the inputs that cannot be compared yet."""
        was, now, inputs = record.settings, self.settings[job.name], self.inputs[job.name]
        if serves(was.get("precision"), now.get("precision")) and "precision" in was:
            now = now | {"precision": was["precision"]}
        reasons = [
            f"{name} was {was.get(name, 'the default')}, is now {now.get(name, 'the default')}"
            for name in sorted(was.keys() | now.keys())
            if was.get(name) != now.get(name) and name != "corrections"
        ]
        if was.get("corrections") != now.get("corrections"):
            return (*reasons, "corrections were added or removed"), ()
        if record.inputs.keys() != inputs.keys():
            return (*reasons, "it reads other files"), ()
        lineage, waits_for = Lineage(dict(record.lineage), record.runs or {}), []
        for label, path in inputs.items():
            digest = self._expected(job, path, lineage)
            if digest is None:
                waits_for.append(path)
            elif digest != record.inputs[label]:
                reasons.append(f"{path} has changed")
        return tuple(reasons), tuple(waits_for)

    def _adopt(self, job: Job, home: Path, outputs: Digests, usable: frozenset[str]) -> Verdict:
        """Give a record to outputs that have none, if all that they tell of themselves fits."""
        paths = self.inputs[job.name]
        reasons = adoption.objections(job, home, self.producers, self.place_of, self.history)
        inputs, waits_for = {}, []
        for label, path in paths.items():
            was = self.read_by(job, self.place_of(path))
            is_gone = was is None or (
                path in self.producers and self.of(self.producers[path]).altered
            )
            now = None if is_gone else self._expected(job, path, Lineage())
            if now is None and self.is_pending(path):
                waits_for.append(path)
            elif now and now != (self._first_digest(job, home, path) or was):
                reasons.append(f"{path} has changed")
            inputs[label] = now or UNKNOWN
        if reasons or waits_for:
            return Verdict(reasons=tuple(dict.fromkeys(reasons)), waits_for=tuple(waits_for))
        record = Record(self.settings[job.name], inputs, outputs, {}, first=outputs[""])
        return Verdict(record, usable, None if home == job.home else home)

    def _first_digest(self, reader: Job, home: Path, path: str) -> str | None:
        """Find the digest that a store had when an earlier release read it."""
        if path.endswith(".zarr") and not adoption.states_its_data(reader, home):
            record = read_record(Path(self.place_of(path)))
            return record.first if record else None
        return None

    def _judge_by_dates(self, job: Job) -> Verdict | None:
        if not all(Path(path).exists() for path in job.required):
            return None
        record = read_record(job.home) or Record({}, {}, {}, {})
        for label, path in self.inputs[job.name].items():
            has_changed = self.read_by(job, path) not in (None, record.inputs.get(label))
            if self.is_pending(path) or (has_changed and adoption.is_newer(path, job.name)):
                return None
        return Verdict(record, frozenset(job.outputs), is_waived=True)


def begun_path(job: Job) -> Path:
    """Find the file that describes a job's unfinished work."""
    home = job.home
    return home.with_name(f".{home.name}.begun")


def _record_in_advance(job: Job, digest: Digest) -> Record | None:
    """Describe an output that a job has finished unseen; see `Cache.start_undeclared`."""
    begun = read_json(begun_path(job)) or {}
    if "inputs" not in begun or not digest.intact:
        return None
    record = Record(begun["settings"], begun["inputs"], {"": digest.data}, {}, begun["code"])
    return record._replace(first=begun.get("first"), imported=read_note(job.home) or None)


def _is_damaged(job: Job, digest: Digest) -> bool:
    """Judge an output by its checksums. Nothing opens a store or a sequence that has lost them."""
    needs_sums = job.step.writes_frames or job.name.endswith(".zarr")
    if digest.intact is None:
        return needs_sums or digest.is_empty or lacks_masks(job)
    return not digest.intact


def _within(job: Job, kept: Path | None, path: str) -> str:
    """Find a job's output in a kept copy."""
    return str(kept / Path(path).relative_to(job.home)) if kept else path
