"""How far point tracks confirm a foreground, which flags doubtful masks without ground truth."""

import cv2
import numpy as np

from lrtl.motion.independence import HALO, MIN_SPAN, MOVING_RATIO
from lrtl.motion.points import Points, values_at
from lrtl.objects.long_tracks import cell_side, on_grid

MISSED_RATIO = 15.0  # a background point with this ratio moves; parallax stays below it
PINNED_SPEED = 0.05  # relative to the camera's speed; an object followed by hand moves more


def count_moving(foreground: np.ndarray, points: np.ndarray, ratios: np.ndarray) -> np.ndarray:
    """Count the points on a mask, those of them that move, and those that move away from it.

    Args:
        foreground: (H, W) bool.
        points, ratios: (2, N) and (N,), from `rate_points`.
    """
    cells, inside = on_grid(foreground).view(np.uint8), values_at(foreground, points)
    halo = np.ones((2 * round(HALO * max(cells.shape)) + 1,) * 2, np.uint8)
    away = values_at(cv2.dilate(cells, halo), points / cell_side(foreground.shape)) == 0
    moving, missed = inside & (ratios > MOVING_RATIO), away & ~inside & (ratios > MISSED_RATIO)
    return np.count_nonzero([inside, moving, missed], 1)


def count_pinned(foreground: np.ndarray, points: Points) -> int:
    """Count the points on a mask (H, W) that stay in place while most others move."""
    if len(points[0]) <= MIN_SPAN or not points[1][MIN_SPAN].any():
        return 0
    now, then = points[0][[0, MIN_SPAN]].compress(points[1][MIN_SPAN], 2)
    moves = np.hypot(*(now - then))
    return int(np.sum(values_at(foreground, now) & (moves < PINNED_SPEED * (np.median(moves) - 1))))


def confirmation(counts: np.ndarray) -> dict[str, float]:
    """Divide the sums of `count_moving` and `count_pinned` by all foreground and missed points.

    `confirmed` is the fraction that is foreground and moves, and `missed` the fraction that is not
    foreground. There are none if no point was tracked on the foreground.
    """
    inside, moving, missed, pinned = counts.tolist()
    if not inside:
        return {}
    parts = {"confirmed": moving, "missed": missed, "pinned": pinned}
    return {name: round(count / (inside + missed), 3) for name, count in parts.items()}
