"""Follow points along the fields of `Links`. Points are arrays (3, N) of x, y and variance."""

import numpy as np

from lrtl.tracker.fields import LOST, follow_field
from lrtl.tracker.links import Links

MAX_SQUARED_DISTANCE = 16.0  # px^2 within which chains are averaged with the most certain one
KEY_SHARE = 0.2  # a chain is penalised by this fraction of its key frame's variance
START_SHARE = 0.1  # weight of the initial variance, which ranks chains that are all lost
GUESS_WEIGHT = 0.01  # of the interpolation between key frames, in inverse squared pixels


def between(
    links: Links, earlier: int, start: np.ndarray, later: int, end: np.ndarray
) -> dict[int, np.ndarray]:
    """Fill in the frames between two frames in which the points are known.

    Chains from both ends are averaged. Where both are lost, the point's motion relative to the
    camera is interpolated.
    """
    if later - earlier < 2:
        return {}
    ahead = walk(links, start, earlier, later - 1)[1:]
    behind = walk(links, end, later, earlier + 1)[:0:-1]
    share = np.linspace(0, 1, later - earlier + 1, dtype=np.float32)[1:-1, None, None]
    guess = (1 - share) * _with_camera(links, start, earlier, later - 1)
    guess += share * _with_camera(links, end, later, earlier + 1)[::-1]
    total, weights = GUESS_WEIGHT * guess, GUESS_WEIGHT
    for chain, origin in ((ahead, start), (behind, end)):
        own = chain[:, 2:] - origin[2]
        weight = ((own < LOST) & (origin[2] < LOST)) / (own + KEY_SHARE * origin[2] + 1e-3)
        total, weights = total + weight * chain[:, :2], weights + weight
    points = np.concatenate([total / weights, np.minimum(ahead[:, 2:], behind[:, 2:])], 1)
    return dict(enumerate(points, earlier + 1))


def walk(links: Links, points: np.ndarray, frame: int, goal: int) -> np.ndarray:
    """Follow the flow from frame to frame: (n, 3, N), both ends included."""
    way, chain = 1 if goal > frame else -1, [points]
    for t in range(frame, goal, way):
        chain.append(follow_field(chain[-1], links.step(t, t + way)))
    return np.stack(chain)


def _with_camera(links: Links, points: np.ndarray, frame: int, goal: int) -> np.ndarray:
    """Move points with the camera alone: (n, 2, N), without the first frame."""
    way, chain = 1 if goal > frame else -1, [points[:2]]
    for t in range(frame, goal, way):
        motion = links.camera(t, t + way)
        chain.append(motion[:, :2] @ chain[-1] + motion[:, 2:])
    return np.stack(chain[1:])


def most_certain(starts: np.ndarray, ends: np.ndarray) -> np.ndarray:
    """Average the candidate chains (W, 3, N) that end near the most certain one.

    Of chains that are all lost, the one that started best has the best guess.
    """
    cost = np.minimum(ends[:, 2], LOST) + START_SHARE * np.minimum(starts[:, 2], 100 * LOST) + 1e-3
    cost += LOST * (starts[:, 2] > LOST)
    best = np.take_along_axis(ends, cost.argmin(0)[None, None], 0)[0]
    weights = (np.square(ends - best)[:, :2].sum(1) < MAX_SQUARED_DISTANCE) / cost**2
    return np.vstack([(weights[:, None] * ends[:, :2]).sum(0) / weights.sum(0), best[2:]])
