"""How far point tracks confirm a foreground, which flags doubtful masks without ground truth."""

import cv2
import numpy as np

from lrtl.motion.independence import HALO, MOVING_RATIO
from lrtl.motion.points import values_at
from lrtl.objects.long_tracks import cell_side, on_grid

MISSED_RATIO = 15.0  # from which a point of the background moves; parallax reaches lower ones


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


def confirmation(counts: np.ndarray) -> dict[str, float]:
    """Turn a clip's sum of `count_moving` into two fractions of the foreground and missed points.

    `confirmed` is the fraction that is foreground and moves, and `missed` the fraction that is not
    foreground. There are none if no point was tracked on the foreground.
    """
    inside, moving, missed = counts.tolist()
    if not inside:
        return {}
    total = inside + missed
    return {"confirmed": round(moving / total, 3), "missed": round(missed / total, 3)}
