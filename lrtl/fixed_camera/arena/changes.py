"""The blobs in which samples differ from a scene: animals, and the places that they have left."""

from collections.abc import Iterable
from typing import NamedTuple

import numpy as np

from lrtl.fixed_camera.arena.bars import NO_BARS, Bars
from lrtl.fixed_camera.arena.light import DARK, PALE, contrast
from lrtl.fixed_camera.arena.model import MIN_MARGIN
from lrtl.masks.blobs import MIN_AREA, MIN_PART, Blob, find_blobs, usual_area

CLEARLY = 2  # factor by which one piece of evidence must exceed another


class Change(NamedTuple):
    """A blob in which a sample is darker or paler than a scene."""

    sample: int
    blob: Blob
    sign: int  # of the difference
    in_sample: float  # how much the blob stands out from its surroundings, with that sign
    in_scene: float  # how much it stands out in the scene, with the other sign

    def has_come(self, level: float) -> bool:
        """Tell whether the blob is clearly an object of the sample, with at least some contrast."""
        return self.in_sample > max(level, CLEARLY * abs(self.in_scene))

    def has_left(self, level: float) -> bool:
        """Tell whether it is clearly an object of the scene, which the sample lacks."""
        return self.in_scene > max(level, CLEARLY * abs(self.in_sample))

    def evidence_for(self, sign: int) -> float:
        """Weigh the evidence that an animal of a sign has come here, or has left."""
        excess = self.in_sample - self.in_scene
        return self.blob.area * max(excess if sign == self.sign else -excess, 0)


def find_changes(
    samples: np.ndarray,
    scene: np.ndarray,
    level: float,
    min_area: float = MIN_AREA,
    bars: Bars = NO_BARS,
) -> list[Change]:
    """List the blobs in which samples (n, h, w) exceed a contrast, apart from mere specks."""
    found = [
        (n, blob, sign)
        for n, image in enumerate(samples)
        for sign in (DARK, PALE)
        for blob in find_blobs(bars.bridge(contrast(image, scene, sign)) > int(level), min_area)
    ]
    speck_area = MIN_PART * usual_area(blob for _, blob, _ in found)
    changes = []
    for n, blob, sign in found:
        if blob.area >= speck_area:
            in_sample, in_scene = blob.prominence(samples[n], scene)
            changes.append(Change(n, blob, sign, sign * in_sample, -sign * in_scene))
    return changes


def uncover(scene: np.ndarray, samples: np.ndarray, vacated: Iterable[Change]) -> np.ndarray:
    """Remove resting animals from a scene (h, w), given the places that they have left."""
    scene = scene.copy()
    for change in vacated:
        place = change.blob.grown(MIN_MARGIN, scene.shape)
        place.paint(scene, samples[change.sample], change.sign)
    return scene
