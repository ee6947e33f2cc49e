"""Image files: all their pages, upright, over grey where transparent, deep ones in one range.

Deep are values of more than 8 bits: 12 or 16 bits, 32 bits, floats. Those of a clip are scaled by
one range, that of all its pages, so that brightness does not flicker.
"""

import struct
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from functools import reduce
from itertools import accumulate
from pathlib import Path

import cv2
import numpy as np
from PIL import Image, ImageOps, TiffImagePlugin, UnidentifiedImageError

from lrtl.files.images import UNREADABLE, open_image
from lrtl.files.limits import TooLarge, check_frames, check_pixels
from lrtl.media.contents import check_there, remedy_of
from lrtl.media.depth import FULL, Ends, Levels
from lrtl.media.streams import Say
from lrtl.media.videos import ArrayPixels, Stored, on_grey

SUFFIXES = (
    *(".jpg", ".jpeg", ".jpe", ".jfif", ".png", ".apng", ".bmp", ".dib", ".tif", ".tiff", ".webp"),
    *(".ppm", ".pgm", ".pbm", ".pnm", ".tga", ".jp2", ".avif", ".qoi"),
)
STREAMS = (".mjpeg", ".mjpg")  # JPEG after JPEG, of which Pillow sees the first
PAGED = ("TIFF", "PNG", "WEBP", "AVIF", "GIF")  # formats whose further pictures are a clip
PAGE, WIDTH, HEIGHT, ORIENTATION, SIGN = 254, 256, 257, 274, 339  # tags of TIFF
SMALL_OR_MASK = 5  # bits of PAGE of what is no page


def is_picture(path: Path) -> bool:
    """Whether a file is an image by its content; it may have several pages."""
    try:
        with open_image(path) as image:
            stream = image.format == "JPEG" and path.suffix.lower() in STREAMS
            return not stream and image.format not in ("GIF", "MPEG")
    except TooLarge:  # refused when it is read
        return True
    except UNREADABLE:
        return _told_as_tiff(path)


def pages_of(path: Path) -> list[int]:
    """Which pictures of an image file are its pages; previews and masks of a TIFF are none."""
    try:
        with open_image(path) as image:
            if image.format not in PAGED:
                return [0]
            check_frames(getattr(image, "n_frames", 1), path)
            first = int(image.info.get("default_image", False))  # an APNG's still, not shown
            pages = range(first, getattr(image, "n_frames", 1)) or [0]
            return [page for page in pages if _is_page(image, page)] or [0]
    except ValueError:  # too large or damaged, which is reported when it is read
        return [0]
    except UNREADABLE:
        return list(range(cv2.imcount(str(path)))) or [0] if _told_as_tiff(path) else [0]


def others_of(path: Path) -> int:
    """How many pictures of an image file are no pages of it and are left out."""
    try:
        with open_image(path) as image:
            return getattr(image, "n_frames", 1) - len(pages_of(path))
    except (*UNREADABLE, ValueError):
        return 0


def page_times(path: Path) -> list[float] | None:
    """List when each page of an animation begins and when the last ends, in seconds.

    Returns:
        None for other files.
    """
    durations, pages = [], pages_of(path)
    if len(pages) == 1:
        return None
    with suppress(*UNREADABLE, ValueError), open_image(path) as image:  # reading it reports damage
        for page in pages if image.format != "TIFF" else ():
            image.seek(page)
            image.load()
            durations.append(image.info.get("duration") or 0)  # ms
    if not any(durations):
        return None
    durations += durations[-1:] * (len(pages) - len(durations))
    return [round(total / 1000, 6) for total in accumulate(durations, initial=0)]


def is_plain(path: Path, size: tuple[int, int]) -> bool:
    """Tell whether an image has a size (H, W) and is stored upright, opaque and in 8 bits."""
    with open_image(path) as image:
        opaque = image.mode in ("RGB", "L") and not image.has_transparency_data
        upright = image.getexif().get(ORIENTATION, 1) == 1
        return opaque and upright and image.size == size[::-1] and not _is_deep(path)


def check_limits(path: Path) -> None:
    """Raise TooLarge if the header of an image file states too many pages or too large a page."""
    try:
        with open_image(path) as image:
            check_frames(count := getattr(image, "n_frames", 1), path)
            for page in range(1, count) if image.format == "TIFF" else ():  # each has its own size
                image.seek(page)
                check_pixels(*image.size, path)
    except TooLarge:
        raise
    except (*UNREADABLE, ValueError):  # reading it reports why
        for width, height in _tiff_sizes(path) if _told_as_tiff(path) else ():
            check_pixels(width, height, path)


def _tiff_sizes(path: Path) -> Iterator[tuple[int, int]]:
    """Yield width and height of each page of a TIFF whose pixels only OpenCV can read."""
    with open(path, "rb") as file, suppress(*UNREADABLE, ValueError, struct.error):
        head, seen = file.read(16), {0}
        tags = TiffImagePlugin.ImageFileDirectory_v2(head if b"+" in head[:4] else head[:8])
        while tags.next not in seen and tags.next < path.stat().st_size:
            seen.add(file.seek(tags.next))
            tags.load(file)
            width, height = tags.get(WIDTH), tags.get(HEIGHT)
            if isinstance(width, int) and isinstance(height, int):
                yield width, height


def read_pictures(paths: list[Path], say: Say = print) -> Iterator[np.ndarray]:
    """Yield all pages of image files as RGB (H, W, 3) uint8.

    Raises:
        ValueError: a file is missing or damaged, or has NaN values; the message names it.
        TooLarge: a ValueError too; a file exceeds a limit. It is not decoded.
    """
    for one in stored_pictures(paths, say):
        if one.pixels is None:
            raise ValueError(one.damage)
        yield one.pixels.rgb()


def stored_pictures(paths: list[Path], say: Say, first: int = 0) -> Iterator[Stored]:
    """Yield the pages of one file, or the frames of a folder, from the number `first` on.

    Raises:
        ValueError: a file is missing, or has NaN values.
        TooLarge: a ValueError too; a file exceeds a limit. It is not decoded.
    """
    deep_files = set(filter(_is_deep, paths))  # also checks the size of each file's first page
    deep = [
        _ends(values, path)
        for path in sorted(deep_files)
        for values in _pages(path, True)
        if not isinstance(values, str)
    ]
    clip = paths[0] if len(paths) == 1 else paths[0].parent
    levels = _range(deep, clip, say) if deep else Levels()
    times, skipped = (page_times(clip), 0) if len(paths) == 1 else (None, first)
    pages = (
        page
        for path in paths[skipped:]
        for page in _pages(path, path in deep_files, first - skipped)
    )
    for number, page in enumerate(pages, first):
        time = times[number] if times else None
        if isinstance(page, str):
            yield Stored(number, time, None, page)
        else:
            yield Stored(number, time, ArrayPixels(_shown(page, levels)))


def _pages(path: Path, deep: bool, first: int = 0) -> Iterator[np.ndarray | str]:
    """Yield the pages of a file, or for a damaged page the message that describes it.

    A page is RGB (H, W, 3) uint8, or deep values (H, W) or (H, W, C) as they are stored.
    """
    check_limits(path)
    with ExitStack() as stack:
        image = None  # opened once, because seeking a page of an animation decodes all before it
        for page in pages_of(path)[first:]:
            try:
                if deep and not _grey_mode(path):
                    yield _deep_colours(path, page)
                    continue
                image = image or stack.enter_context(open_image(path))
                yield _deep_grey(image, page) if deep else _page(image, page)
            except (*UNREADABLE, ValueError) as error:
                check_there(path)
                yield f"{path} is not a readable image ({error}); {remedy_of(path, 'replace it')}"


def _page(image: Image.Image, page: int) -> np.ndarray:
    upright = _upright(image, page)
    if not upright.has_transparency_data:
        return np.array(upright.convert("RGB"))
    pixels = np.array(upright.convert("RGBA"))
    return on_grey(pixels[..., :3], pixels[..., 3] / 255)


def _deep_grey(image: Image.Image, page: int) -> np.ndarray:
    values = np.array(_upright(image, page))
    unsigned = getattr(image, "tag_v2", {}).get(SIGN, (1,)) == (1,)
    return values.view(np.uint32) if values.dtype == np.int32 and unsigned else values


def deep_colours(path: Path) -> np.ndarray | None:
    """Read upright RGB (H, W, 3) uint16, if Pillow would keep only 8 bits of a file's values."""
    if _grey_mode(path) or not _is_deep(path):
        return None
    values = cv2.imdecode(np.fromfile(path, np.uint8), cv2.IMREAD_COLOR | cv2.IMREAD_ANYDEPTH)
    if values is None or values.dtype != np.uint16:
        raise ValueError(f"the 16-bit values of {path} cannot be read; save it as a PNG")
    return values[..., ::-1]


def _deep_colours(path: Path, page: int) -> np.ndarray:
    """Colours by OpenCV, which keeps their bits."""
    with suppress(UnidentifiedImageError), open_image(path) as image:
        image.verify()  # OpenCV allocates whatever length a damaged chunk of a PNG states
    done, pages = cv2.imreadmulti(str(path), page, 1, flags=cv2.IMREAD_UNCHANGED)
    if not done:
        raise ValueError("its values of more than 8 bits cannot be read")
    values = pages[0]
    return values if values.ndim == 2 else values[..., [2, 1, 0, 3][: values.shape[-1]]]


def _upright(image: Image.Image, page: int) -> Image.Image:
    image.seek(page)
    turned = getattr(image, "tag_v2", {}).get(ORIENTATION, 1) > 4
    if turned and [tile.codec_name for tile in getattr(image, "tile", ())][:1] == ["raw"]:
        raise ValueError("Pillow misreads TIFF that is both turned and not compressed")
    return ImageOps.exif_transpose(image)


def _shown(values: np.ndarray, levels: Levels) -> np.ndarray:
    """Deep values as RGB (H, W, 3) uint8."""
    if values.dtype == np.uint8:
        return values
    colours = np.ascontiguousarray(levels.apply(values if values.ndim == 2 else values[..., :3]))
    if values.ndim == 2 or values.shape[-1] < 4:
        return colours
    white = 1 if values.dtype.kind == "f" else np.iinfo(values.dtype).max
    return on_grey(colours, (values[..., 3] / white).clip(0, 1))


def _ends(values: np.ndarray, path: Path) -> Ends:
    colours = values if values.ndim == 2 else values[..., :3]
    unknown = np.count_nonzero(~np.isfinite(colours))
    if unknown:
        raise ValueError(f"{path} has {unknown} NaN values; replace them")
    return Ends.of(colours)


def _range(pages: list[Ends], clip: Path, say: Say) -> Levels:
    """The black and white levels of a clip, by the `_ends` of its deep pages.

    Where values take half of 16 bits or more these are left as they are.
    """
    ends = reduce(Ends.joined, pages)
    whole = all(page.least.is_integer() and page.most.is_integer() for page in pages)
    if whole and ends.least >= 0 and ends.most <= FULL and ends.levels.is_wide():
        return Levels()
    say(f"{clip}: {ends.levels.describe()}")
    return ends.levels


def _grey_mode(path: Path) -> bool:
    """Whether Pillow keeps all bits of a file: grey of 16 or 32 bits, or floats."""
    try:
        with open_image(path) as image:
            return image.mode in ("I", "F") or image.mode.startswith("I;16")
    except UNREADABLE:
        return False


def _is_deep(path: Path) -> bool:
    """Whether a file has values of more than 8 bits, of which Pillow drops those of colours."""
    try:
        with open_image(path) as image:
            coded = (image.tile and image.tile[0].args) or ()
            largest = max((a for a in coded if isinstance(a, int)), default=0) > 255
            ppm = image.format == "PPM" and not isinstance(coded, str) and largest
            return _grey_mode(path) or ";16" in str(coded) or ppm
    except UNREADABLE:
        return _told_as_tiff(path)


def _told_as_tiff(path: Path) -> bool:
    """Whether a file that Pillow does not know begins as a TIFF, which OpenCV may know."""
    if not path.is_file():
        return False
    with open(path, "rb") as file:
        return file.read(4) in (b"II*\0", b"MM\0*", b"II+\0", b"MM\0+")


def _is_page(image: Image.Image, page: int) -> bool:
    if image.format != "TIFF":  # seeking in an animation would decode it
        return True
    image.seek(page)
    return not getattr(image, "tag_v2", {}).get(PAGE, 0) & SMALL_OR_MASK
