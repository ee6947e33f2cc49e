"""Motion against appearance, on scenes in which every patch of a thing has a key of its own."""

import numpy as np
import pytest
import torch

from lrtl.fixed_camera.background.subtraction import redraw
from lrtl.postprocess.boundaries import ColourBoundaries
from lrtl.postprocess.clear_motion import never_moves, plainly_moves
from lrtl.postprocess.window import SERIAL, Window
from tests.conftest import merge_config

ROWS, FAST = slice(4, 12), 0.01
PASSING = range(2, 42, 4)


def verdict(places, speed=FAST, is_proposed=True, pan=0):
    """Rate a person's rest in the first frame. A lookalike passes in front of the person."""
    rng = np.random.default_rng(0)
    person = rng.normal(size=(8, 4, 64))
    keys = np.tile(rng.normal(size=(16, 48, 64)), (len(places), 1, 1, 1))
    looks, soft, speeds = np.zeros((3, *keys.shape[:3]), np.float32)
    walker = person + 0.3 * rng.normal(size=person.shape)
    for t, (x, other) in enumerate(zip(places, PASSING, strict=True)):
        moves, box = x != places[max(t - 1, 0)], np.s_[t, ROWS, x : x + 4]
        keys[box], looks[box], speeds[box] = person, 1, moves * speed
        soft[box] = 0.9 if moves and is_proposed else 0.01
        box = np.s_[t, ROWS, other : other + 4]
        keys[box], looks[box], soft[box], speeds[box] = walker, 1, 1, FAST
        for one in (keys, looks, soft, speeds):
            one[t] = np.roll(one[t], pan * t, 1)
    still = never_moves(looks, soft, speeds, torch.tensor(keys).half())
    return still[0, ROWS, places[0] : places[0] + 4]


@pytest.mark.parametrize("pan", [0, -1])
def test_a_person_whom_a_lookalike_hides_for_a_while_never_moves(pan):
    assert verdict([22] * 10, pan=pan).min() == 1


def test_a_person_who_stands_and_then_leaves_counts():
    assert not verdict([22] * 9 + [19]).any()


def test_a_slow_object_without_a_mask_counts():
    assert not verdict(range(22, 32), FAST / 10, is_proposed=False).any()


@pytest.mark.parametrize(
    ("top", "probability", "tracks", "is_restored"),
    [(4, 0.78, (1, 1), 1), (0, 0.78, (1, 1), 0), (4, 0.78, (0, 0), 0), (4, 0.95, (0, 0), 1)],
    ids=["a crate against a pan", "a near tree", "smoke", "a fast ball"],
)
def test_a_dropped_region_returns_if_it_plainly_moves(top, probability, tracks, is_restored):
    region = np.zeros((16, 24), np.float32)
    region[top:12, 6:14] = 1
    found = plainly_moves(*(one * region for one in (0, probability, FAST, *tracks)))
    np.testing.assert_array_equal(found, is_restored * region)


def test_colour_does_not_bring_back_what_is_ruled_out():
    frames = np.random.default_rng(0).integers(90, 130, (3, 60, 100, 3), np.uint8)
    soft, ruled_out = np.zeros((2, 3, 60, 100), np.float32)
    frames[:, 20:40, 20:40] = frames[:, 20:40, 50:56] = 250, 20, 20
    soft[:, 20:40, 20:40], soft[:, 20:40, 50:56], ruled_out[..., 46:] = 1, 0.1, 1
    for given, expected in ((None, [True, True]), (ruled_out, [True, False])):
        window = Window(frames, soft, [], [], ruled_out=given)
        mask = next(ColourBoundaries(merge_config()).draw(window, SERIAL))
        assert (mask[30, [30, 53]] > 0.5).tolist() == expected


@pytest.mark.parametrize(("grey", "is_kept"), [(60, False), (170, True)], ids=["shadow", "legs"])
def test_a_refined_mask_removes_only_darker_changes_from_a_background(grey, is_kept):
    image, frame = np.full((2, 60, 80, 3), 100, np.uint8)
    frame[10:30, 30:50], frame[30:50, 30:50] = 10, grey
    changed, refined = frame[..., 0] != 100, frame[..., 0] == 10
    assert redraw(frame, image, changed, refined, 0.25, only_shadows=True)[40, 40] == is_kept


@pytest.mark.parametrize(
    ("columns", "tracks", "is_restored"),
    [(10, 1, True), (10, 0, False), (1, 1, False)],
    ids=["half of a parcel", "smoke behind a car", "a narrow shadow"],
)
def test_a_dropped_part_returns_if_it_is_large_and_tracked(columns, tracks, is_restored):
    region, part = np.zeros((2, 16, 24), np.float32)
    region[4:12, 2:22] = part[4:12, 2 : 2 + columns] = 1
    kept = region - part
    found = plainly_moves(kept, region, FAST * region, kept + tracks * part, 0 * region)
    np.testing.assert_array_equal(found, is_restored * region)
