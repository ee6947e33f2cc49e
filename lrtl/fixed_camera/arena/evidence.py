"""Tell whether the model of an arena explains its samples.

The animals of an arena cover about the same area in every frame. That fails if objects come and go
or grow with perspective, and also if a threshold loses parts of them, as it does with people.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from lrtl.fixed_camera.arena.blobs import Blob, draw, find_blobs, total_area
from lrtl.fixed_camera.arena.light import contrast, in_one_light, log_light
from lrtl.fixed_camera.arena.model import MIN_AREA, MIN_PART, Arena
from lrtl.masks.pixels import quantile, resize_by_halving

MAX_UNSTEADINESS = 0.11  # see `unsteadiness`; raising it accepts rooms with people
UPRIGHT_FACTOR = 0.4  # on that limit if all objects stand upright, as people do
MIN_UPRIGHT = 1.3  # ratio of such an object's height to its width
OUTLINE_ERROR = 0.4  # is added to that limit, over the square root of an animal's pixels
MIN_IN_VIEW = 0.5  # fraction of the samples with an animal; in the others, all may hide
OUTLIERS = 1 / 12  # fraction of the samples that may show anything, such as a hand
MIN_CLEARANCE = 2.5  # multiples of the noise by which animals stand out; water and leaves have less
MAX_MISSED = 0.1  # of the animals' area; raising it accepts objects with dark and bright parts
MISSED_QUANTILE = 0.8  # of the samples; lowering it overlooks longer visits of another colour
MAX_OPEN = 0.07  # see `_open_outline`; raising it accepts herds that are partly in the scene
OPEN_ERROR = 15  # is added to that limit, over an animal's pixels; small ones hug the walls
MAX_MOTTLING = 0.03  # see `_mottling`; raising it takes the spots of a coat for animals
FEW_SAMPLES = 12  # for the slower measures


def explains(arena: Arena, samples: np.ndarray, pictures: Sequence[np.ndarray]) -> bool:
    """Tell whether a stretch is an arena, given samples (n, h, w) and their small RGB pictures."""
    kind = arena.kinds[0]
    if kind.level < MIN_CLEARANCE * arena.noise:
        return False
    found = [arena.animals(one) for one in samples]
    in_view = [animals for animals in found if animals]
    if len(in_view) < MIN_IN_VIEW * len(found):
        return False
    strictness = np.interp(_upright_fraction(in_view), (0.5, 1), (1, UPRIGHT_FACTOR))
    limit = strictness * MAX_UNSTEADINESS + OUTLINE_ERROR / kind.area**0.5
    if unsteadiness(in_view, arena.scene.shape) > limit:
        return False
    step = max(1, len(samples) // FEW_SAMPLES)
    if _open_outline(arena, samples[::step]) > MAX_OPEN + OPEN_ERROR / kind.area:
        return False
    if _mottling(arena, samples[::step]) > MAX_MOTTLING:
        return False
    usual = np.median([*map(total_area, in_view)])
    return _missed_area(arena, samples[::step], pictures[::step]) < MAX_MISSED * usual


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
    alike = total = 0.0
    for image in samples:
        for blob in arena.by_kind(image)[0]:
            beyond = blob.ring(1, image.shape).values(image)
            steps = kind.sign * (np.median(blob.values(image)) - beyond)
            alike += np.count_nonzero(steps < arena.outline_level(kind) / 2)
            total += len(beyond)
    return alike / max(total, 1)


def _mottling(arena: Arena, samples: np.ndarray) -> float:
    """Measure the contrast of the other sign beside the animals, as a fraction of their area.

    The floor beside an animal is bare or shaded. A spot of a camouflaged object has paler ones.
    """
    kind = arena.kinds[0]
    opposite = area = 0
    for image in samples:
        own, *others = arena.by_kind(image)
        beside = arena.around(own) & ~draw(own, image.shape)
        beside &= ~arena.around([blob for some in others for blob in some])
        values = contrast(image, arena.scene, -kind.sign)[beside]
        opposite += int(np.count_nonzero(values > arena.outline_level(kind)))
        area += total_area(own)
    return opposite / max(area, 1)


def _missed_area(arena: Arena, samples: np.ndarray, pictures: Sequence[np.ndarray]) -> float:
    """Count the pixels outside the animals in which some colour changes, per sample."""
    size = min(arena.scene.shape, pictures[0].shape[:2])
    scale = np.prod(size) / arena.scene.size
    around = (arena.around(arena.animals(one, with_limbs=True)) for one in samples)
    covered = np.stack([resize_by_halving(255 * one.view(np.uint8), size) > 0 for one in around])
    changes = np.zeros(covered.shape, np.uint8)
    for channel in range(3):
        planes = (cv2.extractChannel(one, channel) for one in pictures)
        images = in_one_light([log_light(one, size) for one in planes])
        scene = quantile(images, covered, 0.5)
        changes = np.maximum(changes, [cv2.absdiff(one, scene) for one in images])
    kind = arena.kinds[0]
    missed = (changes > arena.outline_level(kind)) & ~covered
    min_area = max(MIN_AREA, MIN_PART * kind.area * scale)
    areas = [total_area(find_blobs(one, min_area)) for one in missed]
    return float(np.quantile(areas, MISSED_QUANTILE) / scale)
