"""The flow between a frame and its neighbours, as the networks that take flow receive it."""

from collections.abc import Sequence
from itertools import takewhile
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.motion.chaining import chain_flow, pixel_grid

MAX_REPEATS = 5  # consecutive frames that may show the same picture
MIN_MOTION = 0.25  # of the largest motion nearby; less is a repeated frame with coding noise
MIN_SHARED = 0.25  # fraction of points that can be tracked to a neighbour of the same scene
STRIDE = 16  # pixels between those points


class FlowStep(NamedTuple):
    """The flow from one frame to another, reduced to what `flow_either_way` needs."""

    flow: np.ndarray  # (2, h, w) in pixels of that size
    same_scene: bool
    motion: float  # geometric mean of the mean and the largest displacement


def summarise_step(flow: np.ndarray, opposite: np.ndarray, size: tuple[int, int]) -> FlowStep:
    """Summarise a flow (2, H, W) at `size`, given the flow in the opposite direction."""
    magnitude = np.abs(flow)
    motion = float(magnitude.mean() * magnitude.max()) ** 0.5
    return FlowStep(smaller_flow(flow, size), is_same_scene(flow, opposite), motion)


def flow_either_way(
    ahead: Sequence[FlowStep], behind: Sequence[FlowStep], size: tuple[int, int]
) -> np.ndarray:
    """Choose the flow (2, 2, h, w) to a later frame and from an earlier one.

    At either end of a scene, the one available direction is used for both. Repeated frames are
    skipped; see `first_moving`.

    Args:
        ahead: up to `MAX_REPEATS` steps forward in time, starting at the frame.
        behind: likewise, backward in time.
        size: (h, w) of the steps.
    """
    flows, nearest = [], []
    for sign, steps in ((1, ahead), (-1, behind)):
        within = [*takewhile(lambda step: step.same_scene, steps)]
        flows += [sign * within[first_moving(within)].flow] if within else []
        nearest += [sign * step.flow for step in steps[:1]]
    chosen = flows or nearest
    return np.stack((chosen * 2)[:2]) if chosen else np.zeros((2, 2, *size), np.float32)


def first_moving(steps: Sequence[FlowStep]) -> int:
    """Find the first of consecutive steps that is not between two copies of one picture."""
    largest = max(step.motion for step in steps)
    return next(index for index, step in enumerate(steps) if step.motion >= MIN_MOTION * largest)


def is_same_scene(flow: np.ndarray, opposite: np.ndarray) -> bool:
    """Tell whether enough of a flow (2, H, W) is forward-backward consistent."""
    [(_, visible)] = chain_flow(pixel_grid(flow.shape[1:], STRIDE), [flow], [opposite])
    return bool(visible.mean() >= MIN_SHARED)


def smaller_flow(flow: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Downsample a flow (2, H, W) by averaging to (2, h, w), in pixels of that size."""
    small = [cv2.resize(axis, size[::-1], interpolation=cv2.INTER_AREA) for axis in flow]
    scale = np.array([size[1] / flow.shape[2], size[0] / flow.shape[1]], np.float32)
    return np.stack(small) * scale[:, None, None]
