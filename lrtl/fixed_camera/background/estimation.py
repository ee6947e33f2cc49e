"""Estimate the empty scene of a fixed camera, and how much each of its pixels varies."""

from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.masks.pixels import (
    difference,
    disc,
    edge_strength,
    label,
    largest_channel,
    mean_by,
    outline_ratio,
    quantile,
    reduced_size,
)
from lrtl.postprocess.window import WORKING_AREA

MIN_TOLERANCE = 9.0  # grey levels by which a pixel may always differ from the background
NOISE_QUANTILE = 0.3  # of a pixel's differences; it is low because traffic may cover the pixel
NOISE_FACTOR = 4.0  # tolerance, in multiples of that noise
EDGE_FACTOR = 0.5  # pixels by which an edge may be misplaced
MIN_UNCOVERED = 0.15  # fraction of the samples without a motion mask that make a pixel known
MIN_DISPUTED = 0.25  # fraction in which a motion mask on an unchanged pixel makes it unknown
MIN_MOVED = 0.1  # fraction of its outline that changes if a motion mask shows an object
ALL_MOVED = 0.8  # fraction from which one such mask proves an object, however long it then rests
MIN_IN_PLACE, MIN_ALIKE = 0.5, 0.3  # fractions of that mask in the object's place, and unchanged
RING = 8, 16  # distances in pixels between which the surroundings of a mask lie
MIN_TRUE = 0.4  # fraction of the motion masks in an unchanged region that must show an object
MARGIN = 0.012  # around motion masks, as a fraction of the longer side
MIN_FLOOR = 0.1  # area of a plain floor, as a fraction of the frame
MAX_SHADING = 0.1  # relative variation of a floor's brightness; a hazy or dim scene has more
MAX_CROSSED = 0.5  # fraction of its outline that may ever change
MIN_BLOB = 10  # pixels
GHOST_FACTOR = 1.3  # a ghost's outline is this much stronger in the background than in the frame
GHOST_CONTRAST, GHOST_SAMPLES = 2, 3  # its difference in tolerances, and the samples that lack it
MAX_SWITCHES = 3  # between changed and unchanged, where an object passes once and then rests
MAX_SWAY = 0.03  # extent of swaying, as a fraction of the longer side
MIN_SWINGS = 1.8  # length of a swaying pixel's path, in multiples of its extent
NO_SWAYING = np.zeros((1, 1), bool)


class Background(NamedTuple):
    """A model of the empty scene, at a size (h, w)."""

    image: np.ndarray  # (h, w, 3) uint8
    low: np.ndarray  # (h, w, 3) uint8, the range of its colours near each pixel
    high: np.ndarray
    tolerance: np.ndarray  # (h, w) uint8, the largest difference that is noise
    unknown: np.ndarray  # (h, w) bool, where an object may have hidden the scene throughout
    misleading: np.ndarray  # (h, w) bool, where motion masks show leaves or the bare floor


def pixels_of(fraction: float, size: tuple[int, ...]) -> int:
    """Turn a fraction of a model's longer side into pixels. An enlarged model gets no more."""
    return round(fraction * max(reduced_size(size, WORKING_AREA)))


def fit_background(
    samples: Sequence[np.ndarray],
    masks: Sequence[np.ndarray],
    swaying: np.ndarray,
    earlier: Background | None,
    hidden: np.ndarray,
    gains: Sequence[float],
) -> Background:
    """Take the median of frames where no motion mask covers them, and remove resting objects.

    Args:
        samples: aligned frames (h, w, 3) uint8 of equal exposure, in order.
        masks: their motion masks (h, w) bool.
        swaying: the result of `find_swaying`, at any size.
        earlier: a model of the same stretch, which shows what is behind resting objects.
        hidden: (n, h, w) bool, further pixels of the samples that do not show the scene.
        gains: the factor by which each sample was brightened, and its noise too.
    """
    size = samples[0].shape[1::-1]
    around = disc(pixels_of(MARGIN, size))
    covered = np.stack([cv2.dilate(mask.view(np.uint8), around) for mask in masks]).view(bool)
    floor = _find_floor(samples, earlier)
    covered, moving = covered & ~floor, np.stack(masks) & ~floor
    covered |= hidden
    unknown = covered.mean(0) > 1 - MIN_UNCOVERED
    covered &= ~unknown
    image = quantile(np.stack(samples), covered[..., None], 0.5)
    noise = quantile(np.stack([difference(one, image) for one in samples]), covered, NOISE_QUANTILE)
    typical = np.full_like(noise, min(255, max(MIN_TOLERANCE, NOISE_FACTOR * np.median(noise))))
    if earlier is not None:
        unknown &= ~(behind := unknown & ~earlier.unknown)
        image[behind], noise[behind] = earlier.image[behind], 0
    for (sample, following), mask in zip(pairwise(samples), moving, strict=False):
        repaired = _remove_ghosts(image, (sample, following), samples, mask, typical)
        noise[repaired], unknown[repaired] = 0, False
    tolerance = np.maximum(NOISE_FACTOR * noise, typical) + EDGE_FACTOR * edge_strength(image)
    tolerance = tolerance.clip(0, 255).astype(np.uint8)
    if earlier is not None:
        tolerance[behind] = earlier.tolerance[behind]
    differences = np.stack([difference(one, image) for one in samples])
    disputed = np.stack(masks) & (differences <= tolerance)
    unknown |= (disputed & ~floor).sum(0) > max(MIN_DISPUTED * len(samples), 1)
    if unknown.any():  # a motion mask whose outline stays in place is no evidence of an object
        limit = typical + np.float32(EDGE_FACTOR) * edge_strength(image)  # motion raises `noise`
        each = zip(masks, differences, gains, strict=True)
        outlines = np.stack([_moved(mask, one > max(gain, 1) * limit) for mask, one, gain in each])
        count, regions = label(cv2.dilate(unknown.view(np.uint8), around))
        stirs = np.stack([_stirs(*one, regions > 0) for one in zip(masks, disputed, strict=True)])
        moved = (outlines > MIN_MOVED) | (stirs & (outlines > ALL_MOVED)).any(0)
        true, marked = (mean_by(regions, count, one.sum(0)) for one in (disputed & moved, disputed))
        unknown &= (true >= MIN_TRUE * marked)[regions]

    restless = (differences > typical).mean(0) > MIN_UNCOVERED
    if earlier is not None:  # leaves uncover their background at times, a resting object does not
        restless &= (differences <= typical).any(0)
    swaying = restless & (cv2.resize(swaying.astype(np.float32), size) > 0.5)
    swaying = cv2.dilate(swaying.view(np.uint8), around).view(bool)
    swaying &= ~cv2.dilate(_find_stays(differences > typical, moving), around).view(bool)
    count, regions = label(cv2.dilate(unknown.view(np.uint8), around))
    unknown = (regions > 0) & (mean_by(regions, count, swaying) < 0.7)[regions]
    if earlier is not None:  # a place that was known stays known
        unknown &= earlier.unknown
    low, high = image.copy(), image.copy()
    if swaying.any():  # gaps between leaves open and close
        seen = np.stack([sample[swaying] for sample in samples])
        low[swaying], high[swaying] = np.quantile(seen, (0.1, 0.9), 0, method="nearest")
    low, high = cv2.erode(low, around), cv2.dilate(high, around)
    spread = (np.stack(masks) & floor).mean(0) > MIN_DISPUTED
    return Background(image, low, high, tolerance, unknown, (swaying | spread) & ~unknown)


def find_swaying(flows: Sequence[np.ndarray]) -> np.ndarray:
    """Find the pixels (h, w) whose flows (2, h, w) go back and forth over a short distance."""
    position, low, high = np.zeros((3, *flows[0].shape), np.float32)
    side, path = max(position.shape[1:]), np.zeros_like(position[0])
    for flow in flows:
        flow = flow - np.median(flow[:, ::4, ::4], (1, 2), keepdims=True)  # the camera's shake
        position, path = position + flow, path + np.hypot(*flow)
        low, high = np.minimum(low, position), np.maximum(high, position)
    extent = np.hypot(*(high - low))
    return (path > MIN_SWINGS * extent) & (extent < MAX_SWAY * side)


def _find_stays(changed: np.ndarray, moving: np.ndarray) -> np.ndarray:
    """Find where (h, w) uint8 an object came and stayed, given changes and motion masks (n, h, w).

    Noisy flow on a resting object looks like swaying, but leaves come and go many times. A slow
    wave stays too, but motion masks seldom mark it.
    """
    is_brief_or_constant = abs(changed.mean(0) - 0.5) >= 0.5 - MIN_UNCOVERED
    switches = np.diff(changed, axis=0).sum(0)
    stays = (switches <= MAX_SWITCHES) & (switches < changed.sum(0)) & ~is_brief_or_constant
    stays &= (changed & moving).sum(0) > MIN_UNCOVERED * len(changed)
    return cv2.morphologyEx(stays.view(np.uint8), cv2.MORPH_OPEN, disc(2))


def _moved(mask: np.ndarray, changed: np.ndarray) -> np.ndarray:
    """Fill each blob of a motion mask (h, w) with the fraction of its outline that has changed.

    Only the excess over its surroundings counts, because leaves behind a parked car change too.
    """
    count, blobs = label(mask)
    outlines = blobs * ~cv2.erode(mask.view(np.uint8), disc(1)).view(bool)
    near = cv2.dilate(changed.view(np.uint8), disc(3))
    inner, outer = (
        cv2.dilate(blobs.astype(np.float32), np.ones((2 * reach + 1,) * 2)) for reach in RING
    )
    own, usual = (mean_by(one, count, near) for one in (outlines, np.int32(outer) * (inner == 0)))
    return ((own - usual) / (1 - usual).clip(MIN_MOVED)).astype(np.float32)[blobs] * mask


def _stirs(mask: np.ndarray, unchanged: np.ndarray, places: np.ndarray) -> np.ndarray:
    """Keep the unchanged pixels (h, w) of the blobs that are still mostly in a resting place.

    Any other blob passes in front of that place, and matches some of its colours by chance.
    """
    count, blobs = label(mask)
    in_place, alike = (mean_by(blobs, count, one) for one in (places, unchanged))
    return unchanged & ((in_place > MIN_IN_PLACE) & (alike > MIN_ALIKE))[blobs]


def _find_floor(samples: Sequence[np.ndarray], earlier: Background | None) -> np.ndarray:
    """Find where each sample (n, h, w) shows a plain surface whose outline never moves.

    Flow spreads from objects over such a surface, so motion masks mean nothing there.
    """
    median = quantile(np.stack(samples), np.zeros((len(samples), 1, 1, 1), bool), 0.5)
    changed = np.stack([difference(one, median) > 2 * MIN_TOLERANCE for one in samples])
    count, surfaces = label(edge_strength(cv2.blur(median, (3, 3))) < MIN_TOLERANCE / 3)
    rims = surfaces * cv2.dilate((surfaces == 0).view(np.uint8), disc(2))
    crossed = cv2.dilate(changed.view(np.uint8).max(0), disc(2))
    is_floor = mean_by(rims, count, crossed) < MAX_CROSSED
    is_floor &= np.bincount(surfaces.ravel()) > MIN_FLOOR * surfaces.size
    light = largest_channel(median) + np.float32(2 * MIN_TOLERANCE)
    shading = np.abs(light / mean_by(surfaces, count, light).clip(1)[surfaces] - 1)
    is_floor &= mean_by(surfaces, count, shading) < MAX_SHADING
    is_floor[0] = False
    margin = disc(pixels_of(MARGIN, surfaces.shape) + 3)  # for its outline and the masks' margin
    floor = cv2.dilate(is_floor.view(np.uint8)[surfaces], margin).view(bool)
    return floor & ~changed & (True if earlier is None else ~earlier.unknown)


def _remove_ghosts(
    image: np.ndarray,
    pair: tuple[np.ndarray, np.ndarray],
    samples: Sequence[np.ndarray],
    mask: np.ndarray,
    tolerance: np.ndarray,
) -> np.ndarray:
    """Replace objects in a background image by what a frame shows there, and return where.

    An object that rests for most of the time is in the median. Where it has gone, the frame differs
    clearly from the median, stays the same in the next sample, and lacks the object's outline. A
    blurred frame lacks outlines too, so other samples must agree with it.
    """
    frame, later = pair
    changed = ((distance := difference(frame, image)) > tolerance).view(np.uint8)
    count, blobs = label(cv2.morphologyEx(changed, cv2.MORPH_CLOSE, disc(2)))
    still = (difference(frame, later) <= tolerance) & ~mask
    ghosts = mean_by(blobs, count, still) > 0.8
    ghosts &= np.bincount(blobs.ravel()) >= MIN_BLOB
    ghosts[0] = False
    if ghosts.any():
        ghosts &= mean_by(blobs, count, distance / tolerance) > GHOST_CONTRAST
        ghosts &= outline_ratio(blobs, count, image, frame) > GHOST_FACTOR
    if ghosts.any():
        alike = (mean_by(blobs, count, difference(frame, one) <= tolerance) for one in samples)
        ghosts &= sum(part > 0.8 for part in alike) >= GHOST_SAMPLES
    repaired = cv2.dilate(ghosts.view(np.uint8)[blobs], disc(1)).view(bool)
    image[repaired] = frame[repaired]
    return repaired
