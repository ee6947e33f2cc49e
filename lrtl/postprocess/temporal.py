"""Weight, smooth and interpolate foreground probabilities along optical flow."""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.motion.chaining import chain_flow, pixel_grid, warp
from lrtl.motion.neighbours import MIN_SHARED
from lrtl.motion.planar import fit_planar_flow
from lrtl.postprocess.step import Step
from lrtl.postprocess.window import SERIAL, Runner, Window
from lrtl.settings.stages import MergeConfig

REFERENCE_QUANTILE = 0.3  # of the relative errors in a frame's foreground
MIN_REFERENCE_ERROR = 0.01  # relative to a pixel's motion; no flow is more accurate
TOLERANCE = 3.0  # multiple of the reference error above which a pixel is down-weighted
ERROR_BLUR = 5  # side in pixels of the square over which errors are averaged
MOTION_FLOOR = 0.05  # pixels added to the motion that errors are divided by
LOST_WEIGHT = 0.1  # of a key frame to which the flow cannot track a pixel


class Carried(NamedTuple):
    """The mask of a key frame, as the flow brings it to another frame."""

    values: np.ndarray  # (..., h, w)
    weights: np.ndarray  # (h, w), lower for a distant key frame and where the flow is inconsistent


class SmoothAndBlend(Step):
    """Smooth the probabilities over time, and blend them with the proposer's."""

    needs_flow = False

    def __init__(self, config: MergeConfig) -> None:
        self.radius, self.weight = config.steady, config.proposed

    def __call__(self, window: Window, runner: Runner) -> Window:
        """Replace the window's probabilities."""

        def smooth(soft: np.ndarray, from_flow: bool) -> np.ndarray:
            if not self.radius:
                return soft
            if from_flow:
                soft = downweight_inconsistent(soft, window.forward, window.backward, runner)
            return smooth_along_flow(soft, window.forward, window.backward, self.radius, runner)

        soft = smooth(window.foreground, window.from_flow)
        if self.weight and window.proposals is not None:
            soft = (1 - self.weight) * soft + self.weight * smooth(window.proposals, True)
        return replace(window, foreground=soft)


def downweight_inconsistent(
    soft: np.ndarray,
    forward: Sequence[np.ndarray],
    backward: Sequence[np.ndarray],
    runner: Runner = SERIAL,
) -> np.ndarray:
    """Lower the foreground probability (F, h, w) where forward and backward flow disagree.

    This suppresses smoke, water, reflections and occluded background. A pixel's round-trip error
    is divided by its motion relative to the background, and compared with that of the frame's most
    consistent foreground. The odds fall with the square of the excess.

    Args:
        soft, forward, backward, runner: as for `smooth_along_flow`.
    """
    pixels = pixel_grid(soft.shape[1:])

    def box_sum(values: np.ndarray) -> np.ndarray:
        return cv2.blur(values, (ERROR_BLUR, ERROR_BLUR), borderType=cv2.BORDER_CONSTANT)

    coverage = box_sum(np.ones(soft.shape[1:], np.float32))  # below 1 at the borders

    def downweight(t: int) -> np.ndarray:
        mask, previous = soft[t], slice(max(t - 1, 0), t)
        steps = [*zip(forward[t : t + 1], backward[t : t + 1], strict=True)]
        steps += zip(backward[previous], forward[previous], strict=True)
        inside = mask > 0.5
        if not steps or not inside.any():
            return mask
        errors = [_length(flow + warp(opposite, pixels + flow)) for flow, opposite in steps]
        flow = steps[0][0]
        motion = _length(flow - fit_planar_flow(flow).astype(np.float32))
        relative = box_sum(np.min(errors, 0)) / coverage / (motion + MOTION_FLOOR)
        reference = float(np.quantile(relative[inside], REFERENCE_QUANTILE))
        excess = np.maximum(relative / (TOLERANCE * max(reference, MIN_REFERENCE_ERROR)), 1)
        return mask / (mask + (1 - mask) * np.square(excess))

    return np.stack([*runner.map("proposals", downweight, range(len(soft)))])


def smooth_along_flow(
    soft: np.ndarray,
    forward: Sequence[np.ndarray],
    backward: Sequence[np.ndarray],
    radius: int,
    runner: Runner = SERIAL,
) -> np.ndarray:
    """Replace each probability by the root mean square along its pixel's trajectory.

    Objects are missed more often than background is detected. The root mean square therefore gives
    a detection more weight than a miss. A frame that shares almost no trajectories with its
    neighbours, such as a black frame before a video, gets an empty mask.

    Args:
        soft: (F, h, w) foreground probabilities.
        forward: F - 1 flows (2, h, w) from each frame to the next.
        backward: F - 1 flows from the next frame to each frame.
        radius: frames in each direction. A trajectory ends early where its flow is inconsistent.
        runner: executes the work of each frame.
    """
    pixels = pixel_grid(soft.shape[1:])

    def smooth(t: int) -> np.ndarray:
        past, future = slice(max(t - radius, 0), t), slice(t, t + radius)
        directions = {
            1: chain_flow(pixels, forward[future], backward[future]),
            -1: chain_flow(pixels, backward[past][::-1], forward[past][::-1]),
        }
        total, count, shared = np.square(soft[t]), np.ones_like(soft[t]), []
        for sign, track in directions.items():
            for distance, (points, visible) in enumerate(track, 1):
                total += visible * np.square(warp(soft[t + sign * distance, None], points)[0])
                count += visible
                if distance == 1:
                    shared.append(visible.mean())
        is_isolated = max(shared, default=1) < MIN_SHARED
        return np.zeros_like(total) if is_isolated else np.sqrt(total / count)

    return np.stack([*runner.map("proposals", smooth, range(len(soft)))])


def carry(
    mask: np.ndarray,
    key: int,
    t: int,
    forward: Sequence[np.ndarray],
    backward: Sequence[np.ndarray],
) -> Carried:
    """Bring masks (..., h, w) of frame `key` to frame `t`; flows are as in `smooth_along_flow`."""
    if key > t:
        flows = forward[t:key], backward[t:key]
    else:
        flows = backward[key:t][::-1], forward[key:t][::-1]
    *_, (points, visible) = chain_flow(pixel_grid(size := mask.shape[-2:]), *flows)
    weights = np.where(visible, np.float32(1), np.float32(LOST_WEIGHT)) / abs(key - t)
    return Carried(warp(mask.reshape(-1, *size), points).reshape(mask.shape), weights)


def mix(masks: Sequence[Carried]) -> np.ndarray:
    """Take the weighted mean (..., h, w) of some carried masks."""
    total = np.sum([one.weights * one.values for one in masks], 0)
    return (total / sum(one.weights for one in masks)).clip(0, 1)


def _length(vectors: np.ndarray) -> np.ndarray:
    """Compute the lengths (h, w) of vectors (2, h, w)."""
    return cv2.magnitude(vectors[0], vectors[1])
