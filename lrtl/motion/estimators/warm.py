"""RAFT-small with a warm start from coarse DIS flow, followed by variational refinement.

RAFT's first updates only find the coarse motion, which DIS finds in a fraction of their time. Its
last updates gain less subpixel accuracy than the refinement does. A pair's flow depends on its two
frames alone, so it is the same however a sequence is split or resumed.
"""

from dataclasses import replace
from typing import Any

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.motion.chaining import pixel_grid
from lrtl.motion.estimators.raft import Encoding, RaftFlow
from lrtl.motion.estimators.refined import SMOOTHNESS
from lrtl.motion.neighbours import smaller_flow
from lrtl.settings.stages import WARM_UPDATES, FlowConfig

COARSE_SCALE = 4  # by which frames are reduced for DIS; RAFT's features have a scale of 8
MIN_COARSE_SIDE = 32  # px; OpenCV's DIS fails on smaller frames
REFINEMENT_STEPS = 2
MATCH_MARGIN = 0.02  # of the cosine of RAFT's features, by which zero flow must beat DIS

Encoded = tuple[np.ndarray, Encoding]  # a grey frame (H, W) uint8, and RAFT's encoding


class WarmFlow:
    """Coarse DIS flow, then RAFT-small, then variational refinement (Brox et al. 2004)."""

    def __init__(self, config: FlowConfig) -> None:
        self.raft = RaftFlow(replace(config, updates=max(config.updates - WARM_UPDATES, 1)))
        self.batch = self.raft.batch
        self.dis: Any = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
        self.dis.setFinestScale(0)
        self.dis.setPatchSize(6)
        self.dis.setPatchStride(2)
        self.dis.setVariationalRefinementIterations(2)
        self.refinement: Any = cv2.VariationalRefinement.create()
        self.refinement.setFixedPointIterations(REFINEMENT_STEPS)
        self.refinement.setAlpha(SMOOTHNESS)

    def encode(self, frame: np.ndarray) -> Encoded:
        """Return an RGB frame (H, W, 3) uint8 in grey, and RAFT's encoding of it."""
        return cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY), self.raft.encode(frame)

    def flow(self, first: list[Encoded], second: list[Encoded]) -> np.ndarray:
        """Return the flows (B, 2, H, W) float32 in pixels from B frames to B others."""
        greys, ones = map(list, zip(*first, strict=True))
        others, twos = map(list, zip(*second, strict=True))
        flows = self.raft.flow(ones, twos, torch.cat([*map(self._start, first, second)]))
        fields = np.ascontiguousarray(flows.transpose(0, 2, 3, 1))
        return np.stack([*map(self.refinement.calc, greys, others, fields)]).transpose(0, 3, 1, 2)

    def _start(self, first: Encoded, second: Encoded) -> Tensor:
        """Estimate the flow (1, 2, h, w) that RAFT starts from, in pixels of its features."""
        one, two = first[1].features.float(), second[1].features.float()
        size = [max(side // COARSE_SCALE, MIN_COARSE_SIDE) for side in first[0].shape[::-1]]
        pair = [cv2.resize(grey, size, interpolation=cv2.INTER_AREA) for grey, _ in (first, second)]
        flow = self.dis.calc(*pair, None).transpose(2, 0, 1)
        coarse = smaller_flow(flow, (one.shape[2], one.shape[3]))
        return or_zero(torch.from_numpy(coarse)[None].to(one), one, two)


def or_zero(flow: Tensor, first: Tensor, second: Tensor) -> Tensor:
    """Zero a flow (1, 2, h, w) wherever features (1, C, h, w) match better without it.

    DIS spreads the background's motion over an object that the camera follows.
    """
    height, width = flow.shape[2:]
    targets = (flow + torch.from_numpy(pixel_grid((height, width))).to(flow)).permute(0, 2, 3, 1)
    grid = 2 * targets / flow.new_tensor([width - 1, height - 1]) - 1
    moved = F.grid_sample(second, grid, padding_mode="border", align_corners=True)
    gain = F.cosine_similarity(first, second) - F.cosine_similarity(first, moved)
    return torch.where(F.avg_pool2d(gain[:, None], 3, 1, 1) > MATCH_MARGIN, 0, flow)
