"""`objects.overlap` with a moving camera: how much a region must share with an object."""

from dataclasses import replace

import numpy as np
import pytest

from lrtl.objects.linking import ObjectLinker
from tests.objects.helpers import CONFIG, SIZE, found, points_of, square

FRAMES, CHANGE = 16, 8


def box(x, width, height, y=30):
    mask = np.zeros(SIZE, bool)
    mask[y - height // 2 :][:height, x : x + width] = True
    return mask


def ids_of(masks, overlap, speed=0):
    """Link masks on a surface that moves to the right, and list the largest id of each frame."""
    moving = [np.roll(mask, speed * t, 1) for t, mask in enumerate(masks)]
    grid = np.mgrid[: SIZE[0], : SIZE[1]][::-1].reshape(2, -1)
    linking = ObjectLinker(replace(CONFIG, overlap=overlap))
    for t, mask in enumerate(moving):
        pixels = np.stack([grid - [[speed * age], [0]] for age in range(min(t, CONFIG.gap) + 1)])
        linking.add(mask, (pixels.clip(0), pixels[:, 0] >= 0))
    return [int(objects.max()) for objects in linking.objects()]


@pytest.mark.long
@pytest.mark.parametrize("speed", [0, 2])
@pytest.mark.parametrize(
    ("before", "after", "shared"),
    [
        (box(10, 20, 20), box(24, 20, 20), 0.3),
        (box(10, 20, 20), box(16, 20, 20), 0.7),
        (box(10, 30, 12), box(19, 12, 30), 0.4),
        (box(10, 30, 30), box(35, 10, 10), 0.5),
        (box(10, 10, 10), box(15, 30, 30), 0.5),
    ],
    ids=["a long jump", "a short jump", "a turn", "to a smaller one", "to a larger one"],
)
def test_a_region_continues_an_object_if_they_overlap_enough(before, after, shared, speed):
    masks = [before] * CHANGE + [after] * (FRAMES - CHANGE)
    assert ids_of(masks, shared - 0.08, speed) == [1] * FRAMES
    assert ids_of(masks, shared + 0.08, speed) == [1] * CHANGE + [2] * (FRAMES - CHANGE)


def test_an_object_outlasts_one_mask_that_overlaps_too_little():
    masks = [box(24 if t == CHANGE else 10, 20, 20) for t in range(FRAMES)]
    assert ids_of(masks, 0.5) == [int(t != CHANGE) for t in range(FRAMES)]


def test_the_overlap_is_measured_along_the_motion():
    places = [[(10 + 8 * t, 30)] for t in range(11)]
    objects, truth = found(places, config=replace(CONFIG, overlap=1.0))
    np.testing.assert_array_equal(objects, truth)


def test_a_restored_linker_remembers_the_regions_before_a_gap():
    config, (of, _) = replace(CONFIG, overlap=0.9), points_of([[(30, 30)]] * FRAMES)
    masks = [square(30) & (t != CHANGE) for t in range(FRAMES)]
    linking = ObjectLinker(config)
    for t, mask in enumerate(masks):
        linking.add(mask, of(t))
        state, linking = linking.state(), ObjectLinker(config)
        linking.restore(state)
    np.testing.assert_array_equal(list(linking.objects()), masks)
