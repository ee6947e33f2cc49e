"""Masked fields of view: what is taken for one, and the masks inside it."""

import cv2
import numpy as np
import pytest

import lrtl
from bench.shared import scenes
from lrtl.evaluate.metrics import jaccard
from lrtl.postprocess.field_of_view import find_field
from lrtl.postprocess.window import Window
from tests.recordings import lit


def field_of(frames, speed=3.0):
    flows = np.zeros((len(frames) - 1, 2, 18, 32), np.float32)
    flows[:, 0] = speed / 10
    return find_field(Window(frames, np.zeros((len(frames), 18, 32), np.float32), flows, flows))


@pytest.mark.parametrize(
    ("aperture", "colour"),
    [*zip(scenes.APERTURES, (4, 250, (20, 40, 120), 0, 30, 0), strict=True)],
)
def test_an_aperture_of_any_shape_and_colour_is_found(aperture, colour):
    frames, _ = scenes.through(aperture, colour, frames=6)
    for frame in frames:
        cv2.putText(frame, "ID 7", (2, 100), cv2.FONT_HERSHEY_PLAIN, 0.6, (255, 0, 255))
    assert jaccard(field_of(frames), scenes.APERTURES[aperture] > 0.25) > 0.88


def test_a_large_object_on_a_plain_floor_is_no_aperture():
    path = np.column_stack([130 + 5 * np.arange(12), np.full(12, 90)])
    frames, _ = scenes.film(scenes.plain(4), [path], [scenes.texture(1)], (70, 70))
    assert field_of(frames, 5) is None


@pytest.mark.parametrize("gain", [0.25, 0.5])
def test_dark_corners_are_no_surround_when_the_light_drops(gain):
    scene = 4 + scenes.APERTURES["disc"][..., None] * scenes.texture(0)
    assert field_of(lit(np.stack([scene] * 6), [1, 1, 1, gain, gain, gain])) is None


def test_a_whole_scene_has_no_aperture():
    assert field_of(scenes.walker(floor=scenes.panning(), frames=6)[0]) is None


@pytest.mark.long
@pytest.mark.parametrize("aperture", ["disc", "vignette"])
def test_the_object_is_found_and_not_the_visible_scene(aperture):
    frames, truth = scenes.through(aperture, frames=8)
    assert jaccard(np.asarray(lrtl.segment(frames, cores=1).masks), truth > 0) > 0.85


@pytest.mark.long
def test_a_visible_scene_without_objects_gives_empty_masks():
    frames, _ = scenes.through("disc", frames=8, present=False)
    assert not np.asarray(lrtl.segment(frames, cores=1).masks).any()


def test_a_screen_whose_picture_does_not_travel_is_no_aperture():
    assert field_of(scenes.through("disc", frames=6)[0], speed=0) is None


@pytest.mark.parametrize(
    "hidden",
    [scenes.X + scenes.Y < 90, ~scenes.ellipse((160, 90), (28, 28))],
    ids=["a logo in one corner", "a small window"],
)
def test_a_surround_must_be_neither_too_small_nor_too_large(hidden):
    frames, _ = scenes.walker(floor=scenes.panning(), frames=6)
    frames[:, hidden] = 4
    assert field_of(frames) is None
