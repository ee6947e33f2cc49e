"""Masks in crops around an object, and their interpolation between key frames."""

from typing import NamedTuple

import cv2
import numpy as np

from lrtl.motion.chaining import pixel_grid, warp

MARGIN = 1.45  # side of a crop, in multiples of the object's side
MAX_STRETCH = 2.0  # aspect ratio of a crop, which is resized to a square
MIN_SIDE = 0.15  # of a crop, as a fraction of the frame's longer side
GRID = 32  # steps along the frame's longer side to which crops are rounded
FLOW_SIDE = 208  # pixels at which crops are matched
NOISE = 2.0  # grey levels that are added to the error of a match
MOTION_ERROR = 35.0  # grey levels; a worse match counts for less than the motion mask


class Crop(NamedTuple):
    """A rectangle of a frame, in pixels, without its right and bottom ends."""

    left: int
    top: int
    right: int
    bottom: int

    @property
    def slices(self) -> tuple[slice, slice]:
        """The rows and the columns."""
        return slice(self.top, self.bottom), slice(self.left, self.right)

    def cut(self, image: np.ndarray, side: int) -> np.ndarray:
        """Cut the rectangle out of an image (H, W, ...), and resize it to a square."""
        part = image[self.slices]
        method = cv2.INTER_AREA if min(part.shape[:2]) > side else cv2.INTER_LINEAR
        return cv2.resize(
            part.astype(np.float32) if part.dtype == bool else part,
            (side,) * 2,
            interpolation=method,
        )


class Patch(NamedTuple):
    """An object's mask within a crop."""

    crop: Crop
    logits: np.ndarray  # square, float16

    def enlarged(self) -> np.ndarray:
        """Return the logits float32 at the crop's size."""
        size = self.crop.right - self.crop.left, self.crop.bottom - self.crop.top
        return cv2.resize(self.logits.astype(np.float32), size, interpolation=cv2.INTER_CUBIC)

    def in_frame(self, size: tuple[int, ...]) -> np.ndarray:
        """Return the mask (H, W) bool in the whole frame."""
        mask = np.zeros(size[:2], bool)
        mask[self.crop.slices] = self.enlarged() > 0
        return mask


def crop_around(mask: np.ndarray) -> Crop:
    """Choose the crop in which SAM 2.1 looks at a mask (H, W) bool that is not empty."""
    x, y, width, height = cv2.boundingRect(mask.view(np.uint8))
    sides, limits = MARGIN * np.array([width, height]), np.array(mask.shape[::-1])
    sides = np.maximum(sides, max(sides.max() / MAX_STRETCH, MIN_SIDE * limits.max()))
    centre, step = np.array([x + width / 2, y + height / 2]), -(-limits.max() // GRID)
    start, end = np.floor((centre - sides / 2) / step), np.ceil((centre + sides / 2) / step)
    return Crop(*((step * np.stack([start, end])).clip(0, limits).astype(int).ravel().tolist()))


def interpolate(
    frame: np.ndarray, keys: list[tuple[np.ndarray, Patch, float]], moving: np.ndarray
) -> Patch:
    """Carry an object's masks from one or two key frames to a frame (H, W, 3) uint8 between them.

    Each key mask is warped by the flow between the crops, and counts where the colours then match.

    Args:
        frame: the frame.
        keys: a key frame, its patch and its weight by nearness in time.
        moving: (H, W) bool, the frame's own motion mask, for pixels that match no key frame.
    """
    crops, nearness = [patch.crop for _, patch, _ in keys], [weight for *_, weight in keys]
    crop = Crop(*np.average(crops, 0, nearness).round().astype(int).tolist())
    image, size = crop.cut(frame, FLOW_SIDE), (FLOW_SIDE, FLOW_SIDE)
    dis = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    dis.setFinestScale(0)
    dis.setPatchStride(4)
    weights = np.full(size, MOTION_ERROR**-2, np.float32)
    total = weights * crop.cut(moving, FLOW_SIDE)
    for key, patch, near in keys:
        other = patch.crop.cut(key, FLOW_SIDE)
        greys = (cv2.cvtColor(one, cv2.COLOR_RGB2GRAY) for one in (image, other))
        flow = dis.calc(*greys, None)  # ty: ignore[no-matching-overload]
        points = pixel_grid(size) + flow.transpose(2, 0, 1)
        error = np.abs(warp(other.transpose(2, 0, 1), points) - image.transpose(2, 0, 1)).mean(0)
        weight = near / sum(nearness) / np.square(cv2.GaussianBlur(error, (0, 0), 2) + NOISE)
        logits = cv2.resize(patch.logits.astype(np.float32), size, interpolation=cv2.INTER_CUBIC)
        total += weight * warp(np.tanh(logits / 4)[None] / 2 + 0.5, points)[0]
        weights += weight
    return Patch(crop, (8 * (total / weights - 0.5)).astype(np.float16))
