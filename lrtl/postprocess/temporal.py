"""Consistency weighting and temporal smoothing of foreground probabilities along optical flow."""

from collections.abc import Sequence

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.models.flow_unet import plane_flow
from lrtl.motion.following import follow, sample
from lrtl.motion.grids import query_grid
from lrtl.motion.neighbours import MIN_SHARED
from lrtl.postprocess.window import SERIAL, Runner

REFERENCE_QUANTILE = 0.3  # of the relative errors in a frame's foreground
MIN_REFERENCE_ERROR = 0.01  # relative to a pixel's motion; no flow is more accurate
TOLERANCE = 3.0  # multiple of the reference error above which a pixel is down-weighted
ERROR_BLUR = 5  # side in pixels of the square over which errors are averaged
MOTION_FLOOR = 0.05  # pixels added to the motion that errors are divided by


def downweight_inconsistent(
    soft: Tensor, forward: Sequence[Tensor], backward: Sequence[Tensor], runner: Runner = SERIAL
) -> Tensor:
    """Lower the foreground probability (F, h, w) where forward and backward flow disagree.

    This suppresses smoke, water, reflections and occluded background. A pixel's round-trip error
    is divided by its motion relative to the background, and compared with that of the frame's most
    consistent foreground. The odds fall with the square of the excess.

    Args:
        soft, forward, backward, runner: as for `smooth_along_flow`.
    """
    height, width = soft.shape[1:]
    pixels = torch.from_numpy(query_grid((height, width), 1, 0))  # (2, hw)

    def downweight(t: int) -> Tensor:
        mask, previous = soft[t], slice(max(t - 1, 0), t)
        steps = [*zip(forward[t : t + 1], backward[t : t + 1], strict=True)]
        steps += zip(backward[previous], forward[previous], strict=True)
        inside = mask > 0.5
        if not steps or not inside.any():
            return mask
        ends = [
            step[0].flatten(1) + sample(opposite, pixels + step[0].flatten(1))
            for step, opposite in steps
        ]
        error = torch.stack(ends).square().sum(1).amin(0).sqrt().reshape(1, 1, height, width)
        error = F.avg_pool2d(error, ERROR_BLUR, 1, ERROR_BLUR // 2, count_include_pad=False)[0, 0]
        flow = steps[0][0][0].numpy()
        motion = torch.from_numpy(np.hypot(*(flow - plane_flow(flow)))).float()
        relative = error / (motion + MOTION_FLOOR)
        reference = relative[inside].quantile(REFERENCE_QUANTILE).clamp(min=MIN_REFERENCE_ERROR)
        excess = (relative / (TOLERANCE * reference)).clamp(min=1)
        return mask / (mask + (1 - mask) * excess.square())

    return torch.stack([*runner.map("proposals", downweight, range(len(soft)))])


def smooth_along_flow(
    soft: Tensor,
    forward: Sequence[Tensor],
    backward: Sequence[Tensor],
    radius: int,
    runner: Runner = SERIAL,
) -> Tensor:
    """Replace each probability by the root mean square along its pixel's trajectory.

    Objects are missed more often than background is detected. The root mean square therefore gives
    a detection more weight than a miss. A frame that shares almost no trajectories with its
    neighbours, such as a black frame before a video, gets an empty mask.

    Args:
        soft: (F, h, w) foreground probabilities.
        forward: F - 1 flows (1, 2, h, w) from each frame to the next.
        backward: F - 1 flows from the next frame to each frame.
        radius: frames in each direction. A trajectory ends early where its flow is inconsistent.
        runner: executes the work of each frame.
    """
    height, width = soft.shape[1:]
    pixels = torch.from_numpy(query_grid((height, width), 1, 0))  # (2, hw)

    def smooth(t: int) -> Tensor:
        past, future = slice(max(t - radius, 0), t), slice(t, t + radius)
        directions = [
            (range(t + 1, len(soft)), forward[future], backward[future]),
            (range(t - 1, -1, -1), backward[past][::-1], forward[past][::-1]),
        ]
        total, count, shared = soft[t].flatten().square(), torch.ones(height * width), []
        for frames, *flows in directions:
            for frame, (points, visible) in zip(frames, follow(pixels, *flows), strict=False):
                total += visible * sample(soft[frame, None, None], points)[0].square()
                count += visible
                if abs(frame - t) == 1:
                    shared.append(visible.float().mean())
        is_isolated = max(shared, default=1) < MIN_SHARED
        mean = torch.zeros_like(total) if is_isolated else (total / count).sqrt()
        return mean.unflatten(0, (height, width))

    return torch.stack([*runner.map("proposals", smooth, range(len(soft)))])
