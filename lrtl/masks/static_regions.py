"""Remove the static regions of a segmenter's foreground.

A quadratic flow model can fit an object and a distant static region at once. So the losses hardly
teach a segmenter to leave out a parked car.
"""

from collections.abc import Iterable

import cv2
import numpy as np

STATIC_FRACTION = 0.2  # of the mean motion of the foreground, below which a region is static
MOTION_MARGIN = 0.02  # so that no region is static in a frame where all of them rest
MAX_WEAKENING = 0.4  # below a half, so that a confident pixel stays in the mask
MIN_MOVING_AREA, MIN_MOVING_FRAMES = 2e-4, 4  # fraction of a frame, and frames of a clip


def is_still_scene(proposals: Iterable[np.ndarray]) -> bool:
    """Tell from a clip's proposals, in blocks (n, h, w), whether nothing in it moves."""
    areas = np.concatenate([(block > 0.5).mean((1, 2)) for block in proposals])
    return bool(np.count_nonzero(areas > MIN_MOVING_AREA) < min(MIN_MOVING_FRAMES, len(areas) / 2))


def drop_static_regions(soft: np.ndarray, motion: np.ndarray) -> np.ndarray:
    """Zero the regions of a soft mask (h, w) with far less `motion`, 0 to 1, than the whole."""
    mask = soft > 0.5
    if not mask.any():
        return soft
    regions = np.asarray(cv2.connectedComponents(mask.astype(np.uint8))[1], np.int32)
    totals, areas = np.bincount(regions[mask], motion[mask]), np.bincount(regions[mask])
    limit = STATIC_FRACTION * totals.sum() / areas.sum() - MOTION_MARGIN
    return np.where((totals < limit * areas)[regions], 0, soft)


def weaken_static_pixels(soft: np.ndarray, motion: np.ndarray) -> np.ndarray:
    """Lower a soft mask (h, w) where it has less `motion`, 0 to 1, than it has on average.

    This thins the halo around an object. A foreground that rests as a whole does not change.
    """
    mask = soft > 0.5
    if not mask.any():
        return soft
    return soft * (1 - np.clip(motion[mask].mean() - motion, 0, MAX_WEAKENING))
