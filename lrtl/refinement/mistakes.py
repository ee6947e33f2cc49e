"""Simulated errors of a proposer's objects. Many follow an object through the whole clip."""

import numpy as np

from lrtl.synthetic.coarse import displaced, signed_distance
from lrtl.synthetic.shapes import log_uniform

PERSISTENT = 0.5  # probability that a wrong patch is in every frame
MISSED = 0.08  # probability that a frame lacks an object
MERGED, INVENTED = 0.4, 0.2  # probabilities that two objects share an id at times, and one is false


def with_mistakes(rng: np.random.Generator, truth: np.ndarray) -> np.ndarray:
    """Corrupt the masks (T, K, h, w) of objects, from 0 to 1. An empty one may become false."""
    masks = np.stack([_corrupt(rng, one) for one in truth.swapaxes(0, 1)], 1)
    present = np.flatnonzero(truth.any((0, 2, 3)))
    if len(present) > 1 and rng.random() < MERGED:
        (kept, lost), frames = rng.choice(present, 2, replace=False), rng.random(len(masks)) < 0.3
        masks[frames, kept] += masks[frames, lost]
        masks[frames, lost] = 0
    return (masks / masks.sum(1, keepdims=True).clip(1)).astype(np.float32)


def _corrupt(rng: np.random.Generator, truth: np.ndarray) -> np.ndarray:
    """Add and remove patches of one object (T, h, w), and displace its boundary."""
    count, size = len(truth), truth.shape[1:]
    grid, areas = np.indices(size, np.float32), truth.sum((1, 2))
    centres = np.einsum("thw,chw->tc", truth, grid) / areas.clip(1e-3)[:, None]
    extent, patches = areas.max() ** 0.5, rng.integers(5)
    if not extent:
        centres[:], extent = rng.uniform(0, size), rng.uniform(5, 25)
        patches = 2 * (rng.random() < INVENTED)
    masks = truth.copy()
    for _ in range(patches):
        frames = rng.random(count) < (1 if rng.random() < PERSISTENT else 0.35)
        places = centres + extent * (rng.normal(0, 0.5, 2) + rng.normal(0, 0.1, (count, 2)))
        radii = extent * log_uniform(rng, 0.15, 0.7) * np.exp(rng.normal(0, 0.4, (2, 1, 1)))
        inside = np.square((grid - places[..., None, None]) / radii).sum(1) < 1
        masks[inside & frames[:, None, None]] = rng.random() < 0.5
    error = log_uniform(rng, 0.2, 1.5)
    masks = np.stack([displaced(rng, signed_distance(mask), error) + 0.5 for mask in masks])
    return masks.clip(0, 1) * (rng.random((count, 1, 1)) > MISSED)
