"""Measure by point tracks what moves independently of the background.

The tracks of a static scene have low rank. Here they are a quadratic function of position, for the
camera's motion, plus one direction for parallax, which the background shows. A track is rated by
its distance from that model relative to the background's, so the speed of other objects does not
matter.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from lrtl.motion.chaining import chain_flow, pixel_grid
from lrtl.motion.points import Points, values_at

ROUNDS = 4  # of the robust fit
MIN_FITTED, MAX_FITTED = 50, 1000  # tracks of the background
NOISE_QUANTILE = 0.6  # of the background's distances
MIN_NOISE = 1e-4  # of the square root of the frame's area
MIN_SPAN, SPAN = 4, 10  # frames that a track must cover, and that it covers if it can
MOVING_RATIO = 6.0  # median ratio from which a region moves, over `MIN_SPAN` frames
FIRST_RATIO, CERTAIN_RATIO = 1.7, 5.5  # between them, a pixel's evidence rises from 0 to 1
MAX_PARALLAX = 2.0  # times the motion of the camera; a fixed camera has none
HALO = 1 / 72  # of the frame's longer side, by which flow spills over an object's boundary


def residual_ratios(
    tracks: np.ndarray, background: np.ndarray, side: float, parallax: float = 0.0
) -> np.ndarray:
    """Rate tracks (N,) by their distance from the background's motion, in units of its noise.

    Args:
        tracks: (n, 2, N) positions in pixels.
        background: (N,) bool, the tracks to which the model is fitted. With too few, all are NaN.
        side: the square root of the frame's area.
        parallax: the most that is put down to depth, as a multiple of the camera's motion.
    """
    fitted = np.flatnonzero(background)
    if len(fitted) < MIN_FITTED:
        return np.full(len(background), np.nan)
    fitted = fitted[:: 1 + len(fitted) // MAX_FITTED]
    x, y = tracks[0].astype(float) / side - 0.5
    basis = np.stack([np.ones_like(x), x, y, x * x, x * y, y * y], 1)
    moves = (tracks[1:] - tracks[0]).reshape(-1, len(x)).T  # (N, 2n - 2)
    known, targets = basis[fitted], moves[fitted]
    distances = _lengths(targets - np.median(targets, 0))  # a plain fit would bend to a slow object

    def noise() -> float:
        return float(np.quantile(distances, NOISE_QUANTILE)) + MIN_NOISE * side

    def unexplained(rows: np.ndarray | slice) -> np.ndarray:
        camera = basis[rows] @ model
        left, most = moves[rows] - camera, parallax * np.linalg.norm(camera, axis=1)
        return _lengths(left - (left @ direction).clip(-most, most)[:, None] * direction)

    for _ in range(ROUNDS):
        weights = (1 + (distances[:, None] / noise()) ** 2) ** -2
        model = np.linalg.lstsq((weights * known).T @ known, (weights * known).T @ targets)[0]
        left = targets - known @ model
        direction = np.linalg.eigh((weights * left).T @ left)[1][:, -1]
        distances = unexplained(fitted)
    return unexplained(slice(None)) / noise()


def motion_evidence(
    soft: np.ndarray, t: int, forward: Sequence[np.ndarray], backward: Sequence[np.ndarray]
) -> np.ndarray:
    """Rate from 0 to 1 how surely the pixels (h, w) of frame `t` move independently.

    A pixel must do so in every direction of time in which it can be tracked.

    Args:
        soft: (h, w) foreground probabilities of that frame.
        t: its index.
        forward, backward: flows (2, h, w) from each frame to the next, and back.
    """
    grid, ahead, behind = pixel_grid(soft.shape), slice(t, t + SPAN), slice(max(t - SPAN, 0), t)
    halo = np.ones((2 * round(HALO * max(soft.shape)) + 1,) * 2, np.uint8)
    background, ratios = cv2.dilate(soft, halo).ravel() < 0.3, np.full(soft.size, np.nan)
    sides = (forward[ahead], backward[ahead]), (backward[behind][::-1], forward[behind][::-1])
    for flows, opposites in (side for side in sides if len(side[0]) >= MIN_SPAN):
        positions, visible = zip(*chain_flow(grid, flows, opposites), strict=True)
        tracks, seen = np.stack([grid, *positions]).reshape(-1, 2, soft.size), visible[-1].ravel()
        own = residual_ratios(tracks, background & seen, soft.size**0.5, MAX_PARALLAX)
        ratios = np.fmin(ratios, np.where(seen, own, np.nan))
    ratios = cv2.erode(np.nan_to_num(ratios).astype(np.float32).reshape(soft.shape), halo)
    lowest = np.float32(FIRST_RATIO)
    return np.log(ratios.clip(lowest, CERTAIN_RATIO) / lowest) / np.log(CERTAIN_RATIO / lowest)


def region_motion(regions: np.ndarray, foreground: np.ndarray, points: Points) -> np.ndarray:
    """Judge the R regions (H, W) of a foreground: (R + 1,) 1 if moving, -1 if not, 0 if unknown."""
    verdicts, (pixels, visible) = np.zeros(regions.max() + 1, np.int8), points
    if len(pixels) > MIN_SPAN and len(verdicts) > 1:
        tracks = pixels[: MIN_SPAN + 1].compress(visible[MIN_SPAN], 2)
        ratios = residual_ratios(tracks, ~values_at(foreground, tracks[0]), regions.size**0.5)
        at, votes = values_at(regions, tracks[0]), np.nan_to_num(np.sign(ratios - MOVING_RATIO))
        verdicts[:] = np.sign(np.bincount(at, votes, len(verdicts)))
    return verdicts


def _lengths(vectors: np.ndarray) -> np.ndarray:
    return np.sqrt(np.square(vectors).mean(1))
