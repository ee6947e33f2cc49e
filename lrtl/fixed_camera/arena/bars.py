"""Join the pieces of an animal across thin, static things, such as a lid's wires or a rail."""

from typing import NamedTuple

import cv2
import numpy as np

from lrtl.masks.blobs import RING_GAP
from lrtl.masks.pixels import close_square, disc
from lrtl.masks.regions import bounding_box


class Bars(NamedTuple):
    """The bars of an arena. `lrtl.masks.bars` finds those that its scene does not show."""

    radius: int = 0  # that closes the gap of one
    places: np.ndarray | None = None  # (h, w) uint8, unless they may be anywhere
    level: int = 0  # a contrast that every body exceeds

    def bridge(self, values: np.ndarray) -> np.ndarray:
        """Continue a contrast (h, w) across the bars that have it on both sides."""
        if self.places is None:
            return close_square(values, self.radius)
        box = bounding_box(values > self.level)  # most of a frame is bare floor
        if not self.places[box].any():
            return values
        bridged = values.copy()
        cv2.copyTo(close_square(values[box], self.radius), self.places[box], bridged[box])
        return bridged


NO_BARS = Bars()


def line_contrast(scene: np.ndarray, width: int) -> np.ndarray:
    """Measure (h, w) uint8 how much the things below a width stand out from a scene (h, w)."""
    square = np.ones((width, width), np.uint8)
    pale = cv2.morphologyEx(scene, cv2.MORPH_TOPHAT, square)
    dark = cv2.morphologyEx(scene, cv2.MORPH_BLACKHAT, square)
    return np.maximum(pale, dark)


def with_blur(lines: np.ndarray) -> np.ndarray:
    """Widen some lines (h, w) bool by their blurred edges, to a mask (h, w) uint8."""
    return cv2.dilate(lines.view(np.uint8), disc(RING_GAP))
