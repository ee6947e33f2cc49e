"""Index the packets of a video without decoding them: times, key frames, and a lost end.

Packets are counted in the order of the file, frames in the order in which they are shown. In most
videos each packet holds one frame, so the index gives every frame its number. Decoding can then
begin at any key frame, and a frame keeps its number if earlier ones are damaged.
"""

import re
from array import array
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import lru_cache
from itertools import islice
from pathlib import Path

import av
import numpy as np
from av.container import InputContainer
from tqdm import tqdm

from lrtl.files.limits import check_frames
from lrtl.media.contents import ends_whole
from lrtl.media.streams import (
    UNDECODABLE,
    decoder_of,
    is_raw,
    open_video,
    raw_rate,
    read_packets,
    shown_stream,
)

FRAME_PER_PACKET = ("h264", "hevc", "av1", "vp9", "mpeg1video", "mpeg2video", "mpeg4")
MAX_SKIP_BYTES = 19  # of an MPEG-4 packet that may stand for no frame
MAX_REORDERING = 20  # frames by which the order of decoding differs from that of display
PROBED_PACKETS = 12  # from the first key frame on, which are decoded to test the numbering
MAX_FLAGGED = 0.2  # fraction of packets marked as corrupt; more are a fault of the muxer
DEFAULT_STEP = 1 / 25  # seconds between frames, if a stream has neither times nor a rate
MILLISECOND = Fraction(1, 1000)  # to which Matroska, WebM and FLV round times


@dataclass(frozen=True)
class Index:
    """The packets of the video stream of a file."""

    starts: np.ndarray  # (P,) presentation time in seconds, NaN if a packet has none
    keys: np.ndarray  # the packets of key frames
    gaps: dict[int, str]  # the packets in or before which data is lost, with the reason
    step: float  # the usual time between frames, in seconds
    unordered: bool  # frames may be reordered, but the times are those of decoding, as in AVI
    lost_end: str | None  # how the file shows that its end is missing
    is_timed: bool  # false for a raw stream that states no rate, whose `starts` are made up
    is_steady: bool  # the `starts` are multiples of `step`, rounded to milliseconds
    numbers: np.ndarray | None = None  # (P,) a packet's frame or -1; None if frames must be counted

    def times(self) -> np.ndarray:
        """Return the time (F,) of each numbered frame, in seconds since the first."""
        assert self.numbers is not None
        shown = np.sort(self.starts[self.numbers >= 0])
        return (self.step * np.arange(len(shown)) if self.is_steady else shown - shown[0]).round(6)

    def entry(self, number: int) -> int:
        """Return a packet from which decoding gives the exact frames from `number` on."""
        if self.numbers is None:
            return 0
        # One key frame earlier: frames near a key frame may refer to those before it.
        earlier = self.keys[self.numbers[self.keys] <= number]
        return int(earlier[-2]) if len(earlier) > 2 else 0

    def is_leading(self, packet: int) -> bool:
        """Tell whether a frame is stored after its key frame but shown before it."""
        return bool(self.starts[packet] < self.starts[self.key_of(packet)])

    def key_of(self, packet: int) -> int:
        """Return the last key frame's packet up to a packet, or 0 if there is none."""
        position = np.searchsorted(self.keys, packet, "right")
        return int(self.keys[position - 1]) if position else 0


def index_of(path: Path) -> Index:
    """Index a video. The result is reused while the file is unchanged.

    Raises:
        TooLarge: it has too many frames.
    """
    status = path.stat()
    return _index(path, (status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns))


@lru_cache(maxsize=4)
def _index(path: Path, version: tuple[int, ...]) -> Index:
    with open_video(path) as container:
        stream = shown_stream(container, path)
        columns, gaps, end = _scan(container, stream, path)
        starts, decoding_times, lengths, sizes, is_key, is_discarded, is_flagged = columns
        timed, codec = ~np.isnan(starts), stream.codec_context
        steps = np.diff(np.unique(starts[timed]))
        rate = raw_rate(container, stream) or stream.guessed_rate or stream.average_rate
        lost_end = _lost_end(container, stream, path, starts[timed], lengths[timed], end)
        step = float(np.median(steps)) if len(steps) else float(1 / rate) if rate else DEFAULT_STEP
        exact_step = _exact_step(stream, starts)
        if container.format.name == "mpegts":
            gaps |= _transport_losses(is_flagged, is_key, decoding_times, step)
        index = Index(
            starts,
            np.flatnonzero(is_key),
            gaps,
            exact_step or step,
            _is_unordered(container, stream, path, starts[timed]),
            gaps.get(len(starts), lost_end),
            bool(raw_rate(container, stream)) or not is_raw(container),
            exact_step is not None,
        )
        name = codec.codec.canonical_name
        begins_whole = container.format.name.startswith(("mov", "matroska"))
        may_skip = name == "mpeg4" and sizes.min(initial=np.inf) <= MAX_SKIP_BYTES
        one_each = codec.codec.intra_only or (name in FRAME_PER_PACKET and not may_skip)
    in_order = len(steps) == len(starts) - 1 and not (np.diff(decoding_times) < -1).any()
    if not (one_each and in_order and len(index.keys)) or index.unordered:
        return index
    ranks = np.argsort(np.argsort(starts))
    if np.abs(ranks - np.arange(len(ranks))).max() > MAX_REORDERING:
        return index
    return replace(index, numbers=_numbers(path, index, is_discarded > 0, begins_whole))


def _exact_step(stream: av.VideoStream, starts: np.ndarray) -> float | None:
    """Return the step of a stream's stated rate, if rounding it to milliseconds gave its times."""
    if stream.time_base != MILLISECOND or not len(starts):
        return None
    times = np.sort(starts) - starts.min()
    for rate in filter(None, (stream.average_rate, stream.guessed_rate)):
        if np.ptp(times - np.arange(len(times)) / float(rate)) < MILLISECOND - 1e-9:
            return float(1 / rate)
    return None


def _is_unordered(
    container: InputContainer, stream: av.VideoStream, path: Path, starts: np.ndarray
) -> bool:
    if not stream.codec_context.has_b_frames or (np.diff(starts) < 0).any():
        return False
    if container.format.name in ("avi", "asf"):
        return True
    decoded, _ = _probe(path, 4 * PROBED_PACKETS) or ([], False)  # a raw stream, badly remuxed?
    return decoded != sorted(decoded)


def _scan(
    container: InputContainer, stream: av.VideoStream, path: Path
) -> tuple[np.ndarray, dict[int, str], float]:
    """Return seven columns on a stream's packets, its gaps, and the end time of all streams."""
    rows, gaps, end, count = array("d"), {}, 0.0, 0
    units = {one.index: float(one.time_base or 0) for one in container.streams}
    title = f"indexing {path.name}"
    for packet in tqdm(read_packets(container), title, leave=False, unit=" packets", delay=2):
        if isinstance(packet, str):
            gaps[count] = packet
            continue
        unit = units.get(packet.stream_index) or float(packet.time_base)
        start, dts = (np.nan if t is None else t * unit for t in (packet.pts, packet.dts))
        length = (packet.duration or 0) * unit
        end = end if packet.pts is None else max(end, start + length)
        if packet.stream_index == stream.index:
            check_frames(count := count + 1, path)
            flags = packet.is_keyframe, packet.is_discard, packet.is_corrupt
            rows.extend((start, dts, length, packet.size, *flags))
    return np.array(rows).reshape(-1, 7).T.copy(), gaps, end


def _transport_losses(
    is_flagged: np.ndarray, is_key: np.ndarray, decoding_times: np.ndarray, step: float
) -> dict[int, str]:
    """Find the packets of an MPEG-TS file that lack data, or that follow a lost frame.

    FFmpeg flags the packet before the one during or after which its counter of transport packets
    jumps. A jump before a key frame is no evidence, because joined recordings have one too.
    """
    losses = {}
    if np.count_nonzero(is_flagged) > MAX_FLAGGED * len(is_flagged):
        return losses
    for packet in (np.flatnonzero(is_flagged[:-2]) + 1).tolist():
        if not is_key[packet + 1]:
            lacks_frame = decoding_times[packet + 1] - decoding_times[packet] > 1.5 * step
            losses[packet + int(lacks_frame)] = "data of the stream is lost"
    return losses


def _numbers(
    path: Path, index: Index, is_discarded: np.ndarray, begins_whole: bool
) -> np.ndarray | None:
    """Number the frames by their times, if decoding the first of them confirms that order.

    A recording can begin between key frames. The packets that the decoder then drops are no frames.
    With `begins_whole` the format makes that unlikely, so failing packets are damaged frames.
    """
    key = int(index.keys[0])
    if (probe := _probe(path, key + PROBED_PACKETS)) is None:
        return None
    decoded, is_damaged = probe
    begin = index.starts[[*decoded[:1], *[0 if begins_whole else key] * is_damaged]].min(
        initial=np.inf
    )
    shown = (index.starts >= (begin if begin < np.inf else index.starts[key])) & ~is_discarded
    order = np.flatnonzero(shown)[np.argsort(index.starts[shown])]
    expected = order[order < key + PROBED_PACKETS].tolist()
    if not shown.any() or (decoded != expected and not is_damaged):
        return None
    numbers = np.full(len(shown), -1)
    numbers[order] = np.arange(len(order))
    return numbers


def _probe(path: Path, count: int) -> tuple[list[int], bool] | None:
    """Decode the first packets; return those that gave a frame, and whether any was damaged.

    Returns:
        None for interlaced H.264, whose packets may hold one field each.
    """
    decoded, is_damaged = [], False
    with open_video(path) as container:
        decoder = decoder_of(stream := shown_stream(container, path))
        packets = (p for p in read_packets(container) if not isinstance(p, str))
        own = islice((p for p in packets if p.stream_index == stream.index), count)
        for position, packet in enumerate([*own, None]):
            if packet is not None:
                packet.pts = position
            try:
                for frame in decoder.decode(packet):
                    if frame.pts is None or (frame.interlaced_frame and decoder.name == "h264"):
                        return None
                    decoded.append(frame.pts)
                    is_damaged |= frame.is_corrupt
            except UNDECODABLE:
                is_damaged = True
    return decoded, is_damaged


def _lost_end(
    container: InputContainer,
    stream: av.VideoStream,
    path: Path,
    starts: np.ndarray,
    lengths: np.ndarray,
    end_of_all: float,
) -> str | None:
    """Describe the loss if a file is shorter than its structure and its stated times imply.

    The last frame may be shown for a long time, which some formats do not record. That is no loss.
    """
    whole, scanned = ends_whole(path), container.format.name == "gif"  # whose demuxer counts
    if whole or (len(starts) >= stream.frames > 0 and not scanned):
        return None
    steps = np.diff(np.unique(starts))
    usual = np.median(steps) if len(steps) else 0.0
    end = (starts + np.where(lengths > 0, lengths, usual)).max(initial=0.0)
    stated = 0.0 if scanned else _stated_end(stream)
    if stated is None:
        stated = ((container.duration or 0) + (container.start_time or 0)) / av.time_base
        end = max(end, end_of_all)
    elif whole is False and (lengths > 0).all():  # lost frames may be shown before others
        end = min(end, starts.min(initial=0.0) + lengths.sum())
    slack = usual / 2 if whole is False else 2 * steps.max(initial=0.0)
    if stated > end + slack:
        is_counted = container.format.name.startswith("mov") and stream.frames > len(starts)
        frames = f", and lacks {stream.frames - len(starts)} of its {stream.frames} frames"
        return f"the file ends at {end:.2f} of {stated:.2f} s{frames * is_counted}"
    if whole is False and not stated:
        return f"the file ends at {end:.2f} s and is truncated"
    return None


def _stated_end(stream: av.VideoStream) -> float | None:
    """Return the end of a stream in seconds according to its header, if that states it."""
    if stream.duration is not None:
        return float((stream.start_time or 0) + stream.duration) * float(stream.time_base or 0)
    stated = re.fullmatch(r"(\d+):(\d+):([\d.]+)", stream.metadata.get("DURATION", ""))
    return 3600 * int(stated[1]) + 60 * int(stated[2]) + float(stated[3]) if stated else None
