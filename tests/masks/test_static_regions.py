"""Whether a clip's proposals show any motion."""

import numpy as np
import pytest

from lrtl.masks.static_regions import is_still_scene


@pytest.mark.parametrize(
    ("length", "moving", "side", "is_still"),
    [(30, 0, 9, True), (30, 2, 9, True), (30, 30, 1, True), (30, 4, 3, False), (2, 1, 9, False)],
    ids=["nothing", "a flash", "a speck", "a brief, small object", "two frames"],
)
def test_a_scene_is_still_unless_a_region_lasts(length, moving, side, is_still):
    proposals = np.full((length, 80, 144), 0.3, np.float32)
    proposals[:moving, :side, :side] = 0.9
    assert is_still_scene(np.array_split(proposals, 2)) == is_still
