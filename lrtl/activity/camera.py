"""Detect a fixed or slightly shaking camera, and cancel its shake and its changes of exposure."""

from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np
from cv2 import RANSAC

from lrtl.masks.pixels import local_deviation, reduce, shrink

ALIGN_AREA = 180 * 320  # pixels at which corners are tracked
MAX_SHAKE = 0.03  # displacement from the reference frame, as a fraction of the longer side
MIN_SHAKE = 0.15  # pixels at `ALIGN_AREA`; a smaller displacement is not worth resampling
MIN_CORNERS = 12  # inliers needed to estimate the camera's motion
MAX_ERRORS = (0.6, 2.0)  # px within which they agree; the second allows for parallax and snow
QUORUM = 1 / 3  # fraction of all corners that must agree
MAX_RESTLESS = 0.05  # fraction of the frame that may change constantly in a scene without texture
FEW_FRAMES = 8  # in fewer frames, a pan may look like shaking or like a fixed camera
VISIBLE = 3.0  # grey levels, of contrast and of change
CLIPPED = 245  # grey level from which a channel may be overexposed; compression blurs the limit
BRIGHT = 180  # grey level from which a smoothed pixel may include an overexposed one
MIN_LOST = 6  # grey levels of the reference's range that overexposure must cut off to matter


class Stabiliser:
    """Align frames with a reference frame (h, w, 3) uint8 by a similarity transform."""

    def __init__(self, reference: np.ndarray) -> None:
        self.reference, self.size, self.grey = reference, reference.shape[:2], _grey(reference)
        self.corners = cv2.goodFeaturesToTrack(self.grey, 80, 0.01, 10)

    def motion(self, frame: np.ndarray) -> np.ndarray | None:
        """Estimate the map (2, 3) from the reference's pixels to a frame's, if it clearly moved."""
        if self.corners is None or len(self.corners) < MIN_CORNERS:
            return None
        grey, moved = self._follow(frame)
        for error in MAX_ERRORS:
            matrix, agree = cv2.estimateAffinePartial2D(self.corners, moved, None, RANSAC, error)
            if matrix is not None and agree.sum() >= max(MIN_CORNERS, QUORUM * len(agree)):
                break
        else:
            return None
        if displacement(matrix, grey.shape) < MIN_SHAKE:
            return None
        # A herd on a plain floor has many corners, but fewer pixels than the scene around it.
        moved, still = (cv2.absdiff(one, self.grey) for one in (to_reference(grey, matrix), grey))
        gained, lost = (cv2.subtract(*pair) > VISIBLE for pair in ((still, moved), (moved, still)))
        if np.count_nonzero(lost) > np.count_nonzero(gained):
            return None
        matrix[:, 2] *= self.size[1] / grey.shape[1]
        return matrix

    def is_in_place(self, frame: np.ndarray) -> bool:
        """Tell whether a frame shows the reference's corners where they were.

        A few do not suffice, because those of an object that the camera follows stay in place.
        """
        errors = np.linalg.norm(self._follow(frame)[1] - self.corners, axis=2)
        return bool(np.mean(errors < MAX_ERRORS[-1]) >= QUORUM)

    def _follow(self, frame: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        grey = _grey(frame)
        grey = cv2.convertScaleAbs(grey, alpha=cv2.mean(self.grey)[0] / max(cv2.mean(grey)[0], 1))
        return grey, cv2.calcOpticalFlowPyrLK(
            self.grey, grey, self.corners, self.corners.copy(), winSize=(13, 13), maxLevel=2
        )[0]


class Aligned(NamedTuple):
    """Frames at one viewpoint and exposure."""

    samples: list[np.ndarray]
    motions: list[np.ndarray | None]  # see `Stabiliser.motion`
    stabiliser: Stabiliser


def align(
    frames: Sequence[np.ndarray], known: tuple[Stabiliser, np.ndarray] | None = None
) -> Aligned:
    """Align frames (h, w, 3) uint8 with a known viewpoint and image, or else with a typical one."""
    if known is None:
        middle = sorted(frames, key=lambda frame: sum(cv2.mean(frame)))[len(frames) // 2]
        known = Stabiliser(middle), middle
    stabiliser, reference = known
    motions = [*map(stabiliser.motion, frames)]
    samples = [
        match_exposure(to_reference(frame, motion), reference)
        for frame, motion in zip(frames, motions, strict=True)
    ]
    return Aligned(samples, motions, stabiliser)


def to_reference(image: np.ndarray, motion: np.ndarray | None) -> np.ndarray:
    """Resample an image (h, w, ...) of a frame at the pixels of the reference."""
    return _warp(image, motion, cv2.WARP_INVERSE_MAP)


def in_view(size: tuple[int, ...], motion: np.ndarray) -> np.ndarray:
    """Find the pixels (h, w) bool of the reference that a frame shows."""
    flags = cv2.WARP_INVERSE_MAP | cv2.INTER_LINEAR
    return cv2.warpAffine(np.full(size, 255, np.uint8), motion, size[::-1], flags=flags) == 255


def to_frame(image: np.ndarray, motion: np.ndarray | None) -> np.ndarray:
    """Resample an image (h, w, ...) of the reference at the pixels of a frame."""
    return _warp(image, motion, 0)


def match_exposure(frame: np.ndarray, reference: np.ndarray) -> np.ndarray:
    """Give a frame (h, w, 3) uint8 the reference's exposure, by a robust line per channel.

    An overexposed value is only a lower bound, so it is raised towards the reference's.
    """
    stride = max(1, round((frame.shape[0] * frame.shape[1] / 1500) ** 0.5))
    x, y = (
        one[::stride, ::stride].reshape(-1, 3).T.astype(float, order="C") + 1
        for one in (frame, reference)
    )
    gain, offset = np.median(y / x, 1, keepdims=True), np.zeros((3, 1))
    moments = np.stack([x, y, x * x, x * y], 1)  # (3, 4, n)
    for _ in range(3):
        weights = 1 / np.square(1 + np.square((y - gain * x - offset) / 8).mean(0))
        weights /= weights.sum()
        mean_x, mean_y, xx, xy = (moments @ weights[..., None]).swapaxes(0, 1)
        prior = 25.0  # squared grey levels; a plain scene cannot tell an offset from a gain
        gain = (xy - mean_x * mean_y + prior * mean_y / mean_x) / (xx - mean_x**2 + prior)
        offset = mean_y - gain * mean_x
    table = (gain * np.arange(1, 257) + offset - 1).round().clip(0, 255).astype(np.uint8)
    matched = cv2.LUT(frame, np.ascontiguousarray(table.T)[None])
    if table[:, -1].min() >= 255 - MIN_LOST or x.max() <= BRIGHT:
        return matched
    near = np.ones((5, 5), np.uint8)  # smoothing mixes overexposed pixels with their neighbours
    bright = cv2.dilate(cv2.threshold(frame, BRIGHT, 255, cv2.THRESH_BINARY)[1], near)
    lost = cv2.subtract(cv2.dilate(reference, near), np.append(table[:, CLIPPED], 0.0))
    return cv2.max(matched, cv2.min(reference, cv2.add(matched, cv2.min(lost, bright))))


def is_fixed(frames: Sequence[np.ndarray]) -> bool:
    """Tell whether aligned frames (h, w, 3) uint8 show one scene from one viewpoint.

    A moving camera makes most textured pixels change constantly. Moving objects change a pixel only
    while they pass, and a plain floor has no texture at all. Smooth changes are lighting.
    """
    small = [shrink(_grey(frame), ALIGN_AREA // 4).astype(np.float32) for frame in frames]
    small = np.stack([cv2.GaussianBlur(one, (0, 0), 1) for one in small])
    changes = small - np.median(small, 0)
    details = np.stack([*map(without_shading, changes)])
    change, allowed = np.median(np.abs([changes, details]), 1).min(0), MAX_RESTLESS
    if len(frames) < FEW_FRAMES:  # their median is close to each, whatever the camera does
        change = np.minimum(np.ptp(changes, axis=0), np.ptp(details, axis=0))
        allowed *= len(frames)
    contrast = np.median([local_deviation(one, 5) for one in small], 0)
    steady = (contrast > VISIBLE) & (change < 0.25 * contrast)
    restless = change > np.maximum(VISIBLE, 0.5 * contrast)
    return bool(restless.mean() < max(allowed, steady.mean()))


def without_shading(change: np.ndarray) -> np.ndarray:
    """Remove the smooth part of a signed difference (h, w, ...), which lighting explains."""
    return change - cv2.blur(change, (15, 15))


def _grey(frame: np.ndarray) -> np.ndarray:
    return reduce(cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY), ALIGN_AREA)


def displacement(matrix: np.ndarray, size: tuple[int, ...]) -> float:
    """Return how far a map (2, 3) moves the corners of a frame, at most."""
    corners = np.array([[0, size[1]] * 2, [0, 0, size[0], size[0]], [1] * 4])
    return float(np.linalg.norm(matrix @ corners - corners[:2], axis=0).max())


def _warp(image: np.ndarray, motion: np.ndarray | None, flags: int) -> np.ndarray:
    if motion is None:
        return image
    flags |= cv2.INTER_LINEAR
    return cv2.warpAffine(image, motion, image.shape[1::-1], None, flags, cv2.BORDER_REPLICATE)
