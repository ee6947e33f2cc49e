"""Write the outputs of a shot: masks, objects, their store, videos and sheets."""

from collections.abc import Iterable, Sequence
from contextlib import ExitStack
from pathlib import Path

import numpy as np
from tqdm import tqdm

from lrtl.clips.clip_masks import NO_MASKS, OUTLINES, PLAIN, TABLE, TIMELINES
from lrtl.clips.folder import PLACES, UNREFINED, OutputFolder, remove
from lrtl.clips.overlay import Overlay
from lrtl.clips.records import write_json
from lrtl.clips.segmentation import Segmentation
from lrtl.clips.shot_data.mask_folder import checksum_of_masks, encode_ids
from lrtl.clips.shot_data.measures import Masks
from lrtl.clips.shot_data.staging import holding
from lrtl.clips.shot_data.store import write_store
from lrtl.clips.shot_data.timeline import listed_objects, timeline_of
from lrtl.datasets.clips import Shot
from lrtl.files.seals import write_sealed
from lrtl.files.whole import SUMS, listed_sums, whole_file, whole_folder
from lrtl.media.decoding import Frame
from lrtl.media.paths import mask_file
from lrtl.media.spans import spans
from lrtl.objects.labels import OBJECTS_FILE

NO_MASKS_NOTE = (
    "To get this clip's masks, repeat the command without --no-masks. Repairs are kept.\n"
)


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
) -> None:
    """Write the outputs of a shot, given its frames; arrays (H, W, 3) uint8 have no times.

    The overlay is drawn after segmentation, because only then are the ids of objects known. Earlier
    masks stay until all new ones are written. A single frame gets no folder of objects, because
    they are the regions of its mask, and so it always gets that mask. With a `title`, there is a
    progress bar.
    """
    name, names, is_single = shot.name, shot.names(), shot.length == 1
    mask_folder, object_folder, *_, motion_sheet = out.files(name)
    unrefined_folder = out.path / UNREFINED / name
    overlay, has_masks = Overlay(shot, names), is_single or not out.no_masks
    with ExitStack() as held:
        with ExitStack() as new:

            def file(path: str) -> Path:
                return new.enter_context(whole_file(out.path / path, record=False))

            painted = file(overlay.file_name) if has_masks else None
            plain = None if overlay.is_photo else file(PLAIN.format(name))
            store_files = file(OUTLINES.format(name)), file(TABLE.format(name))
            folders = [mask_folder] if is_single else [mask_folder, object_folder]
            pair = [new.enter_context(whole_folder(folder)) for folder in folders]
            written = [*pair] if has_masks else []
            if has_masks and result.unrefined:
                written.append(new.enter_context(whole_folder(unrefined_folder)))
            drawn = overlay.draw(
                frames, MaskWriter(result, written, names).write, plain, painted, cores
            )
            is_quiet = is_single or not title
            with tqdm(drawn, title, shot.length, False, disable=is_quiet, unit=" frames") as bar:
                measures, version = write_store(bar, *store_files)
            timeline = timeline_of(measures, names, overlay.times, shot.height * shot.width)
            write_json(pair[-1] / OBJECTS_FILE, _about(shot, result, timeline))
            notes = {} if has_masks else {NO_MASKS: NO_MASKS_NOTE.encode()}
            for note, content in {**result.notes, **notes}.items():
                (pair[0] / note).write_bytes(content)
            held.enter_context(holding(out.path))
            out.make_room(shot, pair)
            for path in (unrefined_folder, out.path / PLACES.format(name)):
                remove(path)
        ids = [one["id"] for one in timeline["objects"]]
        timeline["repeated"] = None if result.repeats is None else spans(result.repeats)
        timeline["store"] = {
            "version": version + shot.content[: len(version)],
            "size": [shot.height, shot.width],
            "ids": ids[:1] + ids[-1:],
            "sums": checksum_of_masks(listed_sums(folder / SUMS) or {} for folder in folders),
            "changes": [],
            "edited": {},
        }
        flags = {} if has_masks else {"no_masks": True}
        write_json(out.path / TIMELINES / f"{name}.json", timeline | flags)
        overlay.write_sheet(out.path)
    if not is_single:
        result.write_motion_sheet(motion_sheet)


def _about(shot: Shot, result: Segmentation, timeline: dict) -> dict:
    """Make the content of `objects.json`."""
    listed = listed_objects(timeline)
    about = {"objects": listed["objects"], "stability": result.stability, "found": listed["found"]}
    optional = {"scene": result.scene, "damaged": getattr(shot, "damaged", ())}
    optional["uncertain"] = result.uncertain(timeline["frames"])
    return about | {key: value for key, value in optional.items() if value}


def _same(one: np.ndarray, other: np.ndarray) -> bool:
    return one is other or np.array_equal(one, other)


def _encode(masks: Masks) -> list[bytes]:
    """Encode the masks of a frame. The type of `ids` decides, so a shot's files are of one kind."""
    ids, foreground = masks.ids, encode_ids(masks.mask, 1)
    is_single = ids.itemsize == 1 and all(one.id == 1 for one in masks.with_unlabelled)
    return [foreground, foreground if is_single else encode_ids(ids, ids.itemsize)]
