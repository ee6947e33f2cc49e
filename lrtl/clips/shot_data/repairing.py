"""Stage a change of the ids of a shot, or the undoing of one.

The manifest lists the repairs, and the store applies them. The id files are written from that
store. For each repair, an archive keeps what the store cannot give again: edited files.
"""

import hashlib
import json
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import numpy as np

from lrtl.clips.clip_masks import ARCHIVE
from lrtl.clips.distances import MAX_APART_FRAMES, MAX_GAP
from lrtl.clips.records import read_json
from lrtl.clips.shot_data.conversion import listed_id_range, sums_before_repair
from lrtl.clips.shot_data.edits import EditedMasks
from lrtl.clips.shot_data.manifest import ARCHIVE_ROLE, Repair
from lrtl.clips.shot_data.mask_folder import encode_ids
from lrtl.clips.shot_data.measures import Masks, Measures, box_gaps, relabel
from lrtl.clips.shot_data.outlines import fill
from lrtl.clips.shot_data.shot import ShotData
from lrtl.clips.shot_data.staging import stage_release, stage_removal
from lrtl.clips.shot_data.store import Store, is_intact_zip
from lrtl.clips.shot_data.updating import stage_state
from lrtl.files.seals import write_sealed
from lrtl.files.whole import SUMS, sha256_of
from lrtl.objects.labels import OBJECTS_FILE

UNDO = "undo.json"  # in an archive: the checksums that its masks had after the repair
EDITED = "edited.json"  # likewise: the outlines that the edited frames had before it


def stage_repair(data: ShotData, stage: Path, repair: Repair) -> int:
    """Stage a repair, and count the frames that change.

    Raises:
        ValueError: none does, or it would join two individuals.
    """
    masks, store = data.masks, data.masks.store
    if not data.is_stored:
        folder = next((f for f in masks.folders if not f.has_checksums), masks.objects)
        remedy = "restore it, or segment again"
        raise ValueError(f"{folder.path / SUMS} is missing or damaged; {remedy}")
    start, measures = store.index[repair.first], masks.measure(store.frames)
    count = len(np.unique(measures.rows_of(repair.changes, start)["frame"]))
    if not count:
        raise ValueError(f"{repair} changes nothing, because no later frame has these ids")
    if repair.kind == "join":
        _check_one_individual(measures, repair, start, store.frames)
    findings, repairs = with_repair(data.findings, repair, store.frames), [*data.repairs, repair]
    (new := stage / masks.objects.path.name).mkdir()
    before, after, written = _relabel_edited(masks, repair, new)
    archive = stage / ARCHIVE.format(data.name, len(repairs))
    _archive(archive, data, new, written, before)
    for name in written:
        stage_release(stage, f"{new.name}/{name}")
    manifest = store.manifest.replace(
        changes=[*store.manifest.changes, (start, [*repair.changes.items()])],
        edited=after,
        repairs=repairs,
        checksums=store.manifest.checksums
        | {ARCHIVE_ROLE.format(len(repairs)): sha256_of(archive)},
    )
    _stage_ids(data, stage, replace(store, manifest=manifest), _frames_of(store, repair), findings)
    return count


def stage_undo(data: ShotData, stage: Path) -> None:
    """Stage a shot as it was before its last repair.

    Raises:
        ValueError: one of the masks that it wrote has been edited since, or its archive is lost.
    """
    assert data.timeline is not None and data.manifest is not None
    masks, (*repairs, repair) = data.masks, data.repairs
    folder, file = masks.objects, ARCHIVE.format(data.name, len(data.repairs))
    (new := stage / folder.path.name).mkdir()
    lost = f"{repair} can no longer be taken back; mend the ids with a further repair"
    checksum = data.manifest.checksums.get(ARCHIVE_ROLE.format(len(data.repairs)))
    written, edited, files = dict[str, str](), dict[str, str](), set[str]()
    if checksum != "" and is_intact_zip(data.out / file, checksum):
        with ZipFile(data.out / file) as archive:
            written, files = json.loads(archive.read(UNDO)), {*archive.namelist()}
            edited = json.loads(archive.read(EDITED)) if EDITED in files else {}
            archive.extractall(new, files - {UNDO, EDITED})
        findings = read_json(new / OBJECTS_FILE)
        stage_release(stage, file)
    elif masks.changed or not masks.store.manifest.changes:
        raise ValueError(f"{data.out / file} is missing or damaged, so {lost}")
    else:  # a swap is its own inverse; the contacts that another repair has settled stay so
        findings = data.findings
        if repair.kind == "swap":
            findings = with_repair(findings, repair, masks.store.frames)
        findings = findings | {"repairs": [earlier.model_dump() for earlier in repairs]}
    for path in (folder.path / name for name in written):
        is_unedited = SUMS in files and folder.has_checksums and path.stem not in folder.edited
        if not path.exists() or not (is_unedited or sha256_of(path) == written[path.name]):
            raise _changed_since(path)
        stage_release(stage, f"{new.name}/{path.name}")
    stage_removal(stage, file)
    if changes := masks.store.manifest.changes:
        manifest = data.manifest.replace(changes=changes[:-1], edited=edited, repairs=repairs)
        earlier = replace(masks.store, manifest=manifest)
        frames = _frames_of(earlier, repair)
        unarchived = [n for n in frames if n in folder.edited and f"{n}.png" not in written]
        for name, now in zip(unarchived, masks.read_all(unarchived, manifest.size), strict=True):
            if name not in edited or (now.ids != fill(edited[name], manifest.size)[0]).any():
                raise _changed_since(folder.file(name))
        _stage_ids(data, stage, earlier, frames, findings)
    elif SUMS in files:  # 0.11.0 archived all id files, which then replace the store
        sums = [masks.foreground.sums, sums_before_repair(folder, new, {*written})]
        timeline = data.timeline.with_store(repairs=repairs, ids=listed_id_range(findings))
        stage_state(data, stage, timeline, sums, findings, has_store=False)
    else:
        raise ValueError(f"the store of {data.name} was made again from its masks, so {lost}")


def with_repair(findings: dict[str, Any], repair: Repair, frames: list[str]) -> dict[str, Any]:
    """Add a repair to `objects.json`. Uncertain contacts get the ids that they end with."""
    later, kept = {*frames[frames.index(repair.first) :]}, []
    for event in findings.get("uncertain", ()):
        changes = repair.changes if event["last"] in later else {}
        ids = sorted({changes.get(number, number) for number in event["ids"]} - {0})
        kept += [event | {"ids": ids}] * (len(ids) > (event["kind"] == "contact"))
    repairs = [*findings.get("repairs", ()), repair.model_dump()]
    return findings | {"uncertain": kept, "repairs": repairs}


def _changed_since(path: Path) -> ValueError:
    remedy = "take that edit back, or mend the ids with a further repair"
    return ValueError(f"{path} was changed after the repair; {remedy}")


def _check_one_individual(measures: Measures, join: Repair, start: int, names: list[str]) -> None:
    """Raise ValueError if the two ids of a join are often in view together, and apart."""
    frames, gaps, sides = box_gaps(*(measures.rows_of([number], start) for number in join.ids))
    apart = frames[gaps > MAX_GAP * sides.max(0)]
    if len(apart) > MAX_APART_FRAMES:
        raise ValueError(
            f"the ids {join.ids[0]} and {join.ids[1]} are both in view, and apart, in {len(apart)} "
            f"frames from {names[apart[0]]} to {names[apart[-1]]}, so they are two individuals; "
            "join them with --from a later frame, or use --swap or --remove"
        )


def _frames_of(store: Store, repair: Repair) -> list[str]:
    """Name the frames of a store that a repair changes."""
    rows = store.measures.rows_of(repair.changes, store.index[repair.first])
    return [store.frames[t] for t in np.unique(rows["frame"]).tolist()]


def _relabel_edited(
    masks: EditedMasks, repair: Repair, folder: Path
) -> tuple[dict[str, str], dict[str, str], list[str]]:
    """Apply a repair to the edited frames, and write those id files that the store cannot give.

    Returns:
        The outlines of those frames before and after it, which hold the ids of painted objects,
        and the names of the files.
    """
    before, after, written, store = {}, {}, [], masks.store
    names = [name for name in masks.frames if name in masks.changed]
    for name, (ids, mask) in zip(names, masks.read({*names}), strict=True):
        changes = repair.changes if store.index[name] >= store.index[repair.first] else {}
        before[name] = Masks.of(ids, mask).outline()
        after[name] = Masks.of(relabel(ids, changes), mask).outline()
        if name in masks.objects.names and (name in masks.objects.edited or not store.knows(name)):
            own, covered = masks.read_file(masks.objects, name)
            own = np.where(covered & (own == 0), ids, own)
            if np.isin(own, [*changes]).any():
                written.append(f"{name}.png")
                content = encode_ids(relabel(own, changes), masks.id_bits // 8)
                (folder / written[-1]).write_bytes(content)
    return before, after, written


def _stage_ids(
    data: ShotData, stage: Path, store: Store, frames: Iterable[str], findings: dict[str, Any]
) -> None:
    """Stage the manifest of a store, the id files of some of its frames, and `objects.json`.

    An edited or deleted file stays so. It is then compared with what the store would write.
    """
    assert data.timeline is not None
    masks, objects = data.masks, data.masks.objects
    folder, sums = stage / objects.path.name, {**objects.sums}
    for name in filter(store.knows, frames if objects.names else ()):
        content = encode_ids(store.masks(name)[0], masks.id_bits // 8)
        path = folder / f"{name}.png"
        if name not in objects.edited and name not in objects.deleted:
            sums[path.name] = write_sealed(path, content)
            continue
        edited = path if path.exists() else objects.file(name)
        if not edited.exists() or edited.read_bytes() != content:  # else it would seem unedited
            sums[path.name] = hashlib.sha256(content).hexdigest()
    timeline = data.timeline.replace(store=store.manifest)
    stage_state(data, stage, timeline, [masks.foreground.sums, sums], findings)


def _archive(
    path: Path, data: ShotData, new: Path, masks: list[str], edited: dict[str, str]
) -> None:
    path.parent.mkdir(parents=True)
    with ZipFile(path, "w", strict_timestamps=False) as archive:
        for name in masks:
            archive.write(data.masks.objects.path / name, name)
        archive.writestr(OBJECTS_FILE, json.dumps(data.findings))
        archive.writestr(UNDO, json.dumps({name: sha256_of(new / name) for name in masks}))
        archive.writestr(EDITED, json.dumps(edited))
