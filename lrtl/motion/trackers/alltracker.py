"""AllTracker: flow from the query frame to all frames of its window, which points are read from.

Harley et al., "AllTracker: Efficient dense point tracking at high resolution", ICCV 2025. The model
is the published one, called as its demo calls it: 4 updates over sliding windows of 16 frames whose
longest side is 1024 px. A call takes as long for one point as for all. The code is under the MIT
License.
"""

from pathlib import Path
from typing import Any

import numpy as np
import torch
import torch.nn.functional as F

from lrtl.datasets.layout import Sequence
from lrtl.machine.compute import Compute
from lrtl.motion.trackers import learned
from lrtl.settings.stages import TracksConfig

LONGEST = 1024  # px of the longer side of the frames it sees
WINDOW, UPDATES = 16, 4
VISIBLE = 0.6  # of visibility times confidence, as in the published evaluation


def open_alltracker(
    source: Path, config: TracksConfig, compute: Compute | None = None
) -> "AllTracker":
    """Build an AllTracker for a prepared sequence.

    Raises:
        ValueError: AllTracker's code is not there, or the weights are not of this model.
    """
    model = learned.import_code("alltracker").Net(WINDOW, init_weights=False)
    return AllTracker(
        Sequence.distinct(source), config, learned.with_weights(model, config), compute
    )


class AllTracker(learned.Learned):
    """Tracks every pixel of the query frame, so that there are no auxiliary points."""

    def __init__(
        self, sequence: Sequence, config: TracksConfig, model: Any, compute: Compute | None = None
    ) -> None:
        height, width = (side * LONGEST // max(config.size) // 8 * 8 for side in config.size)
        super().__init__(sequence, config, model, (height, width), compute)

    def track(self, points, frame, first, last):
        """Track points through a range of frames; see `Tracker.track`."""
        return learned.both_ways(self._follow, points, frame, first, last)

    def _follow(self, points: np.ndarray, frames: np.ndarray):
        """Track points (2, N) from the first of some frames on."""
        if len(frames) == 1:
            return points[None], np.ones((1, points.shape[1]), bool)
        dense = self._call(np.pad(frames, (0, max(3 - len(frames), 0)), mode="edge"))
        height, width = self.images.shape[-2:]
        at = points * self.scale * 2 / np.array([[width - 1], [height - 1]]) - 1  # in [-1, 1]
        grid = torch.tensor(at.T[None, None], dtype=torch.float32).expand(len(dense), -1, -1, -1)
        values = F.grid_sample(dense, grid, align_corners=True)[: len(frames), :, 0]  # (T, 4, N)
        moved, seen = values[:, :2].numpy() / self.scale, values[:, 2:].prod(1) >= VISIBLE
        positions, visible = points + moved, seen.numpy()
        positions[0], visible[0] = points, True
        return positions, visible

    def _call(self, frames: np.ndarray) -> torch.Tensor:
        """Flow in px from the first of some frames, visibility and confidence: (T, 4, h, w)."""
        where = next(self.model.parameters()).device
        video = self.images[frames][None].to(where)  # (1, T, 3, h, w)
        with torch.inference_mode(), self.compute.autocast(), learned.cuda_or_cpu():
            flow, seen, *_ = self.model.forward_sliding(video, iters=UPDATES)
        return torch.cat([flow[0], seen[0]], dim=1).float().cpu()
