"""Encode pictures as a video."""

from collections.abc import Iterable, Iterator
from fractions import Fraction
from itertools import chain, count, pairwise
from pathlib import Path
from typing import Literal, NamedTuple

import av
import numpy as np

from lrtl.media.videos import convert

BT601 = 6  # FFmpeg's number for the matrix that converts RGB to YUV
FRAME_RATE = 12  # frames per second of an overlay where the clip's own are not known
MAX_TIME_ERROR = 0.0011  # seconds by which times may differ from a constant rate, as in Matroska
TICKS = (90_000, 1000, 100, 10)  # per second; the first is used with which all gaps fit
MAX_GAP_TICKS = 2**28  # between two frames, beyond which readers of MP4 take a gap for an error


class VideoKind(NamedTuple):
    """The container and codec settings of a video."""

    container: str
    codec: Literal["libx264", "libvpx-vp9"]
    pixels: str
    given: str  # the format of pictures
    options: dict[str, str]


# mbtree's vector code reads memory that nothing has set: bytes would differ between runs. The
# preset takes a third of the usual one's time, for files as large.
X264: dict[str, str] = {"preset": "veryfast", "crf": "20", "threads": "1", "mbtree": "0"}
OPAQUE = VideoKind("mp4", "libx264", "yuv420p", "rgb24", X264)
# A third of that time again, for larger files; frequent key frames let the viewer seek quickly.
PREVIEW = OPAQUE._replace(options=X264 | {"preset": "ultrafast", "crf": "24", "g": "50"})
# libvpx cannot encode alpha together with alternate reference frames.
VPX: dict[str, str] = {"crf": "24", "b": "0", "cpu-used": "4", "auto-alt-ref": "0"}
TRANSPARENT = VideoKind("webm", "libvpx-vp9", "yuva420p", "rgba", VPX)


def write_video(
    pictures: Iterable[np.ndarray],
    out: Path,
    rate: float | None,
    aspect: float = 1.0,
    kind: VideoKind = OPAQUE,
    times: Iterable[float] | None = None,
) -> None:
    """Encode pictures as they come, so that memory does not grow with their number.

    Args:
        pictures: (H, W, 3) uint8 give H.264 in MP4, which drops the last pixel of an odd side.
            (H, W, 4) give VP9 with alpha in WebM, which keeps odd sizes.
        out: the file.
        rate: mean frames per second, or None for 12.
        aspect: the displayed width of a pixel divided by its height.
        kind: the encoding of opaque pictures.
        times: of each picture in seconds; the video begins at the first. By default, pictures
            follow each other at `rate`.

    Raises:
        ValueError: the codec does not support the size of the pictures.
    """
    first = next(pictures := iter(pictures))
    kind, multiple = (TRANSPARENT, 1) if first.shape[2] == 4 else (kind, 2)
    height, width = (side - side % multiple for side in first.shape[:2])
    shown = Fraction(rate or FRAME_RATE).limit_denominator(1001) or Fraction(1, 1001)
    unit, ticks = _ticks(times, shown)
    is_timed = kind.container == "mp4" and unit != 1 / shown  # the muxer would refine the time base
    options = {"video_track_timescale": str(unit.denominator)} if is_timed else {}
    with av.open(out.absolute(), "w", kind.container, container_options=options) as video:
        stream = video.add_stream(kind.codec, rate=shown, options=kind.options)
        codec = stream.codec_context
        codec.pix_fmt, codec.height, codec.width = kind.pixels, height, width
        codec.colorspace = BT601  # players assume another for large pictures
        codec.sample_aspect_ratio = Fraction(aspect).limit_denominator(1000)
        stream.time_base = codec.time_base = unit

        def mux(packets: list[av.Packet]) -> None:
            for packet in packets:
                packet.duration = lengths.pop(packet.pts, 0)
                video.mux(packet)

        lengths: dict[int | None, int] = {}  # of the frames that are in the encoder, by their start
        for picture, (start, end) in zip(chain([first], pictures), pairwise(ticks), strict=False):
            try:
                even = np.ascontiguousarray(picture[:height, :width])
                frame = convert(av.VideoFrame.from_ndarray(even, kind.given), kind.pixels)
                frame.pts, frame.time_base, lengths[start] = start, unit, end - start
                mux(stream.encode(frame))
            except (av.error.ExternalError, IndexError) as error:  # the second: 1 px high
                size = f"{first.shape[1]} x {first.shape[0]} px"
                raise ValueError(
                    f"frames of {size} cannot be encoded as video; resize them"
                ) from error
        mux(stream.encode())


def _ticks(times: Iterable[float] | None, rate: Fraction) -> tuple[Fraction, Iterator[int]]:
    """Return a time base, and the start of each frame in it. More starts follow without end."""
    seconds = np.fromiter(() if times is None else times, float)
    seconds -= seconds[:1].sum()
    steady = np.arange(len(seconds)) / float(rate)
    if np.abs(seconds - steady).max(initial=0) < MAX_TIME_ERROR:
        return 1 / rate, count()
    per_second = next((n for n in TICKS if np.diff(seconds).max() * n < MAX_GAP_TICKS), 1)
    order = np.arange(len(seconds))  # frames of one time are moved apart by a tick
    starts = np.maximum.accumulate((seconds * per_second).round().astype(int) - order) + order
    last_step = int(np.median(np.diff(starts)[-3:]))
    return Fraction(1, per_second), chain(
        map(int, starts), count(int(starts[-1]) + last_step, last_step)
    )
