"""Tracks that are smoothed jointly with the neighbours that move alike.

Eq. 4 sums singular values, so independent noise in tracks penalises every split of an image.
Chained flow has such noise, and slides onto occluders. Here each step of a chained track is
replaced by a local affine motion, fitted to the visible steps of similar tracks nearby. Neighbours
then share their errors, and an occluded point goes on with its surface, as with CoTracker.

The fits use a fixed number of anchor tracks, so time and memory are linear in the query points.
"""

from pathlib import Path
from typing import Self

import numpy as np
import torch
from torch import Tensor

from lrtl.machine.device import device
from lrtl.motion.affine import affine_moments, affine_steps
from lrtl.motion.camera import camera_motion
from lrtl.motion.grids import query_grid
from lrtl.motion.store import FlowStore
from lrtl.motion.trackers.chained import ChainedFlow
from lrtl.settings.stages import TracksConfig

ANCHORS = 1600  # approximate number of tracks that the motions are fitted to
BLOCK = 256  # query points that are fitted together; their affinities fit a CPU's cache
UNIT_AREA = 240 * 424  # lengths below are in pixels of a frame of this area
RADIUS = 60.0  # at which a neighbour has a quarter of the weight
SAME_SPEED = 1.0, 0.05  # squared difference of steps that still agree: absolute and relative
FIRST_STEP = 0.3  # weight of a track's first step in each direction if it is not visible


class JointFlow:
    """Chained flow with jointly smoothed positions. Visibility is that of `ChainedFlow`."""

    def __init__(self, flow: FlowStore, radius: int) -> None:
        self.chained = ChainedFlow(flow, radius)
        self.frames, self.size = self.chained.frames, self.chained.size
        self.made_by = self.chained.made_by
        area = self.size[0] * self.size[1]
        self.scale = (UNIT_AREA / area) ** 0.5
        stride = max(1, round((area / ANCHORS) ** 0.5))
        self.anchors = query_grid(self.size, stride, stride // 2 * (stride + 1))

    @classmethod
    def open(cls, source: Path, config: TracksConfig) -> Self:
        """Open the flow store of a sequence, with gaps 1 and -1."""
        return cls(FlowStore.open(source), config.radius)

    def track(
        self, points: np.ndarray, frame: int, first: int, last: int
    ) -> tuple[np.ndarray, np.ndarray]:
        """Track points through a range of frames; see `Tracker.track`."""
        both, count = np.concatenate([self.anchors, points], 1), self.anchors.shape[1]
        positions, visible = self.chained.track(both, frame, first, last)
        centre = np.array([[self.size[1]], [self.size[0]]], np.float32) / 2
        scaled, seen = (
            torch.from_numpy(part).to(device())
            for part in ((positions - centre) * np.float32(self.scale), visible)
        )
        shifts = smooth_jointly(scaled, seen, frame - first, count).cpu().numpy()
        return (points + shifts / self.scale).astype(np.float32), visible[:, count:]


def smooth_jointly(positions: Tensor, visible: Tensor, query: int, anchors: int) -> Tensor:
    """Smooth tracks with the motions of the anchors that are near and move alike.

    Args:
        positions: (T, 2, M + N) of M anchors and N points, in pixels from the frame's centre.
        visible: (T, M + N) bool.
        query: the row of the frame in which all tracks start.
        anchors: M.

    Returns:
        (T, 2, N) displacements of the points from their positions in that frame.
    """
    steps, points = positions.diff(dim=0), positions[query]  # (T - 1, 2, M + N), forward in time
    seen = (visible[:-1] & visible[1:]).to(steps.dtype)
    trust, first = seen.clone(), slice(max(query - 1, 0), query + 1)
    trust[first] = trust[first].clamp(min=FIRST_STEP)
    # With the camera's zoom and rotation, distant parts of the background would look unlike.
    own = steps - camera_motion(points, steps, trust, anchors)
    given = [part[..., :anchors] for part in (points, own, trust)]
    # A step that no anchor sees takes the mean of the steps that the anchors drift with.
    moments = affine_moments(given[0], steps[..., :anchors], seen[:, :anchors].clamp(min=1e-6))
    fitted = []
    for block in zip(
        *(x[..., anchors:].split(BLOCK, -1) for x in (points, own, trust)), strict=True
    ):
        fitted.append(affine_steps(block[0], moments @ affinities(given, block)))
    shifts = torch.nn.functional.pad(torch.cat(fitted, -1).cumsum(0), (0, 0, 0, 0, 1, 0))
    return shifts - shifts[query]


def affinities(anchors: list[Tensor], block: tuple[Tensor, ...]) -> Tensor:
    """Weigh M anchors for N points (M, N), by distance and by the steps that both tracks have.

    Each argument holds points (2, n), steps relative to the camera (S, 2, n) and trust (S, n).
    """
    (places, steps, trust), (points, own, own_trust) = anchors, block
    squares, own_squares = trust * steps.square().sum(1), own_trust * own.square().sum(1)
    left = torch.cat([squares, trust, -2 * (trust[:, None] * steps).flatten(0, 1)])
    right = torch.cat([own_trust, own_squares, (own_trust[:, None] * own).flatten(0, 1)])
    unlike = (left.T @ right).clamp_(min=0).div_(trust.T @ own_trust + 1e-6)
    tolerance = SAME_SPEED[0] + SAME_SPEED[1] * own_squares.sum(0) / own_trust.sum(0).clamp(1e-6)
    distances = torch.cdist(places.T / RADIUS, points.T / RADIUS).square_()
    weights = distances.add_(1).square_().mul_(unlike.div_(tolerance).add_(1).pow_(3)).reciprocal_()
    return weights.div_(weights.sum(0))
