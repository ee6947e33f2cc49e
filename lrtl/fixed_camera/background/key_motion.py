"""Rough motion masks for all frames of a fixed camera, from the proposer's on a few key frames.

An object stays near the places that it has in the key frames before and after. The background model
shows which of those pixels it covers in between, so those frames need no flow.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from functools import partial
from itertools import pairwise
from typing import Any

import cv2
import numpy as np

from lrtl.files.images import with_aspect
from lrtl.fixed_camera.background.estimation import find_swaying
from lrtl.media.spans import spread_over
from lrtl.postprocess.window import ProposeAt, Runner

KEY_STRIDE = 10  # frames from one key frame to the next, at most
MIN_SOFT = 0.25  # probability in a key frame from which any change belongs to an object
MAX_SPEED = 0.012  # an object's largest step per frame, as a fraction of the longer side
SWAY_FRAMES, SWAY_STEPS = 128, 24  # swaying is measured over 128 frames, with 24 samples
SWAY_SIZE = 96, 160  # those flows have this area


class KeyMotion:
    """The proposer's probabilities in at least `fewest` evenly spaced frames of a window."""

    def __init__(
        self, frames: Sequence[np.ndarray], propose_at: ProposeAt, fewest: int, runner: Runner
    ) -> None:
        count = max(fewest, 2, 1 + -(-(len(frames) - 1) // KEY_STRIDE))
        self.frames, self.indices = frames, spread_over(len(frames), count)
        found = runner.map("proposals", partial(propose_at, frames), self.indices)
        self.soft: dict[int, np.ndarray] = dict(zip(self.indices, found, strict=True))
        self.size = self.soft[0].shape

    def moving(self, t: int, size: tuple[int, int]) -> np.ndarray:
        """Return the motion mask of a key frame, as uint8 of a size (h, w)."""
        return 255 * (cv2.resize(self.soft[t], size[::-1]) > 0.5).view(np.uint8)

    def between(self, t: int, changed: np.ndarray, strong: np.ndarray) -> np.ndarray:
        """Estimate the probabilities (h, w) of any frame, given `Model.changes` at that size."""
        first = self.indices[bisect_right(self.indices, t) - 1]
        last = self.indices[bisect_left(self.indices, t)]
        soft = np.maximum(self.soft[first], self.soft[last])
        side = 1 + 2 * round(MAX_SPEED * max(self.size) * min(t - first, last - t))
        reached = cv2.dilate((soft > 0.5).view(np.uint8), np.ones((side, side), np.uint8))
        return cv2.GaussianBlur(
            np.maximum(changed * (soft > MIN_SOFT), strong * reached), (0, 0), 1
        )

    def swaying(self) -> np.ndarray:
        """Compute `find_swaying` from small flows between some of the first frames."""
        estimator: Any = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_FAST)
        estimator.setFinestScale(0)
        estimator.setVariationalRefinementIterations(0)
        chosen = spread_over(min(len(self.frames), SWAY_FRAMES), SWAY_STEPS)
        size = with_aspect(SWAY_SIZE, self.size, 16)
        small = (
            cv2.resize(self.frames[t], size[::-1], interpolation=cv2.INTER_AREA) for t in chosen
        )
        pairs = pairwise(cv2.cvtColor(one, cv2.COLOR_RGB2GRAY) for one in small)
        return find_swaying([estimator.calc(a, b, None).transpose(2, 0, 1) for a, b in pairs])
