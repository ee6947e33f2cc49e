"""Find the animals whose contrast differs from that of the others, as a white mouse's does."""

import numpy as np

from lrtl.fixed_camera.arena.blobs import draw, usual_area
from lrtl.fixed_camera.arena.changes import Change, find_changes, uncover
from lrtl.fixed_camera.arena.evidence import unsteadiness
from lrtl.fixed_camera.arena.fitting import MIN_LEVEL, refit_scene
from lrtl.fixed_camera.arena.light import contrast
from lrtl.fixed_camera.arena.model import MIN_AREA, Arena, Kind

MAX_KINDS = 3
MIN_CONTRAST = 12  # units; lowering it takes the blocks of compression for animals
MIN_SIZE = 0.25  # of the first kind's area; lowering it takes bedding for animals
MIN_DISTANCE = 1.0  # from known animals, in square roots of their area; shadows lie closer
MIN_SIGHTINGS = 3  # samples in which a further kind is seen at that distance
MAX_UNSTEADINESS = 0.25  # see `unsteadiness`; raising it takes reflections for animals
CORE_QUANTILE = 0.75  # of the contrasts in a sighting
CORE_LEVEL = 0.7  # a further kind's level, as a fraction of that quantile


def with_all_kinds(arena: Arena, samples: np.ndarray) -> Arena:
    """Add further kinds of animals to an arena, given its samples (n, h, w)."""
    while len(arena.kinds) < MAX_KINDS and (extended := _with_next_kind(arena, samples)):
        arena = refit_scene(extended, samples)
    return arena


def _with_next_kind(arena: Arena, samples: np.ndarray) -> Arena | None:
    """Add a kind that is always there, and sometimes on its own."""
    level = max(MIN_CONTRAST, MIN_LEVEL * arena.noise)
    changes = _lone_changes(arena, samples, level)
    first_sign = arena.kinds[0].sign
    for sign in (-first_sign, first_sign):
        sightings = [one for one in changes if one.sign == sign and one.has_come(level)]
        if len({one.sample for one in sightings}) < MIN_SIGHTINGS:
            continue
        vacated = (one for one in changes if one.sign != sign and one.has_left(level))
        extended = arena._replace(
            scene=uncover(arena.scene, samples, vacated),
            kinds=(*arena.kinds, _describe(sightings, samples, arena.scene)),
        )
        added = [extended.by_kind(one)[-1] for one in samples]
        if unsteadiness(added, arena.scene.shape) < MAX_UNSTEADINESS:
            return extended
    return None


def _lone_changes(arena: Arena, samples: np.ndarray, level: float) -> list[Change]:
    """List the changes of an animal's size that lie away from all known animals."""
    size = arena.scene.shape
    area = arena.kinds[0].area
    distance = round(MIN_DISTANCE * area**0.5)
    near = np.stack(
        [draw((blob.grown(distance, size) for blob in arena.animals(one)), size) for one in samples]
    )
    elsewhere = np.where(near, arena.scene, samples)
    changes = find_changes(elsewhere, arena.scene, level, max(MIN_AREA, MIN_SIZE * area))
    return [one for one in changes if not one.blob.grown(1, size).values(near[one.sample]).any()]


def _describe(sightings: list[Change], samples: np.ndarray, scene: np.ndarray) -> Kind:
    """Measure the contrast and size of the animals in some changes of one sign."""
    cores = []
    for sample, blob, sign, *_ in sightings:
        values = contrast(samples[sample][blob.box], scene[blob.box], sign)
        cores.append(np.quantile(values[blob.inside], CORE_QUANTILE))
    level = CORE_LEVEL * float(np.median(cores))
    return Kind(sightings[0].sign, level, usual_area(one.blob for one in sightings))
