"""Disturbances of one scene are no cuts."""

import numpy as np
import pytest

from bench.cuts import HALF, bumped, captioned, flashed
from bench.shared import scenes
from lrtl.activity.cuts import mark_cuts


def pan(seed):
    world = scenes.texture(seed, 0, 255, (180, 400), 8).astype(np.uint8)
    return [world[:, 2 * t : 2 * t + 320] for t in range(3 * HALF)]


def cuts(frames):
    return [t for t, (_, is_cut) in enumerate(mark_cuts(frames, np.asarray)) if is_cut]


@pytest.mark.parametrize(
    "disturb", [bumped, flashed, lambda f: bumped(f, 24), lambda f: f[:HALF] + f[HALF + 6 :]]
)
def test_one_scene_has_no_cut(disturb):
    assert cuts(disturb(pan(0))) == []


def test_a_caption_does_not_hide_a_cut():
    assert cuts([*map(captioned, pan(0)[:HALF] + pan(1))]) == [HALF]
