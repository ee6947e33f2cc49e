"""Walk the structure of MP4 and Matroska files, and read the crop, which PyAV does not expose."""

import struct
from collections.abc import Callable, Iterator
from itertools import islice
from pathlib import Path
from typing import BinaryIO, NamedTuple

import numpy as np

MP4_STARTS = (b"ftyp", b"moov", b"mdat", b"wide", b"free", b"skip")  # names of a first box
EBML = bytes.fromhex("1a45dfa3")  # the first element of a Matroska or WebM file
SEGMENT, TRACKS, TRACK, VIDEO = map(bytes.fromhex, ("18538067", "1654ae6b", "ae", "e0"))
PIXEL_SIZE = tuple(map(bytes.fromhex, ("b0", "ba")))  # width, height
PIXEL_CROP = tuple(map(bytes.fromhex, ("54cc", "54bb", "54dd", "54aa")))  # left, top, right, bottom
SAMPLE_ENTRY = 78  # bytes of an MP4 video's description before the boxes in it
MAX_PARTS = 2**18  # parts of one parent that are looked at, which bounds the time for any file


class Part(NamedTuple):
    """A box of an MP4 file or an element of a Matroska file."""

    name: bytes
    start: int  # of its content
    end: int | None  # as stated, possibly past the end of the file; None if stated as unknown


Walk = Callable[[BinaryIO, int, int], Iterator[Part]]  # `boxes` or `elements`


class Crop(NamedTuple):
    """The rectangle of a stored frame that a player shows."""

    stored: tuple[int, int]  # height and width of the frames that it applies to
    left: int
    top: int
    width: int
    height: int

    def apply(self, picture: np.ndarray, grid: tuple[int, int]) -> np.ndarray:
        """Crop a picture (H, W, C), rounding down to the chroma grid (x, y) as FFmpeg does.

        A picture of another size than the stored one has been cropped by its codec already.
        """
        if picture.shape[:2] != self.stored:
            return picture
        left, width = (value - value % grid[0] for value in (self.left, self.width))
        top, height = (value - value % grid[1] for value in (self.top, self.height))
        return picture[top : top + max(height, 1), left : left + max(width, 1)]


def boxes(file: BinaryIO, start: int, end: int) -> Iterator[Part]:
    """Yield the MP4 boxes that begin between two offsets, up to the first malformed one."""
    for _ in range(MAX_PARTS):
        if start + 8 > end:
            return
        length, name, large = struct.unpack(">I4sQ", _read(file, start, 16))
        header = 16 if length == 1 else 8
        length = {0: end - start, 1: large}.get(length, length)
        if length < header:
            return
        yield Part(name, start + header, start + length)
        start += length


def elements(file: BinaryIO, start: int, end: int) -> Iterator[Part]:
    """Yield the Matroska elements that begin between two offsets, up to the first malformed one."""
    for _ in range(MAX_PARTS):
        if start + 2 > end:
            return
        head = _read(file, start, 18)
        name_width = 9 - head[0].bit_length()
        width = 9 - head[name_width].bit_length()
        if name_width > 4 or width > 8:
            return
        marker = 1 << 7 * width
        length = int.from_bytes(head[name_width : name_width + width]) - marker
        start += name_width + width
        unknown = length == marker - 1
        yield Part(head[:name_width], start, None if unknown else start + length)
        start = end if unknown else start + length


def read_crop(path: Path, track: int) -> Crop | None:
    """Read the crop of a track, counted from 0: MP4's clean aperture or Matroska's PixelCrop.

    Returns:
        None if the file states no crop, or one that does not lie within the frame.
    """
    with open(path, "rb") as file:
        head, whole = file.read(8), Part(b"", 0, file.seek(0, 2))
        if head[4:] in MP4_STARTS:
            return _clean_aperture(file, whole, track)
        return _pixel_crop(file, whole, track) if head[:4] == EBML else None


def stated_frames(path: Path) -> int:
    """Read the most frames that a video track of an MP4 file states; 0 for any other file."""
    most = 0
    with open(path, "rb") as file:
        head, whole = file.read(8), Part(b"", 0, file.seek(0, 2))
        movie = _find(boxes, file, whole, b"moov") if head[4:] in MP4_STARTS else None
        for track in _children(boxes, file, movie, b"trak"):
            handler = _descend(file, track, b"mdia", b"hdlr")
            sizes = _descend(file, track, b"mdia", b"minf", b"stbl", b"stsz")
            if handler and sizes and _read(file, handler.start + 8, 4) == b"vide":
                most = max(most, int.from_bytes(_read(file, sizes.start + 8, 4)))
    return most


def _clean_aperture(file: BinaryIO, whole: Part, track: int) -> Crop | None:
    found = _find(boxes, file, _find(boxes, file, whole, b"moov"), b"trak", track)
    found = _descend(file, found, b"mdia", b"minf", b"stbl", b"stsd")
    if found is None:
        return None
    entry = _find(boxes, file, found._replace(start=found.start + 8))  # after version and count
    if entry is None:
        return None
    aperture = _find(boxes, file, entry._replace(start=entry.start + SAMPLE_ENTRY), b"clap")
    if aperture is None:
        return None
    width, height = struct.unpack(">HH", _read(file, entry.start + 24, 4))
    fractions = list(struct.iter_unpack(">iI", _read(file, aperture.start, 32)))
    if not all(denominator for _, denominator in fractions):
        return None
    wide, high, x, y = (numerator / denominator for numerator, denominator in fractions)
    left, top = (width - wide) / 2 + x, (height - high) / 2 + y  # x and y displace the centre
    return _crop(width, height, int(left), int(top), int(left + wide), int(top + high))


def _pixel_crop(file: BinaryIO, whole: Part, track: int) -> Crop | None:
    tracks = _find(elements, file, _find(elements, file, whole, SEGMENT), TRACKS)
    video = _find(elements, file, _find(elements, file, tracks, TRACK, track), VIDEO)
    parts = (_find(elements, file, video, name) for name in PIXEL_SIZE + PIXEL_CROP)
    width, height, left, top, right, bottom = (_integer(file, part) for part in parts)
    return _crop(width, height, left, top, width - right, height - bottom)


def _crop(width: int, height: int, left: int, top: int, right: int, bottom: int) -> Crop | None:
    inside = 0 <= left < right <= width and 0 <= top < bottom <= height
    if not inside or (right - left, bottom - top) == (width, height):
        return None
    return Crop((height, width), left, top, right - left, bottom - top)


def _children(
    walk: Walk, file: BinaryIO, parent: Part | None, name: bytes | None
) -> Iterator[Part]:
    """Yield the children of a part that have a name, or all, each cut to fit into the part."""
    if parent is not None and parent.end is not None:
        for part in walk(file, parent.start, parent.end):
            if name in (None, part.name):
                yield part._replace(end=min(part.end or parent.end, parent.end))


def _find(
    walk: Walk, file: BinaryIO, parent: Part | None, name: bytes | None = None, index: int = 0
) -> Part | None:
    return next(islice(_children(walk, file, parent, name), index, None), None)


def _descend(file: BinaryIO, box: Part | None, *names: bytes) -> Part | None:
    for name in names:
        box = _find(boxes, file, box, name)
    return box


def _integer(file: BinaryIO, part: Part | None) -> int:
    """Read an unsigned Matroska integer; a missing one is 0."""
    if part is None or part.end is None or not 0 < part.end - part.start <= 8:
        return 0
    return int.from_bytes(_read(file, part.start, part.end - part.start))


def _read(file: BinaryIO, start: int, length: int) -> bytes:
    """Read bytes at an offset, with zeros for those past the end of the file."""
    file.seek(start)
    return file.read(length).ljust(length, b"\0")
