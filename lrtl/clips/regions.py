"""The objects of a frame, each held within its box so that many of them take little memory."""

from typing import Any, NamedTuple

import cv2
import numpy as np
from pycocotools import mask as coco

from lrtl.figures.overlays import object_boxes
from lrtl.objects.centres import body_centre


class Region(NamedTuple):
    """The pixels of one object in one frame."""

    id: int  # within its shot
    patch: np.ndarray  # (h, w) uint8, the mask within its bounding box
    corner: tuple[int, int]  # x and y of the box's top left pixel
    size: tuple[int, int]  # height and width of the frame

    @property
    def box(self) -> list[int]:
        """Left, top, width and height."""
        return [*self.corner, *self.patch.shape[::-1]]

    @property
    def area(self) -> int:
        """The number of pixels."""
        return int(np.count_nonzero(self.patch))

    @property
    def centre(self) -> tuple[float, float]:
        """The x and y of the body, without a tail or a cable. Pixel centres are at integers."""
        x, y = body_centre(self.patch)
        return self.corner[0] + x, self.corner[1] + y

    @property
    def runs(self) -> dict[str, Any]:
        """COCO's uncompressed run lengths, which go through the frame column by column."""
        (left, top), (height, width) = self.corner, self.size
        columns = np.zeros((self.patch.shape[1], height), np.uint8)
        columns[:, top : top + len(self.patch)] = self.patch.T
        counts, after = run_lengths(columns), (width - left - len(columns)) * height
        counts[0] += left * height
        if len(counts) % 2:  # the last run is background
            counts[-1] += after
        elif after:
            counts.append(after)
        return {"size": [height, width], "counts": counts}

    @property
    def rle(self) -> dict[str, Any]:
        """COCO's compressed run lengths."""
        encoded: Any = coco.frPyObjects(self.runs, *self.size)
        return {"size": list(self.size), "counts": encoded["counts"].decode()}


def regions_of(ids: np.ndarray) -> list[Region]:
    """Split a map of ids (H, W) into its objects, in the order of their ids."""
    return [
        Region(
            number, (ids[rows, cols] == number).view(np.uint8), (cols.start, rows.start), ids.shape
        )
        for number, (rows, cols) in object_boxes(ids).items()
    ]


def touching_pairs(regions: list[Region]) -> list[tuple[int, int]]:
    """Find the ids of each two objects of a frame that have pixels beside each other."""
    if len(regions) < 2:
        return []
    starts = np.array([one.corner for one in regions])
    ends = starts + [one.patch.shape[::-1] for one in regions]
    is_near = ((starts[:, None] <= ends) & (starts <= ends[:, None])).all(2)
    pairs = ((regions[a], regions[b]) for a, b in np.argwhere(np.triu(is_near, 1)).tolist())
    return [(one.id, other.id) for one, other in pairs if _touch(one, other)]


def _touch(one: Region, other: Region) -> bool:
    margin = 1  # px
    wider = cv2.copyMakeBorder(one.patch, margin, margin, margin, margin, cv2.BORDER_CONSTANT)
    wider = cv2.dilate(wider, np.ones((3, 3), np.uint8))
    x, y = (b - a + margin for a, b in zip(one.corner, other.corner, strict=True))
    wider, patch = wider[max(y, 0) :, max(x, 0) :], other.patch[max(-y, 0) :, max(-x, 0) :]
    shared = tuple(map(slice, map(min, wider.shape, patch.shape, strict=True)))
    return bool((wider[shared] & patch[shared]).any())


def run_lengths(mask: np.ndarray) -> list[int]:
    """Count alternating runs of 0 and 1 in a mask (H, W), row by row, starting with 0."""
    ends = np.flatnonzero(np.diff(mask.ravel(), prepend=np.uint8(0), append=np.uint8(2)))
    return np.diff(ends, prepend=0).tolist()
