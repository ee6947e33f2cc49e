"""Single rules of the background model, each on the smallest scene that needs it."""

from dataclasses import replace

import cv2
import numpy as np
import pytest

from lrtl.fixed_camera.background.estimation import find_swaying
from lrtl.fixed_camera.background.key_motion import KeyMotion
from lrtl.fixed_camera.background.model import fit_model, key_frames_suffice, motion_matters
from lrtl.fixed_camera.background.subtraction import redraw, subtract
from lrtl.fixed_camera.step import FixedCamera
from lrtl.fixed_camera.stretches import find_stretches
from lrtl.postprocess.window import SERIAL, Mask, Window
from tests.conftest import merge_config
from tests.recordings import RED

SIZE, BOX = (90, 160), np.s_[30:60, 60:100]
NOTHING = np.zeros(SIZE, np.uint8)


def painted(*boxes, colour=RED, scene=None):
    frame = np.full((*SIZE, 3), 120, np.uint8) if scene is None else scene.copy()
    for box in boxes:
        frame[box] = colour
    return frame


def mask_of(*boxes):
    return painted(*boxes, colour=255, scene=NOTHING)


def model_of(frames, moving=None, swaying=NOTHING, earlier=None):
    return fit_model(frames, moving or [NOTHING] * len(frames), swaying > 0, earlier)


def objects(frame, model, moving=NOTHING):
    return subtract(frame, model.background, moving > 0)


@pytest.fixture(scope="module")
def empty():
    return model_of([painted()] * 4)


def test_a_speck_and_a_hairline_are_no_objects(empty):
    assert not objects(painted(np.s_[9:12, 9:12], np.s_[70, 20:60]), empty).any()


def test_motion_fills_a_part_that_has_the_colour_of_the_ground(empty):
    frame = painted(np.s_[40:50, 70:90], colour=120, scene=painted(BOX))
    assert objects(frame, empty, mask_of(BOX))[45, 80] and not objects(frame, empty)[45, 80]


def test_an_edge_that_shifts_by_a_fraction_of_a_pixel_has_not_changed():
    before, after = (painted(np.s_[:, x:], colour=250) for x in (80, 81))
    shifted = cv2.addWeighted(before, 0.7, after, 0.3, 0)
    assert not model_of([before] * 4).view(shifted).changed.any()


def test_a_sparkle_among_ripples_is_no_object(empty):
    ripples = painted(*(np.s_[y : y + 4, 60:100] for y in (34, 52)), colour=135)
    for scene, is_object in ((None, True), (ripples, False)):
        view = empty.view(painted(np.s_[43:47, 78:82], scene=scene))
        assert empty.segment(view, NOTHING, 1).any() == is_object


def test_a_large_plain_object_that_stirs_is_no_floor():
    boxes = [np.s_[20 + t : 65 + t, 50 + t : 110 + t] for t in (0, 3, 0, -3)]
    frames, moving = [*map(painted, boxes)], [*map(mask_of, boxes)]
    assert objects(frames[0], model_of(frames, moving), moving[0])[45, 80]


def test_an_update_does_not_learn_an_object_that_rests(empty):
    assert objects(painted(BOX), model_of([painted(BOX)] * 4, earlier=empty))[45, 80]


def test_a_gap_that_opens_between_swaying_leaves_is_no_object():
    gaps = [painted(np.s_[30:60, x : x + 8], colour=RED) for x in (60, 68, 76, 84)] * 2
    model = model_of(gaps, swaying=mask_of(np.s_[:]))
    assert objects(gaps[1], model_of(gaps)).any() and not objects(gaps[1], model).any()
    assert not model.background.misleading[:, :50].any()  # flow sways there, but nothing changes


@pytest.mark.parametrize("way", [1, -1], ids=["stops", "leaves"])
def test_an_object_that_rests_is_not_taken_for_leaves(way):
    frames, moving = [painted()] * 7 + [painted(BOX)] * 5, [NOTHING] * 7 + [mask_of(BOX)] * 5
    model = model_of(frames[::way], moving[::way], swaying=mask_of(np.s_[:]))
    assert objects(painted(BOX), model, mask_of(BOX))[BOX].mean() > 0.95


def test_a_slow_wave_without_a_motion_mask_is_no_object():
    model = model_of([painted()] * 7 + [painted(BOX)] * 5, swaying=mask_of(np.s_[:]))
    assert not objects(painted(BOX), model).any()


def test_appearance_adds_nothing_where_the_background_is_unchanged():
    changed, with_mannequin = mask_of(BOX) > 0, mask_of(np.s_[30:60, 60:130]) > 0
    redrawn = redraw(painted(BOX), painted(), changed, with_mannequin, 0.25, only_shadows=True)
    assert redrawn[BOX].all() and not redrawn[:, 104:].any()


@pytest.mark.parametrize(("grey", "stays"), [(15, True), (70, False), (200, True)])
def test_appearance_removes_only_what_a_shadow_explains(grey, stays):
    frame, half = painted(BOX, colour=grey), mask_of(np.s_[30:60, 60:80]) > 0
    redrawn = redraw(frame, painted(), mask_of(BOX) > 0, half, 0.25, only_shadows=True)
    assert redrawn[45, 90] == stays


@pytest.mark.parametrize(("step", "sways"), [(1, True), (8, False)], ids=["leaves", "a player"])
def test_only_a_short_way_back_and_forth_is_swaying(step, sways):
    flow = np.stack([mask_of(BOX) / 255 * step, NOTHING])
    assert find_swaying([flow, -flow] * 3)[45, 80] == sways


@pytest.mark.parametrize(("count", "matters"), [(1, True), (4, False)])
def test_one_clear_object_does_not_prove_that_motion_is_needless(empty, count, matters):
    assert motion_matters(empty, [painted(BOX)] * count, [mask_of(BOX)] * count) == matters


@pytest.mark.parametrize(("box", "suffice"), [(np.s_[:6, :6], True), (BOX, False)])
def test_a_false_speck_in_a_key_frame_does_not_ask_for_flow(box, suffice):
    model = model_of([scene := painted(*(np.s_[:, x : x + 4] for x in range(0, SIZE[1], 8)))] * 4)
    assert key_frames_suffice(model, [model.view(scene)] * 2, [mask_of(box), NOTHING]) == suffice


def test_a_motion_mask_on_a_plain_bare_floor_does_not_ask_for_flow(empty):
    assert key_frames_suffice(empty, [empty.view(painted())] * 2, [mask_of(BOX), NOTHING])


def test_a_strong_change_between_the_places_of_two_key_frames_is_the_object():
    def place(_, t):
        return mask_of(np.s_[30:60, 40 + 3 * t : 55 + 3 * t]) / np.float32(255)

    keys, halfway = KeyMotion([painted()] * 11, place, 0, SERIAL), place(None, 5)
    strong, faint = (keys.between(5, halfway, one)[45, 62] for one in (halfway, 0 * halfway))
    assert strong > 0.5 > faint


def test_key_frames_remove_a_shadow_of_more_than_half_the_object():
    bodies = [np.s_[20:50, x : x + 16] for x in range(10, 140, 18)]
    frames = [painted(one, scene=painted(np.s_[50:66, one[1]], colour=70)) for one in bodies]
    soft = [mask_of(one) / np.float32(255) for one in bodies]
    window = Window(frames, np.stack(soft), [], [], propose_at=lambda _, t: soft[t])
    window = replace(window, numbers=range(len(frames)), stretches=find_stretches(frames))
    step = FixedCamera(
        merge_config(outlines="learned"), None, lambda one, _: replace(one, masks=map(Mask, soft))
    )
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("lrtl.fixed_camera.background.masks.motion_matters", lambda *_: True)
        first, *_ = step(window, SERIAL).masks
    assert first.soft[[35, 58], 18].tolist() == [1, 0]


def test_motion_matters_where_traffic_always_hides_the_ground(empty):
    busy = empty._replace(background=empty.background._replace(unknown=mask_of(np.s_[:9, :9]) > 0))
    samples = [painted(BOX)] * 4, [mask_of(BOX)] * 4
    assert motion_matters(busy, *samples) and not motion_matters(empty, *samples)


@pytest.mark.parametrize(("blur", "is_object"), [(0.1, True), (10, False)])
def test_a_soft_glow_on_a_tiled_floor_is_no_object(blur, is_object):
    ground = painted((np.indices(SIZE) // 6).sum(0) % 2 > 0, colour=160)
    frame, model = ground.copy(), model_of([ground] * 4)
    frame[..., 0] += cv2.GaussianBlur(mask_of(BOX) // 3, None, blur)
    assert objects(model.view(frame).frame, model).any() == is_object
