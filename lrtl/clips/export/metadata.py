"""Copy images without their metadata, which may tell where, when and by whom they were taken.

Only listed parts of a file are kept, so metadata of an unknown kind is dropped too.
"""

import re
import struct
import zlib
from collections.abc import Iterator
from contextlib import suppress
from numbers import Real
from pathlib import Path

import numpy as np
from PIL import Image
from PIL.ExifTags import IFD, Base

from lrtl.files.images import JPEG_QUALITY, UNREADABLE, open_image

CAMERA_TAGS = (Base.Make, Base.Model)  # COLMAP looks up the width of the sensor by these
LENS_TAGS = (
    *(Base.FocalLength, Base.FocalLengthIn35mmFilm, Base.ExifImageWidth, Base.ExifImageHeight),
    *(Base.FocalPlaneXResolution, Base.FocalPlaneYResolution, Base.FocalPlaneResolutionUnit),
)
JPEG_START, JPEG_END, PNG_START = b"\xff\xd8", b"\xff\xd9", b"\x89PNG\r\n\x1a\n"
JPEG_MARKER = re.compile(rb"\xff[\xc0-\xcf\xd9-\xfe]")  # restart markers belong to their scan
SCAN, APP0, APP1, APP14 = 0xDA, 0xE0, 0xE1, 0xEE  # from APP0 on, segments hold metadata
PNG_CHUNKS = (b"IHDR", b"PLTE", b"IDAT", b"IEND", b"gAMA", b"cHRM", b"sRGB", b"sBIT", b"pHYs")


def copy_image(original: Path, path: Path) -> None:
    """Copy the exact pixels of an upright, opaque image of 8 bits, and its lens data."""
    data, lens = original.read_bytes(), lens_data(original)
    if data.startswith(JPEG_START):
        path.write_bytes(b"".join(_jpeg_parts(data, lens)))
    elif data.startswith(PNG_START):
        path.write_bytes(b"".join(_png_parts(data, lens)))
    else:
        with open_image(original) as image:
            save_image(np.asarray(image), path, lens, lossless=True)


def save_image(pixels: np.ndarray, path: Path, lens: bytes, lossless: bool = False) -> None:
    """Encode pixels (H, W) or (H, W, 3) uint8 with some `lens_data`. `lossless` applies to WebP."""
    is_lossy = Image.registered_extensions().get(path.suffix.lower()) in ("JPEG", "WEBP")
    options = {"quality": JPEG_QUALITY, "subsampling": 0, "lossless": lossless} if is_lossy else {}
    Image.fromarray(pixels).save(path, None, **options, **({"exif": lens} if lens else {}))


def lens_data(original: Path) -> bytes:
    """Encode the EXIF tags from which COLMAP computes a focal length; empty if there are none."""
    kept = Image.Exif()
    with suppress(*UNREADABLE, ValueError, struct.error), open_image(original) as image:
        exif = image.getexif()
        for tag in CAMERA_TAGS:
            if isinstance(name := exif.get(tag), str):
                kept[tag] = name.partition("\0")[0]
        details = exif.get_ifd(IFD.Exif)
        if lens := {tag: details[tag] for tag in LENS_TAGS if isinstance(details.get(tag), Real)}:
            kept[IFD.Exif] = lens
        return kept.tobytes() if kept else b""
    return b""


def _jpeg_parts(data: bytes, lens: bytes) -> Iterator[bytes]:
    """Yield the tables and scans of the first picture. Phones append previews and videos to it."""
    yield JPEG_START
    end = len(JPEG_START)
    while (found := JPEG_MARKER.search(data, end)) and found[0] != JPEG_END:
        start, marker = found.start(), found[0][1]
        end = found.end() + int.from_bytes(data[start + 2 : start + 4])
        content = data[start + 4 : end]
        if marker == SCAN:
            following = JPEG_MARKER.search(data, end)
            end = following.start() if following else len(data)
        if marker < APP0:
            yield (_segment(APP1, lens) if lens else b"") + data[start:end]
            lens = b""
        elif marker == APP0 and content.startswith(b"JFIF\0"):  # it decides the colour space
            yield _segment(marker, content[:12] + bytes(2))  # with a thumbnail of 0 x 0 px
        elif marker == APP14 and content.startswith(b"Adobe"):  # so does this one
            yield _segment(marker, content[:12])
    yield JPEG_END


def _segment(marker: int, content: bytes) -> bytes:
    return struct.pack(">BBH", 0xFF, marker, len(content) + 2) + content


def _png_parts(data: bytes, lens: bytes) -> Iterator[bytes]:
    yield PNG_START
    end, kind = len(PNG_START), b""
    while end < len(data) and kind != b"IEND":
        start, kind = end, data[end + 4 : end + 8]
        end += 12 + int.from_bytes(data[start : start + 4])
        if kind in PNG_CHUNKS:
            yield data[start:end]
        if kind == b"IHDR" and lens:
            chunk = b"eXIf" + lens.removeprefix(b"Exif\0\0")
            yield (len(chunk) - 4).to_bytes(4) + chunk + zlib.crc32(chunk).to_bytes(4)
