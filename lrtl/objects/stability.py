"""Temporal stability of a foreground, which flags doubtful masks without ground truth.

Points on an object stay on it. If a foreground flickers or jumps between regions, few of its points
were in it some frames earlier.
"""

import math
from collections import deque
from typing import Any

import numpy as np

from lrtl.motion.points import POINTS, Points, values_at
from lrtl.objects.labels import Labels

MIN_STABILITY = 0.4  # runs below this had a mean J of 13 on DAVIS, and the others 61


class Stability:
    """IoU of a foreground with itself `gap` frames earlier, counted over tracked points.

    The first `gap` frames of a clip are compared with its first frame.
    """

    def __init__(self, gap: int) -> None:
        self.earlier: deque[np.ndarray] = deque(maxlen=gap)
        self.intersection = self.union = 0

    def add(self, foreground: np.ndarray, points: Points) -> None:
        """Add the next mask (H, W) bool, with its frame's points for the same `gap`."""
        pixels, visible = points
        if len(pixels) > len(self.earlier) > 0:  # frames without flow have no points
            pair = [0, len(self.earlier)]
            ends = pixels[pair][:, :, visible[pair].all(0)]
            now, then = map(values_at, (foreground, self.earlier[0]), ends)
            self.intersection += int(np.count_nonzero(now & then))
            self.union += int(np.count_nonzero(now | then))
        self.earlier.append(foreground)

    def count(self, stable: int, marked: int, area: int) -> None:
        """Add a frame of some area without points, in which `stable` of the `marked` pixels are."""
        self.intersection += math.ceil(POINTS * stable / area)
        self.union += math.ceil(POINTS * marked / area)

    def state(self) -> list[Any]:
        """Return what the next frame needs."""
        masks = [Labels.pack(mask.view(np.uint8), mask) for mask in self.earlier]
        return [masks, self.intersection, self.union]

    def restore(self, state: list[Any]) -> None:
        """Continue from a result of `state`."""
        masks, self.intersection, self.union = state
        self.earlier.extend(Labels(*packed).foreground() for packed in masks)

    @property
    def value(self) -> float | None:
        """The IoU over all frames, from 0 to 1, or None if no point was ever foreground."""
        return round(self.intersection / self.union, 3) if self.union else None
