"""Simulated errors of an optical flow estimator."""

import cv2
import numpy as np

from lrtl.synthetic.shapes import PIXEL, smooth_noise, warps


def draw_sight(rng: np.random.Generator, size: tuple[int, int], mask: np.ndarray) -> np.ndarray:
    """Sample a texture strength (h, w) from 0 to 1: often high at edges, and 0 on blank areas."""
    texture = rng.uniform(0.1, 0.6) + 0.15 * smooth_noise(rng, size, 5)
    texture += 0.1 * smooth_noise(rng, size, 14)
    if rng.random() < 0.7:
        edges = cv2.morphologyEx(mask, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8))
        texture = np.maximum(texture, rng.uniform(0.2, 0.7) * edges)
    return texture.clip(0, 1).astype(np.float32)


def estimated(rng: np.random.Generator, flow: np.ndarray, texture: np.ndarray) -> np.ndarray:
    """Add the typical errors of an estimator to a flow field (2, h, w).

    Boundaries are displaced and blurred. Where `texture` is low, the flow is filled in from its
    surroundings.
    """
    size = flow.shape[1:]
    shift = rng.uniform(0, 1.2) * warps(rng, size, 6)[0]
    y, x = np.mgrid[: size[0], : size[1]].astype(np.float32)
    layers = np.ascontiguousarray(flow.transpose(1, 2, 0), np.float32)
    layers = cv2.remap(
        layers, x + shift[0], y + shift[1], cv2.INTER_LINEAR, None, cv2.BORDER_REPLICATE
    )
    layers = cv2.GaussianBlur(layers, (0, 0), rng.uniform(0.3, 1.6))
    span = float(np.abs(layers - layers.mean((0, 1))).mean())
    around, sides = texture[..., None] + 0.01, (int(rng.integers(5, 18)),) * 2
    around = cv2.blur(layers * around, sides) / cv2.blur(around, sides)[..., None]
    if rng.random() < 0.5:  # mix in the median flow, as an estimator's initial guess
        around = around * rng.uniform(0, 1) + np.median(layers, (0, 1)) * rng.uniform(0, 1)
    guess = around + rng.uniform(0, 1.5) ** 2 * span * warps(rng, size, 9)[0].transpose(1, 2, 0)
    seen = (texture / (0.005 + 0.25 * rng.uniform() ** 2)).clip(0, 1)[..., None]
    layers = seen * layers + (1 - seen) * guess
    noise = (0.1 * PIXEL + 0.05 * span) * rng.uniform(0, 1) ** 2
    layers = layers + noise * warps(rng, size, int(rng.integers(8, 24)))[0].transpose(1, 2, 0)
    return layers.transpose(2, 0, 1).astype(np.float32)
