"""Prepare masks as pseudo-labels: temporal smoothing and augmentation."""

from functools import cache, partial

import cv2
import numpy as np
import torch

from lrtl.files.on_demand import OnDemand
from lrtl.motion.following import follow, sample
from lrtl.motion.grids import query_grid
from lrtl.motion.steps import steps_of
from lrtl.motion.store import FlowStore

DROPPED_FRAMES = 0.25  # fraction of a video's frames that give no labels
MIN_CROP = 0.7  # fraction of each side
PASTE_PROBABILITY = 0.5  # that an image gets the foreground of another


def smooth_targets(targets: np.ndarray | OnDemand, flow: FlowStore) -> np.ndarray | OnDemand:
    """Move targets (F, h, w) uint8 towards 128, which means unknown, where they flicker.

    Each pixel is averaged with its neighbours in time along the flow. The `DROPPED_FRAMES` with the
    least confident or empty foreground become 128 throughout. Targets that are read on demand are
    also smoothed on demand.
    """
    is_held, smooth = isinstance(targets, np.ndarray), partial(_smooth_frame, targets, flow)
    smooth = cache(smooth) if is_held else smooth
    confidence = torch.tensor([smooth(t)[1] for t in range(len(targets))])
    is_dropped = (confidence < confidence.quantile(DROPPED_FRAMES)).numpy()
    smoothed = OnDemand(
        lambda t: np.full_like(targets[t], 128) if is_dropped[t] else smooth(t)[0],
        range(len(targets)),
    )
    return smoothed.stacked() if is_held else smoothed


def _smooth_frame(
    targets: np.ndarray | OnDemand, flow: FlowStore, t: int
) -> tuple[np.ndarray, float]:
    """Average a target with its neighbours, and compute the confidence of its foreground."""
    own = torch.from_numpy(targets[t]) / 255
    forward, backward = steps_of(flow, 0, size := (len(own), own.shape[1]))
    pixels = torch.from_numpy(query_grid(size, 1, 0))  # (2, hw)
    total, count = own.flatten(), torch.ones(own.numel())
    for other, ways in ((t - 1, (backward, forward)), (t + 1, (forward, backward))):
        if 0 <= other < len(targets):
            first = min(t, other)
            ((points, visible),) = follow(pixels, *(way[first : first + 1] for way in ways))
            total += visible * sample(torch.from_numpy(targets[other])[None, None] / 255, points)[0]
            count += visible
    mean = total / count
    confidence = mean.square().sum() / (mean.sum() + 1)
    return (255 * mean).round().byte().reshape(size).numpy(), confidence.item()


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
