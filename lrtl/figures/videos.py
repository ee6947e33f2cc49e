"""Encode pictures as a video."""

from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import contextmanager
from fractions import Fraction
from functools import lru_cache, partial
from itertools import chain, count, repeat
from pathlib import Path
from typing import Literal, NamedTuple

import av
import numpy as np
from av.video.frame import PictureType

from lrtl.figures.overlays import Colour, Plane
from lrtl.media.videos import convert

BT601, BT709 = 6, 1  # FFmpeg's numbers for the matrices that convert RGB to YUV
AS_BT601 = (2, 5, 6)  # the tags that FFmpeg reads so, of which 2 is "unspecified"
FULL_RANGE = 2  # FFmpeg's number for luma from 0 to 255
FRAME_RATE = 12  # frames per second of an overlay where the clip's own are not known
MAX_TIME_ERROR = 0.0011  # seconds by which times may differ from a constant rate, as in Matroska
MIN_TICKS = 1000  # per second, in a video with timestamps
MAX_GAP_TICKS = 2**30  # between two frames in MP4; at least 9 hours at ordinary rates

Picture = np.ndarray | av.VideoFrame


class VideoKind(NamedTuple):
    """The container and codec settings of a video."""

    container: str
    codec: Literal["libx264", "libvpx-vp9"]
    pixels: str
    given: str  # the format of pictures
    options: dict[str, str]
    matrix: int = BT601


# mbtree's vector code reads memory that nothing has set: bytes would differ between runs. The
# preset takes a third of the usual one's time, for files as large.
X264: dict[str, str] = {"preset": "veryfast", "crf": "20", "threads": "1", "mbtree": "0"}
OPAQUE = VideoKind("mp4", "libx264", "yuv420p", "rgb24", X264)
# Faster again, for larger files. A constant quantiser spares the analysis that rate control needs,
# and frequent key frames let the viewer seek quickly.
PREVIEW = OPAQUE._replace(options={"preset": "ultrafast", "qp": "25", "threads": "1", "g": "50"})
# libvpx cannot encode alpha together with alternate reference frames.
VPX: dict[str, str] = {"crf": "24", "b": "0", "cpu-used": "4", "auto-alt-ref": "0"}
TRANSPARENT = VideoKind("webm", "libvpx-vp9", "yuva420p", "rgba", VPX)


def write_video(
    pictures: Iterable[Picture],
    out: Path,
    rate: float | None,
    aspect: float = 1.0,
    kind: VideoKind = OPAQUE,
    times: Iterable[float | None] = (),
) -> None:
    """Encode pictures as they come, so that memory does not grow with their number.

    Args:
        pictures: (H, W, 3) uint8 give H.264 in MP4, which drops the last pixel of an odd side.
            (H, W, 4) give VP9 with alpha in WebM, which keeps odd sizes. A decoded frame for which
            `fits` holds is encoded without a conversion.
        out: the file.
        rate: mean frames per second, or None for 12.
        aspect: the displayed width of a pixel divided by its height.
        kind: the encoding of opaque pictures.
        times: in seconds, each of which is taken after its picture. The video begins at the first.
            Without them, pictures follow each other at `rate`.

    Raises:
        ValueError: the codec does not support the size of the pictures.
    """
    first = next(pictures := iter(pictures))
    kind = TRANSPARENT if isinstance(first, np.ndarray) and first.shape[2] == 4 else kind
    later = chain(times, repeat(None))
    with video_writer(out, rate, aspect, kind) as add:
        for picture in chain([first], pictures):
            add(
                as_frame(picture, kind) if isinstance(picture, np.ndarray) else picture, next(later)
            )


@contextmanager
def video_writer(
    out: Path, rate: float | None, aspect: float, kind: VideoKind
) -> Generator[Callable[[av.VideoFrame, float | None], None]]:
    """Give a function that adds a result of `as_frame` with its time; see `write_video`."""
    shown = Fraction(rate or FRAME_RATE).limit_denominator(1001) or Fraction(1, 1001)
    step = shown.denominator * -(-MIN_TICKS // shown.numerator)  # ticks of a frame at that rate
    unit = 1 / (shown * step)
    options = {"video_track_timescale": str(unit.denominator)} if kind.container == "mp4" else {}
    with av.open(out.absolute(), "w", kind.container, container_options=options) as video:
        stream = video.add_stream(kind.codec, rate=shown, options=kind.options)
        codec, lengths = stream.codec_context, {}  # of the frames in the encoder, by their start
        codec.pix_fmt = kind.pixels
        codec.colorspace = kind.matrix  # without it, players guess by the size
        codec.sample_aspect_ratio = Fraction(aspect).limit_denominator(1000)
        stream.time_base = codec.time_base = unit
        times = list[float | None]()
        ticks = _ticks((times.pop() for _ in count()), float(unit), step)

        def encode(frame: av.VideoFrame | None) -> None:
            for packet in stream.encode(frame):
                packet.duration = lengths.pop(packet.pts, step)
                video.mux(packet)

        def add(frame: av.VideoFrame, time: float | None) -> None:
            if not codec.is_open:
                codec.height, codec.width = frame.height, frame.width
            times.append(time)
            start, length = next(ticks)
            frame.pts, frame.time_base, lengths[start] = start, unit, length
            frame.pict_type = PictureType.NONE  # or the encoder would follow the source's types
            try:
                encode(frame)
            except av.error.ExternalError as error:
                raise _unfit(frame.height, frame.width) from error

        yield add
        encode(None)


def matrix_of(frame: av.VideoFrame) -> int:
    """Return the value of `VideoKind.matrix` that suits a decoded frame best."""
    return BT709 if frame.colorspace == BT709 else BT601


def fits(frame: av.VideoFrame, kind: VideoKind) -> bool:
    """Tell whether a decoded frame has the pixel format and the colours of a kind of video."""
    same_matrix = frame.colorspace in (AS_BT601 if kind.matrix == BT601 else [kind.matrix])
    is_even, is_limited = not (frame.height % 2 or frame.width % 2), frame.color_range != FULL_RANGE
    return frame.format.name == kind.pixels and same_matrix and is_even and is_limited


def as_frame(picture: np.ndarray, kind: VideoKind) -> av.VideoFrame:
    """Convert a picture (H, W, C) uint8 for a kind of video. H.264 needs even sides."""
    multiple = 2 if kind.codec == "libx264" else 1
    height, width = (side - side % multiple for side in picture.shape[:2])
    if not (height and width):
        raise _unfit(*picture.shape[:2])
    pixels = np.ascontiguousarray(picture[:height, :width])
    frame = av.VideoFrame.from_numpy_buffer(pixels, kind.given)  # without a copy
    return convert(frame, kind.pixels, dst_colorspace="ITU709" if kind.matrix == BT709 else None)


def planes_of(pixels: np.ndarray, kind: VideoKind) -> list[Plane]:
    """View the array (3 H / 2, W) of a frame of yuv420p as its three planes."""
    height, width = 2 * len(pixels) // 3, pixels.shape[1]
    chroma = pixels[height:].reshape(2, height // 2, width // 2)
    levels = (partial(_level, kind.matrix, component) for component in range(3))
    return [*map(Plane, (pixels[:height], *chroma), (0, 1, 1), levels)]


@lru_cache(1024)
def _level(matrix: int, component: int, colour: Colour) -> Colour:
    """Give Y, U or V of an RGB colour."""
    frame = as_frame(np.full((2, 2, 3), colour, np.uint8), OPAQUE._replace(matrix=matrix))
    return (bytes(frame.planes[component])[0],)


def _unfit(height: int, width: int) -> ValueError:
    return ValueError(f"frames of {width} x {height} px cannot be encoded as video; resize them")


def _ticks(times: Iterable[float | None], unit: float, step: int) -> Iterator[tuple[int, int]]:
    """Yield the start of each frame in ticks, and its length if it were the last."""
    origin, start = None, -step
    for time in times:
        wanted = start + step
        if time is not None:
            origin = time - wanted * unit if origin is None else origin
            exact = (time - origin) / unit
            steady = step * round(exact / step)
            wanted = steady if abs(steady - exact) * unit < MAX_TIME_ERROR else round(exact)
            origin += max(wanted - start - MAX_GAP_TICKS, 0) * unit
        gap = min(max(wanted - start, 1), MAX_GAP_TICKS)
        yield (start := start + gap), min(gap, step)
