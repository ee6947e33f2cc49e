"""Find what a user has added to outputs or changed in them, so that no job deletes the only copy.

Checksums decide. A file is lrtl's only if one of them vouches for it.
"""

import filecmp
import re
from collections.abc import Collection
from pathlib import Path

from lrtl.files.digests import digest_of
from lrtl.files.whole import RECORD, STAMP, SUMS, WARNINGS, listed_sums
from lrtl.workflow.cache.collected_video import loses_no_edit
from lrtl.workflow.cache.records import output_label, read_json, read_record
from lrtl.workflow.cache.replacing import RESULTS, keep_copy
from lrtl.workflow.jobs import Job

BOOKKEEPING = (SUMS, RECORD, STAMP, WARNINGS)
# Unfinished work has no checksums yet, so its files are known by their paths in its folder.
STORE_FILES = re.compile(r"(.+/)?(\d+|zarr\.json|.+\.partial)")
OTHER_FILES = re.compile(
    r"""frames/.+\.jpg | frames/(repeats|condensed)\.json | masks/.+\.png | sequence\.json
    | (scene|objects)\.json | tracked\.npz | (.+/)?\..+\.partial\.\w+""",
    re.VERBOSE,
)
HAVE_WORK_FOLDERS = ("sequence", "flow", "tracks", "features", "components", "masks", "objects")


def users_files(folder: Path) -> list[Path]:
    """List the files in a folder that differ from their checksums, or have none."""
    files = _files_in(folder)
    if not (folder / SUMS).exists():
        return [path for path in files if not _is_intact(path) and path.suffix != ".sha256"]
    listed = (listed_sums(folder / SUMS) or {}) if _is_intact(folder) else {}
    return [path for path in files if path.relative_to(folder).as_posix() not in listed]


def changed_outputs(job: Job) -> list[Path]:
    """List the outputs of a job that hold a user's work. A run counts as one folder."""
    if not job.step.has_record or loses_no_edit(job):
        return []
    paths = [job.home] if job.step.trains else map(Path, job.outputs)
    return [path for path in paths if path.exists() and _is_changed(job, path)]


def is_covered(home: Path, copy: Path) -> bool:
    """Tell whether a copy of a folder has all of the user's files in it."""
    pairs = ((path, copy / path.relative_to(home)) for path in users_files(home))
    return all(kept.is_file() and filecmp.cmp(path, kept, shallow=False) for path, kept in pairs)


def lacks_masks(job: Job) -> bool:
    """Tell whether a job's folder of masks has none for some frame, as after a purge."""
    return not all((job.home / name).exists() for name in _mask_names(job))


def rescue_from_unfinished(job: Job) -> None:
    """Move a user's files out of the folders in which a job works."""
    for suffix in ("partial", "whole") if job.step.output in HAVE_WORK_FOLDERS else ():
        rescue_from(Path(f"{job.home}.{suffix}"), _mask_names(job))


def rescue_from(work: Path, masks: Collection[str] = ()) -> None:
    """Move a user's files from a temporary folder, which may have `masks`, to the kept copies."""
    own = STORE_FILES if ".zarr" in work.suffixes else OTHER_FILES
    for path in _files_in(work) if work.is_relative_to(RESULTS) else ():
        name = path.relative_to(work).as_posix()
        if name not in masks and not own.fullmatch(name):
            keep_copy(path)
            path.unlink()


def _mask_names(job: Job) -> set[str]:
    """Name the masks that a job writes, if its sequence is there."""
    if job.step.output not in ("masks", "objects"):
        return set()
    about = read_json(Path(job.command.value("sequence"), "sequence.json")) or {}
    return {f"{frame}.png" for frame in about.get("frames", ())}


def _is_changed(job: Job, output: Path) -> bool:
    if output.is_dir():
        return bool(users_files(output))
    if output.suffix == ".sha256" or not (digest := digest_of(output)):
        return False
    if digest.intact is not None:
        return not digest.intact
    record = read_record(job.home)  # some kinds of file are written without a checksum
    return not record or record.outputs.get(output_label(job, str(output))) != digest.data


def _is_intact(path: Path) -> bool:
    return bool((digest := digest_of(path)) and digest.intact)


def _files_in(folder: Path) -> list[Path]:
    files = (parent / name for parent, _, names in folder.walk() for name in names)
    return [path for path in files if path.name not in BOOKKEEPING and path.is_file()]
