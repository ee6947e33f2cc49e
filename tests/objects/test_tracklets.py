"""The comparison of the objects of tracks with the counted individuals."""

import numpy as np
import pytest

from lrtl.objects.tracklets import count_lumped

POINTS = 50  # of each tracklet


@pytest.mark.parametrize(
    ("individuals", "parted", "lumped"),
    [
        ([1, 1, 1], [1, 2, 3], 2),
        ([1, 1, 1], [2], 1),  # one of two walkers in front of a lorry was seen alone
        ([1, 1, 1], [], 0),  # tracks may have split one object
        ([1, 2, 3], [], 0),
        ([1, 2, 2], [1], 0),
    ],
)
def test_a_tracklet_that_was_seen_alone_differs_from_the_rest(individuals, parted, lumped):
    numbers = np.repeat([1, 2, 3], POINTS)
    assert count_lumped(np.repeat(individuals, POINTS), numbers, parted) == lumped
