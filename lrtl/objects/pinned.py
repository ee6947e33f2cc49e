"""How much of a foreground stays in place while the camera moves, as a watermark does."""

import numpy as np

from lrtl.motion.independence import MIN_SPAN
from lrtl.motion.points import Points, values_at

PINNED_SPEED = 0.05  # relative to the camera's speed; an object followed by hand moves more


def count_pinned(foreground: np.ndarray, points: Points) -> tuple[int, int]:
    """Count a mask's (H, W) points that stay in place while most others move, and all of them."""
    if len(points[0]) <= MIN_SPAN or not points[1][MIN_SPAN].any():
        return 0, 0
    now, then = points[0][[0, MIN_SPAN]].compress(points[1][MIN_SPAN], 2)
    inside, moves = values_at(foreground, now), np.hypot(*(now - then))
    stays = moves < PINNED_SPEED * (np.median(moves) - 1)
    return int(np.sum(inside & stays)), int(np.sum(inside))


def pinned_fraction(counts: np.ndarray) -> dict[str, float]:
    """Turn the sums of `count_pinned` into the measure `pinned`, if the masks had any points."""
    pinned, inside = counts.tolist()
    return {"pinned": round(pinned / inside, 3)} if inside else {}
