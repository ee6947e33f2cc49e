"""Measure whether the motion of points explains a pair of frames.

A photometric error alone says little, since right motion leaves a large one in fast, dark or noisy
video. The motion is therefore compared with DIS flow, and only at points where either has a
clear match. Frames without such matches give no evidence either way.
"""

from typing import Any, NamedTuple

import cv2
import numpy as np

from lrtl.activity.noise import MIN_CHANGE
from lrtl.files.images import resize_frame
from lrtl.motion.chaining import pixel_grid, warp

MAX_SIDE_PX, MIN_SIDE_PX = 480, 48  # of the frames as they are compared
PATCH_RADIUS_PX = 4
MAX_POINTS = 6000  # those at which the frames differ are preferred
MAX_MATCH_ERROR = 0.2  # 1 minus the correlation of two patches that match clearly
# Another displacement is refuted if it is this far from such a match, and has this much more error.
MIN_DISTANCE_PX, MIN_RELATIVE_DISTANCE = 0.7, 0.3
MIN_ERROR_RATIO, MIN_ERROR_EXCESS = 2.0, 0.05
# Good estimators overlook ripples and tiny objects, so this fraction of all points may lag behind.
MAX_OVERLOOKED_FRACTION = 0.025
MIN_MOTION_PX = 0.1  # motion that stays below this everywhere has no such allowance
MARGIN_POINTS = 30


class Evidence(NamedTuple):
    """Numbers of points. A static point that is given as static counts as neither kind."""

    confirmed: int
    refuted: int


def weigh_motion(
    first: np.ndarray,
    second: np.ndarray,
    starts: np.ndarray,
    ends: np.ndarray,
    size: tuple[int, int],
) -> Evidence:
    """Count the points whose motion two RGB frames confirm, and those whose motion they refute.

    Args:
        first: the frame (H, W, 3) uint8 in which the motion starts.
        second: the frame in which it ends.
        starts: the points (2, N) in the first frame, as x and y.
        ends: the same points in the second frame.
        size: the (H, W) of the frames in whose pixels the points are.
    """
    if not starts.size:
        return Evidence(0, 0)
    finest = np.minimum(size, first.shape[:2])
    height, width = (max(round(n), MIN_SIDE_PX) for n in finest * min(MAX_SIDE_PX / max(finest), 1))
    first, second = (_grey(frame, (height, width)) for frame in (first, second))
    scale = np.divide((width, height), size[::-1]).astype(np.float32)[:, None, None]
    starts, ends = ((one[..., None] + 0.5) * scale - 0.5 for one in (starts, ends))
    changed = cv2.blur((cv2.absdiff(first, second) > MIN_CHANGE).astype(np.float32), (5, 5))
    x, y = starts[..., 0].clip(0, [[width - 1], [height - 1]]).round().astype(int)
    chosen = np.argsort(np.random.default_rng(0).random(len(x)) - changed[y, x])[:MAX_POINTS]
    total, starts, ends = starts.shape[1], starts[:, chosen], ends[:, chosen]
    matches = starts + warp(_reference_flow(first, second), starts)
    returned = matches + warp(_reference_flow(second, first), matches)
    found = _distance(matches, starts)
    tolerance = np.maximum(MIN_RELATIVE_DISTANCE * found, MIN_DISTANCE_PX)
    patches = _patches(first, starts)

    static, given, least = (
        1 - (patches * _patches(second, points)).sum(1) for points in (starts, ends, matches)
    )
    is_consistent = _distance(returned, starts) < MIN_DISTANCE_PX
    moving = is_consistent & _beats(least, static) & (found > tolerance)
    differs = _distance(ends, matches) > tolerance
    refuted = is_consistent & _beats(least, given) & differs
    # In fast video DIS fails, and its few chance matches must not be the only evidence.
    confirmed = (moving & ~refuted) | (differs & _beats(given, np.minimum(least, static)))
    lengths = _distance(ends, starts)
    overlooked = refuted & (lengths < found - tolerance) & (lengths.max() > MIN_MOTION_PX)
    allowance = min(overlooked.sum(), MAX_OVERLOOKED_FRACTION * total)
    return Evidence(int(confirmed.sum()), int(refuted.sum() - allowance))


def _beats(error: np.ndarray, other: np.ndarray) -> np.ndarray:
    return (error < MAX_MATCH_ERROR) & (other > MIN_ERROR_RATIO * error + MIN_ERROR_EXCESS)


def _grey(frame: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    return cv2.cvtColor(resize_frame(frame, size), cv2.COLOR_RGB2GRAY)


def _reference_flow(first: np.ndarray, second: np.ndarray) -> np.ndarray:
    estimator: Any = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    return estimator.calc(first, second, None).transpose(2, 0, 1)


def _patches(frame: np.ndarray, points: np.ndarray) -> np.ndarray:
    """Sample normalised patches (N, P) around points (2, N, 1). A flat one matches nothing."""
    side = 2 * PATCH_RADIUS_PX + 1
    offsets = pixel_grid((side, side)).reshape(2, 1, -1) - PATCH_RADIUS_PX
    smooth = cv2.GaussianBlur(frame.astype(np.float32), (0, 0), 0.7)
    patches = warp(smooth[None], points + offsets)[0]
    patches -= patches.mean(1, keepdims=True)
    return patches / np.sqrt(np.square(patches).sum(1, keepdims=True) + side**2 / 2)


def _distance(points: np.ndarray, others: np.ndarray) -> np.ndarray:
    return np.linalg.norm(points - others, axis=0)[:, 0]
