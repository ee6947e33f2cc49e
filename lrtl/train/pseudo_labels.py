"""Prepare masks as pseudo-labels: temporal smoothing and augmentation."""

import cv2
import numpy as np
import torch

from lrtl.motion.following import follow, sample
from lrtl.motion.grids import query_grid
from lrtl.motion.steps import steps_of
from lrtl.motion.store import FlowStore

DROPPED_FRAMES = 0.25  # fraction of a video's frames that give no labels
MIN_CROP = 0.7  # fraction of each side
PASTE_PROBABILITY = 0.5  # that an image gets the foreground of another


def smooth_targets(targets: np.ndarray, flow: FlowStore) -> np.ndarray:
    """Move targets (F, h, w) uint8 towards 128, which means unknown, where they flicker.

    Each pixel is averaged with its neighbours in time along the flow. The `DROPPED_FRAMES` with the
    least confident or empty foreground become 128 throughout.
    """
    soft, size = torch.from_numpy(targets) / 255, targets.shape[1:]
    forward, backward = steps_of(flow, 2, size)
    pixels = torch.from_numpy(query_grid(size, 1, 0))  # (2, hw)
    total, count = soft.flatten(1).clone(), torch.ones_like(soft).flatten(1)
    for t in range(len(soft) - 1):
        step = forward[t : t + 1], backward[t : t + 1]
        for own, other, flows in ((t, t + 1, step), (t + 1, t, step[::-1])):
            ((points, visible),) = follow(pixels, *flows)
            total[own] += visible * sample(soft[other, None, None], points)[0]
            count[own] += visible
    mean = total / count
    confidence = mean.square().sum(1) / (mean.sum(1) + 1)
    mean[confidence < confidence.quantile(DROPPED_FRAMES)] = 0.5
    return (255 * mean).round().byte().reshape(targets.shape).numpy()


def augment(
    rng: np.random.Generator, frames: np.ndarray, targets: np.ndarray
) -> dict[str, np.ndarray]:
    """Crop, copy and paste (Ghiasi et al. 2021), and jitter colours.

    Args:
        rng: the source of randomness.
        frames: (B, 3, h, w) uint8.
        targets: (B, h, w) uint8, the foreground fraction times 255.

    Returns:
        The new `frames` and `targets`.
    """
    originals, images = np.concatenate([frames, targets[:, None]], 1), []
    for original in originals:
        image = _crop(rng, original)
        if rng.random() < PASTE_PROBABILITY:
            other = _crop(rng, rng.choice(originals))
            image = np.where(other[3] > 128, other, image)
        images.append(image)
    return {
        "frames": np.stack([_recolour(rng, image[:3]) for image in images]),
        "targets": np.stack([image[3] for image in images]),
    }


def _crop(rng: np.random.Generator, image: np.ndarray) -> np.ndarray:
    """Crop an image (C, h, w) at random, and resize the crop to (h, w)."""
    size = np.array(image.shape[1:])
    height, width = np.rint(size * rng.uniform(MIN_CROP, 1)).astype(int)
    top, left = rng.integers(size - (height, width) + 1)
    part = image[:, top : top + height, left : left + width]
    return np.stack([cv2.resize(channel, image.shape[:0:-1]) for channel in part])


def _recolour(rng: np.random.Generator, frame: np.ndarray) -> np.ndarray:
    """Jitter the saturation, contrast, brightness and white balance of a frame (3, h, w)."""
    saturation, contrast, brightness = rng.uniform(0.6, 1.4, 3)
    colours = frame.mean(0) + saturation * (frame - frame.mean(0))
    colours = frame.mean() + contrast * (colours - frame.mean())
    return (brightness * rng.uniform(0.9, 1.1, (3, 1, 1)) * colours).clip(0, 255).astype(np.uint8)
