"""Write the videos of a shot: the plain one that the viewer draws on, and the overlay."""

from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from itertools import chain
from pathlib import Path

import av
import numpy as np
from PIL import Image

from lrtl.clips.shot_data.measures import Masks
from lrtl.datasets.clips import Shot
from lrtl.figures.overlays import Plane, draw_patches
from lrtl.figures.sheets import SHEET_FRAMES, SHEET_WIDTH, spaced, write_sheet
from lrtl.figures.videos import (
    PREVIEW,
    VideoKind,
    as_frame,
    fits,
    matrix_of,
    planes_of,
    video_writer,
)
from lrtl.files.images import resize_frame
from lrtl.media.copying import can_copy, copy_video
from lrtl.media.decoding import Frame, is_image
from lrtl.media.videos import VideoPixels, video_times

FRAMES_AHEAD = 2  # frames drawn ahead of the video encoders

Drawn = tuple[Frame, Masks, av.VideoFrame, av.VideoFrame | None]  # the last two: plain, and painted


class Overlay:
    """The videos and the contact sheet of a shot, given the names of its frames.

    A photo's overlay is an image, in place of the sheet.
    """

    def __init__(self, shot: Shot, names: list[str]) -> None:
        self.shot, self.names = shot, names
        self.is_photo = shot.length == 1 and is_image(Path(shot.clip))
        self.file_name = shot.name + (".png" if self.is_photo else ".mp4")
        self.chosen = spaced(shot.length, SHEET_FRAMES).tolist()
        self.rows: dict[str, list[np.ndarray]] = {"frame": [], "objects": []}
        self.times: list[float] = []  # of the frames that have been drawn, if they have any

    def draw(
        self,
        frames: Iterable[Frame | np.ndarray],
        masks_of: Callable[[int], Masks],
        plain: Path | None,
        overlay: Path | None,
        cores: int,
    ) -> Iterator[Masks]:
        """Write those of the two files that are given, and yield each frame's masks meanwhile.

        With one core, the masks are asked for in order. Arrays (H, W, 3) uint8 have no times.
        """
        clip = Path(self.shot.clip)
        if plain and can_copy(clip, self.shot.length):
            copy_video(clip, plain)
            plain = None
            if not overlay:
                self.times = [*video_times(clip)]
                yield from map(masks_of, range(self.shot.length))
                return
        given = (Frame.of(t, f) if isinstance(f, np.ndarray) else f for t, f in enumerate(frames))
        first, kind, shot = next(given), PREVIEW, self.shot
        if self.is_photo:
            masks = masks_of(0)
            if overlay:
                Image.fromarray(_painted(first.picture, masks)).save(overlay, "PNG")
            self.times += [] if first.time is None else [first.time]
            yield masks
            return
        if isinstance(first.pixels, VideoPixels):
            kind = kind._replace(matrix=matrix_of(first.pixels.frame))

        def draw_frame(numbered: tuple[int, Frame]) -> Drawn:
            t, frame = numbered
            masks, picture = masks_of(t), _encodable(frame, kind)
            painted = _painted_frame(picture, masks, kind) if overlay else None
            return frame, masks, picture, painted

        with ExitStack() as stack:
            add_plain, add_painted = (
                stack.enter_context(video_writer(path, shot.rate, shot.aspect, kind))
                if path
                else None
                for path in (plain, overlay)
            )
            items = enumerate(chain([first], given))
            drawn = map(draw_frame, items)
            if cores > 1:
                pool = stack.enter_context(ThreadPoolExecutor(cores))
                drawn = pool.map(draw_frame, items, buffersize=FRAMES_AHEAD)
            for t, (frame, masks, picture, painted) in enumerate(drawn):
                self.times += [] if frame.time is None else [frame.time]
                if add_plain:
                    add_plain(picture, frame.time)
                if add_painted and painted:
                    add_painted(painted, frame.time)
                if painted and t in self.chosen:
                    self.rows["frame"].append(_small(frame.picture))
                    self.rows["objects"].append(_small(_painted(frame.picture, masks)))
                yield masks

    def write_sheet(self, out: Path) -> None:
        """Write the contact sheet into an output folder, if several frames have been painted."""
        if len(self.rows["frame"]) > 1:
            name, shown = self.shot.name, [self.names[t] for t in self.chosen]
            sheet = out / f"{name}.png"
            write_sheet(name, shown, self.rows, [], sheet, self.shot.aspect, record=False)


def _encodable(frame: Frame, kind: VideoKind) -> av.VideoFrame:
    """Pass a frame on as it was decoded if it fits a kind of video, and else convert it."""
    pixels = frame.pixels
    if isinstance(pixels, VideoPixels) and pixels.is_plain and fits(pixels.frame, kind):
        return pixels.frame
    return as_frame(frame.picture, kind)


def _painted(picture: np.ndarray, masks: Masks) -> np.ndarray:
    picture = picture.copy()
    draw_patches([Plane(picture)], (region[:3] for region in masks.with_unlabelled))
    return picture


def _painted_frame(frame: av.VideoFrame, masks: Masks, kind: VideoKind) -> av.VideoFrame:
    """Draw the masks on a frame of yuv420p, without converting it."""
    if not masks.with_unlabelled:
        return frame
    pixels = np.array(frame.to_ndarray(), np.uint8)
    draw_patches(planes_of(pixels, kind), (region[:3] for region in masks.with_unlabelled))
    return av.VideoFrame.from_numpy_buffer(pixels, kind.pixels)


def _small(frame: np.ndarray) -> np.ndarray:
    height, width = frame.shape[:2]
    return resize_frame(frame, (max(1, round(SHEET_WIDTH * height / width)), SHEET_WIDTH))
