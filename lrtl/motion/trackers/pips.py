"""PIPs++: every point on its own, ahead and back through the whole window at once.

Zheng et al., "PointOdyssey: A large-scale synthetic dataset for long-term point tracking", ICCV
2023. The model is the published one, called as its demo calls it: 16 updates from standstill on
frames of 512 x 896. It says nothing about visibility: points are visible inside the frame. The
papers use it with a context of 15 frames (Table 8). The code is under the MIT License.
"""

from pathlib import Path
from typing import Any

import numpy as np
import torch

from lrtl.datasets.layout import Sequence
from lrtl.machine.compute import Compute
from lrtl.motion.trackers import learned
from lrtl.settings.stages import TracksConfig

RESOLUTION = (512, 896)  # (h, w) in px
UPDATES = 16
FEWEST = 8  # frames of a call; the model normalises over time, which over a few leaves noise
POINTS_AT_ONCE = 1024  # of a call, whose correlations with all frames are held together


def open_pips(source: Path, config: TracksConfig, compute: Compute | None = None) -> "Pips":
    """Build a PIPs++ for a prepared sequence.

    Raises:
        ValueError: the code of PIPs++ is not there, or the weights are not of this model.
    """
    model = learned.import_code("pips2").Pips(stride=8)
    return Pips(Sequence.distinct(source), config, learned.with_weights(model, config), compute)


class Pips(learned.Learned):
    """Tracks points independently of each other, so that there are no auxiliary points."""

    def __init__(
        self, sequence: Sequence, config: TracksConfig, model: Any, compute: Compute | None = None
    ) -> None:
        super().__init__(sequence, config, model, RESOLUTION, compute)

    def track(self, points, frame, first, last):
        """Track points through a range of frames; see `Tracker.track`."""
        return learned.both_ways(self._follow, points, frame, first, last)

    def _follow(self, points: np.ndarray, frames: np.ndarray):
        """Track points (2, N) from the first of some frames on."""
        positions = np.repeat(points[None], len(frames), axis=0)  # (T, 2, N)
        at_once = min(self.config.points_per_call, POINTS_AT_ONCE)
        seen = np.pad(frames, (0, max(FEWEST - len(frames), 0)), mode="edge")
        for start in range(0, points.shape[1] if len(frames) > 1 else 0, at_once):
            part = np.s_[..., start : start + at_once]
            positions[part] = self._call(points[part], seen)[: len(frames)]
        positions[0] = points
        x, y = positions[:, 0], positions[:, 1]
        height, width = self.size
        return positions, (x >= 0) & (x <= width - 1) & (y >= 0) & (y <= height - 1)

    def _call(self, points: np.ndarray, frames: np.ndarray) -> np.ndarray:
        """Positions (T, 2, N) from one call of the model."""
        where = next(self.model.parameters()).device
        still = torch.from_numpy(points * self.scale).T.expand(1, len(frames), -1, -1)
        with torch.inference_mode(), self.compute.autocast(), learned.cuda_or_cpu():
            updates, *_ = self.model(
                still.to(where), self.images[frames][None].to(where), iters=UPDATES, beautify=True
            )
        return updates[-1][0].float().transpose(1, 2).cpu().numpy() / self.scale
