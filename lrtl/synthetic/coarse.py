"""Simulated errors of the coarse masks that the boundary network corrects."""

import cv2
import numpy as np

from lrtl.synthetic.shapes import log_uniform, smooth_noise

FAR = 40.0  # pixels; larger distances from a boundary are alike


def signed_distance(mask: np.ndarray) -> np.ndarray:
    """Compute the distance in pixels from the boundary of a soft mask (h, w), positive inside."""
    inside = (mask > 0.5).view(np.uint8)
    to_outside, to_inside = (cv2.distanceTransform(m, cv2.DIST_L2, 3) for m in (inside, 1 - inside))
    return (to_outside.clip(1, FAR) - to_inside.clip(1, FAR) + mask - 0.5).astype(np.float32)


def displaced(rng: np.random.Generator, distance: np.ndarray, error: float) -> np.ndarray:
    """Move and round the boundary of a `signed_distance` by about `error` pixels."""
    size = distance.shape
    if rng.random() < 0.5:  # thin parts and gaps are lost
        inside = cv2.GaussianBlur(
            (distance + 0.5).clip(0, 1), (0, 0), error * rng.uniform(0.5, 1.5)
        )
        distance = signed_distance(inside)
    cells = int(size[0] / log_uniform(rng, 4, 16)) + 2
    noise = smooth_noise(rng, size, cells) * (0.4 + 0.5 * np.abs(smooth_noise(rng, size, 4)))
    return distance + error * (rng.normal(0.25, 0.5) + rng.uniform(0.3, 1) * noise)


def with_patches(rng: np.random.Generator, logits: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """Miss parts of the objects in logits (h, w), or add background, mostly beside them."""
    rows, columns = np.nonzero(mask > 0.5)
    y, x = np.ogrid[: len(mask), : mask.shape[1]]
    extent = max(len(rows), 30) ** 0.5
    for _ in range(rng.choice(4, p=(0.35, 0.35, 0.2, 0.1))):
        is_missed, centre = rng.random() < 0.5, rng.uniform(0, mask.shape)
        if len(rows) and rng.random() < 0.9:
            chosen = rng.integers(len(rows))
            centre = rng.normal((rows[chosen], columns[chosen]), 0.25 * extent * (not is_missed))
        radii = extent * log_uniform(rng, 0.1, 0.45) * np.exp(rng.normal(0, 0.35, 2)) + 1
        reach = np.square((y - centre[0]) / radii[0]) + np.square((x - centre[1]) / radii[1])
        weights = (rng.uniform(1.5, 3) * (1 - np.sqrt(reach)) + 0.6).clip(0, 1)
        level = rng.normal(1, 1.3)
        wrong = np.minimum(logits, -level) if is_missed else np.maximum(logits, level)
        logits = logits + weights * (wrong - logits)
    return logits


def coarse_mask(
    rng: np.random.Generator, mask: np.ndarray, distance: np.ndarray, error: float
) -> np.ndarray:
    """Sample probabilities (h, w) float32 for a true mask, from a `displaced` distance.

    With an `error` of 0, the result is the true mask at a lower resolution.
    """
    size = mask.shape
    if not error:
        return _at_lower_resolution(mask, rng.uniform(1, 1.8), cv2.INTER_LINEAR)
    softness = (0.15 + 0.5 * error) * log_uniform(rng, 0.4, 1.8)
    highest, lowest = rng.uniform(1.5, 7), rng.uniform(3, 9)
    logits = (displaced(rng, distance, error * rng.uniform(0.2, 0.8)) / softness).clip(
        -lowest, highest
    )
    logits = with_patches(rng, logits, mask) + rng.uniform(0, 0.9) * smooth_noise(rng, size, 10)
    soft = (1 / (1 + np.exp(-logits))).astype(np.float32)
    if rng.random() < 0.35:  # as from the tokens of a transformer
        return _at_lower_resolution(soft, rng.uniform(2, 4.5), cv2.INTER_CUBIC)
    return soft


def _at_lower_resolution(soft: np.ndarray, factor: float, method: int) -> np.ndarray:
    small = cv2.resize(soft, None, fx=1 / factor, fy=1 / factor, interpolation=cv2.INTER_AREA)
    return cv2.resize(small, soft.shape[::-1], interpolation=method).clip(0, 1)
