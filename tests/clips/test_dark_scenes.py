"""Objects in a part of the scene that is as dark as a letterbox."""

import cv2
import numpy as np
import pytest

import lrtl


@pytest.mark.long
@pytest.mark.parametrize(
    ("ground", "thing", "axes"), [(8, 240, (3, 3)), (19, 1, (10, 6))], ids=["light", "animal"]
)
def test_an_object_in_the_dark_half_of_a_scene_is_found(ground, thing, axes):
    rng = np.random.default_rng(0)
    scene = cv2.resize(rng.integers(80, 180, (18, 32, 3), np.uint8), (160, 90))
    scene[:, :80] = scene[:, :80] // 32 + ground - 4
    truth = np.zeros((12, 90, 160), np.uint8)
    for t, mask in enumerate(truth):
        cv2.ellipse(mask, (14 + 4 * t, 45), axes, 0, 0, 360, 1, -1)
    ids = np.asarray(lrtl.segment(np.where(truth[..., None], thing, scene), cores=1).objects)
    assert ids.max() == 1 and (ids & truth).sum() > 0.7 * (ids | truth).sum()
