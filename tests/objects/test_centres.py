import cv2
import numpy as np
import pytest
from scipy import ndimage

from lrtl.objects.centres import body_centre


def mouse(scale=1):
    blank = np.zeros((120 * scale, 160 * scale), np.uint8)
    return cv2.ellipse(blank, (40 * scale, 80 * scale), (20 * scale, 10 * scale), 30, 0, 360, 1, -1)


@pytest.mark.parametrize("scale", [1, 4])
@pytest.mark.parametrize("width", [1, 3])
def test_a_cable_does_not_pull_the_centre_off_the_body(scale, width):
    mask = cv2.line(mouse(scale), (40 * scale, 80 * scale), (160 * scale, 0), 1, width * scale)
    assert body_centre(mask) == pytest.approx((40 * scale, 80 * scale), abs=scale)


@pytest.mark.parametrize(
    "mask",
    [
        np.ones((1, 1), np.uint8),
        np.ones((30, 41), np.uint8),
        mouse(),
        mouse() * (abs(np.arange(160) - 40) > 2).astype(np.uint8),  # behind a bar
        cv2.ellipse(np.zeros((40, 40), np.uint8), (20, 20), (15, 15), 0, 0, 120, 1, 2),  # a worm
    ],
)
def test_without_thin_parts_it_is_the_centre_of_mass(mask):
    assert body_centre(mask) == pytest.approx(ndimage.center_of_mass(mask)[::-1], abs=0.1)
