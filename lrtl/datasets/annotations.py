"""Read the annotations of a user's sequence, as different tools save them, into object ids."""

from collections.abc import Iterator
from pathlib import Path

import numpy as np

from lrtl.datasets.layout import VOID
from lrtl.files.images import UNREADABLE, open_image

MAX_SHADES = 32  # grey levels or colours; a mask with more is soft or was compressed


def read_annotations(paths: list[Path], size: tuple[int, int]) -> Iterator[tuple[str, np.ndarray]]:
    """Yield the name and the ids (H, W) uint8 of each PNG of a sequence.

    Index 0, black and transparent pixels are the background. Palette indices and small grey levels
    are ids, and 255 beside them is `VOID`, as in DAVIS-2017. Otherwise each grey level or colour of
    the sequence is one object.

    Raises:
        ValueError: a file is unreadable, is not of `size` (H, W), or is a soft mask.
    """
    values, are_ids, has_void = {0}, True, False
    for path in paths:
        pixels, has_palette = _read(path, size)
        own = set(np.unique(pixels).tolist())
        values |= own
        has_void |= VOID in own and len(own - {0}) > 1
        are_ids &= has_palette or max(own - {VOID}, default=0) < MAX_SHADES
        if not are_ids and len(values) > MAX_SHADES:
            raise ValueError(
                f"{path} brings its sequence to {len(values)} grey levels or colours; threshold "
                "soft masks, or save object ids as indexed PNGs"
            )
    levels = np.array(sorted(values))
    for path in paths:
        pixels, _ = _read(path, size)
        if not are_ids:
            pixels = np.searchsorted(levels, pixels)
        elif not has_void:
            pixels = np.where(pixels == VOID, 1, pixels)
        yield path.stem, pixels.astype(np.uint8)


def _read(path: Path, size: tuple[int, int]) -> tuple[np.ndarray, bool]:
    """Read one number (H, W) per index, grey level or colour, and whether they are indices."""
    try:
        with open_image(path) as image:
            if image.size[::-1] != size:
                found = f"{path} is {image.size[::-1]} px (H, W), and its frame is {size}"
                raise ValueError(f"{found}; resize it with nearest-neighbour sampling")
            if image.mode == "P" or image.mode.startswith("I"):
                return np.array(image), image.mode == "P"
            red, green, blue, alpha = np.array(image.convert("RGBA"), np.int32).transpose(2, 0, 1)
    except UNREADABLE as error:
        raise ValueError(f"{path} cannot be read ({error}); save it again, or remove it") from error
    is_grey = (red == green) & (green == blue)
    return np.where(is_grey, red, 1 << 24 | red << 16 | green << 8 | blue) * (alpha > 0), False
