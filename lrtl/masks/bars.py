"""Find out whether thin, static occluders slice the animals, as the wires of a cage's lid do.

Such bars may have the floor's brightness, so the scene need not show them. The gaps in the animals
do: they stay in place while the animals pass, unlike a gap between two animals or two legs.
"""

import math
from collections.abc import Sequence

import numpy as np

from lrtl.masks.blobs import MIN_AREA, MIN_PART, draw, find_blobs, usual_blob
from lrtl.masks.pixels import close_square

MIN_PIECES = 1.3  # of a usual animal; lowering it takes the gaps between limbs for bars
MIN_STAYED = 0.75  # of the gaps; lowering it joins animals that follow each other
MIN_NEW_GROUND = 0.3  # of an animal that counts as passing; one that rests counts once


def gap_radius(changed: Sequence[np.ndarray]) -> int:
    """Give the radius that closes the gaps of bars, or 0 if there are none.

    A bar must be narrower than the pieces between two of them.

    Args:
        changed: for each sample, where (h, w) bool it differs from the scene.
    """
    by_sample = [find_blobs(one, MIN_AREA) for one in changed]
    if not any(by_sample):
        return 0
    usual = usual_blob(blob for own in by_sample for blob in own)
    radius = math.ceil(usual.depth())
    covers = np.zeros(changed[0].shape, np.int16)  # how often each pixel lies within an animal
    gaps = np.zeros_like(covers)  # and how often in a gap of one
    pieces: list[int] = []  # their areas
    wholes = 0
    for own in by_sample:
        found = [blob for blob in own if blob.area >= MIN_PART * usual.area]
        mask = draw(found, covers.shape)
        joined = find_blobs(close_square(mask.view(np.uint8), radius).view(bool), MIN_AREA)
        pieces += (blob.area for blob in found)
        wholes += len(joined)
        for blob in joined:
            if np.mean(blob.values(covers) == 0) > MIN_NEW_GROUND:
                covers[blob.box] += blob.inside
                gaps[blob.box] += blob.inside & ~mask[blob.box]
    # Slices also vary in size by that factor, unlike two animals at a partition.
    if len(pieces) <= MIN_PIECES * wholes or np.log(pieces).std() < math.log(MIN_PIECES):
        return 0
    # Of the other animals that passed the place of a gap, most must have had a gap there too.
    stayed = np.sum(gaps * (gaps - 1))
    passed = np.sum(gaps * (covers - 1))
    return radius if stayed > MIN_STAYED * passed else 0
