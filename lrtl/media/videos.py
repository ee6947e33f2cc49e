"""Read a video as a player shows it: cropped, upright, and with its rate and pixel aspect."""

from collections.abc import Iterator
from contextlib import suppress
from fractions import Fraction
from functools import cache, partial
from pathlib import Path
from typing import Literal, NamedTuple, Protocol

import av
import numpy as np
from av.sidedata.sidedata import SideDataContainer

from lrtl.files.images import resize_frame
from lrtl.files.limits import check_pixels
from lrtl.media.containers import Crop, read_crop
from lrtl.media.contents import check_there, remedy_of
from lrtl.media.converting import chroma_grid, convert
from lrtl.media.damage import decode_stream
from lrtl.media.deep_videos import deep_values, is_deep, levels_of
from lrtl.media.depth import Levels
from lrtl.media.hdr import is_hdr, tone_map
from lrtl.media.index import index_of
from lrtl.media.streams import (
    UNDECODABLE,
    Say,
    is_raw,
    open_video,
    quiet,
    raw_rate,
    reason_of,
    shown_stream,
)

SUFFIXES = (
    *(".mp4", ".mov", ".m4v", ".mkv", ".webm", ".avi", ".mpg", ".mpeg", ".gif", ".ogv"),
    *(".mts", ".m2ts", ".m2t", ".ts", ".wmv", ".asf", ".flv", ".f4v", ".3gp", ".3g2", ".vob"),
    *(".mpe", ".m1v", ".m2v", ".mxf", ".dv", ".divx", ".qt", ".nut", ".y4m", ".mjpeg", ".mjpg"),
    *(".h264", ".264", ".h265", ".265", ".hevc", ".ivf", ".obu", ".rm", ".rmvb", ".wtv"),
)
MAX_RATE = 240  # frames per second; a higher stated rate is an error unless the times confirm it
CLOCK = 1000  # ticks per second, which some writers state as the rate
MAX_ASPECT = 10  # of a pixel, in either direction; more is taken for an error
RATE_TOLERANCE = 0.05  # relative error of a mean rate whose times are rounded to milliseconds
UNSEEN = 128  # grey level behind transparent pixels

TimeSource = Literal["timestamps", "rate", "none"]  # a raw stream states a rate at most


class Pixels(Protocol):
    """The pixels of a frame, which are converted on demand."""

    @property
    def stored_size(self) -> tuple[int, ...]:
        """Height and width before any crop or rotation."""

    def rgb(self, size: tuple[int, int] | None = None) -> np.ndarray:
        """Convert to upright RGB (H, W, 3) uint8, at the full size or at `size` (H, W)."""


class ArrayPixels(NamedTuple):
    """Pixels that are RGB (H, W, 3) uint8 already."""

    array: np.ndarray

    @property
    def stored_size(self) -> tuple[int, ...]:
        """Height and width."""
        return self.array.shape[:2]

    def rgb(self, size: tuple[int, int] | None = None) -> np.ndarray:
        """Return the array, resized to `size` (H, W) if that is given."""
        return resize_frame(self.array, size or self.array.shape[:2])


class VideoPixels(NamedTuple):
    """Pixels as a video decoder gives them."""

    frame: av.VideoFrame
    crop: Crop | None
    matrix: np.ndarray
    levels: Levels | None = None  # of a frame of more than 8 bits, unless FFmpeg converts it

    @property
    def stored_size(self) -> tuple[int, ...]:
        """Height and width before any crop or rotation."""
        return self.frame.height, self.frame.width

    @property
    def is_plain(self) -> bool:
        """Whether a player shows the frame as it is stored."""
        frame, is_upright = self.frame, np.array_equal(self.matrix, np.eye(2))
        is_converted = is_hdr(frame) or self.levels is not None
        return is_upright and not self.crop and _is_opaque(frame) and not is_converted

    def rgb(self, size: tuple[int, int] | None = None) -> np.ndarray:
        """Convert to upright RGB (H, W, 3) uint8, at the full size or at `size` (H, W)."""
        if size and size != self.stored_size and self.is_plain:
            return convert(self.frame, "rgb24", size).to_ndarray()
        picture = _rgb(self.frame, self.levels)
        picture = self.crop.apply(picture, chroma_grid(self.frame)) if self.crop else picture
        return ArrayPixels(upright(picture, self.matrix)).rgb(size)


class Stored(NamedTuple):
    """A frame as a file holds it."""

    number: int
    time: float | None  # seconds since the clip's first frame
    pixels: Pixels | None  # None if nothing of a damaged frame could be decoded
    damage: str | None = None


class LostEnd(EOFError):
    """The end of a video is missing."""


def read_video(path: Path, say: Say, cropped: bool = True, first: int = 0) -> Iterator[Stored]:
    """Yield the frames of a video from `first` or an earlier one, damaged frames included.

    HDR is tone mapped, and other values of more than 8 bits are scaled as those of images are.
    The container's crop is applied, unless `cropped` is false.

    Raises:
        ValueError: the file holds no video that can be decoded.
        TooLarge: a ValueError too; the video exceeds a limit.
        LostEnd: after the last frame, if the file is truncated.
    """
    is_first, own_levels = True, cache(partial(levels_of, path))
    try:
        with open_video(path) as container:
            stream, index = shown_stream(container, path, say), index_of(path)
            crop = read_crop(path, stream.index) if cropped else None
            for number, time, frame, damage in decode_stream(container, stream, index, first):
                pixels = None
                if frame is not None:
                    check_pixels(frame.width, frame.height, path)
                    levels = own_levels() if is_deep(frame.format) else None
                    pixels = VideoPixels(frame, crop, _matrix(frame), levels)
                    if is_first:
                        _report_conversions(pixels, path, say)
                    is_first = False
                yield Stored(number, time if index.is_timed else None, pixels, damage)
    except UNDECODABLE as error:
        raise unreadable(path, reason_of(error)) from error
    if index.lost_end:
        raise LostEnd(index.lost_end)


def video_times(path: Path) -> Iterator[float]:
    """Yield the time of every frame in seconds, or nothing if a video has no times.

    Most videos need no decoding for this.
    """
    try:
        check_there(path)
        index = index_of(path)
    except UNDECODABLE as error:
        raise unreadable(path, reason_of(error)) from error
    if index.is_timed and index.numbers is not None:
        yield from index.times().tolist()
    elif index.is_timed:
        with suppress(LostEnd):
            yield from (one.time or 0.0 for one in read_video(path, quiet))


def video_length(path: Path) -> int:
    """Count a video's frames without decoding: by its header if plausible, else by its packets."""
    try:
        with open_video(path) as container:
            stream = shown_stream(container, path)
            expected = (container.duration or 0) / av.time_base * float(stream.average_rate or 0)
            is_plausible = abs(stream.frames - expected) < expected / 10
            return stream.frames if is_plausible else len(index_of(path).starts)
    except UNDECODABLE as error:
        raise unreadable(path, reason_of(error)) from error


def video_time_source(path: Path) -> TimeSource:
    """Tell from the header of a video where the times of its frames come from."""
    try:
        with open_video(path) as container:
            rate = raw_rate(container, shown_stream(container, path))
            return "timestamps" if not is_raw(container) else "rate" if rate else "none"
    except UNDECODABLE as error:
        raise unreadable(path, reason_of(error)) from error


def video_facts(path: Path) -> tuple[float | None, float]:
    """Return the mean frames per second, and the width of a pixel divided by its height.

    The rate is None if the file states no plausible one. A raw stream without one gets the rate at
    which players show it.
    """
    try:
        with open_video(path) as container:
            stream, index = shown_stream(container, path), index_of(path)
            rates = [raw_rate(container, stream), stream.average_rate, stream.guessed_rate]
            aspect = stream.sample_aspect_ratio or Fraction(1)
            frames = (one.frame for one in decode_stream(container, stream, index, 0))
            frame = next((frame for frame in frames if frame is not None), None)
            if index.is_steady:
                rates = [rate for rate in rates if rate and float(1 / rate) == index.step]
            elif "matroska" in container.format.name:  # WebM too: no mean is stated
                rates = _mean_rates(index.starts[~np.isnan(index.starts)], rates)
    except UNDECODABLE as error:
        raise unreadable(path, reason_of(error)) from error
    if frame is not None and _is_turned(_matrix(frame)):
        aspect = 1 / aspect
    plausible = [
        rate
        for rate in map(float, filter(None, rates))
        if 0 < rate <= MAX_RATE or (rate != CLOCK and abs(rate * index.step - 1) < RATE_TOLERANCE)
    ]
    square = not 1 / MAX_ASPECT <= aspect <= MAX_ASPECT
    return next(iter(plausible), None), 1.0 if square else float(aspect)


def unreadable(path: Path, reason: str, number: int = 0) -> ValueError:
    """Make the error for a video of which no frame can be decoded."""
    check_there(path)
    remedy = remedy_of(path, "copy it again, or convert it with ffmpeg")
    return ValueError(f"{path}: frame {number} cannot be decoded ({reason}); {remedy}")


def _mean_rates(times: np.ndarray, stated: list) -> list:
    """Keep the stated rates that agree with the mean rate of some times, or else give that mean."""
    if len(np.unique(times)) < 2:
        return stated
    mean = (len(times) - 1) / float(np.ptp(times))
    return [r for r in stated if r and abs(float(r) / mean - 1) < RATE_TOLERANCE] or [mean]


def _report_conversions(pixels: VideoPixels, path: Path, say: Say) -> None:
    if is_hdr(pixels.frame):
        say(f"{path}: HDR video, converted to standard dynamic range")
    elif pixels.levels and pixels.levels != Levels():
        say(f"{path}: {pixels.levels.describe()}")
    angle = abs(np.degrees(np.arctan2(pixels.matrix[0, 1], pixels.matrix[0, 0])))
    if min(angle % 90, -angle % 90) > 1:
        say(f"{path}: a rotation of {angle:.0f} degrees is rounded to a quarter turn")


def upright(picture: np.ndarray, matrix: np.ndarray) -> np.ndarray:
    """Apply a display matrix (2, 2) to a picture (H, W, C), rounded to a quarter turn.

    The rows of the matrix are the displacements on the screen of a step in x and of a step in y.
    """
    (xx, xy), (yx, yy) = matrix
    if _is_turned(matrix):
        picture, xx, yy = picture.swapaxes(0, 1), yx, xy
    return np.ascontiguousarray(picture[:: -1 if yy < 0 else 1, :: -1 if xx < 0 else 1])


def on_grey(colours: np.ndarray, alpha: np.ndarray) -> np.ndarray:
    """Composite colours (H, W, 3) uint8 over grey, with an alpha (H, W) from 0 to 1."""
    alpha = alpha[..., None].astype(np.float32)
    return (alpha * colours + (1 - alpha) * UNSEEN).round().astype(np.uint8)


def _is_opaque(frame: av.VideoFrame) -> bool:
    return not any(component.is_alpha for component in frame.format.components)


def _rgb(frame: av.VideoFrame, levels: Levels | None) -> np.ndarray:
    """Convert a frame to RGB (H, W, 3) uint8, with grey behind transparent pixels."""

    def pixels(layout: str) -> np.ndarray:
        return convert(frame, layout).to_ndarray()

    opaque = _is_opaque(frame)
    if is_hdr(frame):
        colours = tone_map(pixels("rgb48le"), frame.color_trc, frame.color_primaries)
    elif levels:
        colours = levels.apply(deep_values(frame))
    elif opaque:
        return pixels("rgb24")
    else:
        rgba = pixels("rgba")
        return on_grey(rgba[..., :3], rgba[..., 3] / 255)
    return colours if opaque else on_grey(colours, pixels("rgba")[..., 3] / 255)


def _matrix(frame: av.VideoFrame) -> np.ndarray:
    """Return the display matrix (2, 2) of a frame, or the identity if it has none."""
    # `frame.side_data` would make a reference cycle, which keeps hundreds of frames in memory.
    side_data = SideDataContainer(frame)  # ty: ignore[too-many-positional-arguments]
    data = side_data.get("DISPLAYMATRIX")
    matrix = np.frombuffer(bytes(data), np.int32)[:9].reshape(3, 3)[:2, :2] if data else np.eye(2)
    return matrix / 65536 if data and np.linalg.matrix_rank(matrix) == 2 else np.eye(2)


def _is_turned(matrix: np.ndarray) -> bool:
    """Tell whether a display matrix swaps rows and columns."""
    return abs(matrix[0, 1]) + abs(matrix[1, 0]) > abs(matrix[0, 0]) + abs(matrix[1, 1])
