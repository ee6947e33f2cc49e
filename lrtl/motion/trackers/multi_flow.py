"""A tracker that chains flow over several gaps, so that it recovers points after an occlusion."""

from functools import lru_cache
from pathlib import Path
from typing import Self

import numpy as np
import torch
from torch import Tensor

from lrtl.motion.following import agree, is_inside, sample
from lrtl.motion.store import FlowStore
from lrtl.motion.trackers.chained import about_flow
from lrtl.settings.stages import TracksConfig

LEAST = 0.01  # px^2, the minimum error that each flow step adds to a chain
TOGETHER = 1.0  # px^2; chains within this squared distance of the best one are averaged with it


class MultiFlow:
    """A tracker that reaches each frame from several earlier ones, with the flow of every gap.

    A chain is extended where the flow is forward-backward consistent, and its error grows by the
    squared inconsistency. The chains that end near the one with the lowest error are averaged,
    weighted by the inverse of their errors. A track therefore does not jump when another chain
    becomes the best.

    A point that no chain reaches is marked invisible, and moves on with the flow at its position. A
    longer gap may recover it from a frame in which it was visible.

    The method follows Neoral, Serych and Matas 2024, who select a single chain by errors that a
    network predicts.
    """

    def __init__(self, flow: FlowStore, radius: int) -> None:
        """Track with the flow of a store, caching it for `radius` frames in each direction."""
        self.frames = flow.attributes["frames"]
        self.size = (flow.attributes["height"], flow.attributes["width"])
        self.made_by = about_flow(flow)
        gaps = flow.attributes["gaps"]
        self.gaps = sorted(gap for gap in gaps if gap > 0 and -gap in gaps)
        if 1 not in self.gaps:
            remedy = "set flow.gaps and run its rule"
            raise ValueError(f"{flow.path} has no flow of gaps -1 and 1; {remedy}")

        def read(frame: int, gap: int) -> Tensor:
            return torch.from_numpy(flow.read(frame, gap))[None]  # (1, 2, H, W)

        self.flow = lru_cache(2 * len(self.gaps) * (2 * radius + 1))(read)

    @classmethod
    def open(cls, source: Path, config: TracksConfig) -> Self:
        """Open a sequence's flow store. It needs gaps 1 and -1; other such pairs are used too."""
        return cls(FlowStore.open(source), config.radius)

    def track(self, points, frame, first, last):
        """Track points through a range of frames; see `Tracker.track`."""
        start = torch.from_numpy(np.asarray(points, np.float32))
        behind, ahead = self._follow(start, frame, first), self._follow(start, frame, last)
        positions, visibility = zip(*behind[:0:-1], *ahead, strict=True)
        return torch.stack(positions).numpy(), torch.stack(visibility).numpy()

    def _follow(self, points: Tensor, start: int, stop: int) -> list[tuple[Tensor, Tensor]]:
        """Return positions (2, N) and visibility (N,) for each frame from `start` to `stop`."""
        way = 1 if stop > start else -1
        track = [(points, torch.ones(points.shape[1], dtype=torch.bool))]
        errors = [torch.zeros(points.shape[1])]  # px^2
        for length in range(1, abs(stop - start) + 1):
            gaps = [gap for gap in self.gaps if gap <= length]
            frame, reached = start + way * length, []
            for gap in gaps:
                place, seen = track[-gap]
                there, back = self.flow(frame - way * gap, way * gap), self.flow(frame, -way * gap)
                step = sample(there, place)
                moved = place + step
                again = sample(back, moved)
                seen = seen & is_inside(moved, *self.size) & agree(step, again, gap)
                error = errors[-gap] + (step + again).square().sum(0) + LEAST
                reached.append((moved, torch.where(seen, error, torch.inf)))
            places, costs = map(torch.stack, zip(*reached, strict=True))  # (G, 2, N), (G, N)
            error, best = costs.min(0)
            near = places - places.gather(0, best.expand(1, 2, -1))
            weights = (near.square().sum(1) < TOGETHER) / costs  # 0 for a lost chain
            seen = error < torch.inf
            mean = (places * weights[:, None]).sum(0) / weights.sum(0)
            track.append((torch.where(seen, mean, places[0]), seen))
            errors.append(error)
        return track
