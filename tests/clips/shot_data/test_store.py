"""Outlines lose no pixel, and contacts are those of SciPy."""

from itertools import combinations

import numpy as np
from scipy import ndimage

from lrtl.clips.regions import touching_pairs
from lrtl.clips.shot_data.measures import Masks
from lrtl.clips.shot_data.outlines import fill


def random_ids(seed):
    """Make ids with holes, islands in holes, single pixels and empty rows."""
    rng = np.random.default_rng(seed)
    ids = rng.integers(0, 2 + seed % 4, rng.integers(1, 24, 2), np.uint8)
    ids = ids.repeat(1 + seed % 3, 0).repeat(1 + seed % 2, 1)
    return np.pad(ids * (rng.random(ids.shape) < rng.random() * 2), rng.integers(0, 3, (2, 2)) * 20)


def test_outlines_give_the_masks_back():
    for seed in range(60):
        ids = random_ids(seed)
        labelled = (ids * (ids != 3)).astype(np.uint16) * (1 + 300 * (seed % 2))
        found, foreground = fill(Masks.of(labelled, ids > 0).outline(), ids.shape)
        np.testing.assert_array_equal(found, labelled)
        np.testing.assert_array_equal(foreground, ids > 0)


def test_contacts_are_those_of_a_dilation():
    for seed in range(60):
        ids = random_ids(seed)[-26:, -26:]
        pairs = combinations(np.unique(ids[ids > 0]).tolist(), 2)
        wider = {n: ndimage.binary_dilation(ids == n, np.ones((3, 3))) for n in range(5)}
        expected = [(a, b) for a, b in pairs if (wider[a] & (ids == b)).any()]
        assert touching_pairs(Masks.of(ids, ids > 0).regions) == expected
