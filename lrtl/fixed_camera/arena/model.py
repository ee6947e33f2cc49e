"""The model of an arena, and its use on a frame."""

from collections.abc import Sequence
from itertools import compress
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.activity.camera import Stabiliser, to_reference
from lrtl.fixed_camera.arena.bars import NO_BARS, Bars
from lrtl.fixed_camera.arena.clocks import Clock, cover
from lrtl.fixed_camera.arena.light import DARK, PALE, contrast, is_halo, log_light, relight, to_grey
from lrtl.fixed_camera.arena.shake import camera_motion
from lrtl.masks.blobs import MIN_AREA, MIN_PART, Blob, draw, find_blobs, total_area
from lrtl.masks.pixels import close

OUTLINE_LEVEL = 0.6  # of a kind's level; raising it trims shadows, but breaks faint bodies
CORE_LEVEL = 0.7  # of the contrast that a coat has with a floor; the core of a body exceeds it
MIN_CONTRAST = 12  # units; lowering it takes the blocks of compression for animals
MIN_CLEARANCE = 2.5  # multiples of the noise by which animals stand out; water and leaves have less
MIN_DEPTH = 0.5  # of the usual body's; anything thinner is a cable, a tail or an edge
MAX_SLENDERNESS = 3  # times its area over its depth squared; anything more slender is too
TOLERANCE = 0.3  # by which the animals' area may differ from the usual one
MIN_CORE = 0.5  # of the smallest body; so many pixels must exceed the kind's level
MIN_SIZE = 0.25  # of the usual body, for another one; lowering it takes bedding for animals
MAX_HOLES = 0.2  # of the usual body; raising it fills more glints, and floor between animals
LIMB_LEVEL = 0.15  # of a kind's level; raising it drops faint tails, and loose bedding
LIMB_WIDTH = 0.25  # in square roots of the usual body; anything wider and faint is a shadow
MIN_LIMB_WIDTH = 3  # pixels
# Pixels of an animal up to which its blurred edge is trimmed. Blur widens a pale cable the most.
MAX_BLURRED = {DARK: 200, PALE: 800}
MARGIN = 0.15  # around a body, where the floor is shaded, in square roots of the usual body
MIN_MARGIN = 2  # pixels
MIN_DISTANCE = 1.0  # in square roots of a body's area; its shadow and its limbs lie closer
UPPER = 0.75  # the quantile that stands for a level of which a part is hidden or blurred
FLOORS = np.arange(256)  # every brightness of a scene


class Kind(NamedTuple):
    """Animals of a like contrast, such as the black mice or the white ones."""

    sign: int  # `DARK` or `PALE`
    level: float  # the contrast that the core of such an animal exceeds
    area: float  # pixels of a usual body
    depth: float = 0.0  # see `Blob.depth`
    coat: float = 0.0  # its brightness
    total: float = 0.0  # pixels of all such animals, when none hides
    is_part: bool = False  # whether it belongs to the animals of the first kind, as a hood does
    has_reflections: bool = False  # whether reflections or shadows have as much contrast

    @property
    def limb_width(self) -> int:
        """The odd number of pixels below which something is thin beside such an animal."""
        return max(MIN_LIMB_WIDTH, round(LIMB_WIDTH * self.area**0.5) | 1)

    def lacks(self, pixels: int) -> bool:
        """Tell whether a frame with so many pixels of such animals lacks some."""
        return pixels < self.total - TOLERANCE * (self.area * self.total) ** 0.5

    def part_by_coat(self, blobs: list[Blob], image: np.ndarray) -> tuple[list[Blob], list[Blob]]:
        """List an image's blobs that resemble its most distinct body, and the duller ones."""
        coats = np.array([self.sign * np.median(one.values(image)) for one in blobs])
        is_body = np.array([one.area >= MIN_SIZE * self.area for one in blobs], bool)
        most_distinct = coats.max(where=is_body, initial=-np.inf)
        tolerance = OUTLINE_LEVEL * self.level / 2
        is_dull = coats < most_distinct - tolerance
        return list(compress(blobs, ~is_dull)), list(compress(blobs, is_dull))

    def without_reflections(self, blobs: list[Blob], image: np.ndarray) -> list[Blob]:
        """Drop the dull blobs of an image (h, w) that lie beside a distinct one."""
        distinct, dull = self.part_by_coat(blobs, image)
        near = near_animals(distinct, self.area, image.shape)
        return distinct + [one for one in dull if not one.values(near).any()]


class Arena(NamedTuple):
    """An empty scene, and how its animals differ from it."""

    scene: np.ndarray  # (h, w) uint8, as from `log_light`
    kinds: tuple[Kind, ...]  # the most conspicuous first
    noise: float  # a contrast that the bare floor hardly reaches
    unrest: np.ndarray  # (h, w) uint8, the same for each pixel; loose bedding has more
    area: int = 0  # to which `reduce` brings a frame to give it the size of the scene
    stabiliser: Stabiliser | None = None  # if the camera shakes
    clocks: Sequence[Clock] = ()
    lookalikes: int = 0  # things in the scene that resemble the animals, but never move
    bars: Bars = NO_BARS

    def view(self, frame: np.ndarray) -> tuple[np.ndarray, np.ndarray | None]:
        """Give a frame (H, W, 3) uint8 the scene's size, viewpoint and lighting.

        Returns:
            The image (h, w), and the camera's motion; see `Stabiliser.motion`.
        """
        size = self.scene.shape
        motion = camera_motion(self.stabiliser, frame, size) if self.stabiliser else None
        image = to_reference(log_light(to_grey(frame), size), motion)
        return cover(relight(image, self.scene), self.scene, self.clocks), motion

    def animals(self, image: np.ndarray, with_limbs: bool = False) -> list[Blob]:
        """Find the animals in such an image. Those that touch are one blob."""
        found = [blob for own in self.by_kind(image, with_limbs) for blob in own]
        if not any(kind.is_part for kind in self.kinds):
            return found
        # Between a dark and a pale part, a blurred seam has the brightness of the floor.
        return find_blobs(close(draw(found, image.shape), MIN_MARGIN), MIN_AREA)

    def by_kind(self, image: np.ndarray, with_limbs: bool = False) -> list[list[Blob]]:
        """List those animals for each kind."""
        found: list[list[Blob]] = []
        for kind in self.kinds:
            values = contrast(image, self.scene, kind.sign)
            for earlier in () if kind.is_part else found:
                values[self.around(earlier)] = 0
            blobs = self._find(values, kind, with_limbs, is_first=not found)
            if kind.has_reflections:
                blobs = kind.without_reflections(blobs, image)
            found.append(blobs)
        return found

    def around(self, animals: list[Blob]) -> np.ndarray:
        """Draw animals with a margin (h, w) bool. The bare floor is outside."""
        size = self.scene.shape
        margin = max(MIN_MARGIN, round(MARGIN * self.kinds[0].area ** 0.5))
        return draw((one.grown(margin, size) for one in animals), size)

    def outline_level(self, kind: Kind) -> int:
        """Return the contrast at the outline of a body."""
        return int(max(self.noise, OUTLINE_LEVEL * kind.level))

    @property
    def clear_level(self) -> float:
        """The contrast from which something clearly differs from the scene."""
        return max(MIN_CONTRAST, MIN_CLEARANCE * self.noise)

    @property
    def smallest(self) -> Kind:
        """The kind of the smallest animals."""
        return min((kind for kind in self.kinds if not kind.is_part), key=lambda kind: kind.area)

    def would_show(self, floor: np.ndarray | float) -> np.ndarray:
        """Tell whether an animal of the first kind differs clearly from floors of a brightness."""
        kind = self.kinds[0]
        return np.greater(OUTLINE_LEVEL * _level_on(floor, kind.sign, kind.coat), self.clear_level)

    def is_thick(self, blob: Blob, scale: float = 1.0) -> bool:
        """Tell whether a blob is thick enough for a body, in an image of a scale."""
        kind = self.kinds[0]
        depth = blob.depth() / kind.depth
        return depth >= MIN_DEPTH * scale and blob.area / kind.area <= MAX_SLENDERNESS * depth**2

    def _find(self, values: np.ndarray, kind: Kind, with_limbs: bool, is_first: bool) -> list[Blob]:
        """Find the animals of a kind in its contrast (h, w).

        A black mouse has less contrast in a grey arm of a maze than in a white one, and so has its
        reflection in a grey wall. Such floors get a second look if the frame lacks animals, and
        none if it has too many.
        """
        bridged = self.bars.bridge(values)
        mask = bridged > self.outline_level(kind)
        pixels = int(np.count_nonzero(mask))
        if kind.lacks(pixels):
            outlines = np.maximum(self.noise, OUTLINE_LEVEL * self._lowered_levels())
            mask = bridged > cv2.LUT(self.scene, outlines.astype(np.uint8))
        elif kind.total and pixels > (1 + TOLERANCE) * kind.total:
            mask &= (kind.sign * (kind.coat - FLOORS) > self.outline_level(kind))[self.scene]
        if with_limbs:
            mask |= self._limbs(bridged, kind)
        if with_limbs and self.smallest.area < MAX_BLURRED[kind.sign]:
            mask &= ~is_halo(bridged, kind.sign)
        # The shadows of the first kind resemble small parts of a fainter one.
        min_area = max(MIN_AREA, (MIN_PART if is_first else MIN_SIZE) * kind.area)
        blobs = find_blobs(mask, min_area, MAX_HOLES * kind.area)
        blobs = [blob for blob in blobs if not self._is_cable(blob, values, kind)]

        def has_core(blob: Blob, level: np.ndarray | float) -> bool:
            return bool(np.count_nonzero(blob.values(values) > level) >= MIN_CORE * min_area)

        if not kind.lacks(pixels):
            clear = [blob for blob in blobs if has_core(blob, kind.level)]
            if not kind.lacks(total_area(clear)):
                return clear
        levels = self._lowered_levels()
        return [blob for blob in blobs if has_core(blob, levels[blob.values(self.scene)])]

    def _is_cable(self, blob: Blob, values: np.ndarray, kind: Kind) -> bool:
        """Tell whether a blob of a contrast (h, w) is thinner and more slender than any animal."""
        body = self.smallest
        if MIN_DEPTH * body.depth <= 1:  # nothing is thinner than a pixel
            return False
        depth = blob.depth() / body.depth
        area = int(np.count_nonzero(blob.values(values) > self.outline_level(kind))) / body.area
        return depth < MIN_DEPTH and area > MIN_DEPTH * MAX_SLENDERNESS * depth**2

    def _lowered_levels(self) -> np.ndarray:
        """List the first kind's level for a second look, on each of the `FLOORS`."""
        kind = self.kinds[0]
        lowered = np.minimum(_level_on(FLOORS, kind.sign, kind.coat), kind.level)
        return np.where(self.would_show(FLOORS), lowered, kind.level)

    def _limbs(self, values: np.ndarray, kind: Kind) -> np.ndarray:
        """Find the thin structures (h, w) in a contrast, which may be fainter than a body."""
        square = np.ones((kind.limb_width,) * 2, np.uint8)
        thin = cv2.morphologyEx(values, cv2.MORPH_TOPHAT, square)
        level = int(max(self.noise, LIMB_LEVEL * kind.level))
        return (thin > level) & (thin > self.unrest)


def near_animals(animals: list[Blob], area: float, size: tuple[int, ...]) -> np.ndarray:
    """Draw some animals (h, w) bool, as far as the shadows and limbs of an area may reach."""
    distance = round(MIN_DISTANCE * area**0.5)
    return draw((blob.grown(distance, size) for blob in animals), size)


def _level_on(floor: np.ndarray | float, sign: int, coat: float) -> np.ndarray:
    return CORE_LEVEL * sign * np.subtract(coat, floor)
