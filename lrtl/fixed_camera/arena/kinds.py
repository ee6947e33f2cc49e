"""Find what differs in contrast from the usual animal: a white mouse, or the hood of a rat."""

from itertools import chain

import cv2
import numpy as np

from lrtl.fixed_camera.arena.changes import CLEARLY, Change, find_changes, uncover
from lrtl.fixed_camera.arena.evidence import unsteadiness
from lrtl.fixed_camera.arena.fitting import MIN_LEVEL, refit_scene
from lrtl.fixed_camera.arena.light import DARK, PALE, contrast
from lrtl.fixed_camera.arena.model import (
    CORE_LEVEL,
    MAX_BLURRED,
    MAX_SLENDERNESS,
    MIN_CONTRAST,
    MIN_DEPTH,
    MIN_MARGIN,
    MIN_SIZE,
    OUTLINE_LEVEL,
    UPPER,
    Arena,
    Kind,
    near_animals,
)
from lrtl.fixed_camera.arena.visitors import MIN_VISITOR, is_body
from lrtl.masks.blobs import MIN_AREA, Blob, draw, usual_blob
from lrtl.masks.pixels import disc

MAX_KINDS = 4
MIN_SIGHTINGS = 3  # samples in which a further kind is seen
MAX_UNSTEADINESS = 0.25  # see `unsteadiness`; raising it takes reflections for animals
MIN_ATTACHED = 0.9  # fraction of its sightings in which a part touches an animal
MIN_LENGTHWISE = 0.9  # see `_lengthwise`; lowering it takes shadows for parts


def with_all_kinds(arena: Arena, samples: np.ndarray) -> Arena:
    """Add further kinds of animals to an arena, given its samples (n, h, w)."""
    while len(arena.kinds) < MAX_KINDS and (extended := _with_next_kind(arena, samples)):
        arena = refit_scene(extended, samples)
    return arena


def _with_next_kind(arena: Arena, samples: np.ndarray) -> Arena | None:
    """Add a kind that is sometimes on its own, or else one that never is."""
    level = max(MIN_CONTRAST, MIN_LEVEL * arena.noise)
    first = arena.kinds[0]
    animals = [arena.animals(one) for one in samples]
    min_area = max(MIN_AREA, MIN_SIZE * first.area)
    near = np.stack([near_animals(own, first.area, arena.scene.shape) for own in animals])
    lone = _lone_changes(arena, samples, near, level, min_area)
    for sign in (-first.sign, first.sign):
        if extended := _with_kind(arena, samples, lone, sign, level):
            return extended
    for sign in (-first.sign, first.sign) if len(arena.kinds) == 1 else ():
        if extended := _with_companion(arena, samples, animals, sign, level):
            return extended
    return with_small_kind(arena, samples)


def _lone_changes(
    arena: Arena, samples: np.ndarray, near: np.ndarray, level: float, min_area: float
) -> list[Change]:
    """List the changes that do not reach the places `near` (n, h, w) to known animals."""
    bare = np.where(near, arena.scene, samples)
    changes = find_changes(bare, arena.scene, level, min_area, arena.bars)
    size = arena.scene.shape
    return [one for one in changes if not one.blob.grown(1, size).values(near[one.sample]).any()]


def with_small_kind(arena: Arena, samples: np.ndarray) -> Arena | None:
    """Add animals that would be mere specks beside the first kind, as a mouse beside a person.

    Only the noise limits their size. Unlike specks, they keep their area and move about.
    """
    size, max_area = arena.scene.shape, MIN_SIZE * arena.smallest.area
    if max_area < MIN_VISITOR:
        return None
    animals = map(arena.animals, samples)
    large = [[blob for blob in own if _body_area(blob) >= max_area] for own in animals]
    near = np.stack([near_animals(own, max_area, size) for own in large])
    changes = _lone_changes(arena, samples, near, arena.clear_level, MIN_VISITOR)
    changes = [one for one in changes if _is_small_body(one.blob, max_area)]
    bodies = [one for one in changes if one.has_come(arena.clear_level)]
    for sign in (DARK, PALE):
        sightings = [one for one in bodies if one.sign == sign]
        seen = {one.sample for one in sightings}
        if 2 * len(seen) < len(samples):
            continue
        found = [[one.blob for one in sightings if one.sample == sample] for sample in seen]
        if unsteadiness(found, size) < MAX_UNSTEADINESS:
            return arena._replace(kinds=(*arena.kinds, _describe(sightings, samples, arena.scene)))
    return None


def _with_kind(
    arena: Arena, samples: np.ndarray, changes: list[Change], sign: int, level: float
) -> Arena | None:
    """Add the kind that some changes of a sign show, if its area is steady."""
    sightings = [one for one in changes if one.sign == sign and is_body(arena, one, level)]
    if len({one.sample for one in sightings}) < MIN_SIGHTINGS:
        return None
    kind = _describe(sightings, samples, arena.scene)
    vacated = (one for one in changes if one.sign != sign and one.has_left(level))
    scene = uncover(arena.scene, samples, vacated)
    extended = arena._replace(scene=scene, kinds=(*arena.kinds, kind))
    found = [extended.by_kind(one) for one in samples]
    added = [kinds[-1] for kinds in found]
    if sign != arena.kinds[0].sign:  # it is no reflection, so it may come and go
        added = [blobs for blobs in added if blobs]
    size = arena.scene.shape
    if added and unsteadiness(added, size) < MAX_UNSTEADINESS:
        return extended
    # On another floor, an earlier kind may find the same animal. Then only their sum is steady.
    before = unsteadiness([[*chain(*kinds[:-1])] for kinds in found], size)
    after = unsteadiness([[*chain(*kinds)] for kinds in found], size)
    return extended if CLEARLY * after < min(before, MAX_UNSTEADINESS) else None


def _with_companion(
    arena: Arena, samples: np.ndarray, animals: list[list[Blob]], sign: int, level: float
) -> Arena | None:
    """Add a kind of a sign that is usually beside the animals, and is not their shadow."""
    first = arena.kinds[0]
    if sign == first.sign and first.area < MAX_BLURRED[sign]:  # blur makes any thin part faint
        return None
    size = arena.scene.shape
    extreme = np.minimum if sign == DARK else np.maximum
    beside = extreme(samples, arena.scene)
    for image in beside if sign == first.sign else ():
        bodies = draw(arena.animals(image, with_limbs=True), size)
        image[bodies] = arena.scene[bodies]
    min_area = max(MIN_AREA, MIN_SIZE * first.area)
    outline = max(arena.noise, OUTLINE_LEVEL * level) if sign == first.sign else level
    changes = find_changes(beside, arena.scene, outline, min_area, arena.bars)
    changes = [one for one in changes if is_body(arena, one, level)]
    if 2 * len({one.sample for one in changes}) < len(samples):
        return None
    hosts = [_touched(one.blob, animals[one.sample], size) for one in changes]
    pairs = [(one.blob, host) for one, host in zip(changes, hosts, strict=True) if host]
    is_part = len(pairs) >= MIN_ATTACHED * len(changes)
    if sign in (DARK, first.sign) and not (is_part and _lengthwise(pairs) > MIN_LENGTHWISE):
        return None
    extended = _with_kind(arena, samples, changes, sign, level)
    if extended is None:
        return None
    return extended._replace(kinds=(*arena.kinds, extended.kinds[-1]._replace(is_part=is_part)))


def _is_small_body(blob: Blob, max_area: float) -> bool:
    """Tell whether a blob, without its thin parts, is compact and below an area."""
    return _body_area(blob) < min(max_area, MAX_SLENDERNESS * np.pi * blob.depth() ** 2)


def _body_area(blob: Blob) -> int:
    """Count the pixels of a blob without its thin parts, such as a tail or a cable."""
    thinnest = disc(int(MIN_DEPTH * blob.depth()))
    return cv2.countNonZero(cv2.morphologyEx(blob.inside.view(np.uint8), cv2.MORPH_OPEN, thinnest))


def _touched(blob: Blob, animals: list[Blob], size: tuple[int, ...]) -> Blob | None:
    """Find an animal that a blob touches, in an image of a size (h, w)."""
    around = draw([blob.grown(MIN_MARGIN, size)], size)
    return next((one for one in animals if one.values(around).any()), None)


def _lengthwise(pairs: list[tuple[Blob, Blob]]) -> float:
    """Measure the mean cosine between the line from a blob to its animal and the axis of both.

    A hood turns with its rat. A shadow keeps its side, wherever the animal heads.
    """
    cosines = []
    for pair in pairs:
        one, other = (_points(blob) for blob in pair)
        both = np.append(one, other)
        axis = np.angle(np.square(both - both.mean()).sum()) / 2
        cosines.append(abs(np.cos(np.angle(one.mean() - other.mean()) - axis)))
    return float(np.mean(cosines))


def _points(blob: Blob) -> np.ndarray:
    """List the pixels of a blob as x + iy."""
    rows, columns = np.nonzero(blob.inside)
    return columns + blob.box[1].start + 1j * (rows + blob.box[0].start)


def _describe(sightings: list[Change], samples: np.ndarray, scene: np.ndarray) -> Kind:
    """Measure the contrast and size of the animals in some changes of one sign."""
    cores = []
    for sample, blob, sign, *_ in sightings:
        values = contrast(samples[sample][blob.box], scene[blob.box], sign)
        cores.append(np.quantile(values[blob.inside], UPPER))
    level = CORE_LEVEL * float(np.median(cores))
    usual = usual_blob(one.blob for one in sightings)
    return Kind(sightings[0].sign, level, usual.area, usual.depth())
