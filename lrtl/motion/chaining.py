"""Chain optical flow over a grid of points, with OpenCV.

This computes what `lrtl.motion.following` does, in a third of the time on small frames. The
trackers keep that module, because its rounding is part of the stored tracks.
"""

from collections.abc import Iterable, Iterator

import cv2
import numpy as np


def pixel_grid(size: tuple[int, ...], stride: int = 1) -> np.ndarray:
    """Return the points (2, m, n) float32, as (x, y), of every `stride`th pixel of a frame."""
    return np.mgrid[: size[0] : stride, : size[1] : stride][::-1].astype(np.float32, order="C")


def warp(field: np.ndarray, points: np.ndarray) -> np.ndarray:
    """Sample a field (C, H, W) bilinearly at points (2, m, n), replicating its borders."""
    sampled: np.ndarray = np.empty((len(field), *points.shape[1:]), np.float32)
    planes: np.ndarray = np.asarray(field, np.float32)
    for n, plane in enumerate(planes):
        cv2.remap(plane, points[0], points[1], cv2.INTER_LINEAR, sampled[n], cv2.BORDER_REPLICATE)
    return sampled


def chain_flow(
    points: np.ndarray, flows: Iterable[np.ndarray], opposites: Iterable[np.ndarray]
) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    """Yield the positions (2, m, n) and the visibility (m, n) of points after each flow (2, H, W).

    A point becomes invisible for good when it leaves the frame, or when the flow in the opposite
    direction is inconsistent (Sundaram, Brox and Keutzer 2010, Eq. 5).
    """
    visible = np.ones(points.shape[1:], bool)
    for flow, opposite in zip(flows, opposites, strict=True):
        step = warp(flow, points)
        x, y = points = points + step
        back = warp(opposite, points)
        excess = np.square(step + back) - 0.01 * (np.square(step) + np.square(back))
        inside = (x >= 0) & (x <= flow.shape[2] - 1) & (y >= 0) & (y <= flow.shape[1] - 1)
        visible = visible & inside & (excess[0] + excess[1] < 0.5)
        yield points, visible
