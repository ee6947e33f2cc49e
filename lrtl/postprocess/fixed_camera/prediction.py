"""Predict where the objects of a fixed camera are next, from their shapes and velocities.

Optical flow misses small objects and those on a plain floor, so it cannot link them.
"""

from dataclasses import dataclass

import cv2
import numpy as np

MAX_POINTS = 6000  # approximate number of foreground pixels that vote on their object
SMOOTHING = 0.5  # weight of the latest step in a velocity
REACH = 1.5  # distance from a predicted shape at which a region may continue it, in its diameters


@dataclass
class Body:
    """An object, as it was when it last had a region of its own."""

    shape: np.ndarray  # (2, n) pixels (x, y) relative to the centre
    centre: np.ndarray  # (2,)
    velocity: np.ndarray | None = None  # (2,) pixels a frame
    missed: int = 0  # frames since it was seen


class Predictor:
    """A constant-velocity model of each tracklet, which forgets it after `gap` frames."""

    def __init__(self, gap: int) -> None:
        self.gap, self.bodies = gap, dict[int, Body]()

    def owners(self, regions: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Sample pixels (2, N) of regions (H, W), and name the tracklet (N,) of each, or 0.

        A pixel belongs to the nearest predicted shape. A region that no shape overlaps may only
        continue an object whose shape overlaps no region, such as one that is faster than expected.
        """
        stride = max(1, round((np.count_nonzero(regions) / MAX_POINTS) ** 0.5))
        points = _pixels(regions[::stride, ::stride] > 0) * stride
        at = regions[points[1], points[0]]
        if not self.bodies or not len(at):
            return points, np.zeros(len(at), int)
        from scipy.spatial import KDTree  # a slow import, needed only for fixed cameras

        numbers, bodies = np.array([*self.bodies]), [*self.bodies.values()]
        centres = np.array([_predicted(body) for body in bodies])
        radii = np.array([np.hypot(*body.shape).max() + stride for body in bodies])
        to_centre = np.linalg.norm(points.T - centres[:, None], axis=2)  # (n, N)
        distances = np.full(to_centre.shape, np.inf)
        for row, (body, centre, radius) in enumerate(zip(bodies, centres, radii, strict=True)):
            near = to_centre[row] < (1 + 2 * REACH) * radius
            spacing = 2 * radius / body.shape.shape[1] ** 0.5
            gaps = KDTree(body.shape.T + centre).query(points.T[near])[0]
            distances[row, near] = np.where(gaps > spacing, gaps, 0)
        member = at == np.unique(at)[:, None]  # (R, N)
        overlaps = (distances == 0).astype(np.float32) @ member.T > 0  # (n, R)
        allowed = overlaps | ~overlaps.any(0) & ~overlaps.any(1, keepdims=True)
        costs = distances + to_centre / radii[:, None]
        costs[~allowed[:, member.argmax(0)]] = np.inf
        return points, np.where(np.isfinite(costs.min(0)), numbers[costs.argmin(0)], 0)

    def update(self, labels: np.ndarray, regions: np.ndarray) -> None:
        """Observe the tracklets (H, W) of a frame. Those that share a region keep their shapes."""
        points = _pixels(labels > 0)
        numbers, at = labels[points[1], points[0]], regions[points[1], points[0]]
        for body in self.bodies.values():
            body.missed += 1
        for number in np.unique(numbers).tolist():
            own = points[:, numbers == number]
            centre, body = own.mean(1), self.bodies.get(number)
            shape = own[:, :: 1 + own.shape[1] // 500] - centre[:, None]
            if body is None:
                self.bodies[number] = Body(shape, centre)
                continue
            velocity = np.zeros(2) if body.velocity is None else body.velocity
            if (numbers[at == at[numbers == number][0]] == number).all():
                step = (centre - body.centre) / body.missed
                velocity = (
                    step if body.velocity is None else velocity + SMOOTHING * (step - velocity)
                )
                self.bodies[number] = Body(shape, centre, velocity)
            else:  # a part of it may be hidden, so the visible part only nudges the prediction
                expected = body.centre + body.missed * velocity
                nudge = (centre - expected) * min(1, own.shape[1] / _area(body)) ** 2
                self.bodies[number] = Body(body.shape, expected + nudge / 2, velocity + nudge / 10)
        self.bodies = {n: body for n, body in self.bodies.items() if body.missed < self.gap}


def _predicted(body: Body) -> np.ndarray:
    return body.centre + (0 if body.velocity is None else (body.missed + 1) * body.velocity)


def _area(body: Body) -> float:
    return max(cv2.contourArea(cv2.convexHull(body.shape.T.astype(np.float32))), 1)


def _pixels(mask: np.ndarray) -> np.ndarray:
    """List the pixels (2, n) of a mask as (x, y)."""
    return np.stack(np.nonzero(mask)[::-1])
