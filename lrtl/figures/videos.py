"""Pictures as a video."""

from collections.abc import Iterable
from fractions import Fraction
from itertools import chain
from pathlib import Path
from typing import Literal, NamedTuple

import av
import numpy as np

BT601 = 6  # FFmpeg's number of how RGB becomes what is coded
FRAME_RATE = 12  # frames per second of an overlay where the clip's own are not known


class VideoKind(NamedTuple):
    """How pictures become a video."""

    container: str
    codec: Literal["libx264", "libvpx-vp9"]
    pixels: str
    given: str  # the format of pictures
    options: dict[str, object]


# mbtree's vector code reads memory that nothing has set: bytes would differ between runs. The
# preset takes a third of the usual one's time, for files as large.
X264: dict[str, object] = {"preset": "veryfast", "crf": "20", "threads": "1", "mbtree": "0"}
OPAQUE = VideoKind("mp4", "libx264", "yuv420p", "rgb24", X264)
# A third of that time again, for larger files; frequent key frames let the viewer seek quickly.
PREVIEW = OPAQUE._replace(options=X264 | {"preset": "ultrafast", "crf": "24", "g": "50"})
# An alternate reference frame would leave no channel for what is transparent.
VPX: dict[str, object] = {"crf": "24", "b": "0", "cpu-used": "4", "auto-alt-ref": "0"}
TRANSPARENT = VideoKind("webm", "libvpx-vp9", "yuva420p", "rgba", VPX)


def write_video(
    pictures: Iterable[np.ndarray],
    out: Path,
    rate: float | None,
    aspect: float = 1.0,
    kind: VideoKind = OPAQUE,
) -> None:
    """Write pictures (H, W, 3) uint8 as a video (H.264, mp4); of odd sizes the last px is lost.

    It shows `rate` frames a second, 12 where that is None, and pixels `aspect` as wide as high.
    Pictures (H, W, 4) become a video that is transparent where they are (VP9, webm), which
    keeps odd sizes.

    Raises:
        ValueError: videos have no pictures of that size.
    """
    first = next(pictures := iter(pictures))
    kind, multiple = (TRANSPARENT, 1) if first.shape[2] == 4 else (kind, 2)
    shown = Fraction(rate or FRAME_RATE).limit_denominator(1001)  # 29.97 is 30000/1001
    with av.open(out.absolute(), "w", format=kind.container) as video:
        stream = video.add_stream(kind.codec, rate=shown)
        stream.pix_fmt, stream.options = kind.pixels, kind.options
        stream.codec_context.colorspace = BT601  # players take another for large pictures
        stream.codec_context.sample_aspect_ratio = Fraction(aspect).limit_denominator(1000)
        stream.height, stream.width = (side - side % multiple for side in first.shape[:2])
        for picture in chain([first], pictures):
            picture = np.ascontiguousarray(picture[: stream.height, : stream.width])
            try:
                video.mux(stream.encode(av.VideoFrame.from_ndarray(picture, format=kind.given)))
            except (av.error.ExternalError, IndexError) as error:  # or one that is a px high
                size = f"{first.shape[1]} x {first.shape[0]} px"
                raise ValueError(
                    f"frames of {size} cannot be encoded as video; resize them"
                ) from error
        video.mux(stream.encode())
