"""Bring the overlay and the viewer of a finished shot up to its masks, as they are now."""

import hashlib
import json
import logging
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import numpy as np
from tqdm import tqdm

from lrtl.clips.clip_masks import Clip
from lrtl.clips.export.corrections import ShotMasks
from lrtl.clips.folder import PLACES, RECORDS, TIMELINES, OutputFolder
from lrtl.clips.overlay import Masks, Overlay
from lrtl.clips.records import read_json, write_json
from lrtl.clips.shots import ShotReader
from lrtl.clips.staging import staged
from lrtl.clips.timeline import Timeline
from lrtl.clips.timing import at_rate
from lrtl.datasets.clips import Shot
from lrtl.files.whole import sha256_of

Relabel = Callable[[int, np.ndarray], np.ndarray]  # changes the ids (H, W) of a frame, by its index

logger = logging.getLogger(__name__)


def edits_of(masks: ShotMasks) -> str:
    """Hash the masks of a shot that were edited, added or deleted; empty if there are none."""
    edits = [
        (n, name, name in folder.names and sha256_of(folder.file(name)))
        for n, folder in enumerate(masks.folders)
        for name in sorted(folder.edited | folder.deleted)
    ]
    return hashlib.sha256(json.dumps(edits).encode()).hexdigest() if edits else ""


def follow_edits(out: OutputFolder, shot: Shot) -> None:
    """Draw a shot again if its masks have changed since it was drawn.

    Raises:
        ValueError: a mask cannot be read, or the overlay is no longer the one that lrtl wrote.
    """
    if not (drawn := read_json(out.path / TIMELINES / f"{shot.name}.json")):
        return  # of an early release; its timeline is then read from the masks as they are
    masks = open_masks(out, shot.name, drawn["frames"])
    if edits_of(masks) != drawn.get("edits", ""):
        with staged(out.path) as stage:
            redraw(out, shot, masks, stage)
        logger.info(f"{shot.name}: the overlay and the viewer now show your edited masks")


def open_masks(
    out: OutputFolder, name: str, frames: list[str], ids: Path | None = None
) -> ShotMasks:
    """Open the masks of a shot, given the names of all its frames, and any staged folder of ids."""
    first = out.files(name)[0] / f"{frames[0]}.png"
    return ShotMasks(Clip(name, [first]), {*frames}.__contains__, is_quiet=True, ids=ids)


def redraw(
    out: OutputFolder,
    shot: Shot,
    masks: ShotMasks,
    stage: Path,
    relabel: Relabel = lambda _, ids: ids,
) -> Timeline:
    """Write a shot's overlay, sheet, timeline and record to a stage, and return that timeline.

    Raises:
        ValueError: as for `follow_edits`.
    """
    name, record_file = shot.name, f"{RECORDS}/{shot.name}.json"
    drawn, record = (read_json(out.path / f) for f in (f"{TIMELINES}/{name}.json", record_file))
    frames = ShotReader().frames(shot)
    if fps := record.get("settings", {}).get("fps"):
        frames, shot = at_rate(frames, fps), replace(shot, rate=fps / shot.every)
    overlay, read, present = Overlay(shot, drawn["frames"]), masks.read(), {*masks.frames}
    old, new = out.path / overlay.file_name, stage / overlay.file_name
    if "overlay" in record and old.exists() and sha256_of(old) != record["overlay"]:
        raise ValueError(f"{old} was changed after lrtl wrote it and is kept; move it elsewhere")

    def masks_of(t: int) -> Masks:
        nothing = np.zeros((shot.height, shot.width), np.uint8)  # for a mask that was deleted
        ids, mask = next(read) if overlay.names[t] in present else (nothing, nothing > 0)
        if ids.shape != nothing.shape:
            file = masks.objects.file(overlay.names[t])
            raise ValueError(f"{file} has another size than its frame; resize or delete it")
        return Masks.of(mask, relabel(t, ids))

    (stage / TIMELINES).mkdir(parents=True)
    with tqdm(frames, f"drawing {name}", shot.length, False, unit=" frames", delay=1) as bar:
        overlay.draw(bar, masks_of, [new, stage / PLACES.format(name)], 1)
    overlay.write_rest(stage, {"repeated": drawn.get("repeated"), "edits": edits_of(masks)})
    if record:
        write_json(
            stage / record_file, record | {k: sha256_of(new) for k in {"overlay"} & {*record}}
        )
    return overlay.timeline
