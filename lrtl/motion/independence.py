"""Measure by point tracks what moves independently of the background.

The tracks of a static scene have low rank. Here they are a quadratic function of position, for the
camera's motion, plus one direction for parallax, which the background shows. A track is rated by
its distance from that model relative to the background's, so the speed of other objects does not
matter. A static object in front of that scene follows the camera's motion too, but faster.
"""

from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.motion.chaining import chain_flow, pixel_grid
from lrtl.motion.points import Points, values_at

ROUNDS = 4  # of the robust fit
MIN_FITTED, MAX_FITTED = 50, 1000  # tracks of the background
NOISE_QUANTILE = 0.6  # of the background's distances
MIN_NOISE = 1e-4  # of the square root of the frame's area
MIN_SPAN, SPAN = 4, 10  # frames that a track must cover, and that it covers if it can
SPEED_SPAN = 3  # frames; a longer track is often cut off by something that passes
MOVING_RATIO = 6.0  # median ratio from which a region moves, over `MIN_SPAN` frames
FIRST_RATIO, CERTAIN_RATIO = 1.7, 5.5  # between them, a pixel's evidence rises from 0 to 1
MAX_PARALLAX = 2.0  # times the motion of the camera; a fixed camera has none
NEAR_EXCESS = (0.3, 4.0)  # by which a near static object outruns the background, in multiples of it
HALO = 1 / 72  # of the frame's longer side, by which flow spills over an object's boundary


class Residuals(NamedTuple):
    """How N tracks differ from the background's motion."""

    ratios: np.ndarray  # (N,) their distances from it, in units of its noise
    is_near: np.ndarray  # (N,) bool, whether they clearly move like a near static object
    distances: np.ndarray  # (N,) in pixels, as the root mean square of the coordinates


def compare_with_background(
    tracks: np.ndarray, background: np.ndarray, side: float, parallax: float = 0.0
) -> Residuals:
    """Fit the background's motion to some tracks, and compare all of them with it.

    Args:
        tracks: (n, 2, N) positions in pixels.
        background: (N,) bool, the tracks to which the model is fitted. Too few give NaN ratios.
        side: the square root of the frame's area.
        parallax: the most that is put down to depth, as a multiple of the camera's motion.
    """
    fitted = np.flatnonzero(background)
    if len(fitted) < MIN_FITTED:
        unknown = np.full(len(background), np.nan)
        return Residuals(unknown, np.zeros_like(background), unknown)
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
    every = unexplained(slice(None))
    is_near = (
        _is_near_parallax(moves, basis @ model, fitted) if parallax else np.zeros_like(background)
    )
    return Residuals(every / noise(), is_near, every)


def _is_near_parallax(moves: np.ndarray, camera: np.ndarray, fitted: np.ndarray) -> np.ndarray:
    """Tell which displacements (N, D) are a larger multiple of the camera's (N, D), up to noise."""
    left = moves - camera
    excess, distance = (left * camera).sum(1) / (np.square(camera).sum(1) + 1e-6), _lengths(left)
    error = _lengths(left - excess.clip(max=NEAR_EXCESS[1])[:, None] * camera)
    noise = CERTAIN_RATIO * np.quantile(distance[fitted], NOISE_QUANTILE)
    return (excess > NEAR_EXCESS[0]) & (error < noise) & (distance > noise)


class Evidence(NamedTuple):
    """Motion cues for pixels, as maps from 0 to 1. All are 0 where tracks are lost."""

    moving: np.ndarray  # they move differently from the background
    near: np.ndarray  # they move like a near static object
    independent: np.ndarray  # they are moving, but neither near nor in the halo of an object
    speed: np.ndarray  # against the background, in mean sides of the frame per frame; 1 if unknown


def motion_evidence(
    soft: np.ndarray, t: int, forward: Sequence[np.ndarray], backward: Sequence[np.ndarray]
) -> Evidence:
    """Rate the motion of the pixels (h, w) of frame `t`, by tracking them ahead and back.

    Each measure is the lesser of the two directions of time. Something that passes a pixel drags
    its track along in one direction.

    Args:
        soft: (h, w) foreground probabilities of that frame.
        t: its index.
        forward, backward: flows (2, h, w) from each frame to the next, and back.
    """
    ahead, behind, side = slice(t, t + SPAN), slice(max(t - SPAN, 0), t), soft.size**0.5
    grid, background = pixel_grid(soft.shape), cv2.dilate(soft, _halo(soft)).ravel() < 0.3
    ways = (forward[ahead], backward[ahead]), (backward[behind][::-1], forward[behind][::-1])
    least, speed = np.full((2, soft.size), np.nan), np.ones(soft.size)
    for flows, opposites in (way for way in ways if len(way[0]) >= MIN_SPAN):
        positions, visible = zip(*chain_flow(grid, flows, opposites), strict=True)
        tracks, seen = np.stack([grid, *positions]).reshape(-1, 2, soft.size), visible[-1].ravel()
        own = compare_with_background(tracks, background & seen, side, MAX_PARALLAX)
        least = np.fmin(least, np.where(seen, own[:2], np.nan))
        fitted = background & visible[SPEED_SPAN - 1].ravel()
        short = compare_with_background(tracks[: SPEED_SPAN + 1], fitted, side)
        speed = np.fmin(speed, short.distances / SPEED_SPAN / side)
    ratios, is_near, speed = np.nan_to_num([*least, speed]).astype("f4").reshape(3, *soft.shape)
    scale = np.log([FIRST_RATIO, CERTAIN_RATIO])
    moving = np.interp(np.log(ratios.clip(1)), scale, (0, 1)).astype(np.float32)
    return Evidence(moving, is_near, cv2.erode(moving, _halo(soft)) * (1 - is_near), speed)


def _halo(soft: np.ndarray) -> np.ndarray:
    return np.ones((2 * round(HALO * max(soft.shape)) + 1,) * 2, np.uint8)


def rate_points(foreground: np.ndarray, points: Points) -> tuple[np.ndarray, np.ndarray]:
    """Return a frame's points (2, N) that last `MIN_SPAN` frames, and their ratios (N,)."""
    pixels, visible = points
    if len(pixels) <= MIN_SPAN or not foreground.any():
        return np.zeros((2, 0), np.float32), np.zeros(0)
    tracks = pixels[: MIN_SPAN + 1].compress(visible[MIN_SPAN], 2)
    background = ~values_at(foreground, tracks[0])
    return tracks[0], compare_with_background(tracks, background, foreground.size**0.5).ratios


def region_motion(regions: np.ndarray, points: np.ndarray, ratios: np.ndarray) -> np.ndarray:
    """Judge R regions (H, W) by `rate_points`: (R + 1,) 1 if moving, -1 if not, 0 if unknown."""
    votes = np.nan_to_num(np.sign(ratios - MOVING_RATIO))
    return np.sign(np.bincount(values_at(regions, points), votes, regions.max() + 1)).astype(
        np.int8
    )


def _lengths(vectors: np.ndarray) -> np.ndarray:
    return np.sqrt(np.square(vectors).mean(1))
