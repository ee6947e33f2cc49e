"""The objects of a frame, each held within its box so that many of them take little memory."""

from typing import Any, NamedTuple

import cv2
import numpy as np
from pycocotools import mask as coco

from lrtl.figures.overlays import object_boxes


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
        """The mean x and y of the pixels, whose centres are at integers."""
        moments, (left, top) = cv2.moments(self.patch, binaryImage=True), self.corner
        return left + moments["m10"] / moments["m00"], top + moments["m01"] / moments["m00"]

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


def in_contact(regions: list[Region]) -> set[int]:
    """Find the ids of the objects of a frame that have a pixel beside one of another object."""
    if len(regions) < 2:
        return set()
    starts = np.array([one.corner for one in regions])
    ends = starts + [one.patch.shape[::-1] for one in regions]
    is_near = ((starts[:, None] <= ends) & (starts <= ends[:, None])).all(2)
    found = set[int]()
    for a, b in np.argwhere(np.triu(is_near, 1)).tolist():
        low, high = np.minimum(starts[a], starts[b]), np.maximum(ends[a], ends[b])
        one, other = (
            np.pad(regions[n].patch, np.c_[starts[n] - low, high - ends[n]][::-1]) for n in (a, b)
        )
        if (cv2.dilate(one, np.ones((3, 3), np.uint8)) & other).any():
            found |= {regions[a].id, regions[b].id}
    return found


def run_lengths(mask: np.ndarray) -> list[int]:
    """Count alternating runs of 0 and 1 in a mask (H, W), row by row, starting with 0."""
    ends = np.flatnonzero(np.diff(mask.ravel(), prepend=np.uint8(0), append=np.uint8(2)))
    return np.diff(ends, prepend=0).tolist()
