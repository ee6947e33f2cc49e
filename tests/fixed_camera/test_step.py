"""The background model, given no motion masks or poor ones, and linking by prediction."""

from dataclasses import replace

import numpy as np
import pytest

import lrtl
from bench.shared import scenes
from lrtl.activity.camera import match_exposure
from lrtl.evaluate.metrics import jaccard
from lrtl.fixed_camera.background.estimation import fit_background
from lrtl.fixed_camera.background.subtraction import redraw
from lrtl.fixed_camera.stretches import find_stretches
from lrtl.masks.pixels import boxes_around, quantile
from lrtl.postprocess.window import SERIAL, Mask
from tests.postprocess.helpers import linked, no_motion, subtracted, subtraction
from tests.recordings import CAR, GREEN, RED, lit, record, shaken, yard


@pytest.mark.long
@pytest.mark.parametrize(
    ("count", "floor", "colour", "axes"),
    [
        (16, 215, 40, (9, 4)),
        (1, 180, 125, (9, 4)),  # grey on grey, like a shadow
        (8, 40, 220, (5, 3)),
        (4, (60, 140, 90), (200, 120, 30), (16, 9)),  # they never uncover parts of the floor
        (8, scenes.texture(0), 25, (9, 4)),
    ],
)
def test_like_animals_are_found_and_keep_their_ids(count, floor, colour, axes):
    frames, truth = scenes.animals(count, floor, colour, axes)
    masks = subtracted(frames, arenas=True)
    assert jaccard(masks, truth > 0) > 0.8
    ids = linked(masks)
    assert ids.max() == count and scenes.id_switches(ids, truth) == 0


@pytest.mark.long
def test_a_motion_mask_on_the_floor_of_a_tank_is_overruled():
    tank = scenes.plain(60)
    tank[8:172, 20:300] = 215
    frames, truth = scenes.animals(16, tank)
    assert jaccard(subtracted(frames, (tank[..., 0] > 100) & (truth == 0)), truth > 0) > 0.8


def test_a_smooth_scene_of_varied_brightness_is_no_floor():
    haze = np.broadcast_to(np.linspace(30, 220, 320, dtype=np.uint8)[:, None], (8, 180, 320, 3))
    moving = np.zeros(haze.shape[:3], bool)
    moving[:, 60:120, 100:200] = True
    plain = np.full_like(haze, 120)
    misleading = [
        fit_background(some, moving, moving[0, :1, :1], None, moving & False, [1] * 8).misleading
        for some in (plain, haze)
    ]
    assert misleading[0][moving[0]].all() and not misleading[1].any()


@pytest.mark.long
@pytest.mark.parametrize("effect", ["flicker", "exposure", "cloud", "shadow", "shake"])
def test_light_and_shake_are_not_objects(effect):
    frames, truth = scenes.walker(getattr(scenes, effect), frames=12)
    assert jaccard(subtracted(frames), truth > 0) > 0.8


def test_noise_is_not_an_object():
    assert not subtracted(scenes.walker(present=False, noise=10, frames=12)[0]).any()


@pytest.mark.long
@pytest.mark.parametrize("flowless", [10, 100], ids=["key frames", "every frame"])
def test_swaying_leaves_are_not_objects_although_they_move(flowless, monkeypatch):
    monkeypatch.setattr("lrtl.inference.streaming.MIN_FLOWLESS_FRAMES", flowless)
    frames, truth = scenes.walker(scenes.leaves)
    result = lrtl.segment(frames, cores=1)
    assert np.asarray(result.objects).max() == 1
    assert jaccard(np.asarray(result.masks), truth > 0) > 0.9


@pytest.mark.long
@pytest.mark.parametrize("rests", [range(6, 24), range(17)])
def test_an_object_that_mostly_rests_neither_fades_nor_leaves_a_ghost(rests):
    frames, truth = scenes.walker(rests=rests)
    assert min(map(jaccard, subtracted(frames), truth > 0)) > 0.85


@pytest.mark.long
@pytest.mark.parametrize("rests", [range(12, 48), range(38), range(8, 40)])
def test_an_object_stays_through_windows_in_which_it_never_moves(rests, monkeypatch):
    monkeypatch.setattr("lrtl.fixed_camera.background.masks.UPDATE_FRAMES", 24)
    frames, truth = scenes.walker(rests=rests, frames=48)
    assert min(map(jaccard, subtracted(frames, length=12), truth > 0)) > 0.85


def test_a_stretch_that_ends_in_the_first_frame_of_a_window_leaves_the_others_their_masks():
    frames, truth = scenes.walker(frames=16)
    stretches = find_stretches(frames[:11])
    window = replace(no_motion(frames), numbers=range(16), stretches=stretches).crop(10, 16)
    masks = [*subtraction()(replace(window, masks=map(Mask, truth[10:])), SERIAL).masks]
    assert [one.fixed_camera for one in masks] == [True] + [False] * 5
    np.testing.assert_array_equal([one.soft for one in masks[1:]], truth[11:])


@pytest.mark.parametrize("length", [12, 24])
def test_an_object_that_stirs_only_at_the_end_stays_while_it_rests(length):
    frames, truth = np.stack([yard()] * length), np.zeros((length, *yard().shape[:2]), bool)
    truth[:-2, 50:130, 120:180] = truth[-2:, 53:133, 123:183] = True
    frames[truth] = RED
    assert min(map(jaccard, subtracted(frames, truth), truth)) > 0.9


@pytest.mark.long
@pytest.mark.parametrize("beside", ["a lorry", "leaves", "a glint"])
def test_a_parked_lookalike_borrows_no_motion_from_what_changes_beside_it(beside):
    parked, scene, rng = np.s_[80:100, 140:180], yard(), np.random.default_rng(0)
    scene[parked] = RED
    frames, truth = np.stack([scene] * 24), np.zeros((24, *scene.shape[:2]), bool)
    for t in range(8, 14):  # it has the parked car's colour, and hides it if it drives there
        top = 65 if beside == "a lorry" else 125
        truth[t, top : top + 50, 45 * (t - 8) : 45 * (t - 8) + 100] = True
    frames[truth] = RED
    if beside == "leaves":
        for t, y, x in rng.integers((0, 50, 110), (24, 120, 210), (2400, 3)):
            frames[t, y : y + 2, x : x + 2] = 255
        frames[:, *parked] = RED
    if beside == "a glint":
        frames[:4, 88:91, 150:154] += np.uint8([0, 18, 18])
    marked = truth.copy()
    marked[:, *parked] = True
    masks = subtracted(frames, marked, refinement="probe")
    assert not masks[:8, 82:100, 140:180].any() and not masks[14:, 82:100, 140:180].any()
    assert jaccard(masks[8:14], truth[8:14]) > 0.8


def test_a_refined_mask_that_rests_nearly_throughout_is_measured_as_unmoved():
    frames, truth = np.stack([yard()] * 12), np.zeros((12, *yard().shape[:2]), bool)
    truth[:-2, 50:130, 120:180] = truth[-2:, 47:133, 117:183] = True
    frames[truth] = RED
    window = replace(no_motion(frames), masks=map(Mask, truth))
    masks = subtraction(refinement="probe")(window, SERIAL).masks
    assert [one.unmoved for one in masks] == [1] * 10 + [0] * 2


def test_the_motion_mask_decides_where_the_background_is_never_seen():
    frames, truth = record(8, lambda t: [(150 + 2 * (t % 3), 90, (40, 30), RED)])
    assert jaccard(subtracted(frames, truth > 0), truth > 0) > 0.95


@pytest.mark.long
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("marked", [np.s_[:], np.s_[::2]], ids=["always", "at times"])
def test_a_motion_mask_on_ground_that_never_changes_is_overruled(seed, marked):
    frames, truth = record(16, lambda t: [(20 * t, 120, CAR, RED)], yard(seed=seed))
    moving = truth > 0
    moving[marked, 100:140, 120:180] = moving[marked, 20:50, 40:60] = True  # the car crosses one
    masks = subtracted(frames, moving)
    assert not masks[:5, :, 120:].any() and not masks[11:, :, :180].any()
    assert jaccard(masks, truth > 0) > 0.85


@pytest.mark.long
@pytest.mark.parametrize("seed", range(3))
def test_overexposed_pixels_are_neither_background_nor_objects(seed):
    frames, truth = record(16, lambda t: [(30 + 14 * t, 120, CAR, RED)], yard(seed=seed))
    frames = lit(frames, 1 + 0.9 * np.exp(-(((np.arange(16) - 8) / 3) ** 2)))
    assert min(map(jaccard, subtracted(frames), truth > 0)) > 0.85


def test_light_that_fills_a_surface_up_to_its_edges_is_no_object():
    scene = scenes.plain(50)
    scene[120:, :60] = 180
    frames, truth = record(12, lambda t: [(90 + 14 * t, 60, CAR, RED)], scene.astype(np.uint8))
    moving = truth > 0
    frames[:3, 120:, :60], moving[:3, 120:, :60] = 230, True  # flow takes the light for motion
    assert jaccard(subtracted(frames, moving), truth > 0) > 0.9


def test_a_sliver_at_the_edge_of_a_shaking_view_is_no_object():
    frames, truth = record(12, lambda t: [(40 + 20 * t, 120, CAR, RED)], yard(328, 188))
    frames, truth = (shaken(images, 4, 0) for images in (frames, truth))
    frames[5, 40:70, :7] = GREEN
    assert min(map(jaccard, subtracted(frames), truth > 0)) > 0.9


@pytest.mark.parametrize(
    ("shadow", "min_overlap", "stays"), [(5, 0.7, False), (40, 0.7, True), (40, 0.25, False)]
)
def test_a_motion_mask_removes_a_shadow_as_far_as_it_is_trusted(shadow, min_overlap, stays):
    moving, changed = np.zeros((2, 200, 300), bool)
    moving[50:100, 50:80] = changed[50:100, 50 : 80 + shadow] = True
    moving[150:156, 200:206] = changed[150:156, 200:205] = True  # too small to be redrawn
    changed[20:60, 200:240] = True  # at rest, so it has no motion mask
    image = np.full((200, 300, 3), 150, np.uint8)
    frame, expected = np.where(changed[..., None], image // 2, image), changed.copy()
    expected[60:100, 80:150] &= stays
    frame[50:60, 80 : 80 + shadow] = 200, 30, 30  # a part that the motion mask misses
    redrawn = redraw(frame, image, changed, moving, min_overlap)
    corners = np.ix_([50, 51, 58, 59], range(78 + shadow, 80 + shadow))  # a median rounds them
    redrawn[corners] = expected[corners]
    np.testing.assert_array_equal(redrawn, expected)


@pytest.mark.parametrize("sky", [0, 130])
@pytest.mark.parametrize(("speed", "count"), [(3, 12), (3, 3), (70, 3), (70, 8)])
def test_a_panning_camera_is_left_to_the_proposer(sky, speed, count):
    frames, _ = scenes.walker(floor=scenes.panning(speed=speed), frames=count)
    frames[:, :sky] = 200
    assert subtracted(frames) is None


@pytest.mark.long
@pytest.mark.parametrize("seed", range(3))
def test_like_objects_keep_their_ids_when_they_cross(seed):
    _, truth = scenes.crossing(seed, scenes.plain(0), axes=(9, 4), alike=True)
    ids = linked(truth > 0)
    assert ids.max() == 2 and scenes.id_switches(ids, truth) == 0


def test_a_distant_object_gets_an_id_beside_a_large_one():
    masks = np.zeros((10, *scenes.SIZE), bool)
    for t, mask in enumerate(masks):
        mask[80:160, 20 + t : 140 + t] = mask[10:15, 200 + 6 * t : 205 + 6 * t] = True
    assert [len(np.unique(ids)) for ids in linked(masks)] == [3] * 10


def test_exposure_is_matched_despite_an_object():
    reference = scenes.texture(0).astype(np.uint8)
    frame = (0.7 * reference + 20).astype(np.uint8)
    frame[:60] = 250
    assert np.abs(match_exposure(frame, reference).astype(int) - reference)[60:].max() <= 3


@pytest.mark.parametrize("level", [0.3, 0.5])
def test_quantiles_are_numpy_s(level):
    rng = np.random.default_rng(0)
    values, ignored = rng.integers(0, 256, (24, 50), np.uint8), rng.random((24, 50)) < 0.4
    expected = np.nanquantile(np.where(ignored, np.nan, values), level, 0, method="lower")
    np.testing.assert_array_equal(quantile(values, ignored, level), expected)


def test_boxes_hold_each_seeded_region_once():
    rng = np.random.default_rng(0)
    mask = np.kron(rng.random((20, 30)) < 0.05, np.ones((3, 3), bool))
    covered = np.zeros(mask.shape, int)
    for box in boxes_around(mask, mask, 2):
        covered[box] += 1
    assert covered.max() == 1 and covered[mask].all() and not covered.all()
