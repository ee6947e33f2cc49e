"""Choose the patches of a video's frame whose features must be computed again.

Features go stale where the colours change. That matters most on moving objects, so the change is
weighted by DINOv2's attention and by the motion relative to the camera's.
"""

from collections.abc import Sequence
from typing import Any

import cv2
import numpy as np
import torch

from lrtl.motion.camera import camera_motion
from lrtl.motion.chaining import pixel_grid, warp
from lrtl.settings.stages import PATCH

FLOW_CELL = 4  # px of a patch's side in the frames whose flow is estimated
MIN_FLOW_SIDE = 32  # px; OpenCV's DIS fails on smaller frames
MIN_CHANGE = 2.0  # grey levels that are added to the change of every patch
AGE_CHANGE = 0.2  # grey levels that are added per frame since a patch was encoded
MIN_SPEED = 0.05  # patches per frame that are added to the speed of every patch
MAX_ATTENTION = 8.0  # times the mean; DINOv2 gives a few background patches far more
URGENT_PRIORITY = 14.0  # patches above it are encoded however many they are
CUT_ERROR = 10.0  # grey levels; a larger median photometric error of the flow is a cut


class PatchSchedule:
    """Follow the N patches of consecutive frames, and choose those that are encoded again.

    Args:
        fraction: the smallest fraction of the patches that is chosen in a frame.
    """

    def __init__(self, fraction: float) -> None:
        self.fraction = fraction
        self.estimator: Any = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
        self.estimator.setFinestScale(0)
        self.estimator.setVariationalRefinementIterations(2)

    def start(self, frame: np.ndarray) -> None:
        """Begin with an RGB frame (14h, 14w, 3) float32 whose patches are all encoded."""
        self.grid = frame.shape[0] // PATCH, frame.shape[1] // PATCH
        self.centres = pixel_grid(self.grid).reshape(2, -1).T  # (N, 2) as (x, y), in patches
        self.grey, self.colours = self._reduce(frame)  # colours are those of the last encoding
        self.offsets = np.zeros_like(self.centres)  # to the point that a patch's features describe
        self.ages = np.zeros(len(self.centres), np.float32)  # frames since the last encoding

    def step(self, frame: np.ndarray, attention: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Go on to the next frame, given the attention (N,) to the previous one, with a mean of 1.

        Returns:
            For each patch the previous frame's patch (N,) that showed the same point, and the
            sorted patches to encode. After a cut these are all patches.
        """
        grey, colours = self._reduce(frame)
        field = self.estimator.calc(grey, self.grey, None)
        predicted = warp(self.grey[None], pixel_grid(grey.shape) + field.transpose(2, 0, 1))
        is_cut = np.median(np.abs(predicted - grey)) > CUT_ERROR
        flow = _resized(field, self.grid).reshape(-1, 2)
        flow *= np.divide(self.grid, grey.shape)[::-1]
        sources, self.offsets = self._nearest(self.centres + flow)
        self.grey, self.colours, self.ages = grey, self.colours[sources], self.ages[sources] + 1
        change = np.abs(colours - self.colours).mean(1)
        priority = self._priority(change, attention[sources], flow)
        count = max(round(self.fraction * len(change)), np.sum(priority > URGENT_PRIORITY), 1)
        chosen = np.sort(np.argsort(-priority, kind="stable")[: None if is_cut else count])
        self.colours[chosen], self.offsets[chosen], self.ages[chosen] = colours[chosen], 0, 0
        return sources, chosen

    def _priority(self, change: np.ndarray, attention: np.ndarray, flow: np.ndarray) -> np.ndarray:
        """Rate the patches (N,). Every cue is spread to the neighbours, to cover boundaries."""
        points, steps = (torch.from_numpy(PATCH * part.T) for part in (self.centres, flow))
        camera = camera_motion(points, steps[None], torch.ones(1, len(flow)), len(flow))[0]
        speed = ((steps - camera).norm(dim=0) / PATCH).numpy().reshape(self.grid)
        speed = cv2.dilate(speed, np.ones((3, 3), np.uint8)).ravel() + MIN_SPEED
        staleness = self._blurred(change, 1.0) + MIN_CHANGE + AGE_CHANGE * self.ages
        return staleness * self._blurred(attention.clip(max=MAX_ATTENTION), 1.5) * np.sqrt(speed)

    def _blurred(self, values: np.ndarray, sigma: float) -> np.ndarray:
        return cv2.GaussianBlur(values.reshape(self.grid), (0, 0), sigma).ravel()

    def _nearest(self, points: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Find the features nearest to points (N, 2) of the previous frame, and their offsets.

        The offsets let motion of less than half a patch per frame add up.
        """
        described = self.centres + self.offsets
        around = pixel_grid((3, 3)).reshape(2, 9).T - 1
        x, y = (points.round()[:, None] + around).clip(0, np.subtract(self.grid[::-1], 1)).T
        candidates = (y * self.grid[1] + x).astype(np.int64).T  # (N, 9)
        best = np.square(described[candidates] - points[:, None]).sum(2).argmin(1)
        sources = candidates[np.arange(len(points)), best]
        return sources, described[sources] - points

    def _reduce(self, frame: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Make the grey frame for the flow, and the colours (N, 12) of the patches' quarters."""
        rows, columns = self.grid
        small = _resized(frame, [max(FLOW_CELL * side, MIN_FLOW_SIDE) for side in self.grid])
        quarters = _resized(small, (2 * rows, 2 * columns)).reshape(rows, 2, columns, -1)
        return small.mean(2).astype(np.uint8), quarters.swapaxes(1, 2).reshape(rows * columns, -1)


def _resized(image: np.ndarray, size: Sequence[int]) -> np.ndarray:
    return cv2.resize(image, size[::-1], interpolation=cv2.INTER_AREA)
