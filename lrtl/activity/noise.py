"""The change between two thumbnails that is more than noise."""

import cv2
import numpy as np

from lrtl.masks.pixels import difference, largest_channel

MIN_CHANGE, MAX_NOISE = 10, 18  # grey levels by which a pixel of a thumbnail changes
NOISE_QUANTILE, NOISE_FACTOR = 0.9, 3  # between those, noise is this multiple of that quantile
MIN_PIXELS = 2  # a thumbnail has changed if this many pixels differ


def differs(one: np.ndarray, other: np.ndarray) -> bool:
    """Tell whether two thumbnails (h, w, 3) uint8 differ by more than noise."""
    change = difference(one, other)
    if np.count_nonzero(change > MAX_NOISE) >= MIN_PIXELS:
        return True
    return bool(np.count_nonzero(change > noise_limit(change)) >= MIN_PIXELS)


def noise_limit(change: np.ndarray) -> float:
    """Estimate the largest value of a difference (h, w) that is noise."""
    limit = NOISE_FACTOR * float(np.quantile(change[::4, ::4], NOISE_QUANTILE))
    return min(max(limit, MIN_CHANGE), MAX_NOISE)


def novelty(frame: np.ndarray, low: np.ndarray, high: np.ndarray) -> np.ndarray:
    """Measure (h, w) how far a frame's colours lie outside ranges. Leaves stay within theirs."""
    return largest_channel(cv2.max(cv2.subtract(frame, high), cv2.subtract(low, frame)))
