"""The region of `--ignore`: it is painted over in the frames, and cut out of the masks."""

import hashlib
import logging
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple, Self

import cv2
import numpy as np

from lrtl.files.images import UNREADABLE, open_image
from lrtl.masks.pixels import extend
from lrtl.media.contents import check_there

MAX_ASPECT_ERROR = 0.01  # relative, beyond the rounding of the mask's sides
FILL_SIDE = 64  # pixels along each side of the frame, at which the paint is computed
BLACK = 16  # of 255
MIN_PART = 0.02  # black or white is part of a drawing if it has this share of opaque pixels
PAINT_TOLERANCE = 0.03  # variation within one paint, relative to the brightest value
SOFT_EDGE = 0.03  # width of a brush's soft edge, as a fraction of the longer side
MAX_STRAY = 0.002  # fraction of an image that may be bright without being paint
HOW = (
    "paint the region to leave out white and the rest black, or paint it on a transparent layer "
    "and save only that layer"
)

logger = logging.getLogger(__name__)


class Ignored(NamedTuple):
    """A mask file, and the pixels (h, w) bool that it marks."""

    path: Path
    marked: np.ndarray

    @classmethod
    def read(cls, path: Path) -> Self:
        """Read a region that is painted on black or on a transparent layer, and report its size.

        Raises:
            ValueError: it cannot be read, shows a picture, or marks no pixel or every pixel.
        """
        check_there(path)
        try:
            with open_image(path) as image:
                is_deep = image.mode.startswith(("I", "F"))
                pixels = np.atleast_3d(np.array(image if is_deep else image.convert("RGBA")))
        except (*UNREADABLE, IsADirectoryError) as error:
            raise ValueError(f"--ignore {path} is not a readable image; pass a PNG") from error
        values, alpha = pixels[..., :3].max(2), 1 if is_deep else pixels[..., 3]
        opaque = np.broadcast_to(alpha > np.max(alpha) / 2, values.shape)
        is_layer, values = _is_layer(values, opaque), values * opaque
        marked = opaque if is_layer else values > values.max() / 2
        if marked.all() or not marked.any():
            raise ValueError(
                f"--ignore {path} marks {'every' if marked.all() else 'no'} pixel; {HOW}"
            )
        if not is_layer and _shows_picture(values / np.float32(values.max()), marked):
            raise ValueError(
                f"--ignore {path} has bright parts beside the paint, as a frame has; {HOW}"
            )
        region = cls(path, marked)
        kind = "painted" if is_layer else "bright"
        size = f"{percent(region.fraction)} of the frame"
        told = f"--ignore {path}: its {kind} pixels are left out, {size}"
        if region.fraction > 0.5:
            logger.warning(f"{told}. If they mark the part to keep, invert the image.")
        else:
            logger.info(told)
        return region

    @property
    def fraction(self) -> float:
        """The fraction of the frame that is ignored."""
        return float(self.marked.mean())

    @property
    def digest(self) -> str:
        """A hash of the marked pixels."""
        return hashlib.sha256(repr(self.marked.shape).encode() + self.marked.tobytes()).hexdigest()

    def check_fits(self, clip: Path, size: tuple[int, ...], pixel_aspect: float) -> None:
        """Raise ValueError unless the mask has the stored or the shown aspect ratio of a clip."""
        (height, width), ratio = self.marked.shape, size[1] / size[0]
        tolerance = MAX_ASPECT_ERROR + 0.5 / height + 0.5 / width
        if all(abs(width / height / (ratio * a) - 1) > tolerance for a in (1, pixel_aspect)):
            raise ValueError(
                f"--ignore {self.path} has {width} x {height} px, another aspect ratio than the "
                f"{size[1]} x {size[0]} px of {clip}; give the mask the size of a frame"
            )

    def at(self, size: tuple[int, ...]) -> np.ndarray:
        """Scale the marked pixels to a size (H, W)."""
        return resize_region(self.marked, size)


def percent(fraction: float) -> str:
    """Write a fraction between 0 and 1 in percent, without rounding it to either end.

    >>> percent(0.311), percent(0.0004), percent(0.999)
    ('31 %', 'less than 1 %', 'more than 99 %')
    """
    rounded = round(100 * fraction)
    return {0: "less than 1 %", 100: "more than 99 %"}.get(rounded, f"{rounded} %")


def _is_layer(values: np.ndarray, opaque: np.ndarray) -> bool:
    """Tell whether all opaque pixels are paint, given the brightness (h, w) of an image.

    A drawing in black and white, or a frame, may have some transparent pixels too.
    """
    if opaque.all() or not opaque.any():
        return False
    shares = np.bincount(values[opaque], minlength=256) / np.count_nonzero(opaque)
    black, bright = shares[: BLACK + 1].sum(), shares[128:].sum()
    if opaque.mean() <= 0.5:
        return bool(min(black, bright) < MIN_PART or black + shares[-BLACK:].sum() < 0.9)
    return bool(min(black, bright) == 0 and np.sort(shares)[-8:].sum() > 0.9)


def _shows_picture(values: np.ndarray, marked: np.ndarray) -> bool:
    """Tell whether marked pixels are more than one paint and its edge, given values from 0 to 1."""
    level = np.bincount((255 * values[marked]).round().astype(np.uint8)).argmax() / 255
    paint, reach = np.abs(values - level) <= PAINT_TOLERANCE, max(SOFT_EDGE * max(values.shape), 8)

    def near(region: np.ndarray) -> np.ndarray:
        return cv2.distanceTransform((~region).view(np.uint8), cv2.DIST_L2, 3) <= reach

    edge = near(paint) & near(~marked) & (values < 1.25 * level)
    return bool((marked & ~paint & ~edge).mean() > MAX_STRAY)


def resize_region(region: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """Scale a region (H, W) bool so that it covers every pixel that it overlaps."""
    return cv2.resize(region.astype(np.float32), size[1::-1], interpolation=cv2.INTER_AREA) > 1e-3


def painter(region: np.ndarray) -> Callable[[np.ndarray], np.ndarray]:
    """Make a function that fills a region (H, W) bool of frames smoothly from its surroundings.

    A patch of one colour would have edges, which stand still with a moving camera.
    """
    size, square = (FILL_SIDE, FILL_SIDE), np.ones((3, 3), np.uint8)
    weights = cv2.erode((~resize_region(region, size)).astype(np.float32), square)
    # Interpolation mixes a few neighbours into the pixels of a reduced frame.
    mask = cv2.dilate(region.view(np.uint8), square)

    def paint(frame: np.ndarray) -> np.ndarray:
        outside = cv2.copyTo(frame, 1 - mask)
        small = cv2.resize(
            cv2.resize(outside, (4 * FILL_SIDE,) * 2), size, None, 0, 0, cv2.INTER_AREA
        )
        smooth = extend(small.astype(np.float32), weights).astype(np.uint8)
        return cv2.copyTo(cv2.resize(smooth, frame.shape[1::-1]), mask, outside)

    return paint
