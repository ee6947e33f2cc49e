"""Remove the static regions of a segmenter's foreground.

A quadratic flow model can fit an object and a distant static region at once. So the losses hardly
teach a segmenter to leave out a parked car.
"""

import cv2
import numpy as np

STATIC_FRACTION = 0.2  # of the mean motion of the foreground, below which a region is static
MOTION_MARGIN = 0.02  # so that no region is static in a frame where all of them rest


def drop_static_regions(soft: np.ndarray, motion: np.ndarray) -> np.ndarray:
    """Zero the regions of a soft mask (h, w) with far less `motion`, 0 to 1, than the whole."""
    mask = soft > 0.5
    if not mask.any():
        return soft
    regions = np.asarray(cv2.connectedComponents(mask.astype(np.uint8))[1], np.int32)
    totals, areas = np.bincount(regions[mask], motion[mask]), np.bincount(regions[mask])
    limit = STATIC_FRACTION * totals.sum() / areas.sum() - MOTION_MARGIN
    return np.where((totals < limit * areas)[regions], 0, soft)
