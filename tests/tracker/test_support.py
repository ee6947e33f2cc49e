"""The consensus of support points, and the search for a template."""

import cv2
import numpy as np

from bench.shared import scenes
from lrtl.tracker.appearance import Picture
from lrtl.tracker.support import consensus, with_support

POINTS = np.float32([[60, 101.5, 200], [50, 90, 120.25]])


def test_the_consensus_follows_a_turning_object_when_the_point_itself_slips_off():
    matrix, supported = cv2.getRotationMatrix2D((0, 0), 15, 1.1), with_support(POINTS)
    supported[:2] = np.einsum("ij,jnk->ink", matrix[:, :2], supported[:2])
    supported[:2, :, [0, 1, 2, 9, 10]] += 30
    np.testing.assert_allclose(consensus(supported)[:2], matrix[:, :2] @ POINTS, atol=0.2)


def test_a_template_is_found_anywhere_in_other_light():
    frame = scenes.texture(0, grain=2).astype(np.uint8)
    first, later = Picture(frame), Picture(np.roll(frame, (-21, 77), (0, 1)) // 3 * 2 + 20)
    places, correlations = later.search(first.templates(POINTS))
    np.testing.assert_allclose(places.T, POINTS.T + np.array([77, -21]), atol=0.3)
    assert (correlations > first.thresholds(POINTS)).all()


def test_a_hidden_point_is_not_taken_for_its_twin():
    frame = scenes.texture(0, grain=2).astype(np.uint8)
    frame[101:141, 141:181] = frame[30:70, 40:80]
    first, point = Picture(frame), POINTS[:, :1]
    frame[30:70, 40:80] = 0
    assert Picture(frame).search(first.templates(point))[1] <= first.thresholds(point)
