"""Draw augmented crops of a fixed camera's frames, each with an imperfect empty scene."""

from collections.abc import Sequence
from typing import NamedTuple, Self

import cv2
import numpy as np

from lrtl.masks.pixels import difference, disc, resize_by_halving

CROP = 96  # pixels
NEAR_OBJECT = 0.65  # probability that a crop is centred near an object
MAX_REPEATS = 8  # of the points of an erased object
MAX_ZOOM = 0.35  # log of the largest change of scale
# The probabilities that a crop's objects get other colours, and that it gets a further object.
RECOLOURED, PASTED, INVENTED = 0.3, 0.2, 0.12
# Those that its empty scene has an object, is misplaced, and has other light.
GHOST, STALE, RELIT = 0.15, 0.5, 0.3
FRAME, SCENE, NOISE, LABEL = np.s_[..., :3], np.s_[..., 3:6], np.s_[..., 6], np.s_[..., 7]


class Example(NamedTuple):
    """A frame with its label, at the network's size."""

    image: np.ndarray  # (h, w, 8) uint8: the result of `stack_input`, and the label
    points: np.ndarray  # (n, 2) as (y, x), of its objects
    is_outranked: bool  # whether the label is a teacher's, and its video has corrections

    @classmethod
    def of(cls, inputs: np.ndarray, label: np.ndarray, is_outranked: bool) -> Self:
        """Make it from an input (h, w, 7), and a label (H, W) float32 from 0 to 1."""
        mask = np.rint(255 * resize_by_halving(label, inputs.shape[:2])).astype(np.uint8)
        return cls(np.dstack([inputs, mask]), 2 * np.argwhere(mask[::2, ::2] > 128), is_outranked)

    def with_erased(self) -> Self:
        """Let crops also lie at the solid changes that the label leaves out, as a user has."""
        frame, scene = (np.ascontiguousarray(self.image[part]) for part in (FRAME, SCENE))
        changed = difference(frame, scene) > self.image[NOISE]
        changed &= cv2.dilate(self.image[LABEL], disc(2)) == 0
        erased = cv2.morphologyEx(changed.view(np.uint8), cv2.MORPH_OPEN, disc(2))
        points = 2 * np.argwhere(erased[::2, ::2])
        # Even one small thing gets up to as many crops as all objects together.
        points = points.repeat(np.clip(len(self.points) // max(len(points), 1), 1, MAX_REPEATS), 0)
        return self._replace(points=np.vstack([self.points, points]))


def draw_crop(rng: np.random.Generator, example: Example, others: Sequence[Example]) -> np.ndarray:
    """Draw a crop (CROP, CROP, 8) float32. It may get an object of the `others` too."""
    crop = _cut(rng, example, NEAR_OBJECT)
    frame, scene, label = crop[FRAME], crop[SCENE], crop[LABEL]
    if rng.random() < RECOLOURED:  # so that a visitor of other colours is found too
        frame += label[..., None] / 255 * (_recolour(rng, frame) - frame)
    for probability, image in ((PASTED, frame), (GHOST, scene)):
        if others and rng.random() < probability:
            other = _cut(rng, others[int(rng.integers(len(others)))], 1)
            colours = _recolour(rng, other[FRAME]) if rng.random() < 0.5 else other[FRAME]
            image += other[LABEL][..., None] / 255 * (colours - image)
            np.maximum(label, other[LABEL] * (image is frame), out=label)
    if rng.random() < INVENTED:
        shape = _shape(rng)
        texture = _recolour(rng, _cut(rng, example, 0.5)[FRAME][::-1])
        frame += shape[..., None] / 255 * (texture - frame)
        np.maximum(label, shape, out=label)
    if rng.random() < STALE:
        shift = np.array([[1, 0, rng.normal(0, 0.8)], [0, 1, rng.normal(0, 0.8)]])
        scene[:] = cv2.warpAffine(scene, shift, (CROP, CROP), borderMode=cv2.BORDER_REPLICATE)
    if rng.random() < RELIT:  # as under a cloud, which covers only a part of the view
        light = np.exp(rng.normal(0, 0.12) + rng.normal(0, 0.08, (3, 3))).astype(np.float32)
        frame *= cv2.resize(light, (CROP, CROP))[..., None]
    gains = np.exp(rng.uniform(-0.7, 0.3) * (rng.random() < 0.6) + rng.uniform(-0.06, 0.06, 3))
    crop[..., :6] *= np.tile(gains, 2).astype(np.float32)
    crop[..., :6] += rng.uniform(-12, 12)
    crop[NOISE] *= np.exp(rng.normal(0, 0.2))
    return crop.clip(0, 255, out=crop)


def _cut(rng: np.random.Generator, example: Example, near: float) -> np.ndarray:
    """Cut a scaled and mirrored crop, which lies at an object with some probability."""
    image = example.image
    y, x = rng.random(2) * image.shape[:2]
    if len(example.points) and rng.random() < near:
        y, x = example.points[rng.integers(len(example.points))] + CROP * rng.uniform(-0.4, 0.4, 2)
    zoom = np.exp(rng.uniform(-MAX_ZOOM, MAX_ZOOM)) if rng.random() < 0.7 else 1.0
    across = zoom * rng.choice([-1, 1])
    matrix = np.array(
        [[across, 0, CROP // 2 - across * int(x)], [0, zoom, CROP // 2 - zoom * int(y)]]
    )
    crop = cv2.warpAffine(image, matrix, (CROP, CROP), borderMode=cv2.BORDER_REFLECT)
    return crop.astype(np.float32)


def _shape(rng: np.random.Generator) -> np.ndarray:
    """Draw the mask (CROP, CROP) uint8 of a body with limbs, which the footage may lack."""
    mask, centre = np.zeros((CROP, CROP), np.uint8), rng.integers(CROP, size=2)
    axes = rng.integers(3, CROP // 5, 2)
    cv2.ellipse(
        mask, centre.tolist(), axes.tolist(), rng.uniform(0, 180), 0, 360, 255, -1, cv2.LINE_AA
    )
    for _ in range(rng.integers(4)):
        joints = centre + rng.normal(0, axes.max(), (3, 2)).cumsum(0) * [[0.3], [1], [1]]
        cv2.polylines(
            mask, [joints.astype(np.int32)], False, 255, int(rng.integers(2, 7)), cv2.LINE_AA
        )
    return mask


def _recolour(rng: np.random.Generator, frame: np.ndarray) -> np.ndarray:
    gains, offset = rng.uniform(0.4, 1.4) * rng.uniform(0.8, 1.2, 3), rng.uniform(-40, 80)
    return (frame[..., rng.permutation(3)] * gains.astype(np.float32) + offset).clip(0, 255)
