"""The scales of a clip's time and motion.

Durations and gains in the other modules are in ticks, which are frames at 25 a second, or the
frames of a slower clip.
"""

from collections.abc import Iterable
from typing import NamedTuple

import numpy as np

from lrtl.objects.counting.bodies import Blobs, Bodies

TICKS = 25  # in a second
# The least and the most frames in a tick. A frame of a slow camera is no better evidence than any
# other, and a recording of a very fast one is so short that its frames must count for more.
TICK_FRAMES = 1, 8
# Ticks of hidden frames after which nothing is known about an object that was moving.
LONG_PAUSE = 50
# Blobs of this size show the usual step, and it is this quantile of their steps.
# Raising the quantile follows rarer leaps, and confuses more neighbours.
MIN_STEPPING, STEP_QUANTILE = 0.4, 0.75
STRIDE_STEPS = 2  # raising it makes the links of fast objects cheaper, and also false ones


class Pace(NamedTuple):
    """How fast a clip was filmed, and how far its individuals get between two frames."""

    tick: float = 1.0  # in frames
    stride: float = 1.0  # `STRIDE_STEPS` usual steps in sides, and at least 1

    @classmethod
    def at(cls, rate: float | None) -> Pace:
        """Take the frames a second, if they are known."""
        return cls(float(np.clip((rate or TICKS) / TICKS, *TICK_FRAMES)))

    @property
    def long_pause(self) -> int:
        """`LONG_PAUSE` in frames."""
        return round(LONG_PAUSE * self.tick)


def usual_stride(pairs: Iterable[tuple[Blobs, Blobs]], bodies: Bodies) -> float:
    """Measure `Pace.stride` between the blobs of consecutive frames that are nearest each other."""
    steps = []
    for pair in pairs:
        before, after = (
            one.points[one.areas > MIN_STEPPING * bodies.expected(one.points)] for one in pair
        )
        if not len(before) or not len(after):
            continue
        distances = np.abs(before.mean(1)[:, None] - after.mean(1))
        is_mutual = distances.argmin(0)[distances.argmin(1)] == np.arange(len(before))
        steps += (distances.min(1) / np.sqrt(bodies.expected(before)))[is_mutual].tolist()
    return max(STRIDE_STEPS * float(np.quantile(steps or [0], STEP_QUANTILE)), 1)
