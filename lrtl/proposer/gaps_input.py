"""The input of `GapsNet`: how a frame differs from its neighbours at several frame gaps.

Short gaps show fast objects and their boundaries. Long gaps show slow objects, and they tell water
and smoke from solid things, because only these still match their flow after many frames.
"""

from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.models.inputs import OPPONENTS
from lrtl.motion.estimators.dis import DisFlow
from lrtl.motion.planar import NOISE_FLOOR, fit_planar_flow
from lrtl.settings.stages import FlowConfig

GAPS = (1, 4, 12)  # frames
DETAIL = 2  # pictures have this many pixels for each side of a pixel of the input
PER_SIDE, PER_GAP = 4, 11  # channels
CAMERA = PER_GAP * len(GAPS)  # the first of three channels on the camera's motion
COLOURS = CAMERA + 3  # the first of brightness, two hues and contrast
CHANNELS = COLOURS + 4
SIDES = PER_GAP * np.arange(len(GAPS))[:, None] + (0, PER_SIDE)  # first channels, by gap and side
HORIZONTAL = np.r_[SIDES.ravel(), CAMERA]  # channels of motion along x; y is in the next one


class Neighbour(NamedTuple):
    """Another frame of the same scene."""

    picture: np.ndarray  # (2h, 2w, 3) uint8
    flow: np.ndarray  # (2, h, w) in pixels, from the frame to it


def distant_neighbour(picture: np.ndarray, other: np.ndarray) -> Neighbour:
    """Estimate the flow of a long gap by DIS, at the size of the input."""
    dis = DisFlow(FlowConfig("dis_fast", picture.shape[:2], (1,), 1, "float32"))
    first, second = ([_halved(dis.encode(one))] for one in (picture, other))
    return Neighbour(other, dis.flow(first, second)[0])


def gaps_input(
    picture: np.ndarray, ahead: Sequence[Neighbour], behind: Sequence[Neighbour]
) -> np.ndarray:
    """Build the input (h, w, CHANNELS) float32 for a picture (2h, 2w, 3) uint8.

    Each gap has `PER_GAP` channels. For the later and then the earlier neighbour, they are the
    flow's residual from a planar background motion, and the photometric errors of the flow and of
    that motion. Three more hold the mean residual along and across the camera's motion, and the
    typical residual, by which all are scaled.

    Args:
        picture: the frame.
        ahead, behind: the neighbours at `GAPS`. A shorter list stands for the later gaps with its
            last neighbour, and an empty one is replaced by the other.
    """
    grey = cv2.cvtColor(picture, cv2.COLOR_RGB2GRAY)
    size = grey.shape[0] // DETAIL, grey.shape[1] // DETAIL
    if not ahead and not behind:
        ahead = [Neighbour(picture, np.zeros((2, *size), np.float32))]
    sides = [
        [_compare(grey, one, sign) for one in neighbours]
        for sign, neighbours in ((1, ahead), (-1, behind))
        if neighbours
    ]
    channels, cameras = [], []
    for index in range(len(GAPS)):
        both = np.stack([side[min(index, len(side) - 1)] for side in (sides[0], sides[-1])])
        residual, errors, camera = both[:, :2], both[:, 2:4], both[:, 4:].mean(0)
        speed = np.sqrt(np.square(residual[:, :1]) + np.square(residual[:, 1:])) + 1e-9
        typical = max(float(np.median(speed[..., ::4, ::4])), NOISE_FLOOR / 2 * max(size))
        moving = residual * (np.log1p(speed / typical) / speed)
        pace = float(np.abs(camera).sum(0).mean())
        (u, v), (x, y) = moving.mean(0), camera / (pace + 4 * typical)
        channels += [*moving[0], *errors[0], *moving[1], *errors[1]]
        channels += [u * x + v * y, np.abs(u * y - v * x), np.log(typical) / 2 + 1]
        cameras.append([x, y, np.log(pace + 0.02) / 2 + 0.5])
    channels += [*cameras[0], *_appearance(picture, grey)]
    return np.stack(np.broadcast_arrays(*channels), -1, dtype=np.float32)


def mirrored(seen: np.ndarray) -> np.ndarray:
    """Turn inputs (..., h, w, CHANNELS) into those of the mirrored video."""
    signs = np.ones(CHANNELS, np.float32)
    signs[HORIZONTAL] = -1
    return seen[..., ::-1, :] * signs


def time_reversed(seen: np.ndarray) -> np.ndarray:
    """Turn inputs (..., h, w, CHANNELS) into those of the video played backward."""
    order, signs = np.arange(CHANNELS), np.ones(CHANNELS, np.float32)
    both = SIDES[..., None] + np.arange(PER_SIDE)
    order[both], signs[np.r_[HORIZONTAL, HORIZONTAL + 1]] = both[:, ::-1], -1
    return seen.take(order, -1) * signs


def flow_advantage(seen: np.ndarray) -> np.ndarray:
    """Read from an input how much better flow matches the nearest frames than the camera's motion.

    The result (h, w) is the logarithm of the ratio of their photometric errors.
    """
    sides = seen[..., :PER_SIDE] + seen[..., PER_SIDE : 2 * PER_SIDE]
    return (sides[..., 3] - sides[..., 2]) / 2


def nearest_speeds(seen: np.ndarray) -> tuple[np.ndarray, float]:
    """Read from an input the residual flow's length (h, w) and the camera's speed, at one gap."""
    typical, pace = np.exp(2 * seen[0, 0, [PER_GAP - 1, CAMERA + 2]] - (2, 1)).tolist()
    return typical * np.expm1(np.hypot(seen[..., 0], seen[..., 1])), pace - 0.02


def _compare(grey: np.ndarray, neighbour: Neighbour, sign: int) -> np.ndarray:
    """Return the residual flow, two photometric errors and the planar flow (6, h, w)."""
    other, flow = cv2.cvtColor(neighbour.picture, cv2.COLOR_RGB2GRAY), neighbour.flow
    plane = fit_planar_flow(flow).astype(np.float32)
    errors = [_photometric_error(grey, other, one) for one in (flow, plane)]
    return np.stack([*(sign * (flow - plane)), *errors, *(sign * plane)])


def _photometric_error(grey: np.ndarray, other: np.ndarray, flow: np.ndarray) -> np.ndarray:
    """Compare a picture with another that is warped by a flow (2, h, w); 0 where it leaves."""
    rows, columns = (np.arange(side, dtype=np.float32) for side in grey.shape)
    x, y = (cv2.resize(DETAIL * axis, grey.shape[::-1]) for axis in flow)
    warped = cv2.remap(other, x + columns, y + rows[:, None], cv2.INTER_LINEAR)
    change = cv2.subtract(warped, grey, dtype=cv2.CV_32F)
    error = _halved(np.abs(change - np.median(change[::8, ::8])))  # the exposure may change
    height, width = error.shape
    x, y = flow[0] + columns[:width], flow[1] + rows[:height, None]
    inside = (x > -0.2) & (x < width - 0.8) & (y > -0.2) & (y < height - 0.8)
    return inside * (np.log(error + 0.7) - 1)


def _appearance(picture: np.ndarray, grey: np.ndarray) -> list[np.ndarray]:
    """Return the standardised brightness and hues of a picture, and its logarithmic contrast."""
    colours = cv2.split(cv2.transform(_halved(picture).astype(np.float32), OPPONENTS))
    dx, dy = cv2.spatialGradient(grey)
    contrast = _halved((np.abs(dx) + np.abs(dy)) / np.float32(8))
    spread = colours[0].std() + 10
    return [*((one - one.mean()) / spread for one in colours), np.log(contrast + 0.5) - 1]


def _halved(image: np.ndarray) -> np.ndarray:
    return cv2.resize(image, None, fx=1 / DETAIL, fy=1 / DETAIL, interpolation=cv2.INTER_AREA)
