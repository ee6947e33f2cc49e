"""Decode one annotation, as different tools save them, into a code per pixel.

A code is 0 for black and transparent pixels, the level of a grey, or `COLOUR` plus the 24 bits of a
colour. In a file whose palette only illustrates ids, the code is the id.
"""

from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
from PIL import Image, ImageOps

from lrtl.datasets.layout import VOID
from lrtl.files.images import DIGITS, PALETTE, UNREADABLE, open_image
from lrtl.media.pictures import ORIENTATION, deep_colours, pages_of

COLOUR = 1 << 24
BLACK_PAINT = COLOUR  # the code of opaque black in a file that also has transparent pixels
ID_COLOURS = np.reshape(PALETTE, (-1, 3))
VOID_COLOURS = (COLOUR | 0xE0E0C0, COLOUR | 0xE0E0BF)  # in the palettes of PASCAL VOC and DAVIS
MAX_PAINTS = 64  # a layer with more colours is cut out of a photograph
FLAT_WIDTH = 5  # px; noise and soft edges have no square of one value that is so wide


class Decoded(NamedTuple):
    """The pixels of an annotation, upright."""

    codes: np.ndarray  # (H, W) int32
    has_ids: bool = False  # the codes are the indices of a palette
    indices: dict[int, int] | None = None  # of any other palette, by code
    guess: str = ""  # about its alpha channel


def decode(path: Path) -> Decoded:
    """Read an annotation.

    Raises:
        ValueError: the file is unreadable, has several pages, or has values that are no ids.
    """
    if len(pages_of(path)) > 1:
        raise ValueError(f"{path} has several pages or layers; flatten it, and save it as a PNG")
    try:
        with open_image(path) as stored:
            image = ImageOps.exif_transpose(stored)
    except UNREADABLE as error:
        raise ValueError(f"{path} cannot be read ({error}); save it again, or remove it") from error
    if image.mode == "P":
        return _of_palette(image)
    if image.mode.startswith(("I", "F")):
        values = np.array(image)
        if not ((values >= 0) & (values < COLOUR) & (values == values.round())).all():
            raise ValueError(
                f"{path} has negative, fractional or huge values; save a PNG with 0 for the "
                f"background, an id for each object, and {VOID} for pixels that are not scored"
            )
        return Decoded(values.astype(np.int32))
    pixels = np.array(image.convert("RGBA"))
    if (deep := deep_colours(path)) is None:
        return _of_colours(pixels)
    if not np.ptp(deep, axis=2).any():
        return _with_alpha(deep[..., 0].astype(np.int32), pixels[..., 3])
    return _with_alpha(_of_deep_colours(path, deep), pixels[..., 3])


def _of_deep_colours(path: Path, colours: np.ndarray) -> np.ndarray:
    """Convert colours (H, W, 3) of 16 bits to codes, or refuse them if two objects would merge."""
    codes = to_codes(colours if colours.max() < 256 else colours >> 8)
    exact = colours @ DIGITS.astype(np.int64) ** 2
    values, first = np.unique(exact, return_index=True)
    if len(values) > MAX_PAINTS:  # the shades of soft edges may merge
        first = first[np.isin(values, [*flat_values(exact, FLAT_WIDTH)])]
    if len(np.unique(codes.ravel()[first])) < len(first):
        raise ValueError(
            f"{path} has 16-bit colours that differ only in their lower 8 bits; save the object "
            "ids as a grey or indexed PNG"
        )
    return codes


def orientation(path: Path) -> int:
    """Read the EXIF orientation of an image, which is 1 if it is stored upright."""
    try:
        with open_image(path) as image:
            return image.getexif().get(ORIENTATION) or 1
    except UNREADABLE:  # reading its pixels reports this
        return 1


def to_codes(colours: np.ndarray) -> np.ndarray:
    """Convert colours (..., 3) of 8 bits to codes (...)."""
    red, green, blue = np.moveaxis(colours.astype(np.int32), -1, 0)
    return np.where((red == green) & (green == blue), red, COLOUR | red << 16 | green << 8 | blue)


def to_colours(codes: np.ndarray) -> np.ndarray:
    """Convert codes (...) to colours (..., 3) float32."""
    codes = np.asarray(codes)[..., None]
    return np.where(codes < COLOUR, codes, codes // DIGITS[::-1] % 256).astype(np.float32)


def describe(code: int) -> str:
    """Name a code for a message."""
    return f"the value {code}" if code < COLOUR else f"the colour #{code - COLOUR:06x}"


def extremes(values: np.ndarray, width: int) -> tuple[np.ndarray, np.ndarray]:
    """Find the least and the greatest of values (H, W) in a square around each pixel."""
    square = np.ones((width, width), np.uint8)
    exact = values.astype(np.uint8 if values.max() < 256 else np.float64)
    return cv2.erode(exact, square), cv2.dilate(exact, square)


def flat_values(values: np.ndarray, width: int) -> set[int]:
    """Find the values that fill a square of a width somewhere in an image (H, W)."""
    return set(np.unique(values[np.equal(*extremes(values, width))]).tolist())


def _of_palette(image: Image.Image) -> Decoded:
    indices, rgba = np.array(image), np.array(image.convert("RGBA"))
    used, first = np.unique(indices, return_index=True)
    entries = rgba.reshape(-1, 4)[first].astype(int)
    colours, is_visible = entries[:, :3], entries[:, 3] > 0
    is_id = (used != 0) & (used != VOID)
    is_usual = np.abs(colours - ID_COLOURS[used]).max(1) <= 1  # PASCAL VOC has 192 for 191
    is_davis = is_usual | ((used > 21) & (colours == used[:, None]).all(1) & is_usual[is_id].any())
    # Indices that share a colour, as in a palette that was left black, can only be ids.
    has_twins = is_usual[0] and len(np.unique(entries[is_visible], axis=0)) < is_visible.sum()
    if is_visible[is_id].all() and (has_twins or is_davis[used != VOID].all()):
        is_white = used[-1] == VOID and not is_id.any() and colours[-1].min() == 255
        return Decoded(indices.astype(np.int32), has_ids=not is_white)
    decoded = _of_colours(rgba)
    codes = decoded.codes.ravel()[first].tolist()
    return decoded._replace(indices=dict(zip(codes, used.tolist(), strict=True)))


def _of_colours(rgba: np.ndarray) -> Decoded:
    return _with_alpha(to_codes(rgba[..., :3]), rgba[..., 3])


def _with_alpha(codes: np.ndarray, alpha: np.ndarray) -> Decoded:
    if alpha.min() == alpha.max():
        return Decoded(codes * bool(alpha.max()))
    # An overlay may be translucent throughout, so edges are cut at half of the highest opacity.
    is_visible = (alpha > alpha.max() // 2) | np.isin(
        alpha, [*flat_values(alpha, FLAT_WIDTH) - {0}]
    )
    if is_visible.all():
        return Decoded(codes)
    if len(np.unique(codes[is_visible])) > MAX_PAINTS:
        guess = "many colours are visible, so the alpha channel is read as one object"
        return Decoded(np.int32(255) * is_visible, guess=guess)
    guess = "soft edges are cut at half of their opacity" if alpha[~is_visible].any() else ""
    return Decoded(np.where(codes == 0, BLACK_PAINT, codes) * is_visible, guess=guess)
