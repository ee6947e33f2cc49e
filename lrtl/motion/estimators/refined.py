"""RAFT-small's flow with variational refinement, replaced by DIS where that fits the frames better.

RAFT handles large motion, but its error of a tenth of a pixel hides motion of one or two pixels.
DIS is accurate for small motion and fails behind fast objects.
"""

from typing import Any

import cv2
import numpy as np

from lrtl.machine.compute import Compute
from lrtl.motion.estimators.dis import DisFlow
from lrtl.motion.estimators.raft import Encoding, RaftFlow
from lrtl.settings.stages import FlowConfig

REFINEMENT_STEPS = 5
SMOOTHNESS = 5.0  # OpenCV's alpha; its default of 20 smooths slow objects away
ERROR_WINDOW = 13  # side in pixels over which the photometric error is averaged
MARGIN = 1.2  # factor by which RAFT's error must exceed that of DIS
NOISE = 0.5  # grey levels
MAX_ERROR = 20  # grey levels; pixels that differ more are occluded
MAX_DISAGREEMENT = 0.02  # fraction of the width; DIS is rejected further from RAFT


class RefinedFlow:
    """RAFT-small, then variational refinement (Brox et al. 2004), or DIS."""

    def __init__(self, config: FlowConfig, compute: Compute | None = None) -> None:
        self.raft, self.dis = RaftFlow(config, compute), DisFlow()
        self.batch = self.raft.batch
        self.refinement = cv2.VariationalRefinement.create()
        self.refinement.setFixedPointIterations(REFINEMENT_STEPS)
        self.refinement.setAlpha(SMOOTHNESS)

    def encode(self, frame: np.ndarray, factor: float = 1) -> tuple[np.ndarray, Encoding]:
        """Return an RGB frame (H, W, 3) uint8 in grey, and `RaftFlow.encode` of it."""
        return self.dis.encode(frame), self.raft.encode(frame, factor)

    def flow(self, first: list[tuple], second: list[tuple]) -> np.ndarray:
        """Return the flows (B, 2, H, W) float32 in pixels from B frames to B others."""
        greys, ones = map(list, zip(*first, strict=True))
        others, twos = map(list, zip(*second, strict=True))
        far = map(self._refine, greys, others, self.raft.flow(ones, twos))
        return np.stack(list(map(better, greys, others, far, self.dis.flow(greys, others))))

    def _refine(self, grey: np.ndarray, other: np.ndarray, flow: np.ndarray) -> np.ndarray:
        """Refine the flow (2, H, W) between two grey frames (H, W) uint8."""
        calc: Any = self.refinement.calc  # wants (H, W, 2)
        return calc(grey, other, np.ascontiguousarray(flow.transpose(1, 2, 0))).transpose(2, 0, 1)


def better(grey: np.ndarray, other: np.ndarray, far: np.ndarray, exact: np.ndarray) -> np.ndarray:
    """Choose at each pixel between two flows (2, H, W) of two grey frames (H, W) uint8.

    `exact` is chosen where it is close to `far` and has a lower photometric error.
    """
    near = np.hypot(*(exact - far)) < MAX_DISAGREEMENT * grey.shape[1]
    fits = (
        MARGIN * (photometric_error(grey, other, exact) + NOISE)
        < photometric_error(grey, other, far) + NOISE
    )
    return np.where(near & fits, exact, far)


def photometric_error(grey: np.ndarray, other: np.ndarray, flow: np.ndarray) -> np.ndarray:
    """Compute the error (H, W) in grey levels of warping a frame by a flow (2, H, W)."""
    height, width = grey.shape
    x, y = (np.mgrid[:height, :width][::-1] + flow).astype(np.float32)
    moved = cv2.remap(other, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    difference = np.minimum(cv2.absdiff(grey, moved), MAX_ERROR).astype(np.float32)
    return cv2.blur(difference, (ERROR_WINDOW, ERROR_WINDOW))
