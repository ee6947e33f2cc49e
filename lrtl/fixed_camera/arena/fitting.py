"""Estimate the empty scene of an arena and its most conspicuous animals, from samples."""

from collections.abc import Sequence

import cv2
import numpy as np

from lrtl.fixed_camera.arena.blobs import usual_area
from lrtl.fixed_camera.arena.changes import Change, find_changes, uncover
from lrtl.fixed_camera.arena.light import DARK, PALE, contrast, median_of
from lrtl.fixed_camera.arena.model import OUTLINE_LEVEL, Arena, Kind
from lrtl.masks.pixels import quantile

MIN_NOISE = 4  # units of contrast
NOISE_QUANTILE = 0.75  # of the differences from the scene
NOISE_FACTOR = 4  # multiples of that quantile; raising it drops faint tails
UNREST_FACTOR = 2  # the same for the quantile of a single pixel
MIN_LEVEL = 1.5  # multiples of the noise that an animal's core exceeds
FAINTEST = 0.15  # of a usual sample's largest contrast; less has no say in the animals' level
MIN_MAJORITY = 2  # factor by which the changes of one sign cover more, if the animals seldom rest


def fit_arena(samples: np.ndarray) -> Arena | None:
    """Fit an arena with one kind of animals to samples (n, h, w) in one light, if any differ."""
    median = median_of(samples)
    differences = [cv2.absdiff(one, median) for one in samples]
    usual = np.quantile([one[::8, ::8] for one in differences], NOISE_QUANTILE)
    noise = max(MIN_NOISE, NOISE_FACTOR * float(usual))
    outline = max(noise, OUTLINE_LEVEL * _level(differences, noise))
    changes = find_changes(samples, median, outline)
    if not changes:
        return None
    sign = _main_sign(changes, len(samples))
    # A change of the other sign is a place that an animal has left, unless it clearly is not.
    vacated = (one for one in changes if one.sign != sign and not one.has_come(outline))
    scene = uncover(median, samples, vacated)
    level = _level([contrast(one, scene, sign) for one in samples], noise)
    unsized = Arena(scene, (Kind(sign, level, area=0),), noise, unrest=np.zeros_like(scene))
    area = usual_area(blob for one in samples for blob in unsized.animals(one))
    return unsized._replace(kinds=(Kind(sign, level, area),)) if area else None


def refit_scene(arena: Arena, samples: np.ndarray) -> Arena:
    """Estimate each pixel of the scene from the samples in which no animal is near it."""
    covered = np.stack([arena.around(arena.animals(one)) for one in samples])
    is_seen = ~covered.all(0)
    scene = np.where(is_seen, quantile(samples, covered, 0.5), arena.scene)
    differences = np.stack([cv2.absdiff(one, scene) for one in samples])
    unrest = cv2.blur(quantile(differences, covered, NOISE_QUANTILE) * is_seen, (3, 3))
    return arena._replace(scene=scene, unrest=cv2.convertScaleAbs(unrest, alpha=UNREST_FACTOR))


def _level(contrasts: Sequence[np.ndarray], noise: float) -> float:
    """Find the contrast that parts animals from shadows, by Otsu's method on each pixel's peak."""
    peaks = np.max(contrasts, 0)
    usual_peak = np.median([one.max() for one in contrasts])
    changed = peaks[peaks > max(noise, FAINTEST * usual_peak)]
    level = cv2.threshold(changed, 0, 255, cv2.THRESH_OTSU)[0] if len(changed) else 0
    return max(level, MIN_LEVEL * noise)


def _main_sign(changes: list[Change], count: int) -> int:
    """Tell whether most animals are dark or pale, given the changes of `count` samples.

    An animal that rests in the median changes two places when it moves, one in each direction. Any
    other changes one. So the usual sign decides, and if there is none, the surroundings do.
    """
    areas = {DARK: np.zeros(count), PALE: np.zeros(count)}
    for one in changes:
        areas[one.sign][one.sample] += one.blob.area
    for sign in (DARK, PALE):
        if np.median(areas[sign] - MIN_MAJORITY * areas[-sign]) > 0:
            return sign
    return max(DARK, PALE, key=lambda sign: sum(one.evidence_for(sign) for one in changes))
