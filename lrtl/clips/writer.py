"""Write the outputs of a shot: masks, objects, overlay video and sheets."""

from collections.abc import Iterable, Sequence
from contextlib import nullcontext
from pathlib import Path

import numpy as np

from lrtl.clips.folder import PLACES, UNREFINED, OutputFolder, remove
from lrtl.clips.overlay import Masks, Overlay
from lrtl.clips.records import write_json
from lrtl.clips.segmentation import Segmentation
from lrtl.datasets.clips import Shot
from lrtl.files.images import encode_mask
from lrtl.files.whole import whole_file, whole_folder
from lrtl.media.decoding import Frame
from lrtl.media.paths import mask_file
from lrtl.media.spans import spans
from lrtl.objects.labels import OBJECTS_FILE


class MaskWriter:
    """Write the foreground and the ids of frames. A repeated pair of masks is encoded once."""

    def __init__(self, result: Segmentation, folders: Sequence[Path], names: list[str]) -> None:
        self.result, self.folders, self.names = result, folders, names
        self.last: tuple[Masks, tuple[bytes, bytes]] | None = None

    def write(self, t: int) -> Masks:
        """Write the files of a frame; several threads may do so at once."""
        mask, ids, last = self.result.masks[t], self.result.objects[t], self.last
        if last is None or not (_same(mask, last[0].mask) and _same(ids, last[0].ids)):
            self.last = last = (masks := Masks.of(mask, ids)), _encode(masks)
        unrefined = [encode_mask(self.result.unrefined[t])] if self.result.unrefined else []
        for folder, data in zip(self.folders, [*last[1], *unrefined], strict=False):
            mask_file(folder, self.names[t]).write_bytes(data)
        return last[0]


def write_shot(
    shot: Shot,
    result: Segmentation,
    frames: Iterable[Frame | np.ndarray],
    out: OutputFolder,
    cores: int,
) -> None:
    """Write the outputs of a shot, given its frames; arrays (H, W, 3) uint8 have no times.

    The overlay is drawn after segmentation, because only then are the ids of objects known. Earlier
    masks stay until all new ones are written. A single frame gets no folder of objects, because
    they are the regions of its mask.
    """
    mask_folder, object_folder, *_, motion_sheet = out.files(shot.name)
    unrefined_folder = out.path / UNREFINED / shot.name
    overlay, is_single = Overlay(shot, names := shot.names()), shot.length == 1
    with (
        whole_file(out.path / overlay.file_name, record=False) as file,
        whole_file(out.path / PLACES.format(shot.name), record=False) as places,
        whole_folder(mask_folder) as masks,
        nullcontext() if is_single else whole_folder(object_folder) as objects,
        whole_folder(unrefined_folder) if result.unrefined else nullcontext() as unrefined,
    ):
        writer = MaskWriter(result, [*filter(None, [masks, objects, unrefined])], names)
        overlay.draw(frames, writer.write, [file, places], cores)
        found = overlay.timeline.found(names)
        about = {"objects": len(found), "stability": result.stability, "found": found}
        optional = {"scene": result.scene, "damaged": getattr(shot, "damaged", ())}
        optional["uncertain"] = result.uncertain(names)
        optional = {key: value for key, value in optional.items() if value}
        write_json((objects or masks) / OBJECTS_FILE, about | optional)
        for name, content in result.notes.items():
            (masks / name).write_bytes(content)
        out.make_room(shot, [*filter(None, [masks, objects])])
        remove(unrefined_folder)
    repeated = None if result.repeats is None else spans(result.repeats)
    overlay.write_rest(out.path, {"repeated": repeated})
    if not is_single:
        result.write_motion_sheet(motion_sheet)


def encode_ids(ids: np.ndarray, itemsize: int) -> bytes:
    """Encode ids (H, W) in the kind of file that holds all ids of a type of so many bytes."""
    return encode_mask(ids, {1: 0, 2: 2**8}.get(itemsize, 2**16))


def _same(one: np.ndarray, other: np.ndarray) -> bool:
    return one is other or np.array_equal(one, other)


def _encode(masks: Masks) -> tuple[bytes, bytes]:
    """Encode the masks of a frame. The type of `ids` decides, so a shot's files are of one kind."""
    (mask, ids, areas, _), foreground = masks, encode_mask(masks.mask)
    is_single = ids.itemsize == 1 and areas.keys() <= {1} and np.array_equal(mask, ids)
    return foreground, foreground if is_single else encode_ids(ids, ids.itemsize)
