"""Choose the method for each interval of a fixed camera. Both drivers do so here."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import numpy as np

from lrtl.fixed_camera.arena.survey import Read, find_arena
from lrtl.fixed_camera.background.detail import in_detail
from lrtl.fixed_camera.stretches import find_stretches
from lrtl.postprocess.window import Stretch
from lrtl.settings.methods import BY_LABELS
from lrtl.settings.stages import MergeConfig

MAX_REFINED_BODY = 0.001  # fraction of the frame; DINOv2's patches resolve a larger animal


class Candidates(NamedTuple):
    """The methods that an interval may get."""

    max_body: float = 0.0  # of an arena's usual animal, as a fraction of the frame; 0 admits none
    count: int = 0  # the user-specified number of individuals, or 0
    has_network: bool = False  # whether a run's network replaces the background model

    @classmethod
    def of(cls, config: MergeConfig, count: int = 0, is_trained: bool = False) -> Candidates:
        """Leave large animals to a refinement, and all to a network that `is_trained` on images."""
        max_body = 1.0 if config.refinement == "none" else MAX_REFINED_BODY
        if is_trained or config.fixed_camera != "detect" or config.affinity == BY_LABELS:
            max_body = 0.0
        return cls(max_body, count, has_network=config.fixed_camera_weights is not None)

    def survey(self, frames: Sequence[np.ndarray]) -> list[Stretch]:
        """Find the intervals of a sequence whose frames can be read in any order, and `choose`."""

        def read(indices: list[int]) -> Iterable[np.ndarray]:
            return (frames[t] for t in indices)

        return [
            self.choose(one, frames[0].shape[:2], np.arange(one.first, one.end), read)
            for one in find_stretches(frames)
        ]

    def choose(
        self, stretch: Stretch, size: tuple[int, ...], numbers: np.ndarray, read: Read
    ) -> Stretch:
        """Give an interval its method, and the resolution that its objects need.

        Args:
            stretch: the interval.
            size: (H, W) of its frames.
            numbers: the rising indices of those that may be samples.
            read: yields them.
        """
        if arena := find_arena(size, numbers, read, self.max_body, self.count):
            return stretch._replace(method="arena", arena=arena, area=arena.area)
        stretch = in_detail(stretch, size[0] * size[1], numbers, read)
        return stretch._replace(method="network" if self.has_network else "background")
