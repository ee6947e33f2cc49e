"""Decode a video past its damage, and give every frame its number, its time and its condition.

A decoder reports only the frame in which data is missing. The frames that are predicted from that
frame are wrong too, up to the next key frame, so they also count as damaged.
"""

import re
from collections import deque
from collections.abc import Iterator
from itertools import chain
from typing import NamedTuple

import av
import numpy as np
from av.container import InputContainer
from av.video.frame import PictureType

from lrtl.media.index import MAX_REORDERING, Index
from lrtl.media.streams import UNDECODABLE, decoder_of, read_packets, reason_of

DAMAGED, MISSING, DEPENDENT = "it is damaged", "it is missing", "it depends on a damaged frame"
MIN_STEP = 0.001  # seconds between frames that have the same timestamp
MAX_JITTER = 2.5  # usual steps by which a timestamp can be early without being a restart


class Decoded(NamedTuple):
    """A frame as the decoder gives it."""

    number: int
    time: float  # seconds since the first frame
    frame: av.VideoFrame | None  # None if nothing of it could be decoded
    damage: str | None


class _Output(NamedTuple):
    packet: int
    frame: av.VideoFrame | None
    damage: str | None


def decode_stream(
    container: InputContainer, stream: av.VideoStream, index: Index, first: int
) -> Iterator[Decoded]:
    """Yield the frames of a stream in order, from `first` or an earlier one."""
    entry = index.entry(first)
    outputs = _Decoder(stream, index).outputs(container, entry)
    if index.numbers is None:
        return _counted(outputs, index, float(stream.time_base or 0))
    return _numbered(outputs, index.numbers, index.times(), first)


def _numbered(
    outputs: Iterator[_Output], numbers: np.ndarray, times: np.ndarray, expected: int
) -> Iterator[Decoded]:
    """Take numbers and times from the index, and fill in the frames that the decoder drops."""

    def missing(end: int) -> Iterator[Decoded]:
        return (Decoded(n, float(times[n]), None, MISSING) for n in range(expected, end))

    for packet, frame, damage in outputs:
        if frame is not None and (number := int(numbers[packet])) >= expected:
            yield from missing(number)
            yield Decoded(number, float(times[number]), frame, damage)
            expected = number + 1
    yield from missing(len(times))


def _counted(outputs: Iterator[_Output], index: Index, unit: float) -> Iterator[Decoded]:
    """Count the frames, and make their times increase where timestamps lack or start again."""
    time, origin, least = -index.step, None, min(MIN_STEP, index.step)
    for number, (packet, frame, damage) in enumerate(outputs):
        stamp = np.nan if frame is None else index.starts[packet]
        if index.unordered:
            stamp = np.nan if frame is None or frame.dts is None else frame.dts * unit
        if index.is_steady and abs(stamp - index.starts[0] - number * index.step) < MIN_STEP:
            time = number * index.step
            origin = index.starts[0]
        elif np.isnan(stamp):
            time += index.step
        elif origin is None or stamp - origin < time - MAX_JITTER * index.step:
            time += index.step
            origin = stamp - time
        else:
            time = stamp - origin if stamp - origin > time + 1e-6 else time + least
        yield Decoded(number, round(float(time), 6), frame, damage)


class _Decoder:
    """Decodes packets, and holds each frame back until those that it may depend on are out."""

    def __init__(self, stream: av.VideoStream, index: Index) -> None:
        self.stream, self.index, self.codec = stream, index, decoder_of(stream)
        self.pending: dict[int, av.Packet] = {}  # sent, but no frame has come of them yet
        self.damage: dict[int, str] = dict(index.gaps)  # by packet
        self.spreading = set(index.gaps)  # the damaged packets that others may depend on

    def outputs(self, container: InputContainer, entry: int) -> Iterator[_Output]:
        """Yield the frames from a packet on, and a placeholder for each packet that fails."""
        packets = (p for p in read_packets(container) if not isinstance(p, str))
        own = (p for p in packets if p.stream_index == self.stream.index)
        held: deque[tuple[int, av.VideoFrame]] = deque()
        for position, packet in enumerate(chain(own, [None])):
            if position < entry:
                continue
            if packet is not None and position == len(self.index.starts):  # the file has grown
                packet = None
            held.extend(self._send(position, packet))
            while held:
                is_due = packet is None or len(held) > MAX_REORDERING
                if not is_due and min(self.pending, default=position) < held[0][0]:
                    break
                source, frame = held.popleft()
                yield from self._give_up(source)
                yield _Output(source, frame, self._damage_of(source))
            if packet is None:
                break
            yield from self._give_up(position - 4 * MAX_REORDERING)
        yield from self._give_up(len(self.index.starts))

    def _send(self, position: int, packet: av.Packet | None) -> list[tuple[int, av.VideoFrame]]:
        """Decode a packet, or flush with None; return the frames that come, with their packets."""
        if packet is not None:
            packet.pts = position  # which the decoder copies to the packet's frame
            if self.index.numbers is None or self.index.numbers[position] >= 0:
                self.pending[position] = packet
        try:
            frames = self.codec.decode(packet)
        except UNDECODABLE as error:
            if position >= self.index.keys[:1].sum():  # a recording may begin between key frames
                self.damage[position] = reason_of(error)
                self.spreading.add(position)
            return []
        last = min(position, len(self.index.starts) - 1)
        sourced = [(last if frame.pts is None else frame.pts, frame) for frame in frames]
        for source, frame in sourced:
            sent = self.pending.pop(source, None)
            if frame.is_corrupt:
                self.damage[source] = DAMAGED
                if sent is None or _is_reference(self.codec.name, frame, bytes(sent)):
                    self.spreading.add(source)
        return sourced

    def _give_up(self, end: int) -> Iterator[_Output]:
        """Stop waiting for the frames of the packets before `end`."""
        for packet in [packet for packet in self.pending if packet < end]:
            del self.pending[packet]
            if self.index.numbers is not None:
                self.damage.setdefault(packet, MISSING)
                self.spreading.add(packet)
            if packet in self.damage:
                yield _Output(packet, None, self.damage[packet])

    def _damage_of(self, packet: int) -> str | None:
        if packet in self.damage or not self.spreading or self.codec.codec.intra_only:
            return self.damage.get(packet)
        key, is_leading = self.index.key_of(packet), self.index.is_leading(packet)
        earlier_key = self.index.key_of(max(key - 1, 0))
        self.spreading = {source for source in self.spreading if source >= earlier_key}
        # Leading frames refer to both sides of their key frame, and no other frame refers to them.
        for source in (source for source in self.spreading if source < packet):
            if self.index.is_leading(source):
                if is_leading and source > key:
                    return DEPENDENT
            elif is_leading or source >= key:
                return DEPENDENT
        return None


def _is_reference(codec: str, frame: av.VideoFrame, data: bytes) -> bool:
    """Tell whether other frames may be predicted from a frame, given the data of its packet."""
    if frame.pict_type != PictureType.B:
        return True
    if codec != "h264":
        return codec not in ("mpeg1video", "mpeg2video", "mpeg4")
    headers, offset = [], 0
    while offset + 4 < len(data):  # in MP4 and Matroska, each unit follows its length
        headers.append(data[offset + 4])
        offset += 4 + int.from_bytes(data[offset : offset + 4])
    if offset != len(data):  # elsewhere it follows a start code
        headers = [unit[0] for unit in re.findall(rb"\0\0\x01(.)", data, re.DOTALL)]
    return {header for header in headers if header & 0x1F in (1, 5)} != {1}  # priority 0, a slice
