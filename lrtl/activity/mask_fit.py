"""Tell whether a mask was drawn on a frame, or belongs to another.

A mask of this frame covers what changes, stands out, or has an outline. So one of these measures is
higher at its own place than at nearly all others. The outline need not be exact.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from lrtl.activity.camera import match_exposure
from lrtl.masks.pixels import difference, disc, edge_strength, reduced_size, resize_by_halving

AREA = 240 * 320  # pixels at which a mask is compared, unless its objects would vanish
MIN_PIXELS = 100  # of those objects
MAX_BORDER = 0.75  # of the frame; a large mask that covers more of it is inverted
MAX_BETTER = 0.05  # fraction of the places at which a mask may fit better than at its own


def fits(mask: np.ndarray, frame: np.ndarray, others: Sequence[np.ndarray]) -> bool:
    """Compare a mask (H, W) bool with its frame (H, W, 3) uint8, given some frames around that."""
    if mask.mean() > 0.5 and np.mean([*mask[[0, -1]].flat, *mask[:, [0, -1]].flat]) > MAX_BORDER:
        return False
    return not mask.any() or better_places(mask, frame, others) <= MAX_BETTER


def better_places(mask: np.ndarray, frame: np.ndarray, others: Sequence[np.ndarray]) -> float:
    """Give the fraction of a mask's shifts that score at least as high, by its best measure."""
    size = reduced_size(mask.shape, int(np.clip(MIN_PIXELS / mask.mean(), AREA, 8 * AREA)))
    inside = resize_by_halving(mask.astype(np.float32), size)
    frame = resize_by_halving(frame, size)
    around = cv2.dilate(inside, disc(max(2, round(inside.sum() ** 0.5 / 8)))) - inside
    outline = cv2.dilate(inside, disc(1)) - cv2.erode(inside, disc(1))
    contrast = _mean_of(inside) - _mean_of(around)
    scores = [
        _slide(edge_strength(frame), _mean_of(outline)),
        sum(np.square(_slide(channel, contrast)) for channel in cv2.split(frame)),
    ]
    if len(others):
        relit = (match_exposure(resize_by_halving(one, size), frame) for one in others)
        change = np.sort([difference(one, frame) for one in relit], 0)[(len(others) - 1) // 2]
        scores += [_slide(change, contrast), _slide(change, _mean_of(inside))]
    return min(float(np.mean(one >= np.ravel(one)[0] - 1e-3)) for one in scores)


def _mean_of(weights: np.ndarray) -> np.ndarray:
    return weights / max(weights.sum(), 1e-9)


def _slide(image: np.ndarray, weights: np.ndarray) -> np.ndarray:
    """Sum an image (h, w) under every circular shift of some weights (h, w)."""
    return np.fft.irfft2(np.fft.rfft2(image) * np.fft.rfft2(weights).conj(), image.shape)
