"""Find the damaged files of a shot, and restore those that only its clip can give again.

Segmenting is repeatable. So the shot is made again in a stage, and the lost files are taken from
there. Its masks, its edits and its repairs stay.
"""

import shutil
from collections.abc import Callable, Iterator
from contextlib import suppress
from math import prod
from pathlib import Path
from typing import Any

from lrtl.clips.clip_masks import (
    ARCHIVE,
    NO_MASKS,
    OUTLINES,
    PLAIN,
    RECORD,
    TABLE,
)
from lrtl.clips.records import read_json, read_record, write_json
from lrtl.clips.shot_data.faults import DamageError, UnfinishedError, remedy_in
from lrtl.clips.shot_data.manifest import (
    ARCHIVE_ROLE,
    TABLE_ROLE,
    VIDEO_ROLE,
    Repair,
    Timeline,
    read_timeline,
    staged_or_not,
    write_timeline,
)
from lrtl.clips.shot_data.mask_folder import checksum_of_masks, is_readable
from lrtl.clips.shot_data.repairing import with_repair
from lrtl.clips.shot_data.shot import ShotData
from lrtl.clips.shot_data.staging import holding
from lrtl.clips.shot_data.store import (
    VERSION_DIGITS,
    Store,
    check_outlines,
    is_intact_zip,
    version_of,
)
from lrtl.clips.shot_data.timeline import listed_objects, timeline_of
from lrtl.clips.shot_data.updating import OUTDATED, lost_views
from lrtl.files.verify import Finding, faults_of
from lrtl.files.whole import SUMS, listed_sums, sha256_of
from lrtl.objects.labels import OBJECTS_FILE


def verify_shot(data: ShotData) -> Iterator[Finding]:
    """Check the stored files of a shot, and then its masks."""
    errors = []
    with holding(data.out), suppress(UnfinishedError):
        errors = find_damage(data)
        with suppress(ValueError):  # `errors` says why its masks cannot be read
            errors += [
                DamageError(data.out, path) for path in lost_views(data) if not path.exists()
            ]
    yield from (Finding(error.path, error.fault, error.remedy) for error in errors)
    named = {error.path for error in errors}
    for folder in data.pair:
        if (folder / SUMS).exists() and folder / SUMS not in named:
            for path, fault in faults_of(folder):
                if path not in named:
                    yield Finding(path, fault, _remedy(data.out, path, fault) if fault else "")


def _remedy(out: Path, path: Path, fault: str) -> str:
    """Say what to do about a file in a folder of masks."""
    if fault == "unrecorded":
        return "it has no checksum"
    if path.suffix == ".png" and fault == "missing":
        return "exports leave its frame out; restore it unless you deleted it"
    if path.suffix == ".png" and is_readable(path):
        return "if you changed it, exports use it as it is now"
    return remedy_in(out)


def find_damage(data: ShotData) -> list[DamageError]:
    """Check all files of a shot, except the masks that have checksums in their folders."""
    if error := _damage(lambda: data.timeline):
        return [error]
    if not (manifest := data.manifest):
        return []
    out, name, checksums = data.out, data.name, manifest.checksums
    checks = lambda: data.record, lambda: check_outlines(out, name, manifest)
    zips = {TABLE_ROLE: out / TABLE.format(name)}
    for number in range(1, len(data.repairs) + 1):
        if checksums.get(role := ARCHIVE_ROLE.format(number)) != "":  # else it was given up
            zips[role] = out / ARCHIVE.format(name, number)
    paths = [path for role, path in zips.items() if not is_intact_zip(path, checksums.get(role))]
    video = out / PLAIN.format(name)
    if VIDEO_ROLE in checksums and not (
        video.is_file() and sha256_of(video) == checksums[VIDEO_ROLE]
    ):
        paths.append(video)
    paths += _damaged_sums(data)
    errors = [*map(_damage, checks), data.findings_damage, *(DamageError(out, p) for p in paths)]
    return [*filter(None, errors)]


def needs_segmenting(data: ShotData) -> DamageError | None:
    """Find a damaged file of a shot that follows from none of its others."""
    with suppress(UnfinishedError):
        if error := _damage(lambda: data.timeline):
            return error
        if not (manifest := data.manifest):
            return None
        lost = _damage(lambda: check_outlines(data.out, data.name, manifest))
        if lost and (data.repairs or _damage(lambda: data.masks)):  # else the masks replace them
            return lost
        return _damage(lambda: data.record) or _damage(lambda: data.findings)
    return None


def stage_restored(data: ShotData, stage: Path) -> bool:
    """Reduce a stage that has a shot made again to the files that the shot has lost.

    Returns:
        False if the stage is left as it is, because the new masks differ from the shot's own, and
        these are lost or of unknown settings.
    """
    out, name = data.out, data.name
    new = read_timeline(stage, name)
    assert new is not None
    file = f"{data.pair[len(new.frames) > 1].name}/{OBJECTS_FILE}"
    has_record = "shot" in (read_record(out / RECORD.format(name)) or {})
    old = None if _damage(lambda: data.timeline) else data.timeline
    listed = read_json(out / file)
    repairs = data.repairs if old else [Repair(**repair) for repair in listed.get("repairs", ())]
    if not {repair.first for repair in repairs} <= {*new.frames}:
        return False
    is_bare = bool(old and old.no_masks) or not any(any(path.glob("*.png")) for path in data.pair)
    timeline = old or _with_repairs(new, repairs).replace(no_masks=is_bare)
    assert timeline.store is not None and new.store is not None

    present, again = version_of(out / OUTLINES.format(name)), new.store.version[:VERSION_DIGITS]
    recorded = timeline.store.version[:VERSION_DIGITS] if old else present
    has_outlines = present == recorded != ""
    is_same = recorded == again
    is_same |= not recorded and is_bare and _finds(stage, name, timeline, listed)
    if is_same:
        table = {TABLE_ROLE: new.store.checksums[TABLE_ROLE]}
        timeline = timeline.with_store(checksums=timeline.store.checksums | table)
    elif not has_record or (is_bare and not has_outlines):
        return False
    elif is_bare and not old:
        timeline = timeline.with_store(version=present + new.store.version[VERSION_DIGITS:])
    elif not (old and has_outlines):  # the masks replace the store
        timeline = timeline.with_store(sums=None, changes=[], repairs=repairs)

    findings = read_json(stage / file) | ({} if is_same else {"uncertain": []})
    kept = [OUTLINES, TABLE] * is_same + [RECORD] * (not has_record)
    _keep_only(stage, [path.format(name) for path in kept])
    assert timeline.store is not None
    if not (old and old.store and old.store.findings is not None):
        if _damage(lambda: data.findings) if old else not listed:
            for repair in repairs:
                findings = with_repair(findings, repair, new.frames)
            write_json(stage / file, findings)
        path = staged_or_not(out, file, stage)
        checksums = timeline.store.checksums | {OBJECTS_FILE: sha256_of(path)}
        timeline = timeline.with_store(findings=read_json(path), checksums=checksums)
    write_timeline(stage, name, timeline.replace(edits=OUTDATED))
    return True


def _with_repairs(timeline: Timeline, repairs: list[Repair]) -> Timeline:
    changes = [(timeline.frames.index(r.first), [*r.changes.items()]) for r in repairs]
    return timeline.with_store(changes=changes, repairs=repairs, checksums={})


def _finds(stage: Path, name: str, timeline: Timeline, findings: dict[str, Any]) -> bool:
    """Tell whether the store in a stage, with a timeline's repairs, has the listed objects."""
    assert timeline.store is not None
    measures = Store.open(stage, name, timeline.frames, timeline.store, None).measures
    summary = timeline_of(measures, timeline.frames, timeline.times, prod(timeline.store.size))
    return listed_objects(summary)["found"] == findings.get("found")


def _keep_only(stage: Path, files: list[str]) -> None:
    contents = {stage / file for file in files}
    for path in [path for path in stage.iterdir() if not any(path in f.parents for f in contents)]:
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    for path in [path for path in stage.rglob("*") if path.is_file() and path not in contents]:
        path.unlink()


def _damaged_sums(data: ShotData) -> list[Path]:
    """List the files of checksums in a shot's folders of masks, unless they fit its manifest."""
    if not (data.manifest and data.timeline):
        return []
    is_single = len(data.timeline.frames) == 1 and not data.pair[1].exists()
    records = [folder / SUMS for folder in data.pair[: 1 if is_single else 2]]
    sums = [listed_sums(record) or {} for record in records]
    if checksum_of_masks(sums) != data.manifest.sums:
        return [record for record, own in zip(records, sums, strict=True) if not own] or records
    findings = data.manifest.checksums.get(OBJECTS_FILE)
    if findings and sums[-1] and sums[-1].get(OBJECTS_FILE) != findings:
        return records[-1:]
    if data.has_masks:
        return []
    note = data.pair[0] / NO_MASKS
    has_note = note.is_file() and sums[0] == {NO_MASKS: sha256_of(note)}
    return [records[0] if note.is_file() else note] * (not has_note) + records[1:] * (not sums[1])


def _damage(read: Callable[[], object]) -> DamageError | None:
    try:
        read()
    except DamageError as error:
        return error
    return None
