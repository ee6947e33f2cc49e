"""Stage the files that follow from a shot's store and edits: its timeline and its PNG files."""

import hashlib
import logging
from pathlib import Path
from typing import Any

import numpy as np
from tqdm import tqdm

from lrtl.clips.clip_masks import ARCHIVE, NO_MASKS, NO_MASKS_NOTE, PLAIN, TABLE
from lrtl.clips.records import read_json, write_json
from lrtl.clips.shot_data.conversion import stage_store
from lrtl.clips.shot_data.edits import EditedMasks, edits_of
from lrtl.clips.shot_data.manifest import (
    ARCHIVE_ROLE,
    TABLE_ROLE,
    VIDEO_ROLE,
    Timeline,
    staged_or_not,
    write_timeline,
)
from lrtl.clips.shot_data.mask_folder import (
    checksum_of_masks,
    encode_ids,
    is_readable,
    record_sums,
)
from lrtl.clips.shot_data.outlines import fill
from lrtl.clips.shot_data.shot import ShotData
from lrtl.clips.shot_data.staging import stage_removal
from lrtl.clips.shot_data.store import is_intact_zip, write_table
from lrtl.clips.shot_data.timeline import listed_objects, timeline_of
from lrtl.datasets.clips import Shot
from lrtl.files.seals import write_sealed
from lrtl.files.whole import SUMS, listed_sums, sha256_of
from lrtl.objects.labels import OBJECTS_FILE

OUTDATED = "outdated"  # as `Timeline.edits`, which has the rest of the timeline computed again

logger = logging.getLogger(__name__)


def stage_new(stage: Path, name: str, timeline: Timeline, folders: list[Path]) -> None:
    """Stage the timeline of a new shot, whose other files and folders of masks are in the stage."""
    assert timeline.store is not None
    sums = [listed_sums(folder / SUMS) or {} for folder in folders]
    checksums = timeline.store.checksums | {OBJECTS_FILE: sums[-1][OBJECTS_FILE]}
    if (video := stage / PLAIN.format(name)).exists():
        checksums[VIDEO_ROLE] = sha256_of(video)
    timeline = timeline.with_store(
        sums=checksum_of_masks(sums),
        findings=read_json(folders[-1] / OBJECTS_FILE),
        checksums=checksums,
    )
    write_timeline(stage, name, timeline)


def is_outdated(data: ShotData) -> bool:
    """Tell whether `stage_update` has to complete the store of an earlier release."""
    return (data.manifest is not None and data.manifest.findings is None) or (
        data.is_paired and not data.is_stored
    )


def stage_update(data: ShotData, stage: Path, shot: Shot, has_new_ids: bool) -> None:
    """Stage the timeline of a shot's masks. With `has_new_ids`, `objects.json` follows too.

    Raises:
        ValueError: a mask cannot be read.
    """
    assert data.timeline is not None
    masks, frames, size = data.masks, data.timeline.frames, (shot.height, shot.width)
    checksums = _other_checksums(data)
    if data.is_stored:
        store, measures = masks.store, masks.measure(frames)
        manifest = store.manifest
        if not store.has_table:
            write_table(stage, data.name, store.starts, store.first)
    else:
        manifest, measures = stage_store(stage, masks, frames, shot)
    checksums[TABLE_ROLE] = sha256_of(staged_or_not(data.out, TABLE.format(data.name), stage))
    changed = [frame for frame in frames if frame in masks.changed] if masks.changed else []
    outlines = (frame.outline() for frame in masks.read_all(changed, size))
    edited = dict(zip(changed, outlines, strict=True))
    manifest = manifest.replace(edited=edited, repairs=data.repairs, checksums=checksums)
    summary = timeline_of(measures, frames, data.timeline.times, size[0] * size[1])
    timeline = data.timeline.replace(**summary, store=manifest, edits=edits_of(masks))
    findings = data.findings | listed_objects(summary) if has_new_ids and data.is_paired else None
    stage_state(data, stage, timeline, [folder.sums for folder in masks.folders], findings)


def stage_state(
    data: ShotData,
    stage: Path,
    timeline: Timeline,
    sums: list[dict[str, str]],
    findings: dict[str, Any] | None = None,
    has_store: bool = True,
) -> None:
    """Stage a timeline, the checksums of the folders of masks, and any new `objects.json`.

    Without `has_store`, the masks replace the store when the stage is next updated.
    """
    assert timeline.store is not None
    folders, checksums = data.masks.folders, {**timeline.store.checksums}
    file = f"{folders[-1].path.name}/{OBJECTS_FILE}"
    if findings is None and data.findings_damage:
        findings = data.findings
    if findings is not None:
        write_json(stage / file, findings)
    if findings is not None or data.findings:
        checksums[OBJECTS_FILE] = sha256_of(staged_or_not(data.out, file, stage))
        if findings is not None or data.manifest:
            sums = [*sums[:-1], sums[-1] | {OBJECTS_FILE: checksums[OBJECTS_FILE]}]
    if timeline.no_masks:
        (stage / data.name).mkdir(exist_ok=True)
        (note := stage / data.name / NO_MASKS).write_bytes(NO_MASKS_NOTE)
        sums = [{NO_MASKS: sha256_of(note)}, sums[1]]
    for folder, own in zip(folders, sums, strict=True):
        lost = [n for n in own if not n.endswith(".png") and not (folder.path / n).exists()]
        own = {n: own[n] for n in own if n not in lost or (stage / folder.path.name / n).exists()}
        is_staged = (stage / folder.path.name).exists()  # seals need checksums that are later
        if (folder.has_checksums or data.is_stored) and (is_staged or own != folder.listed):
            record_sums(stage / folder.path.name, own)
    masks_hash = checksum_of_masks(sums) if has_store else None
    stored = data.findings if findings is None else findings
    timeline = timeline.with_store(sums=masks_hash, findings=stored, checksums=checksums)
    write_timeline(stage, data.name, timeline)


def lacks_view(data: ShotData, with_masks: bool) -> bool:
    """Tell whether `stage_view` has anything to do."""
    return any(_lacking_masks(data, with_masks)) or bool(lost_views(data))


def lost_views(data: ShotData) -> list[Path]:
    """List the folders of a shot that have lost all their masks."""
    has_views = data.has_masks and data.is_stored
    return [folder.path for folder in data.masks.folders if has_views and not folder.names]


def stage_view(data: ShotData, stage: Path, with_masks: bool) -> None:
    """Stage the PNG files of a shot that are damaged or lost.

    Without `with_masks`, a shot that has lost them all becomes one of `--no-masks`.
    """
    assert data.timeline is not None
    masks, lacking = data.masks, _lacking_masks(data, with_masks)
    sums = [{**folder.sums} for folder in masks.folders]
    if not any(lacking):
        stage_state(data, stage, data.timeline.replace(no_masks=True), sums)
        return
    edits = masks.changed & masks.store.manifest.edited.keys()  # as the viewer has them
    for folder, frames in zip(masks.folders, lacking, strict=True):
        for name in frames & folder.edited:
            logger.warning(f"{folder.file(name)} is damaged, and is drawn again")
    stage_removal(stage, f"{data.name}/{NO_MASKS}")
    sums[0].pop(NO_MASKS, None)
    frames = sorted(set().union(*lacking))
    for name in tqdm(frames, f"writing {data.name}", leave=False, unit=" frames", delay=1):
        originals = shown = _encoded(masks, *masks.store.masks(name))
        if name in edits:
            shown = _encoded(
                masks, *fill(masks.store.manifest.edited[name], masks.store.manifest.size)
            )
        for n, folder in enumerate(masks.folders):
            if name in lacking[n]:
                (stage / folder.path.name).mkdir(exist_ok=True)
                if name not in folder.edited or not is_readable(folder.file(name)):
                    write_sealed(stage / folder.path.name / f"{name}.png", shown[n])
                sums[n][f"{name}.png"] = hashlib.sha256(originals[n]).hexdigest()
    stage_state(data, stage, data.timeline.replace(no_masks=False), sums)


def _lacking_masks(data: ShotData, with_masks: bool) -> list[set[str]]:
    """Name the frames whose PNG is damaged or, if it is wanted, missing, for each folder."""
    masks = data.masks
    is_wanted = with_masks or (data.has_masks and any(folder.names for folder in masks.folders))
    return [
        {n for n in folder.edited if masks.store.knows(n) and not is_readable(folder.file(n))}
        if folder.names and data.has_masks
        else {*masks.store.frames}
        if is_wanted
        else set()
        for folder in masks.folders
    ]


def _encoded(masks: EditedMasks, ids: np.ndarray, foreground: np.ndarray) -> tuple[bytes, bytes]:
    return encode_ids(foreground, 1), encode_ids(ids, masks.id_bits // 8)


def stage_clock(
    data: ShotData, stage: Path, times: list[float] | None, slots: list[int] | None
) -> None:
    """Stage a shot's timeline with another `FrameClock`. Its summary is then out of date."""
    assert data.timeline is not None
    write_timeline(
        stage, data.name, data.timeline.replace(times=times, slots=slots, edits=OUTDATED)
    )


def stage_video(data: ShotData, stage: Path, times: list[float]) -> None:
    """Stage the checksum of the viewer's video in a stage, and the times of its frames."""
    assert data.timeline is not None
    timeline = data.timeline.replace(times=times or data.timeline.times)
    if timeline.store and (video := stage / PLAIN.format(data.name)).exists():
        checksums = timeline.store.checksums | {VIDEO_ROLE: sha256_of(video)}
        timeline = timeline.with_store(checksums=checksums)
    write_timeline(stage, data.name, timeline)


def _other_checksums(data: ShotData) -> dict[str, str]:
    """Find the checksums of a shot's video and archives. A damaged archive is given up."""
    known, checksums = data.manifest.checksums if data.manifest else {}, {}
    if VIDEO_ROLE in known or (video := data.out / PLAIN.format(data.name)).exists():
        checksums[VIDEO_ROLE] = known.get(VIDEO_ROLE) or sha256_of(video)
    for number, repair in enumerate(data.repairs, 1):
        role = ARCHIVE_ROLE.format(number)
        archive = staged_or_not(data.out, ARCHIVE.format(data.name, number), data.stage)
        if known.get(role) != "" and is_intact_zip(archive, known.get(role)):
            checksums[role] = known.get(role) or sha256_of(archive)
        elif known.get(role) != "":
            logger.warning(f"{archive} is lost, so {repair} is undone only if no mask is edited")
        checksums.setdefault(role, "")
    return checksums
