"""Measure how badly the model of an arena explains its samples.

The animals of an arena cover about the same area in every frame. That fails if objects come and go
or grow with perspective, and also if a threshold loses parts of them, as it does with people.
"""

from collections.abc import Iterator, Sequence
from itertools import pairwise

import cv2
import numpy as np

from lrtl.fixed_camera.arena.bars import line_contrast, with_blur
from lrtl.fixed_camera.arena.changes import CLEARLY, find_changes
from lrtl.fixed_camera.arena.clocks import relight_and_cover
from lrtl.fixed_camera.arena.light import PALE, contrast, log_light, median_of
from lrtl.fixed_camera.arena.model import FLOORS, MIN_CLEARANCE, MIN_SIZE, TOLERANCE, Arena
from lrtl.fixed_camera.arena.visitors import find_bodies, find_visitors, is_body
from lrtl.masks.blobs import MIN_AREA, MIN_PART, Blob, draw, find_blobs, total_area
from lrtl.masks.pixels import quantile, resize_by_halving

# Each flaw counts in a unit of its own. Raising a unit makes that flaw weigh less.
UNSTEADINESS = 0.11  # see `unsteadiness`; rooms with people have several units
UPRIGHT_FACTOR = 0.4  # on that unit if all objects stand upright, as people do
MIN_UPRIGHT = 1.3  # ratio of such an object's height to its width
OUTLINE_ERROR = 0.4  # is added to that unit, over the square root of an animal's pixels
ABSENCE = 0.5  # fraction of the samples without an animal
MISSED = 0.1  # of the animals' area, as with objects of several colours
OPEN = 0.07  # see `_open_outline`, as with herds that are partly in the scene
OPEN_ERROR = 15  # is added to that unit, over an animal's pixels; small ones hug the walls
MOTTLING = 0.03  # see `_mottling`, as with the spots of a coat

OUTLIERS = 1 / 12  # fraction of the samples that may show anything, such as a hand
USUAL = 0.8  # of the samples; lowering it overlooks longer visits of another hue, and huddles
MIN_STIRRED = 0.1  # of a moving body, which differs from the samples before and after
SURROUND_WIDTH = 2.5  # in square roots of an animal's area; nothing so wide is an animal
FEW_SAMPLES = 12  # for the slower measures; an arena needs so many frames


def measure_main_flaws(arena: Arena, samples: np.ndarray) -> Iterator[tuple[str, float]]:
    """Yield the flaws that no further kind of animal could mend, each in its unit."""
    kind = arena.kinds[0]
    yield "noise", MIN_CLEARANCE * arena.noise / kind.level
    yield "open outline", _open_outline(arena, samples) / (OPEN + OPEN_ERROR / kind.area)


def measure_flaws(
    arena: Arena, samples: np.ndarray, pictures: Sequence[np.ndarray]
) -> Iterator[tuple[str, float]]:
    """Yield the other flaws, the cheap ones first, given samples and their small images."""
    kind = arena.kinds[0]
    # A second look evens out the area of anything, so it is no evidence.
    plain = arena._replace(kinds=(kind._replace(total=0), *arena.kinds[1:]))
    found = [plain.animals(one) or arena.animals(one) for one in samples]
    in_view = [animals for animals in found if animals]
    yield "absence", (1 - len(in_view) / len(found)) / ABSENCE
    if not in_view:
        return
    strictness = np.interp(_upright_fraction(in_view), (0.5, 1), (1, UPRIGHT_FACTOR))
    unit = strictness * UNSTEADINESS + OUTLINE_ERROR / kind.area**0.5
    unsteady = _unsteadiness_by_kind(plain, samples, in_view)
    # A faint resident may be found as a visitor. It counts if it clearly steadies the area.
    completed = [
        own + find_visitors(plain, one, own) for one, own in zip(samples, found, strict=True)
    ]
    with_visitors = _unsteadiness_of_residents(completed, arena.scene.shape)
    if CLEARLY * with_visitors < unsteady:
        found, unsteady = completed, with_visitors
    yield "unsteady area", unsteady / unit
    step = max(1, len(samples) // FEW_SAMPLES)
    yield "mottling", _mottling(arena, samples[::step]) / MOTTLING
    yield "ghosts", _ghosts(arena, samples[::step], found[::step]) / TOLERANCE
    yield "missed companion", _missed_pale(arena, samples[::step]) / ABSENCE
    usual = np.median([*map(total_area, in_view)])
    unfiltered = kind._replace(has_reflections=False)
    with_reflections = arena._replace(kinds=(unfiltered, *arena.kinds[1:]))
    missed = _missed_area(with_reflections, samples[::step], pictures[::step], found[::step])
    yield "missed motion", missed / (MISSED * usual)


def measure_clutter(arena: Arena, samples: np.ndarray) -> float:
    """Measure the fraction of a background model's foreground that is none of an arena's animals.

    That model takes every clear difference from the median, also a cable or a reflection. It
    explains a change of light, which is also in the sample before or after.
    """
    median = median_of(samples)
    level = int(arena.clear_level)
    min_area = max(MIN_AREA, MIN_PART * arena.kinds[0].area)
    clutter = bodies = 0
    for n in range(1, len(samples) - 1, max(1, len(samples) // FEW_SAMPLES)):
        before, image, after = samples[n - 1 : n + 2]
        changed = draw(find_blobs(cv2.absdiff(image, median) > level, min_area), image.shape)
        stirred = np.minimum(cv2.absdiff(image, before), cv2.absdiff(image, after)) > level
        animals = arena.around(arena.animals(image, with_limbs=True))
        clutter += np.count_nonzero(changed & stirred & ~animals)
        bodies += np.count_nonzero(changed & animals)
    return float(clutter / max(clutter + bodies, 1))


def _unsteadiness_by_kind(arena: Arena, samples: np.ndarray, in_view: list[list[Blob]]) -> float:
    """Measure the `unsteadiness` of all animals, or of the residents if others come and go."""
    size = arena.scene.shape
    choices = [in_view]
    if any(not kind.is_part for kind in arena.kinds[1:]):
        choices.append([blobs for one in samples if (blobs := arena.by_kind(one)[0])])
    return min(_unsteadiness_of_residents(found, size) for found in choices if found)


def _unsteadiness_of_residents(found: list[list[Blob]], size: tuple[int, ...]) -> float:
    """Measure the `unsteadiness` of some blobs, or of their usual number if that is far less."""
    usual = int(np.median([*map(len, found)]))
    residents = [sorted(blobs, key=lambda one: -one.area)[:usual] for blobs in found]
    return min(unsteadiness(found, size), CLEARLY * unsteadiness(residents, size))


def unsteadiness(found: Sequence[list[Blob]], size: tuple[int, ...]) -> float:
    """Measure how much the area of the blobs varies among samples of a size (h, w).

    The variation is a fraction of the area that moves, because a mask that stays in place is
    steady whatever it shows. It is infinite if nothing moves.
    """
    masks = np.stack([draw(blobs, size) for blobs in found])
    lasting = 2 * masks.sum(0, np.uint8) > len(masks)
    moved = np.array([np.count_nonzero(one != lasting) for one in masks])
    areas = np.array([*map(total_area, found)])
    deviations = np.abs(areas - np.median(areas))
    kept = deviations.argsort()[: len(found) - int(OUTLIERS * len(found))]
    return deviations[kept].sum() / moved[kept].sum() if moved[kept].any() else np.inf


def _upright_fraction(found: Sequence[list[Blob]]) -> float:
    """Measure the fraction of the blobs' area in blobs that are taller than wide."""
    blobs = [blob for some in found for blob in some]
    upright = (one for one in blobs if one.inside.shape[0] > MIN_UPRIGHT * one.inside.shape[1])
    return total_area(upright) / total_area(blobs)


def _open_outline(arena: Arena, samples: np.ndarray) -> float:
    """Measure the fraction of the animals' outlines beyond which the body seems to go on."""
    kind = arena.kinds[0]
    # Beyond the edge of a maze, no method can tell where a black mouse ends.
    is_alike = ~arena.would_show(FLOORS)[arena.scene]
    square = np.ones((round(SURROUND_WIDTH * kind.area**0.5) | 1,) * 2, np.uint8)
    surround = cv2.morphologyEx(is_alike.view(np.uint8), cv2.MORPH_OPEN, square)
    # Nor is a rail or a grid a part of it, which is thinner than any body.
    lines = line_contrast(arena.scene, round(kind.depth) | 1) > arena.outline_level(kind) / 2
    surround = cv2.max(surround, with_blur(lines))
    fractions = []
    for image in samples:
        alike = total = 0
        for blob in arena.by_kind(image)[0]:
            ring = blob.ring(1, image.shape)
            beyond = ring.values(image)[ring.values(surround) == 0]
            steps = kind.sign * (np.median(blob.values(image)) - beyond)
            alike += np.count_nonzero(steps < arena.outline_level(kind) / 2)
            total += len(beyond)
        fractions += [alike / total] if total else []
    # In some samples, an animal presses against a dark wall or its own reflection.
    kept = sorted(fractions)[: round(USUAL * len(fractions))]
    return float(np.mean(kept or 0))


def _mottling(arena: Arena, samples: np.ndarray) -> float:
    """Measure the contrast of the other sign beside the animals, as a fraction of their area.

    The floor beside an animal is bare or shaded. A spot of a camouflaged object has paler and
    darker ones all round, while the shadow of a pale animal keeps to one side.
    """
    kind = arena.kinds[0]
    directions, area = [], 0
    for image in samples:
        own, *others = arena.by_kind(image)
        beside = arena.around(own) & ~draw(own, image.shape)
        beside &= ~arena.around([blob for some in others for blob in some])
        beside &= contrast(image, arena.scene, -kind.sign) > arena.outline_level(kind)
        directions.append(_away_from(own, beside))
        area += total_area(own)
    away = np.concatenate(directions)
    shaded = abs(away.sum()) if kind.sign == PALE else 0
    return (len(away) - shaded) / max(area, 1)


def _away_from(blobs: list[Blob], pixels: np.ndarray) -> np.ndarray:
    """List for some pixels (h, w) bool the direction from the nearest blob, as unit x + iy."""
    outside = ~draw(blobs, pixels.shape)
    distance = cv2.distanceTransform(outside.view(np.uint8), cv2.DIST_L2, cv2.DIST_MASK_3)
    right, down = (cv2.Sobel(distance, -1, dx, 1 - dx)[pixels] for dx in (1, 0))
    return np.exp(1j * np.arctan2(down, right))


def _ghosts(arena: Arena, samples: np.ndarray, found: list[list[Blob]]) -> float:
    """Measure the fraction of the found area that stands out only in the scene, and faintly.

    Such blobs are the spots of a texture, which an object of its mean brightness covers. The floor
    under an animal stands out too if a dark wall is beside it, but by the animal's whole contrast.
    """
    level = arena.outline_level(arena.kinds[0])
    ghosts = 0
    for image, blobs in zip(samples, found, strict=True):
        for blob in blobs:
            in_sample, in_scene = blob.prominence(image, arena.scene)
            ghosts += blob.area * (CLEARLY * abs(in_sample) < abs(in_scene) < level)
    return ghosts / max(sum(map(total_area, found)), 1)


def _missed_pale(arena: Arena, samples: np.ndarray) -> float:
    """Measure the fraction of the samples that show a pale body which the arena does not find.

    It may rest for so long that the scene holds it, so the median is the reference. A dark one may
    be a shadow.
    """
    level = arena.clear_level
    changes = find_changes(samples, median_of(samples), level, MIN_SIZE * arena.kinds[0].area)
    bodies = [one for one in changes if one.sign == PALE and is_body(arena, one, level)]
    found = {
        n: arena.around(find_bodies(arena, samples[n])) for n in {one.sample for one in bodies}
    }
    missed = {one.sample for one in bodies if one.blob.values(found[one.sample]).mean() < 0.5}
    return len(missed) / len(samples)


def _missed_area(
    arena: Arena, samples: np.ndarray, pictures: Sequence[np.ndarray], found: list[list[Blob]]
) -> float:
    """Count the pixels of a usual sample in which a body of some colour moves beside the animals.

    What is also in the sample before or after it is a lamp or a change of the scene. What is away
    from the animals counts even if it is in few samples, unless it is found as a visitor.
    """
    size = min(arena.scene.shape, pictures[0].shape[:2])
    scale = np.prod(size) / arena.scene.size

    def drawn(blobs: list[Blob]) -> np.ndarray:
        return resize_by_halving(255 * arena.around(blobs).view(np.uint8), size) > 0

    animals = [arena.animals(one, with_limbs=True) for one in samples]
    covered = np.stack([drawn(one + other) for one, other in zip(animals, found, strict=True)])
    changes = np.zeros(covered.shape, np.uint8)
    steps = np.zeros_like(changes[1:])
    for channel in range(3):
        planes = (cv2.extractChannel(one, channel) for one in pictures)
        images = relight_and_cover([log_light(one, size) for one in planes], arena.clocks)
        scene = quantile(images, covered, 0.5)
        changes = np.maximum(changes, [cv2.absdiff(one, scene) for one in images])
        steps = np.maximum(steps, [cv2.absdiff(*pair) for pair in pairwise(images)])
    kind = arena.kinds[0]
    level = arena.outline_level(kind)
    min_area = max(MIN_AREA, MIN_PART * kind.area * scale)
    distance = round((kind.area * scale) ** 0.5)
    areas, lone_areas = [], []
    # A lower level shows the whole of a cable, whose bright pieces might pass for bodies.
    for n, (change, is_covered) in enumerate(zip(changes, covered, strict=True)):
        stirred = steps[max(n - 1, 0) : n + 1] > level
        bodies = [
            blob
            for blob in find_blobs((change > level // 2) & ~is_covered, min_area)
            if arena.is_thick(blob, scale**0.5)
            and all(blob.values(one).mean() > MIN_STIRRED for one in stirred)
        ]
        is_found = is_covered | drawn(find_visitors(arena, samples[n], animals[n]))
        lone = [one for one in bodies if not one.grown(distance, size).values(is_found).any()]
        areas.append(total_area(find_blobs(draw(bodies, size) & (change > level), min_area)))
        lone_areas.append(total_area(find_blobs(draw(lone, size) & (change > level), min_area)))
    return float(max(np.median(areas), np.quantile(lone_areas, USUAL)) / scale)
