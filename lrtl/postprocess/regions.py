"""Connected regions of masks, and the removal of those that are far from any motion."""

import cv2
import numpy as np

NEARBY_FRAMES = 20  # motion within this many frames supports a region
NEARBY_WIDTH = 1 / 8  # and within this fraction of the frame's width, since the camera may turn
SPECK_FRACTION = 0.02  # of the largest region's area; `keep_supported` drops smaller regions
SIGNIFICANT_FRACTION = 0.1  # of the largest region's area; `find_regions` keeps larger regions


def nearby_motion(soft: np.ndarray) -> np.ndarray:
    """Take the maximum of probabilities (F, h, w) over nearby frames and pixels."""
    highest = cv2.dilate(soft.reshape(len(soft), -1), np.ones((2 * NEARBY_FRAMES + 1, 1)))
    square = np.ones((2 * round(NEARBY_WIDTH * soft.shape[2]) + 1,) * 2)
    return np.stack([cv2.dilate(frame, square) for frame in highest.reshape(soft.shape)])


def keep_supported(soft: np.ndarray, support: np.ndarray) -> np.ndarray:
    """Zero the regions of a soft mask (H, W) that are tiny, or lack `support` (h, w) above 0.5."""
    _, regions, stats, _ = cv2.connectedComponentsWithStats((soft > 0.5).astype(np.uint8))
    regions, areas = np.asarray(regions, np.int32), stats[:, cv2.CC_STAT_AREA]
    supported = regions[cv2.resize(support, soft.shape[::-1]) > 0.5]
    dropped = areas < SPECK_FRACTION * areas[1:].max(initial=0)
    dropped |= np.bincount(supported, minlength=len(areas)) == 0
    dropped[0] = False
    return np.where(dropped[regions], 0, soft) if dropped.any() else soft


def find_regions(foreground: np.ndarray, smallest: float) -> tuple[np.ndarray, np.ndarray]:
    """Label the connected regions of a mask (H, W) that have at least `min_area` pixels.

    Returns:
        Labels (H, W) from 1 to R, with 0 elsewhere, and the areas (R,) in pixels.
    """
    count, labels, stats, _ = cv2.connectedComponentsWithStats(foreground.astype(np.uint8))
    areas = stats[:, cv2.CC_STAT_AREA]
    kept = (areas >= min_area(smallest, areas[1:], foreground.size)) & (np.arange(count) > 0)
    numbers = np.cumsum(kept) * kept
    return numbers[np.asarray(labels, np.int32)], areas[kept]


def min_area(smallest: float, areas: np.ndarray, frame_area: int) -> float:
    """Return the fraction `smallest` of a frame in pixels, or less if all regions are small."""
    return min(smallest * frame_area, SIGNIFICANT_FRACTION * areas.max(initial=0))
