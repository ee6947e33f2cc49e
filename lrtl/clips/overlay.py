"""Draw the masks of a shot on its frames, and note what the viewer shows of them."""

import json
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import chain, count
from pathlib import Path
from typing import NamedTuple, Self

import numpy as np
from PIL import Image

from lrtl.clips.folder import TIMELINES
from lrtl.clips.records import write_json
from lrtl.clips.timeline import Timeline
from lrtl.datasets.clips import Shot
from lrtl.figures.overlays import draw_segmentation, label_places, object_areas
from lrtl.figures.sheets import SHEET_FRAMES, SHEET_WIDTH, spaced, write_sheet
from lrtl.figures.videos import PREVIEW, Picture, VideoKind, fits, matrix_of, write_video
from lrtl.files.images import resize_frame
from lrtl.machine.runner import in_order
from lrtl.media.decoding import Frame, is_image
from lrtl.media.videos import VideoPixels

FRAMES_AHEAD = 2  # frames drawn ahead of the video encoder


class Masks(NamedTuple):
    """The foreground and the ids (H, W) of a frame."""

    mask: np.ndarray
    ids: np.ndarray
    areas: dict[int, int]  # pixels of each object
    places: dict[int, tuple[int, int]]  # x and y of its number

    @classmethod
    def of(cls, mask: np.ndarray, ids: np.ndarray) -> Self:
        """Measure the objects of a frame."""
        return cls(mask, ids, object_areas(ids), label_places(ids))


class Overlay:
    """The overlay, contact sheet and timeline of a shot, given the names of its frames.

    A photo's overlay is an image, in place of the sheet.
    """

    def __init__(self, shot: Shot, names: list[str]) -> None:
        self.shot, self.names, self.timeline = shot, names, Timeline()
        self.is_photo = shot.length == 1 and is_image(Path(shot.clip))
        self.file_name = shot.name + (".png" if self.is_photo else ".mp4")
        self.chosen = spaced(shot.length, SHEET_FRAMES)
        self.rows: dict[str, list[np.ndarray]] = {"frame": [], "objects": []}

    def draw(
        self,
        frames: Iterable[Frame | np.ndarray],
        masks_of: Callable[[int], Masks],
        files: Sequence[Path],
        cores: int,
    ) -> None:
        """Write two files: the overlay, and the script with which the viewer numbers the objects.

        With one core, the masks are asked for in order. Arrays (H, W, 3) uint8 have no times.
        """
        given = (Frame.of(t, f) if isinstance(f, np.ndarray) else f for t, f in enumerate(frames))
        first, kind, shot, timeline = next(given), PREVIEW, self.shot, self.timeline
        if isinstance(first.pixels, VideoPixels):
            kind = kind._replace(matrix=matrix_of(first.pixels.frame))

        def draw_frame(numbered: tuple[int, Frame]) -> tuple[Frame, Masks, Picture]:
            t, frame = numbered
            return frame, (masks := masks_of(t)), _overlay(frame, masks, kind)

        with ThreadPoolExecutor(cores) as pool, files[1].open("w") as script:
            items = enumerate(chain([first], given))
            ahead = in_order(pool, FRAMES_AHEAD, draw_frame, items) if cores > 1 else None
            script.write("places = [\n")
            pictures = self._noted(ahead or map(draw_frame, items), script.write)
            if self.is_photo:
                [picture] = pictures
                Image.fromarray(np.asarray(picture)).save(files[0], "PNG")
            else:
                times = (timeline.times[t] if timeline.times else None for t in count())
                write_video(pictures, files[0], shot.rate, shot.aspect, kind, times)
            script.write("];\n")

    def write_rest(self, out: Path, notes: dict[str, object]) -> None:
        """Write the timeline with some notes, and the contact sheet, into an output folder."""
        name, shown = self.shot.name, [self.names[t] for t in self.chosen]
        write_json(out / TIMELINES / f"{name}.json", self.timeline.summary(self.names) | notes)
        if self.shot.length > 1:
            sheet = out / f"{name}.png"
            write_sheet(name, shown, self.rows, [], sheet, self.shot.aspect, record=False)

    def _noted(
        self, drawn: Iterable[tuple[Frame, Masks, Picture]], write: Callable[[str], object]
    ) -> Iterator[Picture]:
        for t, (frame, masks, overlay) in enumerate(drawn):
            self.timeline.add(masks.mask, masks.areas, frame.time)
            height, width = masks.ids.shape
            places = [
                (n, 1000 * x // width, 1000 * y // height) for n, (x, y) in masks.places.items()
            ]
            write(json.dumps(places, separators=(",", ":")) + ",\n")
            if t in self.chosen:
                self.rows["frame"].append(small := _small(frame.picture))
                is_drawn = isinstance(overlay, np.ndarray)
                self.rows["objects"].append(_small(overlay) if is_drawn else small)
            yield overlay


def _overlay(frame: Frame, masks: Masks, kind: VideoKind) -> Picture:
    """Draw the masks on a frame. A frame without any is passed on as it was decoded, if it fits."""
    if masks.areas or masks.mask.any():
        return draw_segmentation(frame.picture, masks.mask, masks.ids, [*masks.areas])
    pixels = frame.pixels
    if isinstance(pixels, VideoPixels) and pixels.is_plain and fits(pixels.frame, kind):
        return pixels.frame
    return frame.picture


def _small(frame: np.ndarray) -> np.ndarray:
    height, width = frame.shape[:2]
    return resize_frame(frame, (max(1, round(SHEET_WIDTH * height / width)), SHEET_WIDTH))
