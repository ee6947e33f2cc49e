"""Masks as pseudo-labels: which of them are to be believed, and how images are varied for them."""

import cv2
import numpy as np
import torch

from lrtl.motion.following import follow, sample
from lrtl.motion.grids import query_grid
from lrtl.motion.steps import steps_of
from lrtl.motion.store import FlowStore

UNSTEADY = 0.25  # share of a video's frames from which nothing is learnt
SMALLEST = 0.7  # of a crop's sides
PASTED = 0.5  # share of images that get the foreground of another


def steady_targets(targets: np.ndarray, flow: FlowStore) -> np.ndarray:
    """Targets (F, h, w) uint8 that are nearer to a half, 128, where they flicker.

    A pixel gets the mean of its own target and of those before and after it along the flow. The
    `UNSTEADY` frames, whose foreground is least sure then, or is empty, are a half throughout.
    """
    soft, size = torch.from_numpy(targets) / 255, targets.shape[1:]
    there, back = steps_of(flow, 2, size)
    pixels = torch.from_numpy(query_grid(size, 1, 0))  # (2, hw)
    total, count = soft.flatten(1).clone(), torch.ones_like(soft).flatten(1)
    for t in range(len(soft) - 1):
        step = there[t : t + 1], back[t : t + 1]
        for own, other, flows in ((t, t + 1, step), (t + 1, t, step[::-1])):
            ((place, seen),) = follow(pixels, *flows)
            total[own] += seen * sample(soft[other, None, None], place)[0]
            count[own] += seen
    mean = total / count
    sureness = mean.square().sum(1) / (mean.sum(1) + 1)
    mean[sureness < sureness.quantile(UNSTEADY)] = 0.5
    return (255 * mean).round().byte().reshape(targets.shape).numpy()


def augmented(
    rng: np.random.Generator, frames: np.ndarray, targets: np.ndarray
) -> dict[str, np.ndarray]:
    """Crop, copy and paste (Ghiasi et al. 2021), and change colours.

    Args:
        rng: where it is drawn from.
        frames: (B, 3, h, w) uint8.
        targets: (B, h, w) uint8, the share of foreground in 255.

    Returns:
        Both, by their names.
    """
    originals, images = np.concatenate([frames, targets[:, None]], 1), []
    for original in originals:
        image = _crop(rng, original)
        if rng.random() < PASTED:
            other = _crop(rng, rng.choice(originals))
            image = np.where(other[3] > 128, other, image)
        images.append(image)
    return {
        "frames": np.stack([_recolour(rng, image[:3]) for image in images]),
        "targets": np.stack([image[3] for image in images]),
    }


def _crop(rng: np.random.Generator, image: np.ndarray) -> np.ndarray:
    """Any part of an image (C, h, w), enlarged to its size."""
    size = np.array(image.shape[1:])
    height, width = np.rint(size * rng.uniform(SMALLEST, 1)).astype(int)
    top, left = rng.integers(size - (height, width) + 1)
    part = image[:, top : top + height, left : left + width]
    return np.stack([cv2.resize(channel, image.shape[:0:-1]) for channel in part])


def _recolour(rng: np.random.Generator, frame: np.ndarray) -> np.ndarray:
    """A frame (3, h, w) uint8 of another saturation, contrast, brightness and white balance."""
    saturation, contrast, brightness = rng.uniform(0.6, 1.4, 3)
    colours = frame.mean(0) + saturation * (frame - frame.mean(0))
    colours = frame.mean() + contrast * (colours - frame.mean())
    return (brightness * rng.uniform(0.9, 1.1, (3, 1, 1)) * colours).clip(0, 255).astype(np.uint8)
