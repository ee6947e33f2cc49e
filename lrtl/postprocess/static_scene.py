"""The static-scene check: a foreground that does not move independently is removed."""

import math
from collections.abc import Sequence
from dataclasses import replace

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.losses.flow import quadratic_basis, squared_residuals
from lrtl.postprocess.step import Step
from lrtl.postprocess.window import Runner, Window
from lrtl.settings.stages import MergeConfig

MOTION_FILE = "motion.json"  # the result of the check, beside the masks
NOISE_FACTOR = 3  # panned walls reached 2.5, and DAVIS's training objects at least 3.4
MIN_FRAMES = 4  # in which a foreground must move; half the frames of a clip shorter than 8
MIN_OVERLAP = 0.5  # of a resting region with the foreground before or after it
BATCH = 64  # frames whose flow is in memory together


class RemoveStatic(Step):
    """The step that applies `remove_static`. A masked field of view would mislead it."""

    def __init__(self, config: MergeConfig) -> None:
        self.still = config.still

    def __call__(self, window: Window, runner: Runner) -> Window:
        """Replace the window's probabilities, and note the result of the check."""
        if window.field is not None:
            return window
        soft, motion = remove_static(window.foreground, window.reference_flow, self.still)
        return replace(window, foreground=soft, motion=motion)


def remove_static(
    soft: np.ndarray, flows: Sequence[np.ndarray] | None, still: float
) -> tuple[np.ndarray, dict]:
    """Zero the foreground of a whole clip wherever it is not connected in time to any motion.

    Args:
        soft: (F, h, w) foreground probabilities.
        flows: `Window.reference_flow`.
        still: the minimum motion relative to the background, in pixels at 854 x 480.

    Returns:
        The probabilities (F, h, w), and the summary from `measure_motion`.

    Raises:
        ValueError: `flows` is None, because the window is not a whole clip.
    """
    if flows is None:
        raise ValueError("merge.still needs a whole sequence; set it to 0")
    masks, residuals = torch.from_numpy(soft > 0.5), torch.empty(2, len(flows))
    for first in range(0, len(flows), BATCH):
        batch = slice(first, min(first + BATCH, len(flows)))
        flow = torch.from_numpy(np.stack([*flows[batch]]))
        residuals[:, batch] = torch.stack(background_residual(masks[batch].float(), flow))
    motion, moving = measure_motion(residuals[0], residuals[1], still)
    kept = keep_connected(masks, moving) if has_motion(motion) else torch.zeros_like(masks)
    return soft * F.max_pool2d(kept.float(), 3, 1, 1).numpy(), motion  # with a rim of one pixel


def background_residual(foreground: Tensor, flow: Tensor) -> tuple[Tensor, Tensor]:
    """Measure how far the flow is from a quadratic motion model of the background.

    Args:
        foreground: (F, h, w) soft or binary masks.
        flow: (F, 2, h, w) flow to a later frame, in pixels.

    Returns:
        The root mean square residual (F,) in pixels of the foreground, and that of the background.
    """
    basis = quadratic_basis(*flow.shape[-2:], flow.device)  # (6, hw)
    inside = foreground.flatten(1)  # (F, hw)
    residuals = squared_residuals(1 - inside[:, None], flow.flatten(2), basis)[:, 0]  # (F, hw)

    def rms(weights: Tensor) -> Tensor:
        return ((weights * residuals).sum(1) / weights.sum(1).clamp(min=1e-6)).sqrt()

    return rms(inside), rms(1 - inside)


def measure_motion(residual: Tensor, noise: Tensor, still: float) -> tuple[dict, Tensor]:
    """Find the frames in which the foreground moves independently.

    It moves in a frame if its residual reaches both `still` and `NOISE_FACTOR` times the noise.
    Frames are counted, not averaged, because an object may rest most of the time.

    Args:
        residual, noise: (F,) from `background_residual`, in pixels at 854 x 480; F may be 0.
        still: the minimum residual.

    Returns:
        The content of `motion.json`, and (F,) bool for the frames with motion. The keys are
        `frames` with motion, `of` for F, the number of frames `needed`, `still`, and the
        `departure` (residual) and `noise` of the weakest of the `needed` strongest frames.
    """
    count = len(residual)
    if not count:
        residual = noise = torch.zeros(1)
    needed = min(MIN_FRAMES, math.ceil(len(residual) / 2))
    margin = residual / (NOISE_FACTOR * noise).clamp(min=still)  # at least 1 where it moves
    last = margin.argsort(descending=True)[needed - 1]
    sizes = {"departure": round(residual[last].item(), 3), "noise": round(noise[last].item(), 3)}
    counts = {"frames": int((margin >= 1).sum()), "of": count, "needed": needed}
    return counts | sizes | {"still": still}, margin[:count] >= 1


def keep_connected(foreground: Tensor, moving: Tensor) -> Tensor:
    """Keep the regions of masks (F, h, w) bool that continue from, or lead to, frames with motion.

    In a frame without motion, a region stays if half of it overlaps the previous or the next kept
    foreground. So an object that stops is kept, and false positives in an empty scene are not.

    Args:
        foreground: (F, h, w) bool.
        moving: (n,) bool with n <= F; later frames repeat the last value.
    """
    moving = moving[torch.arange(len(foreground)).clamp(max=len(moving) - 1)]
    kept = (foreground & moving[:, None, None]).numpy()
    for frames in (range(len(kept)), range(len(kept) - 1, -1, -1)):
        _extend(kept, foreground.numpy(), frames, moving.numpy())
    return torch.from_numpy(kept)


def _extend(kept: np.ndarray, foreground: np.ndarray, frames: range, moving: np.ndarray) -> None:
    """Add to `kept` the resting regions that continue it, in one direction of time."""
    last = np.zeros_like(kept[0])
    for t in frames:
        if not moving[t] and last.any():
            count, regions = cv2.connectedComponents(foreground[t].view(np.uint8))
            areas = np.bincount(regions.ravel(), minlength=count)
            stays = np.bincount(regions[last], minlength=count) >= MIN_OVERLAP * areas
            stays[0] = False
            kept[t] |= stays[regions]
        last = kept[t] if kept[t].any() else last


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
