"""Stage the files that follow from a shot's store and edits: its timeline and its PNG files."""

import logging
from pathlib import Path
from typing import Any

from tqdm import tqdm

from lrtl.clips.clip_masks import ARCHIVE, DAMAGED, NO_MASKS, NO_MASKS_NOTE, PLAIN, TABLE
from lrtl.clips.records import write_json
from lrtl.clips.shot_data.conversion import stage_store
from lrtl.clips.shot_data.edits import edits_of
from lrtl.clips.shot_data.manifest import Timeline, staged_or_not, write_timeline
from lrtl.clips.shot_data.mask_folder import (
    checksum_of_masks,
    encode_ids,
    is_readable,
    record_sums,
)
from lrtl.clips.shot_data.outlines import fill
from lrtl.clips.shot_data.shot import ShotData
from lrtl.clips.shot_data.staging import stage_move, stage_removal
from lrtl.clips.shot_data.store import TABLE_ROLE, is_intact_zip, write_table
from lrtl.clips.shot_data.timeline import listed_objects, timeline_of
from lrtl.datasets.clips import Shot
from lrtl.files.seals import write_sealed
from lrtl.files.whole import SUMS, listed_sums, sha256_of
from lrtl.objects.labels import OBJECTS_FILE

VIDEO_ROLE = "video"  # keys of `Manifest.checksums`
ARCHIVE_ROLE = "repair {}"

logger = logging.getLogger(__name__)


def stage_new(stage: Path, name: str, timeline: Timeline, folders: list[Path]) -> None:
    """Stage the timeline of a new shot, whose other files and folders of masks are in the stage."""
    assert timeline.store is not None
    sums = [listed_sums(folder / SUMS) or {} for folder in folders]
    checksums = timeline.store.checksums | {OBJECTS_FILE: sums[-1][OBJECTS_FILE]}
    if (video := stage / PLAIN.format(name)).exists():
        checksums[VIDEO_ROLE] = sha256_of(video)
    timeline = timeline.with_store(sums=checksum_of_masks(sums), checksums=checksums)
    write_timeline(stage, name, timeline)


def is_outdated(data: ShotData) -> bool:
    """Tell whether `stage_update` has a store or checksums to add."""
    lacks_checksums = data.manifest is not None and not data.manifest.checksum
    return lacks_checksums or (data.is_paired and not data.is_stored)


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
    write_timeline(stage, data.name, timeline.with_store(sums=masks_hash, checksums=checksums))


def lacking_masks(data: ShotData, with_masks: bool) -> list[set[str]]:
    """Name the frames whose PNG is damaged or, if it is wanted, omitted, for each folder."""
    masks = data.masks
    return [
        {n for n in folder.edited if masks.store.knows(n) and not is_readable(folder.file(n))}
        if folder.names and data.has_masks
        else {*masks.store.frames}
        if with_masks
        else set()
        for folder in masks.folders
    ]


def stage_view(data: ShotData, stage: Path, with_masks: bool) -> None:
    """Stage the `lacking_masks` of a shot."""
    assert data.timeline is not None
    masks, lacking = data.masks, lacking_masks(data, with_masks)
    sums = [{**folder.sums} for folder in masks.folders]
    damaged = set[str]()
    for folder, frames in zip(masks.folders, lacking, strict=True):
        damaged |= frames & folder.edited
        for file in (f"{folder.path.name}/{name}.png" for name in frames & folder.edited):
            logger.warning(f"{data.out / file} is damaged, and is drawn again")
            stage_move(stage, file, f"{DAMAGED}/{file}")
    stage_removal(stage, f"{data.name}/{NO_MASKS}")
    sums[0].pop(NO_MASKS, None)
    frames = sorted(set().union(*lacking))
    for name in tqdm(frames, f"writing {data.name}", leave=False, unit=" frames", delay=1):
        seen = (
            masks.store.manifest.edited.get(name) if name in damaged else None
        )  # the viewer's edit
        ids, mask = masks.store.masks(name) if seen is None else fill(seen, masks.size(name))
        encoded = encode_ids(mask, 1), encode_ids(ids, masks.id_bits // 8)
        for folder, own, wanted, content in zip(masks.folders, sums, lacking, encoded, strict=True):
            if name in wanted:
                (stage / folder.path.name).mkdir(exist_ok=True)
                checksum = write_sealed(stage / folder.path.name / f"{name}.png", content)
                own |= {f"{name}.png": checksum} if seen is None else {}
    stage_state(data, stage, data.timeline.replace(no_masks=False), sums)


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
