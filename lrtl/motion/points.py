"""Tracked points, which link the masks of a frame to those of earlier frames."""

import math
from collections.abc import Iterable

import numpy as np

from lrtl.motion.chaining import chain_flow, pixel_grid
from lrtl.motion.grids import resized_points

# Positions (n, 2, N) as (x, y), and visibility (n, N) bool, in a frame and the n - 1 before it.
Points = tuple[np.ndarray, np.ndarray]
NO_POINTS: Points = np.zeros((1, 2, 0), np.float32), np.zeros((1, 0), bool)
POINTS = 6000  # approximate number of points that `track_back` tracks
NEIGHBOURS = 5  # nearest points that vote on a pixel where objects touch
CELLS = 480  # along the frame's longer side; the pixels of a cell share one vote


def as_pixels(
    positions: np.ndarray, visible: np.ndarray, tracked_size: tuple[int, int], size: tuple[int, int]
) -> Points:
    """Scale tracks from frames of `tracked_size` to frames of `size`.

    Points outside the frame are invisible. Points that are invisible in the first row, or in all
    other rows, are dropped.

    Args:
        positions: (n, 2, N) in a frame, and then back in time.
        visible: (n, N) bool.
        tracked_size, size: heights and widths.
    """
    pixels = resized_points(positions, tracked_size, size).astype(np.float32)  # (n, 2, N)
    inside = (pixels > -0.5) & (pixels < np.array(size[::-1])[:, None] - 0.5)
    visible = visible & inside[:, 0] & inside[:, 1]  # (n, N)
    chosen = visible[0] & visible[1:].any(0)
    return pixels.compress(chosen, 2), visible.compress(chosen, 1)


def track_back(
    backward: Iterable[np.ndarray],
    forward: Iterable[np.ndarray],
    flow_size: tuple[int, int],
    size: tuple[int, int],
) -> Points:
    """Track a grid of points from a frame of `size` back through flows, the nearest first."""
    stride = max(1, round(math.sqrt(math.prod(flow_size) / POINTS)))
    grid = pixel_grid(flow_size, stride)
    track = [(grid, np.ones(grid.shape[1:], bool)), *chain_flow(grid, backward, forward)]
    positions, visible = (np.stack(parts) for parts in zip(*track, strict=True))
    count = len(track)
    return as_pixels(positions.reshape(count, 2, -1), visible.reshape(count, -1), flow_size, size)


def values_at(image: np.ndarray, positions: np.ndarray) -> np.ndarray:
    """Read an image (H, W, ...) at the pixels that are nearest to positions (2, N)."""
    x, y = np.rint(positions).astype(np.intp)
    return image[y.clip(0, image.shape[0] - 1), x.clip(0, image.shape[1] - 1)]


def nearest_owners(inside: np.ndarray, points: np.ndarray, owners: np.ndarray) -> np.ndarray:
    """Assign each pixel of a mask (H, W) to the commonest owner of its nearest points (2, N)."""
    from scipy.spatial import KDTree  # a slow import, needed only where objects touch

    side = max(1, round(max(inside.shape) / CELLS))  # of a cell, in pixels
    rows, columns = np.nonzero(inside)
    width = inside.shape[1]  # sorting numbers is many times faster than sorting pairs
    cells, inverse = np.unique(rows // side * width + columns // side, return_inverse=True)
    centres = np.stack([cells % width, cells // width], 1) * side + (side - 1) / 2  # (n, 2), (x, y)
    near = KDTree(points.T).query(centres, range(1, min(NEIGHBOURS, len(owners)) + 1))[1]
    numbers = np.unique(owners)
    votes = [(owners[near] == number).sum(1) for number in numbers]  # (numbers, n)
    return numbers[np.argmax(votes, 0)][inverse]
