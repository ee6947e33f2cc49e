"""The fraction of a foreground that stays in place while the camera moves."""

import numpy as np
import pytest

from lrtl.objects.pinned import count_pinned, pinned_fraction

BOX = np.s_[10:30, 10:30]


def test_an_empty_mask_has_no_fraction():
    empty, points = np.zeros((9, 16), bool), (np.zeros((6, 2, 5)), np.ones((6, 5), bool))
    assert pinned_fraction(np.array(count_pinned(empty, points))) == {}


@pytest.mark.parametrize(("camera", "own", "pinned"), [(2, 0, 1), (2, 0.3, 0), (0.01, 0, 0)])
def test_a_watermark_is_pinned_but_not_a_followed_or_resting_object(camera, own, pinned):
    steps, foreground = np.full((90, 160), float(camera)), np.zeros((90, 160), bool)
    steps[BOX], foreground[BOX] = own, True
    pixels = np.stack([np.mgrid[:90, :160][::-1] - age * steps for age in range(6)])
    points = pixels.reshape(6, 2, -1), np.ones((6, 90 * 160), bool)
    assert pinned_fraction(np.array(count_pinned(foreground, points))) == {"pinned": pinned}
