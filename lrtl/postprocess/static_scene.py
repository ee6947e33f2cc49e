"""The static-scene check: a foreground that does not move independently is removed."""

import math
from collections.abc import Sequence
from dataclasses import replace

import cv2
import numpy as np

from lrtl.masks.regions import region_means
from lrtl.motion.independence import flow_residuals
from lrtl.postprocess.step import Step
from lrtl.postprocess.window import Runner, Window
from lrtl.settings.stages import MergeConfig

MOTION_FILE = "motion.json"  # the result of the check, beside the masks
NOISE_FACTOR = 3  # panned walls reached 2.5, and DAVIS's training objects at least 3.4
MIN_FRAMES = 4  # a foreground must move in this many frames, or in half of a shorter clip
MIN_OVERLAP = 0.5  # of a resting region with the foreground before or after it


class RemoveStatic(Step):
    """Zero the foreground of a whole clip wherever it is not connected in time to any motion."""

    def __init__(self, config: MergeConfig) -> None:
        self.still = config.still

    def __call__(self, window: Window, runner: Runner) -> Window:
        """Replace the window's probabilities, and note the result of the check."""
        if window.field is not None:  # its surround would be taken for the background
            return window
        if window.reference_flow is None:
            raise ValueError("merge.still needs a whole sequence; set it to 0")
        motion, moving = measure_motion(window.foreground > 0.5, window.reference_flow, self.still)
        kept = keep_connected((window.foreground > 0.5) & has_motion(motion), moving)
        with_rim = np.stack([cv2.dilate(mask.view(np.uint8), np.ones((3, 3))) for mask in kept])
        return replace(window, foreground=window.foreground * with_rim, motion=motion)


def measure_motion(
    masks: np.ndarray, flows: Sequence[np.ndarray], still: float
) -> tuple[dict, np.ndarray]:
    """Find the frames whose masks (F, h, w) move independently, by `Window.reference_flow`.

    A mask moves if its residual reaches both `still` and `NOISE_FACTOR` times the background's.
    Frames are counted, not averaged, because an object may rest most of the time.

    Returns:
        The content of `motion.json`, and a bool per flow. The keys are `frames` with motion, `of`
        all flows, the number `needed`, `still`, and the `departure` (residual) and `noise` of the
        weakest of the `needed` strongest frames.
    """
    residual, noise = np.transpose([*map(flow_residuals, masks, flows)] or [(0.0, 0.0)])
    needed = min(MIN_FRAMES, math.ceil(len(residual) / 2))
    margin = residual / (NOISE_FACTOR * noise).clip(still)  # at least 1 where it moves
    last = margin.argsort()[-needed]
    sizes = {"departure": round(residual[last].item(), 3), "noise": round(noise[last].item(), 3)}
    counts = {"frames": int((margin >= 1).sum()), "of": len(flows), "needed": needed}
    return counts | sizes | {"still": still}, margin >= 1


def keep_connected(masks: np.ndarray, moving: np.ndarray) -> np.ndarray:
    """Keep the regions of masks (F, h, w) bool that continue from, or lead to, frames with motion.

    An object that stops is kept, and false positives in an empty scene are not. Frames beyond
    `moving` (n,) bool repeat its last value.
    """
    kept = masks & np.pad(moving, (0, len(masks) - len(moving)), "edge")[:, None, None]
    for frames in (range(len(kept)), range(len(kept))[::-1]):
        last = np.zeros_like(kept[0])
        for t in frames:
            kept[t] |= region_means(masks[t], last) >= MIN_OVERLAP
            last = kept[t] if kept[t].any() else last
    return kept


def has_motion(motion: dict) -> bool:
    """Tell from the summary of `measure_motion` whether the foreground moves independently."""
    return motion["frames"] >= motion["needed"]


def describe_motion(motion: dict) -> str:
    """Put the summary of `measure_motion` in words."""
    if has_motion(motion):
        return f"its foreground moves on its own in {motion['frames']} of {motion['of']} frames"
    most = f"departs from the background's motion by {motion['departure']} px a frame"
    least = f"merge.still asks for {motion['still']} of 854 x 480"
    noise = f"and {NOISE_FACTOR} times the noise of {motion['noise']}, in {motion['needed']} frames"
    return f"nothing was found that moves on its own: what does most {most}; {least}, {noise}"
