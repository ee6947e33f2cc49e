"""Predict where the objects of a fixed camera are next, from their shapes and velocities.

Optical flow misses small objects and those on a plain floor, so it cannot link them. An object that
leaves the frame is forgotten at once, and one that disappears at rest is remembered. A region
continues a missed or leaving object only if it resembles that object.
"""

from dataclasses import dataclass, replace

import cv2
import numpy as np

from lrtl.masks.regions import look_up

REGION_POINTS = 400  # approximate number of a region's pixels that vote on its objects
SMOOTHING = 0.5  # weight of the latest step in a velocity
REACH = 1.5  # distance from a predicted shape at which a region may continue it, in its diameters
EDGE = 2  # pixels from the edge of the frame within which an object touches it
MIN_SPEED = 0.3  # pixels a frame; a slower object rests
MIN_VISIBLE = 0.4  # fraction of its usual area below which an object dwindles
MAX_LINGERING = 0.15  # square roots of its area a frame, for an object that vanishes at once
AREA_SMOOTHING = 0.05  # weight of the latest frame in the usual area
LONG_PAUSE = 50  # hidden frames after which nothing is known about an object that was moving
MAX_RESTING = 32  # objects that are remembered where they disappeared at rest
MAX_JITTER, MAX_SHRINKING = 3, 0.25  # of the box of a region in place: pixels, and of its sides
PALETTE = 128  # colours that describe an object
MAX_COLOUR_DISTANCE = 20  # grey levels from a region's typical colour to the nearest of those


@dataclass
class Body:
    """An object, as it was when it last had a region of its own."""

    shape: np.ndarray  # (2, n) pixels (x, y) relative to the centre
    centre: np.ndarray  # (2,)
    velocity: np.ndarray | None = None  # (2,) pixels a frame
    missed: int = 0  # frames since it was seen
    seen: int = 1  # frames in which it had a region of its own
    largest: int = 0  # area in pixels
    colours: np.ndarray | None = None  # (n, 3) uint8, from before it began to leave
    leaving: bool = False
    home: np.ndarray | None = None  # its first box (2, 2), until it moves or touches the edge
    usual: float = 0.0  # running mean of its area
    dwindles: bool = False  # whether it shows much less than that, as when it enters a door


class Predictor:
    """A constant-velocity model of each tracklet, which forgets a moving one after `gap` frames."""

    def __init__(self, gap: int) -> None:
        self.gap, self.bodies = gap, dict[int, Body]()

    def owners(
        self, regions: np.ndarray, frame: np.ndarray | None = None
    ) -> tuple[np.ndarray, np.ndarray]:
        """Sample pixels (2, N) of regions (H, W), and name the tracklet (N,) of each, or 0.

        A pixel belongs to the nearest predicted shape. A region that no shape overlaps may only
        continue an object whose shape overlaps no region, such as one that is faster than expected.
        Colours are compared if there is a frame (H, W, 3) uint8.
        """
        points, at = _sample(regions)
        if not self.bodies or not len(at):
            return points, np.zeros(len(at), int)
        numbers, bodies = np.array([*self.bodies]), [*self.bodies.values()]
        centres = np.array([_predicted(body) for body in bodies])
        radii = np.array([np.square(body.shape).sum(0).max() ** 0.5 + 1 for body in bodies])
        to_centre = np.sqrt(np.square(points[:, None] - centres.T[..., None]).sum(0))  # (n, N)
        distances = np.full(to_centre.shape, np.inf)
        for row, (body, centre, radius) in enumerate(zip(bodies, centres, radii, strict=True)):
            if (near := to_centre[row] < (1 + 2 * REACH) * radius).any():
                spacing = 2 * radius / body.shape.shape[1] ** 0.5
                gaps = _distances(points.T[near] - centre, body.shape.T)
                distances[row, near] = np.where(gaps > spacing, gaps, 0)
        present = np.unique(at)
        member = at == present[:, None]  # (R, N)
        overlaps = (distances == 0).astype(np.float32) @ member.T > 0  # (n, R)
        missed = np.array([body.missed for body in bodies])
        allowed = overlaps | ~overlaps.any(0) & ~overlaps.any(1, keepdims=True)
        allowed &= (missed < self.gap)[:, None] | overlaps & ~overlaps[missed < self.gap].any(0)
        allowed &= np.isfinite(distances).astype(np.float32) @ member.T > 0
        for row in (row for row, body in enumerate(bodies) if body.missed or body.leaving):
            others = np.delete(overlaps & (missed == 0)[:, None], row, 0).any(0)
            for region in np.flatnonzero(allowed[row] & ~others):  # a shared region has mixed looks
                x, y = points[:, member[region]]
                colours = None if frame is None else frame[y, x]
                allowed[row, region] = _resembles(bodies[row], colours)
        costs = distances + to_centre / radii[:, None]
        costs[~allowed[:, member.argmax(0)]] = np.inf
        return points, np.where(np.isfinite(costs.min(0)), numbers[costs.argmin(0)], 0)

    def update(
        self, labels: np.ndarray, regions: np.ndarray, frame: np.ndarray | None = None
    ) -> None:
        """Observe the tracklets (H, W) of a frame. Those that share a region keep their shapes."""
        points = _pixels(inside := labels > 0)
        numbers, at = labels[inside], regions[inside]
        for body in self.bodies.values():
            body.missed += 1
        for number in np.unique(numbers[np.diff(numbers, prepend=0) != 0]).tolist():
            own = points.compress(is_own := numbers == number, 1)
            body = self.bodies.get(number)
            if body is None or not ((at == at[is_own.argmax()]) & ~is_own).any():
                self.bodies[number] = _observe(body, own, labels.shape, frame)
            else:  # a part of it may be hidden, so the visible part only nudges the prediction
                velocity = np.zeros(2) if body.velocity is None else body.velocity
                expected = body.centre + body.missed * velocity
                nudge = (own.mean(1) - expected) * min(1, own.shape[1] / _area(body)) ** 2
                moved = {"centre": expected + nudge / 2, "velocity": velocity + nudge / 10}
                self.bodies[number] = replace(body, **moved, missed=0)
        self._forget()

    def wait(self, frames: int, hidden: bool) -> None:
        """Let frames pass that repeat the last one, or that are `hidden` by damage or a pause."""
        for body in self.bodies.values():
            body.missed += frames * (hidden or body.missed > 0)
        if not hidden or frames >= LONG_PAUSE:
            self._forget()

    def _forget(self) -> None:
        kept, resting = {}, {}
        for number, body in self.bodies.items():
            if body.missed and body.leaving:
                continue
            if body.missed < self.gap:
                kept[number] = body
            elif body.seen >= self.gap and _may_rest(body):
                resting[number] = replace(body, velocity=None)
        latest = sorted(resting, key=lambda number: resting[number].missed)[:MAX_RESTING]
        self.bodies = kept | {number: resting[number] for number in latest}


def _sample(regions: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """List pixels (2, N) on a grid in each region, and their regions (N,)."""
    areas = np.bincount(regions[regions > 0], minlength=1)
    strides = np.sqrt(areas / REGION_POINTS).round().astype(int).clip(1)
    found = [np.zeros((2, 0), int)]
    for stride in np.unique(strides[areas > 0]).tolist():
        chosen = (strides == stride) & (areas > 0)
        found.append(stride * _pixels(look_up(chosen, regions[::stride, ::stride])))
    points = np.hstack(found)
    return points, regions[points[1], points[0]]


def _observe(
    body: Body | None, pixels: np.ndarray, size: tuple[int, ...], frame: np.ndarray | None
) -> Body:
    """Describe an object that has the pixels (2, n) of a region to itself."""
    centre, area = pixels.mean(1), pixels.shape[1]
    shape = pixels[:, :: 1 + area // 500] - centre[:, None]
    x, y = pixels[:, :: 1 + area // PALETTE]
    colours = None if frame is None else frame[y, x]
    box = np.stack([pixels.min(1), pixels.max(1)])
    room = np.concatenate([box[0], np.subtract(size[::-1], 1) - box[1]])
    if body is None:
        home = box if room.min() > EDGE else None
        return Body(shape, centre, largest=area, colours=colours, home=home, usual=area)
    step = (centre - body.centre) / body.missed
    velocity = step if body.velocity is None else body.velocity + SMOOTHING * (step - body.velocity)
    outward = np.concatenate([-velocity, velocity])
    leaving = bool(((outward > MIN_SPEED) & (room <= EDGE + outward)).any())
    largest, colours = max(area, body.largest), body.colours if leaving else colours
    stays = body.home is not None and _stays(body.home, box, 2 * area > largest)
    home = body.home if stays else None
    usual = body.usual + AREA_SMOOTHING * (area - body.usual)
    past = body.seen + 1, largest, colours, leaving, home, usual
    return Body(shape, centre, velocity, 0, *past, area < MIN_VISIBLE * usual)


def _may_rest(body: Body) -> bool:
    """Tell whether an object that disappeared is probably still there, and only not seen."""
    speed = np.hypot(*_velocity(body))
    return speed < MIN_SPEED or (speed < MAX_LINGERING * body.usual**0.5 and not body.dwindles)


def _stays(home: np.ndarray, box: np.ndarray, is_whole: bool) -> bool:
    """Tell whether a box (2, 2) lies in an earlier one, and fills it while its object is whole."""
    inward = (box - home) * [[1], [-1]]
    slack = MAX_JITTER + MAX_SHRINKING * (home[1] - home[0])
    return bool(inward.min() >= -MAX_JITTER and not (is_whole and (inward > slack).any()))


def _resembles(body: Body, colours: np.ndarray | None) -> bool:
    """Tell whether a region of some colours (n, 3) may show an object."""
    if colours is None or body.colours is None:
        return True
    some = colours[:: 1 + len(colours) // PALETTE]
    return bool(np.median(_distances(some, body.colours)) <= MAX_COLOUR_DISTANCE)


def _distances(points: np.ndarray, others: np.ndarray) -> np.ndarray:
    """Measure the distance (N,) from each of some points (N, D) to the nearest of others (n, D)."""
    points, others = points.astype(np.float32), others.astype(np.float32)
    products = (-2 * others) @ points.T  # for so few, all pairs are faster than a k-d tree
    products += np.square(others).sum(1, keepdims=True)
    return np.sqrt((products.min(0) + np.square(points).sum(1)).clip(0))


def _velocity(body: Body) -> np.ndarray:
    return np.zeros(2) if body.velocity is None else body.velocity


def _predicted(body: Body) -> np.ndarray:
    return body.centre + (body.missed + 1) * _velocity(body)


def _area(body: Body) -> float:
    return max(cv2.contourArea(cv2.convexHull(body.shape.T.astype(np.float32))), 1)


def _pixels(mask: np.ndarray) -> np.ndarray:
    """List the pixels (2, n) of a mask as (x, y)."""
    found = cv2.findNonZero(np.ascontiguousarray(mask).view(np.uint8))
    return np.zeros((2, 0), int) if found is None else found.reshape(-1, 2).T.astype(int, order="C")
