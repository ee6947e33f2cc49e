"""A video as a player shows it: its stream, crop, turns and mirrors, rate and shape of pixels."""

import re
from collections.abc import Callable, Iterable, Iterator
from fractions import Fraction
from itertools import chain
from pathlib import Path
from typing import Any

import av
import numpy as np
from av.stream import Disposition
from av.video.reformatter import VideoReformatter

from lrtl.files.limits import MAX_PIXELS, check_frames, check_pixels
from lrtl.media.containers import read_crop, stated_frames
from lrtl.media.contents import check_there, ends_whole, lacks_index, remedy_of
from lrtl.media.hdr import is_hdr, tone_map

SUFFIXES = (
    *(".mp4", ".mov", ".m4v", ".mkv", ".webm", ".avi", ".mpg", ".mpeg", ".gif", ".ogv"),
    *(".mts", ".m2ts", ".m2t", ".ts", ".wmv", ".asf", ".flv", ".f4v", ".3gp", ".3g2", ".vob"),
    *(".mpe", ".m1v", ".m2v", ".mxf", ".dv", ".divx", ".qt", ".nut", ".y4m", ".mjpeg", ".mjpg"),
    *(".h264", ".264", ".h265", ".265", ".hevc", ".ivf", ".obu", ".rm", ".rmvb", ".wtv"),
)
FASTEST = 240  # frames per second that are believed
FLATTEST = 10  # times wider than high, or higher than wide, that pixels are believed to be
ROUNDED = 0.05  # of a rate, which times in ms of a few frames may be off
UNSEEN = 128  # grey level behind transparent pixels
ASIDE = (  # what a player does not show as the video
    Disposition.attached_pic | Disposition.timed_thumbnails | Disposition.dependent
)
UNDECODABLE = (av.error.FFmpegError, EOFError, UnicodeDecodeError)
ALPHA = {"vp8": "libvpx", "vp9": "libvpx-vp9"}  # what decodes the alpha of WebM
# Keeps FFmpeg from allocating oversized frames. It counts padded rows, hence the margin.
BOUNDED = {"max_pixels": str(MAX_PIXELS * 9 // 8)}
STATE_DURATION = ("matroska,webm", "flv", "asf")  # formats whose header has no number of frames
Say = Callable[[str], None]


def read_video(path: Path, say: Say = print, cropped: bool = True) -> Iterator[np.ndarray]:
    """Frames of a video as RGB (H, W, 3) uint8, upright, each as it was stored.

    HDR is tone mapped. The container's crop is applied, unless `cropped` is false.

    Raises:
        ValueError: there is no video in it, a frame is damaged, or its end is lost.
        TooLarge: a ValueError too; the video exceeds a limit.
    """
    count = 0
    try:
        with _open(path) as container:
            stream, steps = _shown(container, path, say), _Times()
            decoder, converter = _decoder(stream), VideoReformatter()
            crop = read_crop(path, stream.index) if cropped else None
            for packet in chain(steps.watch(container.demux(), stream), [None]):
                for frame in decoder.decode(packet):
                    if frame.is_corrupt:
                        raise EOFError("it is damaged")
                    check_pixels(frame.width, frame.height, path)
                    if count == 0 and is_hdr(frame):
                        say(f"{path}: HDR video, converted to standard dynamic range")
                    picture = _rgb(frame, converter)
                    picture = crop.apply(picture, _chroma_grid(frame)) if crop else picture
                    yield upright(picture, _matrix(frame), path, say if count == 0 else None)
                    count += 1
            steps.check(container, stream, path)
    except UNDECODABLE as error:
        raise _refusal(path, count, error) from error


def video_facts(path: Path) -> tuple[float | None, float]:
    """Frames per second, their mean where it varies, and width over height of a pixel.

    The rate is None if nothing believable is said.
    """
    try:
        with _open(path) as container:
            stream = _shown(container, path, lambda line: None)
            rates = [stream.average_rate, stream.guessed_rate]
            aspect = stream.sample_aspect_ratio or Fraction(1)
            frame = next(container.decode(stream), None)
            if "matroska" in container.format.name:  # WebM too: no mean is stated
                rates = _as_mean(container, stream, rates)
    except UNDECODABLE as error:
        raise _refusal(path, 0, error) from error
    if frame is not None and _turned(_matrix(frame)):
        aspect = 1 / aspect
    believed = [float(rate) for rate in rates if rate and 0 < rate <= FASTEST]
    square = not 1 / FLATTEST <= aspect <= FLATTEST
    return next(iter(believed), None), 1.0 if square else float(aspect)


def _open(path: Path, options: dict[str, str] = BOUNDED) -> av.container.InputContainer:
    """Open a video; its absolute path keeps a colon in its name from being read as a protocol."""
    check_there(path)
    check_frames(stated_frames(path), path)  # FFmpeg would first allocate an index of all frames
    # PyAV 18 needs this for metadata that is not UTF-8. Later versions have no such argument.
    lenient: dict[str, Any] = {"metadata_errors": "replace"} if av.__version__[:3] == "18." else {}
    return av.open(path.absolute(), "r", options=options, **lenient)


def _check_limits(
    container: av.container.InputContainer, stream: av.VideoStream, path: Path
) -> None:
    """Raise TooLarge if the header of a video states too many frames or too large a frame."""
    if not stream.width:  # a decoder that refuses a size erases it; probe again without decoders
        with _open(path, {"codec_whitelist": "none"}) as undecoded:
            for same in (s for s in undecoded.streams.video if s.index == stream.index):
                check_pixels(same.width, same.height, path)
    check_pixels(stream.width, stream.height, path)
    count, rate = stream.frames, stream.average_rate
    if container.format.name in STATE_DURATION and rate and rate <= FASTEST:
        count = round((container.duration or 0) / av.time_base * rate)
    check_frames(count, path)
    stream.codec_context.options = dict(BOUNDED)


def _as_mean(container, stream: av.VideoStream, rates: list) -> list:
    """Of stated frames per second those that their mean is, or the mean itself."""
    container.seek(0)
    times = [packet.pts for packet in container.demux(stream) if packet.pts is not None]
    if len(set(times)) < 2:
        return rates
    mean = (len(times) - 1) / float((max(times) - min(times)) * stream.time_base)
    return [rate for rate in rates if rate and abs(float(rate) / mean - 1) < ROUNDED] or [mean]


def _refusal(path: Path, count: int, error: Exception) -> ValueError:
    """What to say of a video of which `count` frames can be decoded."""
    check_there(path)
    remedy = remedy_of(path, "copy it again, or convert it with ffmpeg")
    if count > 1:
        kept = f"ffmpeg -frames:v {count} or lrtl segment --frames 0:{count}"
        remedy = f"use the intact part with {kept}"
    reason = getattr(error, "strerror", None) or error
    return ValueError(f"{path}: frame {count} cannot be decoded ({reason}); {remedy}")


def upright(
    picture: np.ndarray, matrix: np.ndarray, path: Path, say: Say | None = None
) -> np.ndarray:
    """Turn and mirror a picture (H, W, C) as a display matrix (2, 2) says, by the nearest quarter.

    A row of the matrix has what a step in x, and one in y, adds to x and to y of the screen.
    """
    (xx, xy), (yx, yy) = matrix
    angle = abs(np.degrees(np.arctan2(xy, xx)))
    if say and min(angle % 90, -angle % 90) > 1:
        say(f"{path}: a rotation of {angle:.0f} degrees is rounded to a quarter turn")
    if _turned(matrix):
        picture, xx, yy = picture.swapaxes(0, 1), yx, xy
    return np.ascontiguousarray(picture[:: -1 if yy < 0 else 1, :: -1 if xx < 0 else 1])


def on_grey(colours: np.ndarray, alpha: np.ndarray) -> np.ndarray:
    """Compose colours (H, W, 3) uint8 over grey by an alpha (H, W) of 0 to 1."""
    alpha = alpha[..., None].astype(np.float32)
    return (alpha * colours + (1 - alpha) * UNSEEN).round().astype(np.uint8)


class _Times:
    """How far the packets of a container reach, and what time those of the video cover."""

    def __init__(self) -> None:
        self.all_end, self.starts, self.lengths = 0.0, [], []

    def watch(self, packets: Iterable[av.Packet], stream: av.VideoStream) -> Iterator[av.Packet]:
        """Take note of the packets of all streams, and yield those of one, less empty ones.

        These stand for repeated pictures, and would tell a decoder that the video is at its end.
        """
        for packet in filter(lambda packet: packet.size, packets):
            own = packet.stream.index == stream.index
            if packet.pts is not None:
                start, length = (
                    float(t * packet.time_base) for t in (packet.pts, packet.duration or 0)
                )
                self.all_end = max(self.all_end, start + length)
                if own:
                    self.starts.append(start)
                    self.lengths.append(length)
            if own:
                yield packet

    def check(self, container, stream: av.VideoStream, path: Path) -> None:
        """Raise EOFError if the end of the file is lost, by its structure and its stated times.

        A last picture that is held for long, of which not all formats say how long, is no loss.
        """
        whole, scanned = ends_whole(path), container.format.name == "gif"  # whose demuxer counts
        if whole or (len(self.starts) >= stream.frames > 0 and not scanned):
            return
        starts, lengths = np.array(self.starts), np.array(self.lengths)
        steps = np.diff(np.unique(starts))
        usual = np.median(steps) if len(steps) else 0.0
        end = (starts + np.where(lengths > 0, lengths, usual)).max(initial=0.0)
        stated = 0.0 if scanned else _stated_end(container, stream)
        if stated is None:
            stated = ((container.duration or 0) + (container.start_time or 0)) / av.time_base
            end = max(end, self.all_end)
        elif whole is False and (lengths > 0).all():  # lost frames may be shown before others
            end = min(end, starts.min(initial=0.0) + lengths.sum())
        slack = usual / 2 if whole is False else 2 * steps.max(initial=0.0)
        if stated > end + slack:
            raise EOFError(f"the file ends at {end:.2f} of {stated:.2f} s")
        if whole is False and not stated:
            raise EOFError(f"the file ends at {end:.2f} s and is truncated")


def _stated_end(container, stream: av.VideoStream) -> float | None:
    """When a stream ends by what its file says of it, in seconds; None if it does not say."""
    if stream.duration is not None:
        return float((stream.start_time or 0) + stream.duration) * float(stream.time_base or 0)
    stated = re.fullmatch(r"(\d+):(\d+):([\d.]+)", stream.metadata.get("DURATION", ""))
    return 3600 * int(stated[1]) + 60 * int(stated[2]) + float(stated[3]) if stated else None


def _shown(container, path: Path, say: Say) -> av.VideoStream:
    """The video stream that a player shows: the first of those marked as default, else of all."""
    if container.format.name == "tty":
        raise EOFError("it is text")
    if lacks_index(path):  # of a photo FFmpeg shows the preview
        raise EOFError("it has no video index")
    streams = [s for s in container.streams.video if not Disposition(s.disposition) & ASIDE]
    if streams and not (streams := [s for s in streams if s.codec_context]):
        raise EOFError("its codec is not supported")
    if not streams:
        kinds = sorted({s.type for s in container.streams if s.type != "video"})
        covers = ["a cover picture"] * bool(container.streams.video)
        raise EOFError(f"it has no video stream, only {' and '.join(kinds + covers) or 'nothing'}")
    chosen = min(streams, key=lambda s: not Disposition(s.disposition) & Disposition.default)
    _check_limits(container, chosen, path)
    others = [f"{s.index} ({s.width} x {s.height})" for s in streams if s is not chosen]
    if others:
        shown = f"stream {chosen.index} ({chosen.width} x {chosen.height}) is read"
        say(f"{path}: {shown}, other video streams are ignored: {', '.join(others)}")
    return chosen


def _decoder(stream: av.VideoStream):
    """The decoder of a stream, one that reads alpha too where the stream has some."""
    tags = {name.lower(): value for name, value in stream.metadata.items()}
    if tags.get("alpha_mode") == "1" and stream.codec_context.name in ALPHA:
        decoder = av.CodecContext.create(ALPHA[stream.codec_context.name], "r")
        decoder.options = dict(BOUNDED)
        return decoder
    return stream.codec_context


def _rgb(frame: av.VideoFrame, converter: VideoReformatter) -> np.ndarray:
    """A frame as RGB (H, W, 3) uint8; what is transparent shows grey."""

    def pixels(layout: str) -> np.ndarray:
        return converter.reformat(frame, format=layout, threads=1).to_ndarray()

    opaque = not any(component.is_alpha for component in frame.format.components)
    if is_hdr(frame):
        colours = tone_map(pixels("rgb48le"), frame.color_trc, frame.color_primaries)
        return colours if opaque else on_grey(colours, pixels("rgba")[..., 3] / 255)
    if opaque:
        return pixels("rgb24")
    rgba = pixels("rgba")
    return on_grey(rgba[..., :3], rgba[..., 3] / 255)


def _chroma_grid(frame: av.VideoFrame) -> tuple[int, int]:
    """Return the width and height, in pixels, of one chroma sample."""
    return 4 // frame.format.chroma_width(4), 4 // frame.format.chroma_height(4)


def _matrix(frame: av.VideoFrame) -> np.ndarray:
    """The display matrix (2, 2) of a frame, the identity if it has none."""
    data = frame.side_data.get("DISPLAYMATRIX")
    matrix = np.frombuffer(bytes(data), np.int32)[:9].reshape(3, 3)[:2, :2] if data else np.eye(2)
    return matrix / 65536 if data and np.linalg.matrix_rank(matrix) == 2 else np.eye(2)


def _turned(matrix: np.ndarray) -> bool:
    """Whether a display matrix makes rows of columns."""
    return abs(matrix[0, 1]) + abs(matrix[1, 0]) > abs(matrix[0, 0]) + abs(matrix[1, 1])
