"""Images and masks in files: read and checked, written, resized."""

import re
import traceback
import warnings
import zlib
from contextlib import suppress
from io import BytesIO
from pathlib import Path
from typing import BinaryIO

import cv2
import numpy as np
from PIL import Image, ImageFile, PngImagePlugin, UnidentifiedImageError

from lrtl.files.limits import check_pixels
from lrtl.files.whole import whole_file

JPEG_QUALITY = 95
WIDE_IDS = "lrtl ids"  # the text key that tells a PNG of 24-bit ids from a colour picture
DIGITS = np.array([1, 2**8, 2**16], np.int32)  # the values of R, G and B in such an id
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
PALETTE_BYTES = bytes(PALETTE)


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
    """Read an indexed or grey PNG of 8 bits as ids (H, W) uint8, checked against `size` (H, W)."""
    return read_pixels(path, None, size, str(path), "write it again")


def read_ids(path: Path, size: tuple[int, int] | None = None) -> np.ndarray:
    """Read any file of `write_mask` as ids (H, W): uint8, or a wider type if the file has one."""
    if not has_wide_ids(path):
        return read_mask(path, size)
    try:
        with open_image(path) as image:
            ids = np.array(image)
    except UNREADABLE as error:
        raise ValueError(f"{path} cannot be read as an image ({error}); write it again") from error
    _check_size(ids, size, str(path))
    return ids.astype(np.uint16) if ids.ndim == 2 else ids @ DIGITS


def has_wide_ids(path: Path) -> bool:
    """Tell whether a file is a PNG of 16-bit or 24-bit ids."""
    with suppress(*UNREADABLE), open_image(path) as image:
        is_wide = image.mode.startswith("I") or (image.mode == "RGB" and WIDE_IDS in image.info)
        return is_wide and image.format == "PNG"
    return False


def write_mask(path: Path, ids: np.ndarray) -> None:
    """Write ids (H, W) atomically, in the format of `encode_mask`."""
    with whole_file(path, record=False) as temporary:
        temporary.write_bytes(encode_mask(ids))


def encode_mask(ids: np.ndarray, largest: int = 0) -> bytes:
    """Encode ids (H, W) as the smallest kind of PNG that holds them, and the id `largest`.

    That is an indexed PNG with DAVIS's palette up to 255, and 16-bit grey up to 65,535. Beyond that
    it is RGB, with id = R + 256 G + 65,536 B as in COCO's panoptic format.
    """
    if ids.dtype not in (np.bool_, np.uint8):
        largest = max(largest, int(ids.max(initial=0)))
    file, text = BytesIO(), PngImagePlugin.PngInfo()
    if largest < 2**8:
        image = Image.fromarray(np.ascontiguousarray(ids, np.uint8))
        image.putpalette(PALETTE_BYTES)
    elif largest < 2**16:
        image = Image.fromarray(np.ascontiguousarray(ids, np.uint16))
    elif largest < 2**24:
        image = Image.fromarray((ids[..., None] // DIGITS).astype(np.uint8))
        text.add_text(WIDE_IDS, "R + 256 G + 65536 B")
    else:
        raise ValueError(f"the id {largest:,} does not fit into a PNG; split the clip")
    # Run lengths are as small as the default compression, and faster.
    image.save(file, "PNG", compress_type=zlib.Z_RLE, pnginfo=text)
    return file.getvalue()


def encode_jpeg(frame: np.ndarray) -> bytes:
    """A frame, RGB (H, W, 3) uint8, as a JPEG file of quality 95."""
    options = [cv2.IMWRITE_JPEG_QUALITY, JPEG_QUALITY]
    done, data = cv2.imencode(".jpg", cv2.cvtColor(frame, cv2.COLOR_RGB2BGR), options)
    if not done:
        raise ValueError(f"a frame of {frame.shape} cannot be encoded as JPEG")
    return data.tobytes()


def read_pixels(file, mode: str | None, size, what: str, remedy: str, least=None) -> np.ndarray:
    """Decode an image file to `mode`, or to ids where it is None; errors speak of `what`.

    With a size (h, w) as `least`, a JPEG is decoded at a smaller scale that is at least as large.
    """
    try:
        with open_image(file, what) as image:
            if least:
                image.draft(mode, least[::-1])
            if mode is None and image.mode not in ("P", "L", "1"):
                raise ValueError(
                    f"{what} has {len(image.getbands())} channels, expected an indexed or grey PNG "
                    f"of 8 bits, not mode {image.mode}"
                )
            pixels = np.array(
                image if mode in (None, image.mode) else image.convert(mode), np.uint8
            )
    except UNREADABLE as error:
        reason = "unknown format" if isinstance(error, UnidentifiedImageError) else error
        raise ValueError(f"{what} cannot be read as an image ({reason}); {remedy}") from error
    _check_size(pixels, size, what)
    return pixels


def _check_size(pixels: np.ndarray, size: tuple[int, int] | None, what: str) -> None:
    if size is not None and pixels.shape[:2] != tuple(size):
        raise ValueError(f"{what} is {pixels.shape[:2]} px (H, W), expected {tuple(size)}")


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
