"""Find the animals that the empty scene still holds, because they never leave their place.

One that wriggles uncovers a part of its floor at times, which proves it alive. One that never
moves cannot be told from a speck of its shape, so it counts only if the stated number needs it.
"""

import math

import cv2
import numpy as np

from lrtl.fixed_camera.arena.light import DARK, UNITS, contrast, median_of
from lrtl.fixed_camera.arena.model import MIN_MARGIN, Arena
from lrtl.masks.blobs import Blob

FLOOR_WIDTH = 1.3  # in square roots of an animal's area; anything narrower is lifted off the floor
BODY_SIZES = 0.4, 3.0  # of the usual animal
MIN_MOVE = 0.1  # see `_largest_move`; lowering it takes flickering specks for animals
MAX_MOVE = 0.85  # an animal that moves more has left, so the scene is already right
MAX_UNLIKENESS = 0.4  # log ratio of any of `_traits`; raising it takes dirt for animals
MIN_ISOLATION = 0.7  # of a lookalike's contrast, by which it stands out from the ring around it
COUNT_QUANTILE = 0.9  # of the animals that are seen in a sample


def with_still_animals(arena: Arena, samples: np.ndarray, count: int) -> Arena:
    """Put the floor under the wrigglers, and under as many lookalikes as `count` lacks.

    Args:
        arena: whose `lookalikes` becomes the number of those that remain in the scene.
        samples: (n, h, w), to which it was fitted.
        count: the stated number of individuals, or 0.
    """
    kind = arena.kinds[0]
    median = median_of(samples)
    width = round(FLOOR_WIDTH * kind.area**0.5) + 2 * MIN_MARGIN | 1
    operation = cv2.MORPH_CLOSE if kind.sign == DARK else cv2.MORPH_OPEN
    floor = cv2.morphologyEx(median, operation, np.ones((width, width), np.uint8))
    scene = arena.scene.copy()

    def lift(blob: Blob) -> None:
        blob.grown(MIN_MARGIN, scene.shape).paint(scene, floor, -kind.sign)

    still = []
    for blob in arena._replace(scene=floor, kinds=(kind._replace(total=0),)).animals(median):
        if not BODY_SIZES[0] < blob.area / kind.area < BODY_SIZES[1]:
            continue
        move = _largest_move(arena, blob, samples, median)
        if move < MIN_MOVE:
            still.append(blob)
        elif move < MAX_MOVE:
            lift(blob)
    moving = arena._replace(scene=scene)
    lookalikes = _rank_lookalikes(moving, samples, still, median, floor)
    missing = max(count - _count_animals(moving, samples), 0) if count else 0
    for blob in lookalikes[:missing]:
        lift(blob)
    return arena._replace(scene=scene, lookalikes=0 if count else len(lookalikes))


def _largest_move(arena: Arena, blob: Blob, samples: np.ndarray, median: np.ndarray) -> float:
    """Measure the largest fraction of a blob of the median that a sample shows elsewhere nearby.

    A blob that only fades, as a speck does in other light, covers no new ground.
    """
    kind = arena.kinds[0]
    level = arena.outline_level(kind)
    near = blob.grown(round(blob.area**0.5), median.shape)

    def gains(place: Blob) -> np.ndarray:
        values = samples[:, *place.box][:, place.inside].astype(np.int16)
        return kind.sign * (values - place.values(median))

    uncovered = np.count_nonzero(gains(blob) < -level, 1)
    covered = np.count_nonzero(gains(near) > level, 1)
    has_left = uncovered.max() > MAX_MOVE * blob.area
    return 1.0 if has_left else np.minimum(uncovered, covered).max() / blob.area


def _rank_lookalikes(
    arena: Arena, samples: np.ndarray, still: list[Blob], median: np.ndarray, floor: np.ndarray
) -> list[Blob]:
    """Keep the blobs of the median that resemble the moving animals, the most alike first."""
    sign = arena.kinds[0].sign
    if not still:
        return []
    animals = [
        _traits(blob, image, arena.scene, sign)
        for image in samples[::4]
        for blob in arena.by_kind(image)[0]
    ]
    ranked = []
    for blob in still if animals else ():
        traits = _traits(blob, median, floor, sign)
        unlikeness = float(np.abs(np.log(traits / np.median(animals, 0))).max())
        is_isolated = sign * blob.prominence(median)[0] > MIN_ISOLATION * traits[0]
        if is_isolated and unlikeness < MAX_UNLIKENESS:
            ranked.append((unlikeness, blob))
    return [blob for _, blob in sorted(ranked, key=lambda pair: pair[0])]


def _traits(blob: Blob, image: np.ndarray, scene: np.ndarray, sign: int) -> np.ndarray:
    """Measure a blob's contrast, area, length and width, and the light on its floor."""
    moments = cv2.moments(blob.inside.view(np.uint8), binaryImage=True)
    spread = np.array([[moments["mu20"], moments["mu11"]], [moments["mu11"], moments["mu02"]]])
    width, length = np.sqrt(np.linalg.eigvalsh(spread / blob.area) + 1 / 12)  # a pixel's own spread
    values = contrast(image[blob.box], scene[blob.box], sign)
    light = math.exp(blob.mean(scene) / UNITS)
    return np.array([values[blob.inside].mean(), blob.area, length, width, light])


def _count_animals(arena: Arena, samples: np.ndarray) -> int:
    """Count the moving animals: those that are usually found, or the most that are seen apart."""
    counts = []
    apart = 0
    for image in samples:
        kinds = zip(arena.kinds, arena.by_kind(image), strict=True)
        sizes = [blob.area / kind.area for kind, own in kinds if not kind.is_part for blob in own]
        counts.append(sum(max(1, round(size)) for size in sizes))
        apart = max(apart, sum(BODY_SIZES[0] < size < BODY_SIZES[1] for size in sizes))
    return max(math.ceil(np.quantile(counts, COUNT_QUANTILE)), apart)
