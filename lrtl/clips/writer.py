"""Write the outputs of a shot: masks, objects, their store, videos and sheets."""

from collections.abc import Iterable, Sequence
from contextlib import ExitStack
from pathlib import Path

import numpy as np
from tqdm import tqdm

from lrtl.clips.clip_masks import MOTION_SHEET, NO_MASKS, NO_MASKS_NOTE, OBJECTS, PLAIN, UNREFINED
from lrtl.clips.folder import OutputFolder
from lrtl.clips.frame_clock import NO_CLOCK, FrameClock, stamped
from lrtl.clips.overlay import Overlay
from lrtl.clips.records import Record
from lrtl.clips.segmentation import Segmentation
from lrtl.clips.shot_data.manifest import Timeline
from lrtl.clips.shot_data.mask_folder import encode_ids
from lrtl.clips.shot_data.measures import Masks
from lrtl.clips.shot_data.staging import new_shot
from lrtl.clips.shot_data.store import write_store
from lrtl.clips.shot_data.timeline import listed_objects, timeline_of
from lrtl.clips.shot_data.updating import stage_new
from lrtl.datasets.clips import Shot
from lrtl.files.seals import write_sealed
from lrtl.files.whole import whole_folder
from lrtl.media.decoding import Frame
from lrtl.media.paths import mask_file
from lrtl.media.spans import spans
from lrtl.objects.description import write_description


class MaskWriter:
    """Write the foreground and the ids of frames. A repeated pair of masks is encoded once."""

    def __init__(self, result: Segmentation, folders: Sequence[Path], names: list[str]) -> None:
        self.result, self.folders, self.names = result, folders, names
        self.last: tuple[Masks, list[bytes]] | None = None

    def write(self, t: int) -> Masks:
        """Write the files of a frame; several threads may do so at once."""
        mask, ids, last = self.result.masks[t], self.result.objects[t], self.last
        if last is None or not (_same(mask, last[0].mask) and _same(ids, last[0].ids)):
            masks = Masks.of(ids, mask)
            self.last = last = masks, _encode(masks) if self.folders else []
        has_unrefined = self.folders and self.result.unrefined
        unrefined = [encode_ids(self.result.unrefined[t], 1)] if has_unrefined else []
        for folder, data in zip(self.folders, [*last[1], *unrefined], strict=False):
            write_sealed(mask_file(folder, self.names[t]), data)
        return last[0]


def write_shot(
    shot: Shot,
    result: Segmentation,
    frames: Iterable[Frame | np.ndarray],
    out: OutputFolder,
    cores: int,
    title: str | None = None,
    record: Record | None = None,
    clock: FrameClock = NO_CLOCK,
) -> None:
    """Write the outputs of a shot, given its frames; arrays (H, W, 3) uint8 have no times.

    All files appear at once, with the `record` that marks the shot as done. The overlay is drawn
    after segmentation, because only then are the ids of objects known. A single frame gets no
    folder of objects, because they are the regions of its mask, and so it always gets that mask.
    With a `title`, there is a progress bar.
    """
    name, names, is_single = shot.name, shot.names(), shot.length == 1
    overlay, has_masks = Overlay(shot, names), is_single or not out.no_masks
    with new_shot(out.path) as stage:
        folders = [stage / name] if is_single else [stage / name, stage / f"{name}{OBJECTS}"]
        plain = None if overlay.is_photo else stage / PLAIN.format(name)
        painted = stage / overlay.file_name if has_masks else None
        with ExitStack() as new:
            pair = [new.enter_context(whole_folder(folder)) for folder in folders]
            written = [*pair] if has_masks else []
            if has_masks and result.unrefined:
                written.append(new.enter_context(whole_folder(stage / UNREFINED / name)))
            (stage / PLAIN.format(name)).parent.mkdir(parents=True, exist_ok=True)
            masks_of = MaskWriter(result, written, names).write
            drawn = overlay.draw(stamped(frames, clock.times), masks_of, plain, painted, cores)
            is_quiet = is_single or not title
            with tqdm(drawn, title, shot.length, False, disable=is_quiet, unit=" frames") as bar:
                manifest, measures = write_store(stage, shot, bar)
            summary = timeline_of(measures, names, overlay.times, shot.height * shot.width)
            _describe(pair[-1], shot, result, summary)
            if not has_masks:
                (pair[0] / NO_MASKS).write_bytes(NO_MASKS_NOTE)
        repeated = None if result.repeats is None else spans(result.repeats)
        timeline = Timeline(
            **summary,
            slots=clock.slots or [],
            repeated=repeated,
            no_masks=not has_masks,
            store=manifest,
        )
        stage_new(stage, name, timeline, folders)
        overlay.write_sheet(stage)
        if not is_single:
            result.write_motion_sheet(stage / f"{name}{MOTION_SHEET}")
        out.add(shot, record, stage, folders)


def _describe(folder: Path, shot: Shot, result: Segmentation, timeline: dict) -> None:
    write_description(
        folder,
        listed_objects(timeline)["found"],
        result.stability,
        scene=result.scene,
        damaged=getattr(shot, "damaged", ()),
        uncertain=result.uncertain(timeline["frames"]),
    )


def _same(one: np.ndarray, other: np.ndarray) -> bool:
    return one is other or np.array_equal(one, other)


def _encode(masks: Masks) -> list[bytes]:
    """Encode the masks of a frame. The type of `ids` decides, so a shot's files are of one kind."""
    ids, foreground = masks.ids, encode_ids(masks.mask, 1)
    is_single = ids.itemsize == 1 and all(one.id == 1 for one in masks.with_unlabelled)
    return [foreground, foreground if is_single else encode_ids(ids, ids.itemsize)]
