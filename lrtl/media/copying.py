"""Copy the pictures of a video for a browser, which is many times faster than encoding them."""

from collections.abc import Iterator
from itertools import chain
from pathlib import Path

import av
import numpy as np

from lrtl.media.bursts import corrected_times
from lrtl.media.decoding import read_frames
from lrtl.media.index import Index, index_of
from lrtl.media.streams import open_video, shown_stream
from lrtl.media.videos import VideoPixels

SUFFIXES = (".mp4", ".mov", ".m4v")  # whose packets have all their times
PROFILES = ("Constrained Baseline", "Baseline", "Main", "High")  # of H.264 that all browsers play
MAX_BITS = 0.2  # for each pixel; a larger file would shrink if it were encoded again
MAX_SEEK_PIXELS = 250 * 720 * 1280  # that a browser decodes from a key frame to a wanted frame


def can_copy(path: Path, length: int) -> bool:
    """Tell whether a file is a video of so many frames that a browser shows as lrtl reads them."""
    if not (path.suffix.lower() in SUFFIXES and path.is_file()):
        return False
    index = index_of(path)
    if not _is_whole(index, length) or corrected_times(path):  # a copy keeps the timestamps
        return False
    with open_video(path) as container:
        codec = shown_stream(container, path).codec_context
        is_common = codec.name == "h264" and codec.profile in PROFILES
        area = codec.width * codec.height
    is_small = 8 * path.stat().st_size <= MAX_BITS * area * length
    seeks_quickly = np.diff(index.keys, append=length).max() * area <= MAX_SEEK_PIXELS
    if not (is_common and is_small and seeks_quickly):
        return False
    pixels = next(read_frames(path)).pixels
    return isinstance(pixels, VideoPixels) and pixels.is_plain


def _is_whole(index: Index, length: int) -> bool:
    """Tell whether each packet is one of so many frames, and the first is shown first."""
    if index.numbers is None or index.gaps or index.lost_end:
        return False
    return len(index.numbers) == length and index.numbers[0] == 0 and index.numbers.min() == 0


def copy_video(path: Path, out: Path) -> None:
    """Write an MP4 file that begins at the first frame, and has no sound and no metadata."""
    with open_video(path) as source, av.open(out.absolute(), "w", "mp4") as target:
        stream = shown_stream(source, path)
        copy = target.add_stream_from_template(stream)
        # The packet that ends a stream has no times.
        packets = (p for p in source.demux(stream) if p.pts is not None and p.dts is not None)
        for packet in _retimed(packets):
            packet.stream = copy
            target.mux(packet)


def _retimed(packets: Iterator[av.Packet]) -> Iterator[av.Packet]:
    """Make the first frame begin at 0, and the stated duration reach the last frame's end.

    MP4 states the span of the decoding times. With B-frames and a falling rate, that span ends
    before the last frame is shown, and a browser cannot seek beyond it.
    """
    held = next(packets)
    origin, first_decoded, end = held.pts or 0, held.dts or 0, 0
    for following in chain(packets, [None]):
        shown, decoded = held.pts or 0, held.dts or 0
        end = max(end, shown - origin + (held.duration or 1))
        if following is None:
            held.duration = max(held.duration or 1, end - (decoded - first_decoded))
        held.pts, held.dts = shown - origin, decoded - origin
        yield held
        held = following or held
