"""Parallax is background: regions that a still thing before a travelling camera would explain.

A still thing obeys the background's epipolar geometry (Hartley and Zisserman 2004, Ch. 11). So does
a car that the camera follows, but that crosses the frame more slowly than what is behind it, and a
near thing faster. Each frame votes by both signs, and a region's frames decide together.
"""

from collections.abc import Sequence

import cv2
import numpy as np
import torch
from torch import Tensor
from tqdm import tqdm

from lrtl.models.flow_unet import plane_flow

POINTS = 150  # of the background, and of a region, that geometry is fitted to
FEWEST = 20  # px of either, below which nothing is told
APART = 3.0  # times the background's median Sampson distance, the noise
EXACT = 0.002  # px, the least noise
STILL, MOVES = 1, -1  # votes
QUORUM, VETO = 0.3, 0.02  # of a region's area over time: `STILL` at least, `MOVES` at most
FOLLOWED, SLOWEST = 0.6, 0.9  # of the background's speed: below the one `MOVES`, above both `STILL`
NEAR = 0.05  # of a frame, that a thing has to cover before a background without depth
AROUND = np.ones((7, 7), np.uint8)  # a region's soft rim, in which flow is blurred too


def without_parallax(soft: Tensor, there: Sequence[Tensor], back: Sequence[Tensor]) -> Tensor:
    """Masks (F, h, w) without regions that are often `parallax` and hardly ever move.

    A region goes in all of its frames or in none: of a few, colours would bring back shreds.

    Args:
        soft: (F, h, w) masks of a video, 0 to 1.
        there: F - 1 flows (1, 2, h, w) from each frame to the next.
        back: F - 1 flows from the next to it.
    """
    foreground = (soft > 0.5).numpy()
    voted = np.zeros(foreground.shape, np.int8)
    for t, mask in enumerate(foreground):
        for flow in there[t : t + 1] or back[t - 1 : t]:
            voted[t] = parallax(mask, flow[0].numpy())
    if STILL not in voted:
        return soft
    from scipy.ndimage import label  # half a second, that others need not wait

    tubes, count = label(foreground, np.ones((3, 3, 3)))  # regions that touch from frame to frame
    areas, ayes, noes = (
        np.bincount(tubes[some], minlength=count + 1)
        for some in (foreground, voted == STILL, voted == MOVES)
    )
    still = ((ayes > QUORUM * areas) & (noes < VETO * areas))[tubes]
    if still.any():
        frames = f"{still.any((1, 2)).sum()} of {len(still)} frames"
        tqdm.write(f"a region of {frames} moves by parallax alone, and is left out")
    rims = np.stack([_grown(mask) for mask in still]) & ~foreground
    return soft * torch.from_numpy(~(still | rims))


def parallax(foreground: np.ndarray, flow: np.ndarray) -> np.ndarray:
    """What a flow (2, h, w) in px says of a foreground (h, w) bool: `STILL`, `MOVES`, or 0."""
    found, background = np.zeros(foreground.shape, np.int8), ~_grown(foreground)
    if min(background.sum(), foreground.sum()) < FEWEST:
        return found
    plane = plane_flow(flow)
    speeds = np.linalg.norm([flow, plane, flow - plane], axis=1)  # (3, h, w)
    count, regions = cv2.connectedComponents(foreground.view(np.uint8))
    for region in (np.equal(regions, number) for number in range(1, count)):
        speed, camera, own = np.median(speeds[:, region], axis=1)
        if speed < FOLLOWED * camera or own >= 2 * camera:
            found[region] = MOVES
        elif speed >= SLOWEST * camera and own < camera and region.sum() >= FEWEST:
            found[region] = _epipolar_vote(region, background, flow, speeds[2])
    return found


def _epipolar_vote(
    region: np.ndarray, background: np.ndarray, flow: np.ndarray, off_plane: np.ndarray
) -> int:
    """Whether one fundamental matrix fits both; `off_plane` (h, w) is px from a homography."""
    behind, before = _matches(background, flow), _matches(region, flow)
    noise = APART * max(np.median(_epipolar_errors(behind)), EXACT)
    # A homography explains a flat scene, or a turning camera: there any shift is epipolar.
    flat = np.median(off_plane[background]) < 2 * noise
    if np.median(off_plane[region]) < noise or (flat and region.mean() < NEAR):
        return 0
    errors = _epipolar_errors(np.concatenate([behind, before], 1), noise)
    error = np.median(errors.reshape(2, -1), axis=1).max()
    return STILL if error < noise else MOVES if error > 2 * noise else 0


def sampson(fundamental: np.ndarray, matches: np.ndarray) -> np.ndarray:
    """Sampson distances (N,) in px of points (2, N, 2) in two frames, the root of Eq. 11.9."""
    first, second = np.pad(matches, ((0, 0), (0, 0), (0, 1)), constant_values=1)
    lines, others = first @ fundamental.T, second @ fundamental
    slope = np.linalg.norm(np.hstack([lines[:, :2], others[:, :2]]), axis=1)
    return np.abs((second * lines).sum(1)) / slope.clip(1e-30)


def _epipolar_errors(matches: np.ndarray, noise: float = 0.0) -> np.ndarray:
    """Distances (N,) from a matrix by RANSAC, or by the least median where noise is not known."""
    method = cv2.FM_RANSAC if noise else cv2.FM_LMEDS
    fundamental, _ = cv2.findFundamentalMat(matches[0], matches[1], method, noise, 0.999)
    if fundamental is None:
        return np.full(matches.shape[1], np.inf)
    return sampson(fundamental, matches)


def _matches(mask: np.ndarray, flow: np.ndarray) -> np.ndarray:
    """Points (2, POINTS, 2) spread over a mask, (x, y), and where the flow takes them."""
    y, x = np.resize(np.random.default_rng(0).permutation(np.argwhere(mask)), (POINTS, 2)).T
    points = np.stack([x, y], 1).astype(np.float64)
    return np.stack([points, points + flow[:, y, x].T])


def _grown(mask: np.ndarray) -> np.ndarray:
    return cv2.dilate(mask.view(np.uint8), AROUND) > 0
