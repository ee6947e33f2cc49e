"""Pinholes and specks go, while small objects and real gaps stay."""

import cv2
import numpy as np
import pytest
from scipy import ndimage

from lrtl.postprocess.cleaning import MAX_FLAW, clean


def test_flaws_are_judged_by_their_own_object():
    wanted = np.zeros((200, 300), np.float32)
    wanted[:150, :100] = wanted[20:26, 200:206] = wanted[60:80, 103:108] = 0.9
    wanted[40:70, 10:14] = wanted[22:24, 202:204] = 0  # under an arm, and in a distant ring
    flawed = wanted.copy()
    flawed[90:94, 50:54], flawed[153:156, 40:43], flawed[91, 51] = 0.2, 0.8, 0.8
    np.testing.assert_array_equal(clean(flawed) > 0.5, wanted > 0.5)
    assert flawed[90, 50] < 0.5


@pytest.mark.parametrize("value", [0, 1])
def test_an_empty_or_full_mask_stays(value):
    assert (clean(np.full((1, 9), value, np.float32)) == value).all()


@pytest.mark.parametrize("seed", range(3))
def test_holes_have_the_areas_that_scipy_counts(seed):
    noise = cv2.GaussianBlur(np.random.default_rng(seed).normal(size=(98, 98)), (0, 0), 2)
    holes = ndimage.label(ndimage.binary_fill_holes(np.pad(noise > 0.15, 1)))[0]
    expected = (holes == 0) | (np.bincount(holes.ravel()) < MAX_FLAW * holes.size)[holes]
    assert (holes == 0).sum() < expected.sum() < holes.size
    np.testing.assert_array_equal(clean(np.float32(holes == 0)) > 0.5, expected)
