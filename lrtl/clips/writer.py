"""Write the outputs of a shot: masks, objects, overlay video and sheets."""

from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from itertools import chain, count
from pathlib import Path
from typing import NamedTuple

import numpy as np
from PIL import Image

from lrtl.clips.folder import TIMELINES, UNREFINED, OutputFolder, remove
from lrtl.clips.records import write_json
from lrtl.clips.segmentation import Segmentation
from lrtl.clips.timeline import Timeline
from lrtl.datasets.clips import Shot
from lrtl.figures.overlays import draw_segmentation, object_areas
from lrtl.figures.sheets import SHEET_FRAMES, SHEET_WIDTH, spaced, write_sheet
from lrtl.figures.videos import PREVIEW, Picture, VideoKind, fits, matrix_of, write_video
from lrtl.files.images import encode_mask, resize_frame
from lrtl.files.whole import whole_file, whole_folder
from lrtl.machine.threads import in_order
from lrtl.media.decoding import Frame, is_image
from lrtl.media.paths import mask_file
from lrtl.media.videos import VideoPixels
from lrtl.objects.labels import OBJECTS_FILE

FRAMES_AHEAD = 2  # frames drawn ahead of the video encoder


class Encoded(NamedTuple):
    """The masks of a frame, as arrays (H, W) and as PNG files."""

    mask: np.ndarray
    ids: np.ndarray
    files: tuple[bytes, bytes]
    areas: dict[int, int]  # pixels of each object
    is_empty: bool


class MaskWriter:
    """Write the foreground and the ids of frames. A repeated pair of masks is encoded once."""

    def __init__(self, result: Segmentation, folders: Sequence[Path], names: list[str]) -> None:
        self.result, self.folders, self.names = result, folders, names
        self.last: Encoded | None = None

    def write(self, t: int) -> Encoded:
        """Write the files of a frame; several threads may do so at once."""
        mask, ids, last = self.result.masks[t], self.result.objects[t], self.last
        if last is None or not (_same(mask, last.mask) and _same(ids, last.ids)):
            self.last = last = _encode(mask, ids)
        unrefined = [encode_mask(self.result.unrefined[t])] if self.result.unrefined else []
        for folder, data in zip(self.folders, [*last.files, *unrefined], strict=False):
            mask_file(folder, self.names[t]).write_bytes(data)
        return last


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
    they are the regions of its mask. A photo's overlay is an image, in place of the sheets.
    """
    mask_folder, object_folder, video, sheet, motion_sheet = out.files(shot.name)
    unrefined_folder = out.path / UNREFINED / shot.name
    names, timeline = shot.names(), Timeline()
    chosen, rows = spaced(shot.length, SHEET_FRAMES), {"frame": [], "objects": []}
    given = (Frame.of(t, f) if isinstance(f, np.ndarray) else f for t, f in enumerate(frames))
    first = next(given)
    kind = PREVIEW
    if isinstance(first.pixels, VideoPixels):
        kind = kind._replace(matrix=matrix_of(first.pixels.frame))

    def overlays(writer: MaskWriter, pool: ThreadPoolExecutor) -> Iterator[Picture]:
        def write_frame(numbered: tuple[int, Frame]) -> tuple[Frame, Encoded, Picture]:
            t, frame = numbered
            return frame, (encoded := writer.write(t)), _overlay(frame, encoded, kind)

        items = enumerate(chain([first], given))
        done = (
            in_order(pool, FRAMES_AHEAD, write_frame, items)
            if cores > 1
            else map(write_frame, items)
        )
        for t, (frame, encoded, overlay) in enumerate(done):
            timeline.add(encoded.mask, encoded.areas, frame.time)
            if t in chosen:
                rows["frame"].append(small := _small(frame.picture))
                rows["objects"].append(
                    _small(overlay) if isinstance(overlay, np.ndarray) else small
                )
            yield overlay

    is_single = shot.length == 1
    is_photo = is_single and is_image(Path(shot.clip))
    with (
        whole_file(sheet if is_photo else video, record=False) as file,
        whole_folder(mask_folder) as masks,
        nullcontext() if is_single else whole_folder(object_folder) as objects,
        whole_folder(unrefined_folder) if result.unrefined else nullcontext() as unrefined,
        ThreadPoolExecutor(cores) as pool,
    ):
        writer = MaskWriter(result, [*filter(None, [masks, objects, unrefined])], names)
        times = (timeline.times[t] if timeline.times else None for t in count())
        if is_photo:
            [picture] = overlays(writer, pool)
            Image.fromarray(np.asarray(picture)).save(file, "PNG")
        else:
            write_video(overlays(writer, pool), file, shot.rate, shot.aspect, kind, times)
        found = timeline.found(names)
        about = {"objects": max(found, default=0), "stability": result.stability, "found": found}
        optional = {"scene": result.scene, "damaged": getattr(shot, "damaged", ())}
        optional["uncertain"] = result.uncertain(names)
        optional = {key: value for key, value in optional.items() if value}
        write_json((objects or masks) / OBJECTS_FILE, about | optional)
        for name, content in result.notes.items():
            (masks / name).write_bytes(content)
        out.make_room(shot, [*filter(None, [masks, objects])])
        remove(unrefined_folder)
    write_json(out.path / TIMELINES / f"{shot.name}.json", timeline.summary(names))
    if is_single:
        return
    write_sheet(shot.name, [names[t] for t in chosen], rows, [], sheet, shot.aspect, record=False)
    result.write_motion_sheet(motion_sheet)


def _same(one: np.ndarray, other: np.ndarray) -> bool:
    return one is other or np.array_equal(one, other)


def _encode(mask: np.ndarray, ids: np.ndarray) -> Encoded:
    """Encode the masks of a frame. The type of `ids` decides, so a shot's files are of one kind."""
    largest = {1: 0, 2: 2**8}.get(ids.itemsize, 2**16)
    foreground, areas = encode_mask(mask), object_areas(ids)
    is_single = not largest and areas.keys() <= {1} and np.array_equal(mask, ids)
    files = foreground, foreground if is_single else encode_mask(ids, largest)
    return Encoded(mask, ids, files, areas, not (areas or mask.any()))


def _overlay(frame: Frame, encoded: Encoded, kind: VideoKind) -> Picture:
    """Draw the masks on a frame. A frame without any is passed on as it was decoded, if it fits."""
    if not encoded.is_empty:
        return draw_segmentation(frame.picture, encoded.mask, encoded.ids, [*encoded.areas])
    pixels = frame.pixels
    if isinstance(pixels, VideoPixels) and pixels.is_plain and fits(pixels.frame, kind):
        return pixels.frame
    return frame.picture


def _small(frame: np.ndarray) -> np.ndarray:
    height, width = frame.shape[:2]
    return resize_frame(frame, (max(1, round(SHEET_WIDTH * height / width)), SHEET_WIDTH))
