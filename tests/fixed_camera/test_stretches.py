"""The motion of a fixed camera, and the changes that end a stretch."""

import numpy as np
import pytest

from bench.shared import scenes
from lrtl.activity.camera import Stabiliser
from lrtl.fixed_camera.stretches import Reference, find_stretches
from tests.recordings import lit, yard


def test_noise_is_no_shake():
    assert Stabiliser(yard()).motion(lit(yard()[None], 1)[0]) is None


def test_a_large_slow_object_does_not_drag_the_camera_along():
    frame = scenes.texture(0).astype(np.uint8)
    stabiliser, moved = Stabiliser(frame), np.roll(frame, 2, 0)
    moved[:, 120:220] = scenes.shifted(moved, 1.7, 0)[:, 120:220]
    np.testing.assert_allclose(stabiliser.motion(moved) @ (160, 90, 1), (160, 92), atol=0.15)


def test_a_herd_with_all_the_corners_is_not_the_camera():
    frames = np.stack([scenes.texture(0, 110, 140).astype(np.uint8)] * 2)
    for t, row, column in np.ndindex(2, 4, 6):
        frames[t, 25 + 40 * row :, 30 + 45 * column + 3 * t :][:12, :12] = 255
    assert Stabiliser(frames[0]).motion(frames[1]) is None


def test_a_followed_object_does_not_make_a_pan_look_like_a_return():
    scene = yard(520, 180)
    frames = np.stack([scene[:, x : x + 320] for x in (0, 8, 90)])
    frames[:, 60:120, 120:190] = scenes.texture(1, 0, 255)[:60, :70]
    reference = Reference(frames[0])
    assert reference.compare(frames[1]).shift < 1 < reference.compare(frames[2]).shift


@pytest.mark.parametrize("change", ["lamp", "infrared"])
def test_other_light_and_a_loss_of_colour_each_end_a_stretch(change):
    scene = (scenes.texture(0).mean(2, keepdims=True) * (1.1, 1, 0.9)).astype(np.uint8)
    lamp = scene * np.linspace(0.3, 1.3, scene.shape[1])[:, None]
    frame = lamp.clip(0, 255) if change == "lamp" else scene[..., [1, 1, 1]]
    assert Reference(scene).compare(np.ascontiguousarray(frame, np.uint8)).appearance > 1


@pytest.mark.parametrize(("at", "first"), [(12, 0), (2, 4)])
def test_only_an_established_stretch_outlasts_a_brief_other_view(at, first):
    frames = [yard()] * 24
    frames[at : at + 2] = [yard(seed=1)[::-1].copy()] * 2
    assert [one[:2] for one in find_stretches(frames)] == [(first, 24)]
