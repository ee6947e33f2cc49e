"""Bring the other outputs of a finished shot up to its repairs and its edited masks."""

import logging
from pathlib import Path

import numpy as np
from tqdm import tqdm

from lrtl.clips.clip_masks import OVERLAY, PLAIN, SHEET
from lrtl.clips.folder import OutputFolder
from lrtl.clips.frame_clock import FrameClock, stamped
from lrtl.clips.overlay import Overlay
from lrtl.clips.shot_data.measures import Masks
from lrtl.clips.shot_data.mending import find_damage
from lrtl.clips.shot_data.pictures import record_pictures, users_pictures
from lrtl.clips.shot_data.shot import ShotData
from lrtl.clips.shot_data.staging import holding, stage_removal, staged
from lrtl.clips.shot_data.updating import (
    is_outdated,
    lacks_view,
    stage_clock,
    stage_update,
    stage_video,
    stage_view,
)
from lrtl.clips.shots import ShotReader
from lrtl.datasets.clips import Shot
from lrtl.media.bursts import find_bursts
from lrtl.media.decoding import frame_names, frame_times
from lrtl.media.numbering import read_numbering

RETIMED = "They are corrected. To link its ids by them too, segment it into a new folder."

logger = logging.getLogger(__name__)


def follow_edits(out: OutputFolder, shot: Shot, with_overlay: bool = True) -> None:
    """Complete a shot's outputs, and make them agree with its masks as they are now.

    That gives a store to the shot of an earlier release, and masks to one of `--no-masks` if this
    call asks for them. It also mends the files that follow from the shot's others.

    Raises:
        ValueError: a mask cannot be read.
    """
    name, with_masks = shot.name, not out.no_masks
    with holding(out.path):
        data = ShotData(out.path, name, trusts_dates=False)
        if not data.timeline:
            return  # of an early release; its timeline is then read from the masks as they are
        if lacks_view(data, with_masks):
            with staged(out.path) as stage:
                record_pictures(out.path, name, stage)
                stage_view(data, stage, with_masks)
            data = out.shot(name)
        if clock := _corrected_clock(data, shot):
            with staged(out.path) as stage:
                stage_clock(data, stage, *clock)
                stage_removal(stage, PLAIN.format(name))
            logger.warning(f"{name}: an earlier release stored wrong times. {RETIMED}")
            data = out.shot(name)
        plain = data.video_in(out.path)
        is_edited, lost = data.is_edited(), {error.path for error in find_damage(data)}
        needs_update = is_edited or bool(lost - {plain}) or is_outdated(data)
        _, _, video, sheet, _ = out.files(name)
        lacks_plain = plain in lost or not (out.is_photo(name) or plain.exists())
        lacks_plain &= needs_update or data.manifest is not None
        lacks_overlay = is_edited or (data.is_paired and not (video.exists() and sheet.exists()))
        lacks_overlay &= with_overlay and data.has_masks
        if not (needs_update or lacks_plain or lacks_overlay):
            return
        with staged(out.path) as stage:
            if needs_update:
                stage_update(data, stage, shot, has_new_ids=is_edited)
            if is_edited:
                remove_pictures(out, name, stage)
            if lacks_plain or lacks_overlay:
                _draw(out.shot(name, stage), shot, stage, data, lacks_plain, lacks_overlay)
    if is_edited and data.masks.changed:
        logger.info(f"{name}: the overlay and the viewer now show your edited masks")


def _corrected_clock(data: ShotData, shot: Shot) -> FrameClock | None:
    """Find the clock of a shot's clip if an earlier release has misread it."""
    assert data.timeline is not None
    clip, (times, slots) = Path(shot.clip), (data.timeline.times, data.timeline.slots)
    if clip.is_dir() and slots is not None:
        if read_numbering([*frame_names(clip)]).problem:
            return None  # the stored reading may be the right one
        clock = FrameClock.of(shot, data.record["settings"].get("fps"))
        clock = clock._replace(slots=clock.slots or [])
        return None if clock == (times, slots) else clock
    if not (times and (bursts := find_bursts(clip))):
        return None
    in_clip = bursts.times or frame_times(clip) or []
    right = [in_clip[number] for number in shot.numbers]
    return None if np.allclose(right, times, rtol=0, atol=1e-5) else FrameClock(right, slots)


def remove_pictures(out: OutputFolder, name: str, stage: Path) -> None:
    """Have the pictures removed that show a shot's ids. A user's files of their names stay."""
    endings = (OVERLAY, SHEET) if out.files(name)[1] in out.needed(name) else ()
    for file in {name + ending for ending in endings} - users_pictures(out.path, name, endings):
        stage_removal(stage, file)
    record_pictures(out.path, name, stage, removed=endings)


def _draw(
    updated: ShotData, shot: Shot, stage: Path, data: ShotData, plain: bool, painted: bool
) -> None:
    """Stage the `plain` video of a shot, or its `painted` pictures, or both.

    `data` has its masks, and `updated` the timeline that the stage may have.
    """
    assert updated.timeline is not None
    name, size, timeline = shot.name, (shot.height, shot.width), updated.timeline
    frames = stamped(ShotReader().frames(shot), [*updated.times().values()])
    overlay, nothing = Overlay(shot, timeline.frames), np.zeros(size, np.uint8)
    read, empty = data.masks.read_all(overlay.names, size), Masks.of(nothing, nothing)
    plain_file, painted_file = data.video_in(stage), stage / overlay.file_name
    plain_file.parent.mkdir(parents=True, exist_ok=True)
    files = plain_file if plain else None, painted_file if painted else None
    drawn = overlay.draw(frames, lambda _: next(read) if painted else empty, *files, 1)
    for _ in tqdm(drawn, f"drawing {name}", shot.length, False, unit=" frames", delay=1):
        pass
    overlay.write_sheet(stage)
    if plain:
        stage_video(updated, stage, overlay.times)
    if painted:
        record_pictures(data.out, name, stage)
