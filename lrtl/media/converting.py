"""Convert decoded frames between FFmpeg's pixel formats."""

import threading
from functools import lru_cache
from typing import Any

import av
from av.video.reformatter import VideoReformatter


class _Converters(threading.local):
    """FFmpeg's converters, which are slow to set up and cannot be shared between threads."""

    def __init__(self) -> None:
        self.of = lru_cache(maxsize=8)(lambda *formats: VideoReformatter())


_converters = _Converters()


def convert(
    frame: av.VideoFrame, layout: str, size: tuple[int, int] | None = None, **colours: Any
) -> av.VideoFrame:
    """Convert a frame to a pixel format, and shrink it to `size` (H, W) by averaging."""
    converter = _converters.of(frame.format.name, frame.height, frame.width, layout, size)
    height, width, method = (*size, "AREA") if size else (None, None, None)
    return converter.reformat(
        frame, width, height, layout, interpolation=method, threads=1, **colours
    )


def chroma_grid(frame: av.VideoFrame) -> tuple[int, int]:
    """Return the width and height, in pixels, of one chroma sample."""
    return 4 // frame.format.chroma_width(4), 4 // frame.format.chroma_height(4)
