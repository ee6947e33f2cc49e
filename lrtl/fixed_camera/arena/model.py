"""The model of an arena, and its use on a frame."""

from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.activity.camera import Stabiliser, to_reference
from lrtl.fixed_camera.arena.blobs import Blob, draw, find_blobs
from lrtl.fixed_camera.arena.clocks import Clock, cover
from lrtl.fixed_camera.arena.light import contrast, is_halo, log_light, relight, to_grey
from lrtl.fixed_camera.arena.shake import camera_motion

OUTLINE_LEVEL = 0.6  # of a kind's level; raising it trims shadows, but breaks faint bodies
MIN_AREA = 3  # pixels of a body
MIN_CORE = 0.5  # of the smallest body; so many pixels must exceed the kind's level
MIN_PART = 0.05  # of the usual body; raising it drops more bedding, and smaller animals
MIN_FAINT_PART = 0.3  # the same for a fainter kind, which the shadows of the others resemble
MAX_HOLES = 0.2  # of the usual body; raising it fills more glints, and floor between animals
LIMB_LEVEL = 0.15  # of a kind's level; raising it drops faint tails, and loose bedding
LIMB_WIDTH = 0.25  # in square roots of the usual body; anything wider and faint is a shadow
MIN_LIMB_WIDTH = 3  # pixels
MAX_BLURRED = 200  # pixels of an animal up to which its blurred edge is trimmed
MARGIN = 0.15  # around a body, where the floor is shaded, in square roots of the usual body
MIN_MARGIN = 2  # pixels


class Kind(NamedTuple):
    """Animals of a like contrast, such as the black mice or the white ones."""

    sign: int  # `DARK` or `PALE`
    level: float  # the contrast that the core of such an animal exceeds
    area: float  # pixels of a usual body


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
        return [blob for own in self.by_kind(image, with_limbs) for blob in own]

    def by_kind(self, image: np.ndarray, with_limbs: bool = False) -> list[list[Blob]]:
        """List those animals for each kind."""
        found: list[list[Blob]] = []
        for kind in self.kinds:
            values = contrast(image, self.scene, kind.sign)
            for earlier in found:
                values[self.around(earlier)] = 0
            mask = values > self.outline_level(kind)
            if with_limbs:
                mask |= self._limbs(values, kind)
            if with_limbs and kind.area < MAX_BLURRED:
                mask &= ~is_halo(values, kind.sign)
            min_area = max(MIN_AREA, (MIN_FAINT_PART if found else MIN_PART) * kind.area)
            blobs = find_blobs(mask, min_area, MAX_HOLES * kind.area)
            cores = (np.count_nonzero(blob.values(values) > kind.level) for blob in blobs)
            pairs = zip(blobs, cores, strict=True)
            found.append([blob for blob, core in pairs if core >= MIN_CORE * min_area])
        return found

    def around(self, animals: list[Blob]) -> np.ndarray:
        """Draw animals with a margin (h, w) bool. The bare floor is outside."""
        size = self.scene.shape
        margin = max(MIN_MARGIN, round(MARGIN * self.kinds[0].area ** 0.5))
        return draw((one.grown(margin, size) for one in animals), size)

    def outline_level(self, kind: Kind) -> int:
        """Return the contrast at the outline of a body."""
        return int(max(self.noise, OUTLINE_LEVEL * kind.level))

    def _limbs(self, values: np.ndarray, kind: Kind) -> np.ndarray:
        """Find the thin structures (h, w) in a contrast, which may be fainter than a body."""
        width = max(MIN_LIMB_WIDTH, round(LIMB_WIDTH * kind.area**0.5) | 1)
        thin = cv2.morphologyEx(values, cv2.MORPH_TOPHAT, np.ones((width, width), np.uint8))
        level = int(max(self.noise, LIMB_LEVEL * kind.level))
        return (thin > level) & (thin > self.unrest)
