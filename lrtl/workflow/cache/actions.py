"""Act on verdicts: choose the jobs to run, restore kept outputs, and record finished jobs."""

import logging
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Any

import lrtl
from lrtl.files.code import edited_files
from lrtl.files.collections import keep_changes
from lrtl.files.digests import digest_of
from lrtl.files.events import replay_events
from lrtl.files.imported import edited_among, note_of, read_note
from lrtl.files.runs import SNAPSHOT_SUMS, read_settings
from lrtl.files.whole import sum_of
from lrtl.workflow.cache.collected_video import changed_masks
from lrtl.workflow.cache.curves import is_curve
from lrtl.workflow.cache.edits import code_of_job
from lrtl.workflow.cache.imported_motion import motion_label
from lrtl.workflow.cache.lineages import Lineage, lineage_name, store_lineage, without_paths
from lrtl.workflow.cache.records import (
    Digests,
    Record,
    as_computed,
    job_key,
    lineage_key,
    output_label,
    read_json,
    read_record,
    record_path,
    serving,
    write_json,
    write_record,
)
from lrtl.workflow.cache.replacing import keep_copy, kept_copies, put_back, remove
from lrtl.workflow.cache.users_files import changed_outputs, is_covered, rescue_from_unfinished
from lrtl.workflow.cache.verdicts import UNKNOWN, Verdicts, begun_path
from lrtl.workflow.jobs import Job, source_key

logger = logging.getLogger(__name__)


class Cache:
    """The results in the working folder, during one call.

    A scheduler calls `needed` and then `settle`. When the inputs of a needed job are ready, it
    either calls `spare`, or runs the job between `start` and `finish`.
    """

    def __init__(self, verdicts: Verdicts) -> None:
        self.verdicts = verdicts
        self.planned: dict[str, Job] = {}
        self._lineages: dict[str, Lineage] = {}  # what each job passes on to its readers

    def needed(self, wanted: Iterable[str]) -> dict[str, Job]:
        """Choose the jobs that are forced, or that the wanted paths need. This changes no file."""
        verdicts = self.verdicts
        self.planned, waiting = {}, [*wanted]
        waiting += [job.name for job in self._upstream_of(waiting) if self._is_left_behind(job)]

        def plan(job: Job) -> None:
            self.planned[job.name] = job
            waiting.extend(job.inputs)

        for name in verdicts.forced:
            plan(verdicts.jobs[name])
        while waiting:
            job = verdicts.producers.get(path := waiting.pop())
            if job and job.name not in self.planned and path not in verdicts.of(job).usable:
                plan(job)
        return self.planned

    def _upstream_of(self, paths: Iterable[str]) -> list[Job]:
        found, waiting = dict[str, Job](), [*paths]
        while waiting:
            if (job := self.verdicts.producers.get(waiting.pop())) and job.name not in found:
                found[job.name] = job
                waiting += job.inputs
        return [*found.values()]

    def _is_left_behind(self, job: Job) -> bool:
        """Tell whether an earlier call has removed a cheap output, or made it with other settings.

        Its readers may be current all the same. It is made again, so that it agrees with them.
        """
        if job.step.is_expensive or job.step.writes_frames or self.verdicts.is_source(job.name):
            return False
        if (verdict := self.verdicts.of(job)).record or verdict.altered:
            return False
        is_outdated = Path(job.name).exists() and record_path(job.home).exists()
        return is_outdated or bool((read_json(begun_path(job)) or {}).get("replaces"))

    def protect_converted(self) -> None:
        """Raise `ValueError` if a planned job would train over a converted run."""
        for name in sorted(self.verdicts.converted & self.planned.keys()):
            raise ValueError(
                f"{self.planned[name].home} is a converted checkpoint, which is never trained "
                "over. This call forces its training, or needs a file that it lacks, such as "
                "metrics.csv. Name another target, or move that folder away to train there."
            )

    def restorable(self) -> list[Job]:
        """List the jobs whose outputs come back from a kept copy."""
        return [job for job in self.verdicts.jobs.values() if self.verdicts.of(job).kept]

    def is_kept(self, job: Job) -> bool:
        """Tell whether a job's output exists, and is worth keeping when it is replaced."""
        is_worth = job.step.is_expensive or self.verdicts.of(job).altered
        return Path(job.name).exists() and (is_worth or job.home in changed_outputs(job))

    def settle(self) -> None:
        """Restore kept outputs, and bring the records of all current outputs up to date."""
        for job in self.verdicts.jobs.values():
            self._confirm(job)
        self._restore(self.restorable())

    def is_spared(self, job: Job) -> bool:
        """Tell whether a planned job need not run, now that its inputs are there."""
        is_complete = self.verdicts.of(job).usable >= job.required
        return is_complete and job.name not in self.verdicts.forced

    def spare(self, job: Job) -> None:
        """Take the outputs of a job that `is_spared`, in place of running it."""
        self._confirm(job)
        self._restore([job])
        self.planned.pop(job.name, None)

    def start(self, job: Job) -> None:
        """Keep what a job replaces, and note what it starts from. Repeating this does no harm."""
        verdicts = self.verdicts
        self.keep(job)
        rescue_from_unfinished(job)
        if job.step.output == "collection":  # Snakemake deletes its outputs before it runs
            keep_changes(job.home.parent)
        if is_curve(job) and not self.is_kept(job):
            for path in filter(Path.exists, map(Path, job.outputs)):
                keep_copy(path)
        inputs = self.hash_inputs(job)  # the record has these digests, whatever changes meanwhile
        if edited_among(read_note(job.home)):  # of an interrupted job
            for suffix in ("partial", "checkpoint"):
                remove(Path(f"{job.home}.{suffix}"))
            note_of(job.home).unlink()
        if not job.step.has_record:
            return
        before = read_json(begun_path(job)) or {}
        begun = {
            "key": job_key(verdicts.settings[job.name], inputs),
            "forced": verdicts.of(job).unsettled,
            "replaces": Path(job.name).exists() or bool(before.get("replaces")),
        }
        if job.step.resumes:
            begun |= self._resume(job, inputs, before)
        if job.step.resumes or begun["forced"] or begun["replaces"]:
            write_json(begun_path(job), begun)
        else:
            begun_path(job).unlink(missing_ok=True)

    def _resume(self, job: Job, inputs: Digests, before: dict[str, Any]) -> dict[str, Any]:
        """Remove a job's unfinished work unless it fits, and describe what the job goes on with."""
        verdicts, code = self.verdicts, code_of_job(job)
        keys = [job_key(settings, inputs) for settings in serving(verdicts.settings[job.name])]
        if before and (before.get("key") not in keys or edited_files(before.get("code"), code)):
            remove(Path(f"{job.home}.partial"))  # a checkpoint tells by itself whether it fits
        record, digest = read_record(job.home), verdicts.digest(job.name)
        unrecorded = digest.data if digest and digest.intact is not False else None
        return {
            "code": code,
            "first": record.first if record else before.get("first") or unrecorded,
        }

    def start_undeclared(self, job: Job) -> None:
        """Start a job whose output the scheduler does not know, and so does not remove.

        It gets its record in advance, which counts if the scheduler does not live to `finish` it.
        """
        verdicts = self.verdicts
        self.start(job)
        remove(job.home)
        if not any(map(verdicts.is_pending, job.inputs)):  # as within a group of jobs
            begun = {"settings": verdicts.settings[job.name], "inputs": self.hash_inputs(job)}
            begun["code"] = code_of_job(job)
            write_json(begun_path(job), (read_json(begun_path(job)) or {}) | begun)

    def finish(self, job: Job) -> list[Job]:
        """Record a job that has succeeded.

        Returns:
            The jobs that were taken for current, and that its outputs have proved out of date.
        """
        verdicts = self.verdicts
        verdicts.forced.discard(job.name)
        self.planned.pop(job.name, None)
        verdicts.forget_digests(job.outputs)
        if job.step.has_record:
            self._write(job, job.home, self._traced(job, self._new_record(job)))
            note_of(job.home).unlink(missing_ok=True)
            begun_path(job).unlink(missing_ok=True)
        return self.outdated_among(verdicts.forget_verdicts(job.outputs))

    def hash_inputs(self, job: Job) -> Digests:
        """Hash the data that a job reads. Later changes do not count until they are forgotten."""
        paths = self.verdicts.inputs[job.name]
        return {label: self.verdicts.read_by(job, path) or UNKNOWN for label, path in paths.items()}

    def record_on_node(self, job: Job) -> None:
        """Record a job where it has succeeded, in case its scheduler dies before `finish`."""
        self._write(job, job.home, self._new_record(job))

    def outdated_among(self, jobs: Iterable[Job]) -> list[Job]:
        """Select the jobs that are neither current nor planned."""
        return [j for j in jobs if j.name not in self.planned and not self.verdicts.of(j).record]

    def _restore(self, jobs: Iterable[Job]) -> None:
        verdicts = self.verdicts
        copies = [(job, copy) for job in jobs if (copy := verdicts.of(job).kept)]
        for job, copy in copies:
            renamed = self.keep(job)
            put_back(renamed if renamed and copy.name == job.home.name else copy, job.home)
            begun_path(job).unlink(missing_ok=True)
            replay_events(job.home)
        paths = [path for job, _ in copies for path in job.outputs]
        for job in verdicts.forget(paths):
            verdicts.of(job)  # `finish` watches the jobs that have a verdict

    def _new_record(self, job: Job) -> Record:
        """Describe a job that has just succeeded, without its lineage."""
        verdicts = self.verdicts
        digests = {p: verdicts.digest(p) for p in job.outputs if not p.endswith(".sha256")}
        outputs = {output_label(job, p): one.data for p, one in digests.items() if one}
        if job.step.trains_segmenter:
            outputs |= read_settings(job.home).get(SNAPSHOT_SUMS, {})
        outputs |= changed_masks(job)
        begun = read_json(begun_path(job)) or {}
        code = begun.get("code") or code_of_job(job)
        settings = as_computed(job, verdicts.settings[job.name])
        record = Record(settings, self.hash_inputs(job), outputs, {}, code)
        return record._replace(first=begun.get("first"), imported=read_note(job.home) or None)

    def keep(self, job: Job) -> Path | None:
        """Call `keep_copy` for all that is worth keeping, unless a copy has it already."""
        changed, exists = changed_outputs(job), Path(job.name).exists()
        for path in {*changed} - {job.home}:
            keep_copy(path)
        if not (self.is_kept(job) or job.home in changed):
            return None
        record, digest = read_record(job.home), digest_of(Path(job.name))
        for copy in kept_copies(job):
            main, other = copy / Path(job.name).relative_to(job.home), read_record(copy)
            made = [one and (*one[:3], one.imported) for one in (record, other)]
            has_data = not exists or (made[0] == made[1] and digest_of(main) == digest)
            if has_data and is_covered(job.home, copy):
                return None
        return keep_copy(job.home)

    def _confirm(self, job: Job) -> None:
        """Write the record of a current output, if it has none or its lineage has grown."""
        verdict = self.verdicts.of(job)
        if not verdict.record or verdict.is_waived or UNKNOWN in verdict.record.inputs.values():
            return
        record, home = self._traced(job, verdict.record), verdict.kept or job.home
        if not record.code or record.code["version"] != lrtl.__version__:
            record = record._replace(code=code_of_job(job))  # later edits are told from this
        if record != read_record(home):
            self._write(job, home, record)
            if not job.step.is_expensive:  # its record may have been one in advance
                note_of(job.home).unlink(missing_ok=True)
                begun_path(job).unlink(missing_ok=True)
            elif not verdict.kept and (begun := read_json(begun_path(job)) or {}).get("forced"):
                write_json(begun_path(job), begun | {"forced": False})  # it has finished unseen

    def _traced(self, job: Job, record: Record) -> Record:
        """Add a job's own outputs, and the lineage of its inputs, to the lineage of its record."""
        verdicts, runs = self.verdicts, dict(record.runs or {})
        lineage = without_paths(record.lineage)
        for label, path in verdicts.inputs[job.name].items():
            if verdicts.is_source(path):
                lineage[source_key(path)] = record.inputs.get(label, UNKNOWN)
                continue
            producer = verdicts.producers[path]
            if producer.name not in self._lineages and (upstream := verdicts.of(producer).record):
                self._traced(producer, upstream)
            if passed := self._lineages.get(producer.name):
                lineage |= passed.digests
                runs |= passed.runs
        key = job_key(record.settings, record.inputs)
        for path in job.outputs:
            if known := record.outputs.get(output_label(job, path)):
                lineage[lineage_key(key, path)] = known
        if job.step.writes_frames and (digest := verdicts.digest(job.name)):
            lineage[lineage_key(key, job.name, frames_only=True)] = digest.frames
        self._lineages[job.name] = Lineage(lineage, runs)
        if job.step.trains:
            self._store_lineage(job, lineage_name(job.name, record.outputs))
        # A deleted store that an earlier release imported is known only by the paths of its files.
        motion = {key: one for key, one in record.lineage.items() if motion_label(key) != key}
        return record._replace(lineage=motion | lineage, runs=runs or None)

    def _store_lineage(self, run: Job, name: str) -> None:
        """Have the readers of a run refer to its lineage. If it cannot be stored, they copy it."""
        with suppress(OSError):
            if store_lineage(name, self._lineages[run.name]):
                self.verdicts.stored.pop(name, None)
            self._lineages[run.name] = Lineage(runs={run.name: name})

    def _write(self, job: Job, home: Path, record: Record) -> None:
        try:
            write_record(home, record)
        except OSError as error:  # the output is whole, and is judged as one without a record
            logger.warning(f"Cannot write the record of {job.home} ({error}).")


def remove_records(job: Job) -> None:
    """Delete the records and checksums that a job's deleted outputs have left behind."""
    left = [sum_of(Path(path)) for path in job.outputs if not Path(path).exists()]
    if not Path(job.name).exists():
        left += [record_path(job.home), begun_path(job)]
        left += [] if job.step.has_record else [Path(f"{job.name}.json")]
    for path in left:
        with suppress(OSError):
            path.unlink()
