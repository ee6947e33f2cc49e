"""Find the range of a video of more than 8 bits, so that it is scaled as its frames' files are.

Thermal and scientific cameras use a small part of their 10, 12 or 16 bits. FFmpeg maps all of them
to 8, which leaves such a recording a few levels of grey.
"""

from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from itertools import islice
from math import ceil
from pathlib import Path

import av
import numpy as np
from av.video.reformatter import ColorRange
from tqdm import tqdm

from lrtl.media.containers import read_crop
from lrtl.media.converting import chroma_grid, convert
from lrtl.media.damage import decode_stream
from lrtl.media.depth import FULL, Ends, Levels
from lrtl.media.hdr import is_hdr
from lrtl.media.index import index_of
from lrtl.media.streams import UNDECODABLE, decoder_of, open_video, read_packets, shown_stream

MAX_MEASURED_VALUES = 10**9  # of a video; of a longer one, evenly spaced frames are measured
MIN_MEASURED_FRAMES = 100
LIMITED = FULL * 219 // 255  # the span from black to white in a limited range


def is_deep(form: av.VideoFormat) -> bool:
    """Tell whether a pixel format has more than 8 bits for each colour."""
    return _bits(form) > 8


def deep_values(frame: av.VideoFrame) -> np.ndarray:
    """Read a frame as uint16: grey (H, W) as it is stored, and others as RGB (H, W, 3)."""
    if not _is_grey(frame.format):
        # As full range, because raw values may lie below a limited range's black.
        return convert(frame, "rgb48le", src_color_range=ColorRange.JPEG).to_ndarray()
    plane = frame.planes[0]
    stored = np.frombuffer(plane, ">u2" if frame.format.is_big_endian else "<u2")
    return stored.reshape(frame.height, -1)[:, : frame.width].astype(np.uint16)


def levels_of(video: Path) -> Levels | None:
    """Find the levels of a video's `deep_values`; None if FFmpeg or tone mapping converts it.

    The result is reused while the file is unchanged.
    """
    status = video.stat()
    return _levels(video, (status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns))


def is_stretched(clip: Path) -> bool:
    """Tell whether a clip is a video that is scaled by its own range, unlike up to 0.14.0."""
    return may_be_stretched(clip) and levels_of(clip) not in (None, Levels())


def may_be_stretched(clip: Path) -> bool:
    """Tell what `is_stretched` does as far as the first frame shows it."""
    with suppress(ValueError, OSError, *UNDECODABLE):  # it is no video, or reading it reports why
        with open_video(clip) as container:
            form = shown_stream(container, clip).codec_context.format
            is_image = container.format.name.startswith(("image2", "apng"))
            if is_image or container.format.name.endswith("_pipe") or not (form and is_deep(form)):
                return False
        for frame in islice(_intact_frames(clip), 1):
            is_wide = Ends.of(deep_values(frame)).levels.is_wide(_white(frame))
            return not (is_wide or is_hdr(frame))
    return False


@lru_cache(maxsize=1024)
def _levels(video: Path, version: tuple[int, ...]) -> Levels | None:
    first = next(_intact_frames(video), None)
    if first is None or is_hdr(first) or not is_deep(first.format):
        return None
    with open_video(video) as container:
        crop = read_crop(video, shown_stream(container, video).index)
    form, ends = first.format, None
    frames = _spaced_frames(video, MAX_MEASURED_VALUES // deep_values(first).size)
    for frame in tqdm(frames, f"measuring {video.name}", leave=False, unit=" frames", delay=2):
        if frame.format.name != form.name:  # of another recording that is joined to it
            continue
        values = deep_values(frame)
        own = Ends.of(crop.apply(values, chroma_grid(frame)) if crop else values)
        ends = ends.joined(own) if ends else own
        if Levels(ends.low, ends.high).is_wide(_white(first)):
            break
    if ends and not ends.levels.is_wide(_white(first)):
        return ends.levels
    is_as_in_png = _bits(form) == 16 and (form.is_rgb or _is_grey(form))
    return Levels() if is_as_in_png else None


def _spaced_frames(video: Path, count: int) -> Iterator[av.VideoFrame]:
    """Yield up to so many intact frames, evenly spaced. They are key frames if there are enough."""
    index, count = index_of(video), max(count, MIN_MEASURED_FRAMES)
    if len(index.starts) <= count or len(index.keys) < MIN_MEASURED_FRAMES:
        yield from islice(_intact_frames(video), 0, None, ceil(len(index.starts) / count))
        return
    chosen = {*index.keys[:: ceil(len(index.keys) / count)].tolist()} - index.gaps.keys()
    with open_video(video) as container:
        decoder = decoder_of(stream := shown_stream(container, video))
        packets = (one for one in read_packets(container) if not isinstance(one, str))
        for number, packet in enumerate(p for p in packets if p.stream_index == stream.index):
            if number in chosen:
                with suppress(*UNDECODABLE):
                    frames = [*decoder.decode(packet), *decoder.decode(None)]
                    yield from (frame for frame in frames if not frame.is_corrupt)
                decoder.flush_buffers()


def _intact_frames(video: Path) -> Iterator[av.VideoFrame]:
    with open_video(video) as container:
        for one in decode_stream(container, shown_stream(container, video), index_of(video), 0):
            if one.frame is not None and not one.damage:
                yield one.frame


def _bits(form: av.VideoFormat) -> int:
    bits = [component.bits for component in form.components]
    return sum(bits) if form.is_bayer else max(bits, default=0)


def _is_grey(form: av.VideoFormat) -> bool:
    return form.name.startswith("gray1")  # of 10 to 16 bits, and not of floats


def _white(frame: av.VideoFrame) -> int:
    """Return the span of `deep_values` from a format's black to its white."""
    if _is_grey(frame.format):
        return 2 ** _bits(frame.format) - 1
    is_full = frame.format.is_rgb or frame.color_range == ColorRange.JPEG
    return FULL if is_full else LIMITED
