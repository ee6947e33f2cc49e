"""Remove static objects that appear to move because the camera translates.

A static object obeys the background's epipolar geometry (Hartley and Zisserman 2004, Ch. 11). So
does a car that the camera follows. But the car crosses the frame more slowly than its background,
and a near static object faster. Each frame votes on both signs, and a region's frames decide
together.
"""

import logging
from collections.abc import Sequence
from dataclasses import replace

import cv2
import numpy as np

from lrtl.motion.planar import fit_planar_flow
from lrtl.postprocess.step import Step
from lrtl.postprocess.window import Runner, Window

POINTS = 150  # matches from the background, and from a region, that the geometry is fitted to
MIN_PIXELS = 20  # of the background and of a region; smaller ones get no vote
NOISE_FACTOR = 3.0  # the noise level is this multiple of the background's median Sampson distance
MIN_NOISE = 0.002  # pixels
STATIC, MOVING = 1, -1  # votes
QUORUM, VETO = 0.3, 0.02  # fractions of a region's area over time: `STATIC` above, `MOVING` below
FOLLOWED_SPEED = 0.6  # of the background's speed; a slower region votes `MOVING`
MIN_STATIC_SPEED = 0.9  # of the background's speed; only a faster region can vote `STATIC`
MIN_AREA = 0.05  # fraction of the frame that a static region must cover before a flat background
RIM = np.ones((7, 7), np.uint8)  # flow is blurred in this neighbourhood of a region

logger = logging.getLogger(__name__)


class RemoveParallax(Step):
    """The step that applies `remove_parallax`."""

    needs_flow = False

    def __call__(self, window: Window, runner: Runner) -> Window:
        """Replace the window's probabilities."""
        soft = remove_parallax(window.foreground, window.forward, window.backward)
        return replace(window, foreground=soft)


def remove_parallax(
    soft: np.ndarray, forward: Sequence[np.ndarray], backward: Sequence[np.ndarray]
) -> np.ndarray:
    """Zero the regions that vote `STATIC` often and `MOVING` almost never.

    A region is removed from all of its frames or from none. Otherwise the colour model would
    restore fragments of it.

    Args:
        soft: (F, h, w) foreground probabilities.
        forward: F - 1 flows (2, h, w) from each frame to the next.
        backward: F - 1 flows from the next frame to each frame.
    """
    foreground = soft > 0.5
    votes = np.zeros(foreground.shape, np.int8)
    for t in range(len(foreground)):
        for flow in forward[t : t + 1] or backward[t - 1 : t]:
            votes[t] = vote(foreground[t], flow)
    if STATIC not in votes:
        return soft
    from scipy.ndimage import label  # a slow import, rarely needed

    tubes, count = label(foreground, np.ones((3, 3, 3)))  # regions that touch from frame to frame
    areas, ayes, noes = (
        np.bincount(tubes[some], minlength=count + 1)
        for some in (foreground, votes == STATIC, votes == MOVING)
    )
    still = ((ayes > QUORUM * areas) & (noes < VETO * areas))[tubes]
    if still.any():
        affected = still.any((1, 2)).sum()
        logger.info("removed a region that moves only by parallax from %d frames", affected)
    rims = np.stack([_dilate(mask) for mask in still]) & ~foreground
    return soft * ~(still | rims)


def vote(foreground: np.ndarray, flow: np.ndarray) -> np.ndarray:
    """Label each region of a mask (h, w) bool `STATIC`, `MOVING` or 0, by a flow (2, h, w)."""
    votes, background = np.zeros(foreground.shape, np.int8), ~_dilate(foreground)
    if min(background.sum(), foreground.sum()) < MIN_PIXELS:
        return votes
    plane = fit_planar_flow(flow)
    speeds = np.linalg.norm([flow, plane, flow - plane], axis=1)  # (3, h, w)
    count, regions = cv2.connectedComponents(foreground.view(np.uint8))
    for region in (np.equal(regions, number) for number in range(1, count)):
        speed, camera, residual = np.median(speeds[:, region], axis=1)
        if speed < FOLLOWED_SPEED * camera or residual >= 2 * camera:
            votes[region] = MOVING
        elif (
            speed >= MIN_STATIC_SPEED * camera and residual < camera and region.sum() >= MIN_PIXELS
        ):
            votes[region] = _epipolar_vote(region, background, flow, speeds[2])
    return votes


def _epipolar_vote(
    region: np.ndarray, background: np.ndarray, flow: np.ndarray, off_plane: np.ndarray
) -> int:
    """Test whether one fundamental matrix fits a region and the background.

    `off_plane` (h, w) is the distance in pixels of the flow from the background's homography.
    """
    behind, before = _matches(background, flow), _matches(region, flow)
    noise = NOISE_FACTOR * max(np.median(_epipolar_errors(behind)), MIN_NOISE)
    # A homography explains a flat scene or a rotating camera, where any shift is epipolar.
    flat = np.median(off_plane[background]) < 2 * noise
    if np.median(off_plane[region]) < noise or (flat and region.mean() < MIN_AREA):
        return 0
    errors = _epipolar_errors(np.concatenate([behind, before], 1), noise)
    error = np.median(errors.reshape(2, -1), axis=1).max()
    return STATIC if error < noise else MOVING if error > 2 * noise else 0


def sampson(fundamental: np.ndarray, matches: np.ndarray) -> np.ndarray:
    """Compute Sampson distances (N,) in pixels of matches (2, N, 2): the root of Eq. 11.9."""
    first, second = np.pad(matches, ((0, 0), (0, 0), (0, 1)), constant_values=1)
    lines, others = first @ fundamental.T, second @ fundamental
    slope = np.linalg.norm(np.hstack([lines[:, :2], others[:, :2]]), axis=1)
    return np.abs((second * lines).sum(1)) / slope.clip(1e-30)


def _epipolar_errors(matches: np.ndarray, noise: float = 0.0) -> np.ndarray:
    """Fit a fundamental matrix by RANSAC, or by least median, and return distances (N,)."""
    method = cv2.FM_RANSAC if noise else cv2.FM_LMEDS
    fundamental, _ = cv2.findFundamentalMat(matches[0], matches[1], method, noise, 0.999)
    if fundamental is None:
        return np.full(matches.shape[1], np.inf)
    return sampson(fundamental, matches)


def _matches(mask: np.ndarray, flow: np.ndarray) -> np.ndarray:
    """Sample `POINTS` pixels (x, y) of a mask, and pair them with their flow's ends: (2, N, 2)."""
    y, x = np.resize(np.random.default_rng(0).permutation(np.argwhere(mask)), (POINTS, 2)).T
    points = np.stack([x, y], 1).astype(np.float64)
    return np.stack([points, points + flow[:, y, x].T])


def _dilate(mask: np.ndarray) -> np.ndarray:
    return cv2.dilate(mask.view(np.uint8), RIM) > 0
