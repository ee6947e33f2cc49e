"""Find the bodies in a frame: the animals of an arena's kinds, and visitors of none."""

import cv2
import numpy as np

from lrtl.fixed_camera.arena.changes import Change
from lrtl.fixed_camera.arena.light import DARK, PALE
from lrtl.fixed_camera.arena.model import MIN_DISTANCE, MIN_MARGIN, MIN_SIZE, Arena
from lrtl.masks.blobs import Blob, draw, find_blobs

MIN_VISITOR = 20  # pixels; a single frame cannot tell anything smaller from noise


def find_bodies(arena: Arena, image: np.ndarray) -> list[Blob]:
    """Find the animals in an image (h, w) with their limbs, and its visitors."""
    animals = arena.animals(image, with_limbs=True)
    return animals + find_visitors(arena, image, animals)


def is_body(arena: Arena, change: Change, level: float, scale: float = 1) -> bool:
    """Tell whether a change may be an animal. Where its like would not show, it is a reflection."""
    is_hidden = not arena.would_show(change.blob.mean(arena.scene))
    if is_hidden and change.sign == arena.kinds[0].sign:
        return False
    return change.has_come(level) and arena.is_thick(change.blob, scale)


def find_visitors(arena: Arena, image: np.ndarray, animals: list[Blob]) -> list[Blob]:
    """Find the bodies in an image that are of no kind, as they were too seldom in the samples."""
    kind = arena.kinds[0]
    area = arena.smallest.area
    changed = arena.bars.bridge(cv2.absdiff(image, arena.scene)) > int(arena.clear_level)
    blobs = find_blobs(changed, max(MIN_VISITOR, MIN_SIZE * area))
    known = draw(animals, image.shape)
    visitors = []
    for blob in (one for one in blobs if not one.values(known).any()):
        sign = PALE if blob.mean(image) > blob.mean(arena.scene) else DARK
        may_be_shadow = sign in (DARK, kind.sign)  # or a reflection
        distance = round(MIN_DISTANCE * area**0.5) if may_be_shadow else MIN_MARGIN
        if blob.grown(distance, image.shape).values(known).any():
            continue
        in_image, in_scene = blob.prominence(image, arena.scene)
        change = Change(0, blob, sign, sign * in_image, -sign * in_scene)
        if is_body(arena, change, arena.clear_level, (area / kind.area) ** 0.5):
            visitors.append(blob)
    return visitors
