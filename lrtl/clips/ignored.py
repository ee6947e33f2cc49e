"""The region of `--ignore`: it is painted over in the frames, and cut out of the masks."""

import hashlib
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple, Self

import cv2
import numpy as np

from lrtl.files.images import UNREADABLE, open_image
from lrtl.media.contents import check_there
from lrtl.postprocess.pixels import extend

MAX_ASPECT_ERROR = 0.01  # relative, beyond the rounding of the mask's sides
FILL_SIDE = 64  # pixels along each side of the frame, at which the paint is computed


class Ignored(NamedTuple):
    """A mask file, and the pixels (h, w) bool that it marks."""

    path: Path
    marked: np.ndarray

    @classmethod
    def read(cls, path: Path) -> Self:
        """Read an image whose white pixels are ignored, or its opaque ones if it has others.

        Raises:
            ValueError: it cannot be read, or marks no pixel or every pixel.
        """
        check_there(path)
        try:
            with open_image(path) as image:
                is_deep = image.mode.startswith(("I", "F"))
                pixels = np.atleast_3d(np.array(image if is_deep else image.convert("RGBA")))
        except (*UNREADABLE, IsADirectoryError) as error:
            raise ValueError(f"--ignore {path} is not a readable image; pass a PNG") from error
        has_alpha = not is_deep and np.ptp(pixels[..., 3]) > 127
        values = pixels[..., 3] if has_alpha else pixels[..., :3].max(2)
        marked = values > values.max() / 2
        if marked.all() or not marked.any():
            remedy = "paint the region to leave out white, and the rest black"
            amount = "every" if marked.all() else "no"
            raise ValueError(f"--ignore {path} marks {amount} pixel; {remedy}")
        return cls(path, marked)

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
                f"{size[1]} x {size[0]} px of {clip}; draw the mask on one of its frames"
            )

    def at(self, size: tuple[int, ...]) -> np.ndarray:
        """Scale the marked pixels to a size (H, W)."""
        return resize_region(self.marked, size)


def resize_region(region: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """Scale a region (H, W) bool so that it covers every pixel that it overlaps."""
    return cv2.resize(region.astype(np.float32), size[1::-1], interpolation=cv2.INTER_AREA) > 1e-3


def painter(region: np.ndarray) -> Callable[[np.ndarray], np.ndarray]:
    """Make a function that fills a region (H, W) bool of frames smoothly from its surroundings.

    A patch of one colour would have edges, which stand still before a moving camera.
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
