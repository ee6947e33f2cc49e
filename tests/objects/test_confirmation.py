"""The fractions that tell how far point tracks confirm a foreground."""

import numpy as np
import pytest

from lrtl.motion.independence import rate_points
from lrtl.objects.confirmation import confirmation, count_moving, count_pinned

MOVING, OTHER, STATIC = np.s_[10:30, 10:30], np.s_[50:80, 10:50], np.s_[10:30, 100:120]


@pytest.mark.parametrize(
    ("boxes", "confirmed", "missed"),
    [((MOVING, OTHER), 1, 0), ((MOVING,), 0.25, 0.75), ((MOVING, OTHER, STATIC), 0.8, 0)],
)
def test_the_fractions_are_those_of_the_areas(boxes, confirmed, missed):
    steps, foreground = np.ones((2, 90, 160)), np.zeros((90, 160), bool)
    steps[1][MOVING] = steps[1][OTHER] = -1
    for box in boxes:
        foreground[box] = True
    grid = np.mgrid[:90, :160][::-1]
    pixels = np.stack([grid - age * steps for age in range(6)]).reshape(6, 2, -1)
    rated = rate_points(foreground, (pixels, np.ones((6, 90 * 160), bool)))
    found = confirmation(np.append(count_moving(foreground, *rated), 0))
    assert found == pytest.approx({"confirmed": confirmed, "missed": missed, "pinned": 0})


def test_an_empty_mask_has_no_fractions():
    empty, points = np.zeros((9, 16), bool), (np.zeros((6, 2, 5)), np.ones((6, 5), bool))
    assert confirmation(np.append(count_moving(empty, *rate_points(empty, points)), 0)) == {}


@pytest.mark.parametrize(("camera", "own", "pinned"), [(2, 0, 400), (2, 0.3, 0), (0.01, 0, 0)])
def test_a_watermark_is_pinned_but_not_a_followed_or_resting_object(camera, own, pinned):
    steps, foreground = np.full((90, 160), float(camera)), np.zeros((90, 160), bool)
    steps[MOVING], foreground[MOVING] = own, True
    pixels = np.stack([np.mgrid[:90, :160][::-1] - age * steps for age in range(6)])
    points = pixels.reshape(6, 2, -1), np.ones((6, 90 * 160), bool)
    assert count_pinned(foreground, points) == pinned
