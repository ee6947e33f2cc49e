"""Bring the other outputs of a finished shot up to its repairs and its edited masks."""

import hashlib
import json
import logging
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
from tqdm import tqdm

from lrtl.clips.clip_masks import NO_MASKS, OUTLINES, PLAIN, TABLE, TIMELINES, Clip
from lrtl.clips.folder import PLACES, RECORDS, OutputFolder
from lrtl.clips.overlay import Overlay
from lrtl.clips.records import read_json, write_json
from lrtl.clips.shot_data.edits import ShotMasks
from lrtl.clips.shot_data.mask_folder import checksum_of_masks, encode_ids, record_sums
from lrtl.clips.shot_data.measures import Masks
from lrtl.clips.shot_data.staging import holding, stage_removal, staged
from lrtl.clips.shot_data.store import Store, id_range, read_timeline, write_store
from lrtl.clips.shot_data.timeline import listed_objects, timeline_of
from lrtl.clips.shots import ShotReader
from lrtl.clips.timing import at_rate
from lrtl.datasets.clips import Shot
from lrtl.files.seals import write_sealed
from lrtl.files.whole import sha256_of
from lrtl.objects.labels import OBJECTS_FILE

logger = logging.getLogger(__name__)


def follow_edits(out: OutputFolder, shot: Shot, with_overlay: bool = True) -> None:
    """Complete a shot's outputs, and make them agree with its masks as they are now.

    That gives a store to the shot of an earlier release, and masks to one of `--no-masks` if this
    call asks for them.

    Raises:
        ValueError: a mask cannot be read, or the overlay is no longer the one that lrtl wrote.
    """
    with holding(out.path):
        if not (timeline := read_timeline(out.path, shot.name)):
            return  # of an early release; its timeline is then read from the masks as they are
        masks = open_masks(out, shot.name)
        if masks.store and timeline.get("no_masks") and not out.no_masks:
            _write_masks(out, shot.name, masks, masks.store)
            masks = open_masks(out, shot.name)
        is_edited = edits_of(masks) != timeline.get("edits", "")
        is_outdated = is_edited or (masks.is_paired and not masks.store)
        _, _, video, sheet, _ = out.files(shot.name)
        lacks_plain = not (out.is_photo(shot.name) or (out.path / PLAIN.format(shot.name)).exists())
        lacks_plain &= is_outdated or "store" in timeline
        lacks_overlay = is_edited or (masks.is_paired and not (video.exists() and sheet.exists()))
        lacks_overlay &= with_overlay and masks.has_files
        if not (is_outdated or lacks_plain or lacks_overlay):
            return
        with staged(out.path) as stage:
            if is_outdated:
                stage_timeline(out, shot, stage, masks, has_new_ids=is_edited)
            if lacks_plain or lacks_overlay:
                _draw(out, shot, stage, masks, lacks_plain, lacks_overlay)
    if is_edited:
        logger.info(f"{shot.name}: the overlay and the viewer now show your edited masks")


def open_masks(out: OutputFolder, name: str, stage: Path | None = None) -> ShotMasks:
    """Open the masks of a shot that has a timeline, with any changes that a stage has."""
    frames = read_timeline(out.path, name)["frames"]
    clip = Clip(name, [out.files(name)[0] / f"{frames[0]}.png"])
    return ShotMasks(clip, {*frames}.__contains__, is_quiet=True, stage=stage)


def edits_of(masks: ShotMasks) -> str:
    """Hash the masks of a shot that were edited, added or deleted; empty if there are none."""
    edits = [
        (n, name, name in folder.names and sha256_of(folder.file(name)))
        for n, folder in enumerate(masks.folders)
        for name in sorted(folder.edited | folder.deleted)
    ]
    return hashlib.sha256(json.dumps(edits).encode()).hexdigest() if edits else ""


def stage_timeline(
    out: OutputFolder, shot: Shot, stage: Path, masks: ShotMasks, has_new_ids: bool = True
) -> None:
    """Stage the timeline of a shot's masks, and a store if they lack one.

    With `has_new_ids`, `objects.json` follows too, and the overlay and the sheet are removed.

    Raises:
        ValueError: as for `follow_edits`.
    """
    name, earlier = shot.name, read_timeline(out.path, shot.name, stage)
    frames, size = earlier["frames"], (shot.height, shot.width)
    changed = [frame for frame in frames if frame in masks.changed] if masks.changed else []
    if masks.store:
        about, measures = masks.store.about, masks.measure(frames)
    else:
        files = stage / OUTLINES.format(name), stage / TABLE.format(name)
        files[0].parent.mkdir(parents=True)
        measures, version = write_store(_read(masks, frames, size), *files)
        about = {
            "version": version + shot.content[: len(version)],
            "size": [*size],
            "ids": id_range(out.path, name),
            "sums": checksum_of_masks(folder.sums for folder in masks.folders),
            "changes": [],
            "unknown": changed,
        }
        stage_removal(stage, PLACES.format(name))
    outlines = (one.outline() for one in _read(masks, changed, size))
    about = about | {"edited": dict(zip(changed, outlines, strict=True))}
    timeline = earlier | timeline_of(measures, frames, earlier.get("times"), size[0] * size[1])
    timeline |= {"store": about, "edits": edits_of(masks)}
    write_json(stage / TIMELINES / f"{name}.json", timeline)
    if has_new_ids:
        _remove_pictures(out, name, stage)
    if has_new_ids and masks.is_paired:
        stage_objects(stage, masks, listed_objects(timeline))


def stage_objects(stage: Path, masks: ShotMasks, keys: dict[str, Any]) -> None:
    """Stage `objects.json` with new values of some keys, and its checksum."""
    folder, new = masks.objects.path, stage / masks.objects.path.name
    about = read_json(new / OBJECTS_FILE) or read_json(folder / OBJECTS_FILE)
    write_json(new / OBJECTS_FILE, about | keys)
    if masks.objects.has_checksums:
        record_sums(new, masks.objects.sums | {OBJECTS_FILE: sha256_of(new / OBJECTS_FILE)})


def _remove_pictures(out: OutputFolder, name: str, stage: Path) -> None:
    """Have the pictures deleted that show a shot's ids."""
    _, _, video, sheet, _ = out.files(name)
    overlay = sheet if out.is_photo(name) else video
    stated = read_json(out.path / RECORDS / f"{name}.json").get("overlay")
    if stated and overlay.exists() and sha256_of(overlay) != stated:
        raise ValueError(
            f"{overlay} was changed after lrtl wrote it and is kept; move it elsewhere"
        )
    for picture in (video, sheet) if out.files(name)[1].exists() else ():
        stage_removal(stage, picture.name)


def _read(masks: ShotMasks, frames: Iterable[str], size: tuple[int, int]) -> Iterator[Masks]:
    """Read some frames of a shot. Those whose mask was deleted are empty."""
    frames, nothing = [*frames], np.zeros(size, np.uint8)
    present, read = {*masks.frames}, masks.read({*frames})
    for frame in frames:
        ids, mask = next(read) if frame in present else (nothing, nothing > 0)
        if ids.shape != size:
            file = masks.objects.file(frame)
            raise ValueError(f"{file} has another size than its frame; resize or delete it")
        yield Masks.of(ids, mask)


def _draw(
    out: OutputFolder, shot: Shot, stage: Path, masks: ShotMasks, plain: bool, painted: bool
) -> None:
    """Stage the `plain` video of a shot, or its `painted` pictures, or both."""
    name, size = shot.name, (shot.height, shot.width)
    timeline = read_timeline(out.path, name, stage)
    record = read_json(out.path / RECORDS / f"{name}.json")
    frames = ShotReader().frames(shot)
    if fps := record.get("settings", {}).get("fps"):
        frames, shot = at_rate(frames, fps), replace(shot, rate=fps / shot.every)
    overlay, nothing = Overlay(shot, timeline["frames"]), np.zeros(size, np.uint8)
    read, empty = _read(masks, overlay.names, size), Masks.of(nothing, nothing)
    plain_file, painted_file = stage / PLAIN.format(name), stage / overlay.file_name
    plain_file.parent.mkdir(parents=True, exist_ok=True)
    files = plain_file if plain else None, painted_file if painted else None
    drawn = overlay.draw(frames, lambda _: next(read) if painted else empty, *files, 1)
    for _ in tqdm(drawn, f"drawing {name}", shot.length, False, unit=" frames", delay=1):
        pass
    overlay.write_sheet(stage)
    if overlay.times and not timeline.get("times"):  # the viewer needs those of the video
        write_json(stage / TIMELINES / f"{name}.json", timeline | {"times": overlay.times})
    if painted and "overlay" in record:
        write_json(stage / RECORDS / f"{name}.json", record | {"overlay": sha256_of(painted_file)})


def _write_masks(out: OutputFolder, name: str, masks: ShotMasks, store: Store) -> None:
    """Write the PNGs of a shot of `--no-masks`."""
    sums = [{**folder.sums} for folder in masks.folders]
    sums[0].pop(NO_MASKS, None)
    with staged(out.path) as stage:
        folders = [stage / folder.path.name for folder in masks.folders]
        for folder in folders:
            folder.mkdir()
        bar = tqdm(store.frames, f"writing {name}", leave=False, unit=" frames", delay=1)
        for t, frame in enumerate(bar):
            ids, mask = store.masks(t)
            encoded = encode_ids(mask, 1), encode_ids(ids, masks.id_bits // 8)
            for folder, own, data in zip(folders, sums, encoded, strict=True):
                own[f"{frame}.png"] = write_sealed(folder / f"{frame}.png", data)
        for folder, own in zip(folders, sums, strict=True):
            record_sums(folder, own)
        stage_removal(stage, f"{name}/{NO_MASKS}")
        timeline = {key: value for key, value in store.timeline.items() if key != "no_masks"}
        about = store.about | {"sums": checksum_of_masks(sums)}
        write_json(stage / TIMELINES / f"{name}.json", timeline | {"store": about})
