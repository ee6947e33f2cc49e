"""Dense correspondences with an uncertainty, and how they are sharpened and composed.

A field (H, W, 3) float32 has each pixel's displacement (x, y) to another frame, and its variance.
Lengths are in pixels. Variances are estimates in squared pixels, and add up along a chain.
"""

from functools import cache
from threading import local
from typing import Any

import cv2
import numpy as np

from lrtl.motion.chaining import pixel_grid

LOST = 16.0  # variance above which a correspondence is a guess
MAX_VARIANCE = 200.0  # of a stored field, so that interpolation spreads a lost pixel little
STEP_VARIANCE = 0.05  # of the flow between consecutive frames, at least
SPEED_TOLERANCE = 0.01  # per squared pixel of a step; a fast step may be less consistent
MATCH_VARIANCE = 0.15  # of a match between key frames, at least
INCONSISTENCY = 2.0  # variance of a match per squared pixel of its forward-backward error
COLOUR_ERROR = 0.002  # variance added to a match per squared grey level of photometric error
DISAGREEMENT = 0.25  # variance added per squared pixel between a match and a valid chain
FOUND_VARIANCE = 1.0  # added to the variance of a match that no chain confirms
FOUND_COLOUR_ERROR = 0.03  # added to `COLOUR_ERROR` for such a match
ROW = 4096  # points that are sampled in a row; OpenCV takes fewer than 2^15


class Matcher(local):
    """OpenCV's dense inverse search (Kroeger et al. 2016) from a given start, at two scales.

    RAFT-small finds large motion, but only at an eighth of the frame's size. This search makes its
    flow accurate to a fraction of a pixel, and moves motion boundaries to the edges of objects.
    Each thread gets a search of its own.
    """

    def __init__(self, descents: int, refinements: int) -> None:
        self.search: Any = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
        self.search.setFinestScale(0)
        self.search.setCoarsestScale(1)
        self.search.setPatchSize(8)
        self.search.setPatchStride(4)
        self.search.setGradientDescentIterations(descents)
        self.search.setVariationalRefinementIterations(refinements)

    def __call__(self, frame: np.ndarray, other: np.ndarray, start: np.ndarray) -> np.ndarray:
        """Improve the displacements (H, W, 2) from one RGB frame (H, W, 3) uint8 to another."""
        greys = (cv2.cvtColor(one, cv2.COLOR_RGB2GRAY) for one in (frame, other))
        finite = cv2.patchNaNs(np.array(start, np.float32, order="C"), 0)  # NaN crashes OpenCV
        return self.search.calc(*greys, finite)


def step_field(forward: np.ndarray, backward: np.ndarray) -> np.ndarray:
    """Rate the flow (H, W, 2) to the next frame by its consistency with the backward flow."""
    error = _squares(forward + _at_targets(backward, forward)) / (
        1 + SPEED_TOLERANCE * _squares(forward)
    )
    return _field(forward, STEP_VARIANCE + error * _stays_inside(forward))


def fuse(
    chained: np.ndarray,
    forward: np.ndarray,
    backward: np.ndarray,
    frames: tuple[np.ndarray, np.ndarray],
) -> np.ndarray:
    """Correct a chained field by a direct match, where that is consistent and looks right.

    Args:
        chained: the field from the first frame to the second. Its lost pixels hold guesses.
        forward, backward: the direct displacements (H, W, 2) in both directions.
        frames: the two RGB frames (H, W, 3) uint8.
    """
    change, known = forward - chained[..., :2], chained[..., 2]
    difference = cv2.absdiff(frames[0], _at_targets(frames[1], forward))
    colour_error = cv2.blur(cv2.cvtColor(difference, cv2.COLOR_RGB2GRAY), (5, 5)).astype(np.float32)
    unconfirmed = FOUND_VARIANCE + FOUND_COLOUR_ERROR * colour_error**2
    variance = (
        MATCH_VARIANCE
        + INCONSISTENCY * cv2.blur(_squares(forward + _at_targets(backward, forward)), (3, 3))
        + COLOUR_ERROR * colour_error**2
        + np.where(known < LOST, DISAGREEMENT * _squares(change), unconfirmed)
    )
    is_match = (variance < LOST) & _stays_inside(forward)
    gain = is_match * np.where(known < LOST, known / (known + variance), np.float32(1))
    moved = chained[..., :2] + cv2.merge([gain, gain]) * change
    return _field(moved, np.where(is_match, np.minimum(known, variance), known))


def compose(first: np.ndarray, second: np.ndarray) -> np.ndarray:
    """Follow one field and then another. Outside the frame, the nearest border pixel counts."""
    return first + _at_targets(second, first[..., :2])


def follow_field(points: np.ndarray, field: np.ndarray) -> np.ndarray:
    """Move points (3, N), as x, y and variance, along a field."""
    return points + sample(field, points[:2]).T


def sample(image: np.ndarray, points: np.ndarray) -> np.ndarray:
    """Sample an image (H, W, ...) bilinearly at N > 0 points (2, N): (N, ...)."""
    count = points.shape[1]
    width = min(count, ROW)
    x, y = np.pad(points.astype(np.float32), ((0, 0), (0, -count % width))).reshape(2, -1, width)
    found = cv2.remap(image, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    return found.reshape(-1, *image.shape[2:])[:count]


def is_inside(x: np.ndarray, y: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """Tell which points lie on a pixel of a frame of `size` = (H, W)."""
    return (x >= -0.5) & (x <= size[1] - 0.5) & (y >= -0.5) & (y <= size[0] - 0.5)


@cache
def _grid(height: int, width: int) -> np.ndarray:
    return np.ascontiguousarray(pixel_grid((height, width)).transpose(1, 2, 0))


def _at_targets(image: np.ndarray, displacements: np.ndarray) -> np.ndarray:
    remap: Any = cv2.remap  # its types leave out None for the second map
    targets = _grid(*image.shape[:2]) + displacements
    return remap(image, targets, None, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)


def _stays_inside(displacements: np.ndarray) -> np.ndarray:
    targets = _grid(*displacements.shape[:2]) + displacements
    return is_inside(targets[..., 0], targets[..., 1], targets.shape)


def _squares(vectors: np.ndarray) -> np.ndarray:
    return vectors[..., 0] ** 2 + vectors[..., 1] ** 2


def _field(displacements: np.ndarray, variance: np.ndarray) -> np.ndarray:
    return cv2.merge([displacements, np.minimum(variance, MAX_VARIANCE, dtype=np.float32)])
