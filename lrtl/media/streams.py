"""Open a video file, choose the stream that a player shows, and read its packets."""

from collections.abc import Callable, Iterator
from fractions import Fraction
from pathlib import Path
from typing import cast

import av
from av.container import InputContainer
from av.format import Flags
from av.stream import Disposition, Stream

from lrtl.files.limits import MAX_PIXELS, check_frames, check_pixels
from lrtl.media.containers import stated_frames
from lrtl.media.contents import check_there, lacks_index

Say = Callable[[str], None]

NOT_SHOWN = Disposition.attached_pic | Disposition.timed_thumbnails | Disposition.dependent
UNDECODABLE = (av.error.FFmpegError, EOFError, UnicodeDecodeError)
ALPHA_DECODERS = {"vp8": "libvpx", "vp9": "libvpx-vp9"}  # FFmpeg's own ignore the alpha of WebM
# Keeps FFmpeg from allocating oversized frames. It counts padded rows, hence the margin.
BOUNDED = {"max_pixels": str(MAX_PIXELS * 9 // 8)}
MAX_RETRIES = 100  # read errors in a row, after which the rest of a file is given up
MAX_RAW_RATE = 10_000  # frames per second; a stream that states more gives the ticks of its clock


def quiet(notice: str) -> None:
    """Drop a notice."""


def open_video(path: Path, options: dict[str, str] = BOUNDED) -> InputContainer:
    """Open a video; its absolute path keeps a colon in its name from being read as a protocol."""
    check_there(path)
    check_frames(stated_frames(path), path)  # FFmpeg would first allocate an index of all frames
    return av.open(path.absolute(), "r", options=options)


def shown_stream(container: InputContainer, path: Path, say: Say = quiet) -> av.VideoStream:
    """Choose the first video stream that is marked as default, or else the first of all.

    Raises:
        EOFError: there is no video that can be decoded.
        TooLarge: its header states too many frames, or too large a frame.
    """
    if container.format.name == "tty":
        raise EOFError("it is text")
    if lacks_index(path):  # of a photo FFmpeg shows the preview
        raise EOFError("it has no video index")
    streams = [s for s in container.streams.video if not Disposition(s.disposition) & NOT_SHOWN]
    if streams and not (streams := [s for s in streams if _has_decoder(s)]):
        raise EOFError("its codec is not supported")
    if not streams:
        kinds = sorted({s.type for s in container.streams if s.type != "video"})
        covers = ["a cover picture"] * bool(container.streams.video)
        raise EOFError(f"it has no video stream, only {' and '.join(kinds + covers) or 'nothing'}")
    chosen = min(streams, key=lambda s: not Disposition(s.disposition) & Disposition.default)
    _check_limits(chosen, path)
    if others := [_describe(stream) for stream in streams if stream is not chosen]:
        shown = f"stream {_describe(chosen)} is read"
        say(f"{path}: {shown}, other video streams are ignored: {', '.join(others)}")
    return chosen


def is_raw(container: InputContainer) -> bool:
    """Tell whether a file is a bare stream without timestamps, for which FFmpeg makes some up."""
    form = container.format
    return bool(form.flags & Flags.no_timestamps.value) or form.name.endswith("_pipe")


def _has_decoder(stream: Stream) -> bool:
    return stream.codec_context is not None


def raw_rate(container: InputContainer, stream: av.VideoStream) -> Fraction | None:
    """Return the frames per second that a raw stream states; None for any other file."""
    rate = stream.codec_context.framerate if is_raw(container) else None
    return Fraction(rate.numerator, rate.denominator) if rate and rate <= MAX_RAW_RATE else None


def decoder_of(stream: av.VideoStream) -> av.VideoCodecContext:
    """Return the decoder of a stream, which also reads alpha if the stream has it."""
    decoder = stream.codec_context
    tags = {name.lower(): value for name, value in stream.metadata.items()}
    if tags.get("alpha_mode") == "1" and decoder.name in ALPHA_DECODERS:
        with_alpha = av.CodecContext.create(ALPHA_DECODERS[decoder.name], "r")
        decoder = cast(av.VideoCodecContext, with_alpha)
    decoder.options = dict(BOUNDED)
    if not decoder.codec.intra_only:  # with threads, some damage is reported late or not at all
        decoder.thread_count = 1
    return decoder


def read_packets(container: InputContainer) -> Iterator[av.Packet | str]:
    """Yield the packets of all streams, and the reason wherever a part of the file is unreadable.

    Empty packets are left out. They stand for repeated pictures, and would flush a decoder.
    """
    retries = 0
    while retries < MAX_RETRIES:
        try:
            for packet in container.demux():
                if packet.size:
                    retries = 0
                    yield packet
            return
        except IndexError:  # PyAV's, if damage has made FFmpeg add a stream
            retries += 1
        except UNDECODABLE as error:
            retries += 1
            yield reason_of(error)


def reason_of(error: Exception) -> str:
    """Return the message of an error without FFmpeg's number and the name of the file."""
    return str(getattr(error, "strerror", None) or error)


def _size(stream: av.VideoStream) -> tuple[int, int]:
    return stream.codec_context.width, stream.codec_context.height


def _describe(stream: av.VideoStream) -> str:
    return "{} ({} x {})".format(stream.index, *_size(stream))


def _check_limits(stream: av.VideoStream, path: Path) -> None:
    if not _size(stream)[0]:  # a decoder that refuses a size erases it; probe without decoders
        with open_video(path, {"codec_whitelist": "none"}) as undecoded:
            for same in (s for s in undecoded.streams.video if s.index == stream.index):
                check_pixels(*_size(same), path)
    check_pixels(*_size(stream), path)
    check_frames(stream.frames, path)
    if stream.container.format.name == "yuv4mpegpipe":  # its frames have one size and last one tick
        check_frames(stream.duration or 0, path)
