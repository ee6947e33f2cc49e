"""Images and masks in files: read and checked, written, resized."""

import re
import traceback
import warnings
import zlib
from pathlib import Path
from typing import BinaryIO

import cv2
import numpy as np
from PIL import Image, ImageFile, UnidentifiedImageError

from lrtl.files.limits import check_pixels
from lrtl.files.whole import whole_file

JPEG_QUALITY = 95
# What Pillow raises for a damaged file. The last three come from the later pages of one.
UNREADABLE = (OSError, SyntaxError, Image.DecompressionBombError, EOFError, KeyError, TypeError)


def _palette() -> list[int]:
    """The colours of DAVIS for ids up to 21: PASCAL VOC's, with 191 for 192.

    An id's bits are dealt out to R, G and B. From 22 on DAVIS has the greys (i, i, i), which would
    hardly be told apart; here the rule goes on.
    """
    colours = []
    for index in range(256):
        for channel in range(3):
            bits = range(8)
            value = sum((index >> (3 * b + channel) & 1) << (7 - b) for b in bits)
            colours.append(191 if value == 192 else value)
    return colours


PALETTE = _palette()


def natural(name: str) -> tuple:
    """What names are sorted by: numbers in them as numbers, 2 before 10."""
    parts = re.split(r"(\d+)", name)
    parts[1::2] = map(int, parts[1::2])
    return parts, name


def open_image(file: Path | BinaryIO, what: str | None = None) -> ImageFile.ImageFile:
    """Open an image without decoding it, and check its size. Errors name `what`, or the path.

    Raises:
        TooLarge: the image has more pixels than the limit.
        OSError: it cannot be read; `UNREADABLE` lists what else Pillow raises.
    """
    what = what or str(file)
    try:
        with warnings.catch_warnings(action="ignore", category=Image.DecompressionBombWarning):
            image = Image.open(file)
    except Image.DecompressionBombError as error:
        # Pillow's own, higher limit. Only the frame that raised it knows width and height.
        *_, (frame, _) = traceback.walk_tb(error.__traceback__)
        check_pixels(*frame.f_locals.get("size", (0, 0)), what)
        raise
    except ValueError as error:  # a damaged header, in some formats
        raise OSError(error) from error
    try:
        check_pixels(*image.size, what)
    except ValueError:
        image.close()
        raise
    return image


def read_image(path: Path, size: tuple[int, int] | None = None) -> np.ndarray:
    """Read an image as RGB (H, W, 3) uint8, checked against `size` = (H, W)."""
    return read_pixels(path, "RGB", size, str(path), "prepare it again")


def read_mask(path: Path, size: tuple[int, int] | None = None) -> np.ndarray:
    """Read an indexed or grey PNG as ids (H, W) uint8, checked against `size` = (H, W)."""
    return read_pixels(path, None, size, str(path), "write it again")


def write_mask(path: Path, ids: np.ndarray) -> None:
    """Write ids (H, W) as an indexed PNG with DAVIS's palette."""
    image = Image.fromarray(np.ascontiguousarray(ids, np.uint8), "P")
    image.putpalette(PALETTE)
    with whole_file(path, record=False) as temporary:
        image.save(temporary, compress_type=zlib.Z_RLE)  # as small as the default, and faster


def encode_jpeg(frame: np.ndarray) -> bytes:
    """A frame, RGB (H, W, 3) uint8, as a JPEG file of quality 95."""
    options = [cv2.IMWRITE_JPEG_QUALITY, JPEG_QUALITY]
    done, data = cv2.imencode(".jpg", cv2.cvtColor(frame, cv2.COLOR_RGB2BGR), options)
    if not done:
        raise ValueError(f"a frame of {frame.shape} cannot be encoded as JPEG")
    return data.tobytes()


def read_pixels(file, mode: str | None, size, what: str, remedy: str) -> np.ndarray:
    """Decode an image file to `mode`, or to ids where it is None; errors speak of `what`."""
    try:
        with open_image(file, what) as image:
            if mode is None and image.mode not in ("P", "L", "1"):
                raise ValueError(
                    f"{what} has {len(image.getbands())} channels, expected an indexed or grey PNG "
                    f"of 8 bits, not mode {image.mode}"
                )
            pixels = np.array(image.convert(mode) if mode else image, np.uint8)
    except UNREADABLE as error:
        reason = "unknown format" if isinstance(error, UnidentifiedImageError) else error
        raise ValueError(f"{what} cannot be read as an image ({reason}); {remedy}") from error
    if size is not None and pixels.shape[:2] != tuple(size):
        raise ValueError(f"{what} is {pixels.shape[:2]} px (H, W), expected {tuple(size)}")
    return pixels


def with_aspect(size: tuple[int, int], frame: tuple[int, int], multiple: int) -> tuple[int, int]:
    """The size (h, w) with the area of another and the aspect of frames (H, W), in multiples."""
    area = size[0] * size[1]
    height = (area * frame[0] / frame[1]) ** 0.5
    h, w = (max(1, round(side / multiple)) for side in (height, area / height))
    return multiple * h, multiple * w


def resize_frame(frame: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Resize an RGB frame (H, W, 3) uint8 to `size` = (H, W), averaging when it shrinks."""
    if frame.shape[:2] == tuple(size):
        return frame
    shrinks = frame.shape[0] >= size[0] and frame.shape[1] >= size[1]
    method = cv2.INTER_AREA if shrinks else cv2.INTER_CUBIC
    return cv2.resize(frame, size[::-1], interpolation=method)
