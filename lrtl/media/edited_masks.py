"""Read a mask that an editor or a script may have saved in another mode, depth or palette."""

from collections import defaultdict
from collections.abc import Callable
from pathlib import Path

import numpy as np
from PIL import Image

from lrtl.files.images import DIGITS, PALETTE, has_wide_ids, open_image, read_ids, read_pixels
from lrtl.media.pictures import deep_colours

COLOURS = np.reshape(PALETTE, (-1, 3))
ID_OF_COLOUR = {tuple(colour): number for number, colour in enumerate(COLOURS.tolist())}
GREY_OF_ID = dict(enumerate(Image.fromarray(COLOURS[None].astype(np.uint8)).convert("L").tobytes()))
DARK = 64  # a colour of no id is background if all channels are below it, as at a soft brush's edge
WHITE, WHITE_16, WHITE_24 = 2**8 - 1, 2**16 - 1, 2**24 - 1


def read_edited(
    path: Path, known: Callable[[], set[int]] = lambda: {1}, bits: int = 8
) -> tuple[np.ndarray, np.ndarray]:
    """Read an edited mask. The defaults are those of a foreground mask.

    Args:
        path: a PNG file. Black and transparent pixels are background.
        known: returns the shot's ids, by which a mask that was converted to grey is recognised.
        bits: of an id in the shot's files as they were written: 8, 16 or 24.

    Returns:
        The ids (H, W), which are 0 for a colour that no id has, and the covered pixels (H, W) bool.

    Raises:
        ValueError: the file cannot be read, or was saved in a mode that has lost ids.
    """
    pixels = read_pixels(path, "RGBA", None, str(path), "save it again as a PNG file")
    opaque = pixels[..., 3] > 127
    if (indices := _indices(path)) is not None:
        return indices * opaque, (indices > 0) & opaque
    if has_wide_ids(path) and (bits > 8 or known() & {*np.unique(read_ids(path)).tolist()}):
        values = read_ids(path)
        white = WHITE_16 if values.dtype == np.uint16 else WHITE_24
    elif bits == 8 or (bits == 16 and _has_id_colours(pixels)):
        return _read_colours(pixels, path, known)
    elif bits == 24 and not _is_grey(path):  # editors drop the text that marks such ids
        values, white = pixels[..., :3] @ DIGITS, WHITE_24
    elif bits == 16 and (deep := deep_colours(path)) is not None:
        values, white = np.where(np.ptp(deep, axis=2), np.uint16(WHITE_16), deep[..., 0]), WHITE_16
    else:
        raise _lost_ids(path, f"with fewer than {bits} bits", "at its original depth")
    return values * (opaque & (values != white)), (values > 0) & opaque


def _indices(path: Path) -> np.ndarray | None:
    """Read the indices (H, W) of a file whose palette is lrtl's, DAVIS's, VOC's or all black."""
    with open_image(path) as image:
        if image.mode != "P":
            return None
        indices, stored = np.array(image), image.getpalette() or []
    palette = np.pad(stored, (0, len(PALETTE) - len(stored))).reshape(-1, 3)
    fits = np.abs(palette - COLOURS).max(1) <= 1  # VOC has 192 for 191
    fits[22:] |= fits[1] & (palette == np.arange(256)[:, None]).all(1)[22:]  # DAVIS's greys
    used = np.unique(indices)
    return indices if fits[used].all() or (len(used) > 1 and not palette[used].any()) else None


def _has_id_colours(pixels: np.ndarray) -> bool:
    """Tell whether RGBA (H, W, 4) has the colours of ids, which a mask of 16 bits lacks."""
    coloured = pixels[np.ptp(pixels[..., :3], axis=2) > 0, :3]
    return len(coloured) > 0 and bool(np.isin(coloured @ DIGITS, COLOURS @ DIGITS).all())


def _read_colours(
    pixels: np.ndarray, path: Path, known: Callable[[], set[int]]
) -> tuple[np.ndarray, np.ndarray]:
    packed, where = np.unique(pixels.view(np.uint32)[..., 0], return_inverse=True)
    rgba = packed.view(np.uint8).reshape(-1, 4)
    colours = (rgba[:, :3] * (rgba[:, 3:] > 127)).tolist()
    if all(red == green == blue for red, green, blue in colours):
        covered = [grey > 0 for grey, _, _ in colours]
        id_of_grey = _ids_of_greys({grey for grey, _, _ in colours} - {0}, path, known)
        ids = [id_of_grey.get(grey, 0) for grey, _, _ in colours]
    else:
        ids = [ID_OF_COLOUR.get(tuple(colour), 0) for colour in colours]
        covered = [n > 0 or max(colour) >= DARK for n, colour in zip(ids, colours, strict=True)]
    return np.take(ids, where), np.take(covered, where)


def _ids_of_greys(greys: set[int], path: Path, known: Callable[[], set[int]]) -> dict[int, int]:
    """Read all levels in one way: as the ids' own colours, as ids, or as the colours' brightness.

    The way that explains most levels wins. White is paint, unless it is a known id among others.
    """
    if greys <= {WHITE}:
        return {}
    as_brightness = defaultdict[int, list[int]](list)
    for number in sorted(known() & GREY_OF_ID.keys()):
        as_brightness[GREY_OF_ID[number]].append(number)
    ways = [{number: [number] for number in known()}, as_brightness]
    if not _is_grey(path):  # 7, 56 and 63 have grey colours
        exact = {grey: ID_OF_COLOUR.get((grey,) * 3, 0) for grey in greys}
        ways.insert(0, {grey: [n] for grey, n in exact.items() if n and n in (known() or {n})})
    way = max(ways, key=lambda way: len(greys & way.keys()))
    if any(len(way.get(grey, ())) > 1 for grey in greys):
        raise _lost_ids(path, "in grey", "in colour")
    return {grey: way[grey][0] if grey in way else grey % WHITE for grey in greys}


def _is_grey(path: Path) -> bool:
    with open_image(path) as image:
        return image.mode not in ("P", "RGB", "RGBA")


def _lost_ids(path: Path, saved: str, wanted: str) -> ValueError:
    remedy = f"undo that and save it {wanted}, or delete it to leave the frame out"
    return ValueError(f"{path} was saved {saved}, so its ids cannot be told apart; {remedy}")
