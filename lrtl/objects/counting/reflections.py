"""Recognise reflections and detached shadows by how they move with a more distinct blob.

A mirror lies halfway between an animal and its image. The two move alike along it, and in opposite
directions across it. That holds in each frame, so the mirror may be curved.
"""

from typing import Any

import numpy as np

from lrtl.objects.counting.bodies import COAT_TOLERANCE
from lrtl.objects.counting.graph import MIRRORING, Graph

ORIGINALS = 3  # nearest blobs that a blob is compared with. More match more often by chance.
# The cosine between their differences from the floor. Raising it misses tinted reflections.
MIN_LIKENESS = 0.8
GROWTHS = 0.25, 2.5  # the range of the factor on its area; anything smaller may be a tail
# Share of their speed by which their steps may disagree. Raising it allows more perspective.
TOLERANCE = 0.4
# Shares of its path along which a reflection mirrors. Raising them gives ids to more reflections.
SHARES = 0.45, 0.7
# Sides that it must move across the mirror. Lowering them takes animals abreast for reflections.
MIN_ACROSS = 1.0
# Below this share of the original's contrast, moving in step with it is enough.
# Raising it drops more shadows, and more faint companions.
SHADOWY = 0.4
# Above this share, it must also come and go within the clip, or it may be a partner in a dance.
LIFELIKE = 0.7
# The evidence of a reflection by that share. An individual can still pass through a lifelike one.
DIMMINGS, EVIDENCE = [SHADOWY, 1], [-1, -0.1]


def mirroring(blobs: Any) -> np.ndarray:
    """Measure the `MIRRORING` (B,) in one frame, given its blobs as tracklets."""
    found = np.zeros(len(blobs), MIRRORING)
    velocities = blobs["velocity"]
    speeds = np.abs(velocities)
    found["path"] = speeds
    contrasts = np.linalg.norm(blobs["shade"], axis=1).clip(1)
    hues = blobs["shade"] / contrasts[:, None]
    growths = blobs["area"][:, None] / blobs["area"]
    likeness = hues @ hues.T
    may_mirror = (contrasts[:, None] < contrasts) & (likeness > MIN_LIKENESS)
    # A mirror dims a coat. A colour that no dimming explains is the coat of another animal.
    may_mirror &= contrasts[:, None] ** 2 * (1 - likeness**2) < COAT_TOLERANCE**2
    may_mirror &= (GROWTHS[0] < growths) & (growths < GROWTHS[1])
    if not may_mirror.any():
        return found
    offsets = blobs["end"] - blobs["end"][:, None]
    nearest = np.where(may_mirror, np.abs(offsets), np.inf).argsort(1)[:, :ORIGINALS]
    images = np.arange(len(blobs)).repeat(nearest.shape[1])
    originals = nearest.ravel()
    normals = np.exp(1j * np.angle(offsets[images, originals]))
    own = velocities[images] / normals  # the real part goes across the mirror
    other = velocities[originals] / normals
    dimmings = contrasts[images] / contrasts[originals]
    errors = np.abs(own + other.conj())
    errors = np.where(dimmings < SHADOWY, np.minimum(errors, np.abs(own - other)), errors)
    fits = may_mirror[images, originals]
    fits &= errors < TOLERANCE * np.maximum(speeds[images], speeds[originals])
    pairs = np.flatnonzero(fits)[::-1]  # the nearest original is written last
    found["mirrored"][images[pairs]] = speeds[images[pairs]]
    found["across"][images[pairs]] = np.abs((own - other)[pairs].real) / 2
    found["dimmed"][images[pairs]] = speeds[images[pairs]] * dimmings[pairs]
    return found


def rate_reflections(graph: Graph, chains: np.ndarray) -> np.ndarray:
    """Give the most evidence (T,) that each tracklet can have, given the first of its chain."""
    tracklets = graph.tracklets

    def total(values: np.ndarray) -> np.ndarray:
        return np.bincount(chains, values)[chains]

    mirrored = total(tracklets["mirroring"]["mirrored"])
    shares = mirrored / total(tracklets["mirroring"]["path"]).clip(1e-9)
    dimmings = total(tracklets["mirroring"]["dimmed"]) / mirrored.clip(1e-9)
    across = total(tracklets["mirroring"]["across"] / np.sqrt(tracklets["area"]))
    is_outer = total((tracklets["first"] == 0) | (tracklets["last"] == graph.length - 1)) > 0
    is_telling = (across > MIN_ACROSS) & ((dimmings < LIFELIKE) | ~is_outer)
    certainty = np.interp(shares, SHARES, [0, 1]) * (is_telling | (dimmings < SHADOWY))
    return 1 + certainty * (np.interp(dimmings, DIMMINGS, EVIDENCE) - 1)
