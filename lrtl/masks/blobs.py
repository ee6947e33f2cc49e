"""The blobs of a mask, each in a small box, so that empty floor costs almost nothing."""

from collections.abc import Iterable
from typing import NamedTuple

import cv2
import numpy as np

MIN_AREA = 3  # pixels of a body
MIN_PART = 0.05  # of the usual body; raising it drops more bedding, and smaller animals
RING_GAP = 2  # pixels between a blob and the ring around it, which its blurred edge takes up
RING_WIDTH = 0.3  # in square roots of the blob's area, and at least that gap


class Blob(NamedTuple):
    """A connected region of a mask."""

    box: tuple[slice, slice]  # in the image
    inside: np.ndarray  # bool, of the box's size
    area: int

    def values(self, image: np.ndarray) -> np.ndarray:
        """List the values of an image (h, w) in the blob."""
        return image[self.box][self.inside]

    def mean(self, image: np.ndarray) -> float:
        """Average an image (h, w) over the blob."""
        return cv2.mean(image[self.box], self.inside.view(np.uint8))[0]

    def depth(self) -> float:
        """Measure the radius of the largest disc that fits into the blob."""
        padded = cv2.copyMakeBorder(self.inside.view(np.uint8), 1, 1, 1, 1, cv2.BORDER_CONSTANT)
        return float(cv2.distanceTransform(padded, cv2.DIST_L2, cv2.DIST_MASK_3).max())

    def paint(self, scene: np.ndarray, image: np.ndarray, sign: int) -> None:
        """Copy the blob from an image into a scene, where that changes the scene by a sign."""
        extreme = np.minimum if sign < 0 else np.maximum
        scene[self.box][self.inside] = extreme(self.values(scene), self.values(image))

    def grown(self, radius: int, size: tuple[int, ...]) -> Blob:
        """Add the pixels within a square radius, as far as an image of a size (h, w) has them."""
        rows, columns = self.box
        top = min(radius, rows.start)
        left = min(radius, columns.start)
        bottom = min(radius, size[0] - rows.stop)
        right = min(radius, size[1] - columns.stop)
        inside = self.inside.view(np.uint8)
        inside = cv2.copyMakeBorder(inside, top, bottom, left, right, cv2.BORDER_CONSTANT)
        inside = cv2.dilate(inside, np.ones((2 * radius + 1,) * 2, np.uint8))
        rows = slice(rows.start - top, rows.stop + bottom)
        columns = slice(columns.start - left, columns.stop + right)
        return Blob((rows, columns), inside.view(bool), cv2.countNonZero(inside))

    def ring(self, width: int, size: tuple[int, ...]) -> Blob:
        """Return a band around the blob, beyond its blurred edge. It may be empty."""
        near = self.grown(RING_GAP, size)
        far = near.grown(width, size)
        top = near.box[0].start - far.box[0].start
        left = near.box[1].start - far.box[1].start
        rows, columns = near.inside.shape
        far.inside[top : top + rows, left : left + columns] &= ~near.inside
        return far._replace(area=far.area - near.area)

    def prominence(self, *images: np.ndarray) -> list[float]:
        """Measure by how much the blob is paler than the ring around it, in each image (h, w)."""
        size = images[0].shape
        ring = self.ring(max(RING_GAP, round(RING_WIDTH * self.area**0.5)), size)
        return [self.mean(one) - ring.mean(one) for one in images]


def find_blobs(mask: np.ndarray, min_area: float, max_holes: float = 0) -> list[Blob]:
    """List the blobs of a mask (h, w) bool that have at least `min_area` pixels.

    The holes of a blob are filled if they have at most `max_holes` pixels together. Otherwise,
    what lies in them is a blob of its own, as an animal within the rim of a dish is.
    """
    outlines, _ = cv2.findContours(mask.view(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    blobs = []
    for outline in outlines:
        x, y, width, height = cv2.boundingRect(outline)
        if width * height < min_area:
            continue
        box = slice(y, y + height), slice(x, x + width)
        filled = np.zeros((height, width), np.uint8)
        cv2.drawContours(filled, [outline], 0, 1, cv2.FILLED, offset=(-x, -y))
        inside = filled.view(bool) & mask[box]
        if cv2.countNonZero(filled) - np.count_nonzero(inside) <= max_holes:
            inside = filled.view(bool)
        else:
            labels = cv2.connectedComponents(inside.view(np.uint8))[1]
            column, row = outline[0, 0] - (x, y)
            enclosed = inside & (labels != labels[row, column])
            inside &= ~enclosed
            blobs += (_moved(one, y, x) for one in find_blobs(enclosed, min_area, max_holes))
        if (area := int(np.count_nonzero(inside))) >= min_area:
            blobs.append(Blob(box, inside, area))
    return blobs


def _moved(blob: Blob, down: int, right: int) -> Blob:
    rows, columns = blob.box
    rows = slice(rows.start + down, rows.stop + down)
    columns = slice(columns.start + right, columns.stop + right)
    return blob._replace(box=(rows, columns))


def draw(blobs: Iterable[Blob], size: tuple[int, ...]) -> np.ndarray:
    """Draw blobs into a mask (h, w) bool."""
    mask = np.zeros(size, bool)
    for blob in blobs:
        mask[blob.box] |= blob.inside
    return mask


def usual_area(blobs: Iterable[Blob]) -> float:
    """Return the area of the blob that holds the median pixel, or 0 without blobs."""
    areas = [blob.area for blob in blobs] or [0]
    return float(np.quantile(areas, 0.5, weights=np.maximum(areas, 1), method="inverted_cdf"))


def usual_blob(blobs: Iterable[Blob]) -> Blob:
    """Return that blob, given at least one."""
    blobs = [*blobs]
    area = usual_area(blobs)
    return next(blob for blob in blobs if blob.area == area)


def total_area(blobs: Iterable[Blob]) -> int:
    """Count the pixels of some blobs."""
    return sum(blob.area for blob in blobs)
