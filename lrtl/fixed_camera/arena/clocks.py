"""Find the clock that a recorder draws into the picture, whose digits would count as animals.

Its last digits lie near the top or bottom edge, and switch on and off in place. The rest of its
line changes seldom, so it is found by its sharp edges.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.fixed_camera.arena.light import in_one_light, median_of
from lrtl.masks.blobs import find_blobs

EDGE_BAND = 0.12  # of the height, at the top and at the bottom
MIN_STROKE = 80  # grey levels between a digit and its ground
MIN_SWITCHES = 5  # of a pixel of a running digit, from one sample to the next
MIN_DUTY = 0.25  # fraction of the samples in which such a pixel is on, and in which it is off
MIN_HEIGHT = 7  # pixels of a digit
MIN_RUNNING = 0.15  # of the box around the running digits; raising it misses thin fonts
MIN_MIXING = 0.1  # see `_mixing`; digits have about 0.25, and shaded glints under 0.05
MIN_STROKES = 1.6  # see `_count_strokes`; lowering it takes a pacing animal for a digit
MAX_SPACE = 1.5  # between the words of a line, in heights of a digit
MARGIN = 0.4  # around that line, likewise


class Clock(NamedTuple):
    """The box of a line of text, in fractions of the frame's height and width."""

    top: float
    bottom: float
    left: float
    right: float

    def in_pixels(self, size: tuple[int, ...]) -> dict[str, list[int]]:
        """Give the first and the last `x` and `y` of the box, in a frame of a size (H, W)."""
        height, width = size[:2]
        return {
            "x": [max(int(self.left * width), 0), min(math.ceil(self.right * width), width) - 1],
            "y": [max(int(self.top * height), 0), min(math.ceil(self.bottom * height), height) - 1],
        }


def cover(image: np.ndarray, scene: np.ndarray, clocks: Sequence[Clock]) -> np.ndarray:
    """Replace the clocks in an image (h, w, ...) by that part of a scene."""
    height, width = image.shape[:2]
    covered = image.copy() if clocks else image
    for clock in clocks:
        rows = slice(int(max(clock.top, 0) * height), math.ceil(clock.bottom * height))
        columns = slice(int(max(clock.left, 0) * width), math.ceil(clock.right * width))
        covered[rows, columns] = scene[rows, columns]
    return covered


def relight_and_cover(images: Sequence[np.ndarray], clocks: Sequence[Clock]) -> np.ndarray:
    """Give images (h, w) one lighting, and then the clocks of the first, and stack them."""
    samples = in_one_light(images)
    for sample in samples[1:] if clocks else ():
        sample[:] = cover(sample, samples[0], clocks)
    return samples


def find_clocks(greys: Sequence[np.ndarray]) -> list[Clock]:
    """Find the clocks in grey samples (h, w) uint8."""
    height, width = greys[0].shape
    band = max(1, round(EDGE_BAND * height))
    clocks = []
    for top in (0, height - band):
        samples = np.stack([one[top : top + band] for one in greys])
        for rows, columns in _running_digits(samples):
            line = _line_around(median_of(samples[:, rows]), columns)  # which has no animal
            margin = MARGIN * (rows.stop - rows.start)
            clock = Clock(
                top=(top + rows.start - margin) / height,
                bottom=(top + rows.stop + margin) / height,
                left=(line.start - margin) / width,
                right=(line.stop + margin) / width,
            )
            clocks.append(clock)
    return clocks


def _running_digits(samples: np.ndarray) -> list[tuple[slice, slice]]:
    """List the boxes in which many pixels of samples (n, h, w) keep switching."""
    low, high = samples.min(0), samples.max(0)
    is_on = samples > low // 2 + high // 2
    switches = np.diff(is_on, axis=0).sum(0, np.uint8)
    duty = is_on.sum(0, np.uint8) / len(samples)
    running = (high - low > MIN_STROKE) & (switches >= MIN_SWITCHES)
    running &= (duty >= MIN_DUTY) & (duty <= 1 - MIN_DUTY)
    joined = cv2.morphologyEx(running.view(np.uint8), cv2.MORPH_CLOSE, np.ones((MIN_HEIGHT,) * 2))
    return [
        blob.box
        for blob in find_blobs(joined.view(bool), MIN_HEIGHT**2 / 2)
        if len(blob.inside) >= MIN_HEIGHT
        and running[blob.box].mean() > MIN_RUNNING
        and _mixing(is_on[:, *blob.box], running[blob.box]) > MIN_MIXING
        and _count_strokes(samples[:, *blob.box]) > MIN_STROKES
    ]


def _mixing(is_on: np.ndarray, running: np.ndarray) -> float:
    """Measure the fraction of the running pixels (h, w) that differ from most in their column.

    A digit switches its strokes one by one. A shadow switches the glints of a grid floor together.
    """
    on = (is_on & running).sum(1)
    off = (~is_on & running).sum(1)
    return np.minimum(on, off).sum() / (on + off).sum()


def _count_strokes(samples: np.ndarray) -> float:
    """Count the changing strokes that a column of samples (n, h, w) crosses. An animal is one."""
    counts = []
    for contrast in (samples.max(0) - samples, samples - samples.min(0)):
        edges = np.diff(contrast > MIN_STROKE / 2, axis=1, prepend=False, append=False)
        counts.append(edges.sum(1).max(1).mean() / 2)
    return min(counts)


def _line_around(rows: np.ndarray, digits: slice) -> slice:
    """Extend the columns of some digits over the text beside them, in some rows (h, w)."""
    # A wall's edge along the line changes each column too, but all of them alike.
    steps = np.abs(np.gradient(rows.astype(np.float32), axis=1)).max(0)
    has_stroke = (np.ptp(rows, axis=0) > MIN_STROKE) & (steps > MIN_STROKE / 4)
    has_stroke[digits] = True
    columns = np.flatnonzero(has_stroke)
    words = np.split(columns, np.flatnonzero(np.diff(columns) > MAX_SPACE * len(rows)) + 1)
    line = next(one for one in words if digits.start in one)
    return slice(int(line[0]), int(line[-1]) + 1)
