"""Estimate the empty scene of an arena and its most conspicuous animals, from samples."""

from collections.abc import Iterator, Sequence

import cv2
import numpy as np

from lrtl.fixed_camera.arena.bars import NO_BARS, Bars, line_contrast, with_blur
from lrtl.fixed_camera.arena.changes import CLEARLY, Change, find_changes, uncover
from lrtl.fixed_camera.arena.light import DARK, PALE, contrast, median_of
from lrtl.fixed_camera.arena.model import (
    CORE_LEVEL,
    MAX_BLURRED,
    MIN_CONTRAST,
    MIN_DEPTH,
    MIN_SIZE,
    OUTLINE_LEVEL,
    UPPER,
    Arena,
    Kind,
    near_animals,
)
from lrtl.masks.bars import gap_radius
from lrtl.masks.blobs import MIN_PART, Blob, draw, total_area, usual_area, usual_blob
from lrtl.masks.pixels import quantile
from lrtl.media.spans import spread_over

MIN_NOISE = 4  # units of contrast
NOISE_QUANTILE = 0.75  # of the differences from the scene
NOISE_FACTOR = 4  # multiples of that quantile; raising it drops faint tails
UNREST_FACTOR = 2  # the same for the quantile of a single pixel
MIN_LEVEL = 1.5  # multiples of the noise that an animal's core exceeds
FAINTEST = 0.15  # of a usual sample's largest contrast; less has no say in the animals' level
RESTING_TIME = 0.25  # of the samples; an animal that rests so long keeps its tail


def fit_arenas(samples: np.ndarray) -> Iterator[Arena]:
    """Fit dark animals and pale ones to samples (n, h, w) in one light, the likelier first."""
    median = median_of(samples)
    differences = [cv2.absdiff(one, median) for one in samples]
    usual = np.quantile([one[::8, ::8] for one in differences], NOISE_QUANTILE)
    noise = max(MIN_NOISE, NOISE_FACTOR * float(usual))
    level = _level(differences, noise)
    outline = max(noise, OUTLINE_LEVEL * level)
    bars = _find_bars(samples, median, (level, outline))
    changes = find_changes(samples, median, outline, bars=bars)
    if not changes:
        return
    likelier = _main_sign(changes, len(samples))
    others = [one for one in changes if one.sign != likelier]
    vacated = _vacated(others, usual_blob(one.blob for one in changes), outline, bool(bars.radius))
    scene = uncover(median, samples, vacated)
    if bars.radius:  # the gaps may have been those of a mover that the median shows
        bars = _find_bars(samples, scene, (level, outline))
    if arena := _fit_kind(samples, scene, likelier, noise, bars):
        yield arena
    # The changes of the likelier sign may be a cable, and the others the animal.
    if 2 * len({one.sample for one in others if one.has_come(outline)}) > len(samples):
        vacated = (one for one in changes if one.sign == likelier and one.has_left(outline))
        if arena := _fit_kind(samples, uncover(median, samples, vacated), -likelier, noise, bars):
            yield arena


def _find_bars(samples: np.ndarray, scene: np.ndarray, levels: tuple[float, float]) -> Bars:
    """Find bars by the gaps in what is darker or paler than a scene, at the first level with any.

    Blur closes thin gaps at the level of an outline. A faint animal lacks pieces at that of a core.
    """
    for level in levels:
        radii = [
            gap_radius([contrast(one, scene, sign) > int(level) for one in samples])
            for sign in (DARK, PALE)
        ]
        if any(radii):
            return Bars(max(radii))
    return NO_BARS


def _vacated(others: list[Change], usual: Blob, level: float, has_bars: bool) -> Iterator[Change]:
    """Yield those changes of the other sign that show the floor under an animal or a faint trail.

    In a narrow arm of a maze, the evidence is unclear. Then the place must resemble a usual body,
    unlike a cable or a tail. Bars always blur the evidence.
    """
    depth = usual.depth()
    for one in others:
        is_body = one.blob.area >= MIN_SIZE * usual.area and one.blob.depth() >= MIN_DEPTH * depth
        if one.has_left(level / 2) or (is_body and not has_bars and not one.has_come(level)):
            yield one


def _fit_kind(
    samples: np.ndarray, scene: np.ndarray, sign: int, noise: float, bars: Bars
) -> Arena | None:
    """Measure the animals of a sign, if the samples show any."""
    level = _level([contrast(one, scene, sign) for one in samples], noise)
    unsized = Arena(scene, (Kind(sign, level, area=0),), noise, np.zeros_like(scene), bars=bars)
    by_sample = [unsized.animals(one) for one in samples]
    if not any(by_sample):
        return None
    kind = _measure_kind(sign, level, by_sample, samples)
    if _has_reflections(kind, by_sample, samples):
        bare = [*map(kind.without_reflections, by_sample, samples, strict=True)]
        kind = _measure_kind(sign, level, bare, samples)._replace(has_reflections=True)
    return unsized._replace(kinds=(kind,), bars=bars if bars.radius else _visible_bars(scene, kind))


def _measure_kind(
    sign: int, level: float, by_sample: list[list[Blob]], samples: np.ndarray
) -> Kind:
    """Measure the usual animal among the blobs of each sample."""
    found = [(blob, image) for own, image in zip(by_sample, samples, strict=True) for blob in own]
    area = usual_area(blob for blob, _ in found)
    bodies = [(blob, image) for blob, image in found if blob.area >= area]
    bodies = [bodies[n] for n in spread_over(len(bodies), len(samples))]
    depth = np.median([blob.depth() for blob, _ in bodies])
    coat = np.median([np.median(blob.values(image)) for blob, image in bodies])
    total = np.quantile([*map(total_area, by_sample)], UPPER)
    return Kind(sign, level, area, float(depth), float(coat), float(total))


def _has_reflections(kind: Kind, by_sample: list[list[Blob]], samples: np.ndarray) -> bool:
    """Tell whether dull blobs are common in the samples, and mostly lie beside an animal."""
    if kind.area < MAX_BLURRED[kind.sign]:  # blur makes any smaller animal duller
        return False
    dull, reflected = [], []
    for blobs, image in zip(by_sample, samples, strict=True):
        dull.append(total_area(kind.part_by_coat(blobs, image)[1]))
        reflected.append(total_area(blobs) - total_area(kind.without_reflections(blobs, image)))
    is_common = np.quantile(reflected, UPPER) > MIN_PART * kind.area
    return bool(is_common and sum(reflected) > CLEARLY * (sum(dull) - sum(reflected)))


def _visible_bars(scene: np.ndarray, kind: Kind) -> Bars:
    """Find the lines of a scene that stand out from its texture, and so may be wires.

    A line on the floor that takes the core of a body below its outline always counts.
    """
    lines = line_contrast(scene, kind.limb_width)
    texture = max(MIN_CONTRAST, NOISE_FACTOR * np.quantile(lines[::8, ::8], NOISE_QUANTILE))
    cutting = int((1 - OUTLINE_LEVEL) * kind.level)
    return Bars(kind.limb_width // 2, with_blur(lines > min(texture, cutting)), cutting)


def refit_scene(arena: Arena, samples: np.ndarray) -> Arena:
    """Estimate each pixel of the scene from the samples in which no animal is near it."""
    covered = np.stack([arena.around(arena.animals(one)) for one in samples])
    is_seen = ~covered.all(0)
    scene = np.where(is_seen, quantile(samples, covered, 0.5), arena.scene)
    differences = np.stack([cv2.absdiff(one, scene) for one in samples])
    unrest = cv2.blur(quantile(differences, covered, NOISE_QUANTILE) * is_seen, (3, 3))
    for way in (slice(None), slice(None, None, -1)):
        unrest = np.maximum(unrest, _trails(arena, samples[way], differences[way]))
    return arena._replace(scene=scene, unrest=cv2.convertScaleAbs(unrest, alpha=UNREST_FACTOR))


def _trails(arena: Arena, samples: np.ndarray, differences: np.ndarray) -> np.ndarray:
    """Measure (h, w) what lies in both of the last two samples, beside no animal that rests.

    A trail looks like a tail, but stays when the animal has gone.
    """
    size = arena.scene.shape
    animals = arena.animals(samples[-1])
    earlier = draw(arena.animals(samples[-1 - int(RESTING_TIME * len(samples))]), size)
    resting = [blob for blob in animals if blob.values(earlier).mean() > 0.5]
    near = arena.around(animals) | near_animals(resting, arena.kinds[0].area, size)
    return differences[-2:].min(0) * ~near


def _level(contrasts: Sequence[np.ndarray], noise: float) -> float:
    """Find the contrast that parts animals from shadows, by Otsu's method on each pixel's peak."""
    peaks = np.max(contrasts, 0)
    by_sample = np.array([one.max() for one in contrasts])
    changed = peaks[peaks > max(noise, FAINTEST * np.median(by_sample))]
    level = cv2.threshold(changed, 0, 255, cv2.THRESH_OTSU)[0] if len(changed) else 0
    # A visitor or a floor of more contrast must not set a level that the animals often lack.
    with_animals = by_sample[by_sample > OUTLINE_LEVEL * level / 2]
    if len(with_animals):
        level = min(level, CORE_LEVEL * float(np.quantile(with_animals, 1 - UPPER)))
    return max(level, MIN_LEVEL * noise)


def _main_sign(changes: list[Change], count: int) -> int:
    """Tell whether most animals are dark or pale, given the changes of `count` samples.

    An animal that rests in the median changes two places when it moves, one in each direction. Any
    other changes one. So the usual sign decides, and if there is none, the surroundings do.
    Each change counts by the disc that fits into it, so that a long cable does not.
    """
    areas = {DARK: np.zeros(count), PALE: np.zeros(count)}
    for one in changes:
        areas[one.sign][one.sample] += one.blob.depth() ** 2
    for sign in (DARK, PALE):
        if np.median(areas[sign] - CLEARLY * areas[-sign]) > 0:
            return sign
    return max(DARK, PALE, key=lambda sign: sum(one.evidence_for(sign) for one in changes))
