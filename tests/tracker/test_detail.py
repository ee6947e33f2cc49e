"""The second pass: it rescues markers that the first has left, and keeps right tracks."""

import cv2
import numpy as np
import pytest

from bench.markers import KINDS, draw_marker
from bench.shared import scenes
from lrtl.settings.layers import ROOT
from lrtl.tracker.detail import follow_in_detail

TIMES = np.arange(24)
PATH = np.c_[30.3 + 13.4 * TIMES, 60 + 15 * np.sin(TIMES / 4)]
WALL = (150, 230)


def follow(kind, diameter, paths, followed=1, coarse=None):
    """Return the errors and the visibility (T, n) of the first markers on paths (N, T, 2)."""
    scene = scenes.texture(0, 70, 170, (180, 400), 5).astype(np.uint8)
    frames, truth = [scene.copy() for _ in TIMES], np.stack(paths, 1)
    for t, frame in enumerate(frames):
        for place in truth[t]:
            draw_marker(frame, place, kind, diameter, angle=0.03 * t)
        frame[:, slice(*WALL)] = 90
    places = truth[:1, :followed].repeat(len(TIMES), 0) if coarse is None else coarse[:, None]
    certainties = np.full(places.shape[:2], 5.0)
    [*follow_in_detail(enumerate(frames), np.zeros(followed), places, certainties, scale=3.4)]
    return np.linalg.norm(places - truth[:, :followed], axis=2), certainties > 0


def clearance(path):
    return np.maximum(WALL[0] - path[:, 0], path[:, 0] - WALL[1])


@pytest.mark.parametrize("diameter", [10, 40])
@pytest.mark.parametrize("kind", KINDS)
def test_a_marker_is_followed_and_found_again_behind_a_wall(kind, diameter):
    errors, visible = follow(kind, diameter, [PATH])
    in_view = clearance(PATH) > diameter / 2
    assert errors[in_view].max() < 1 and visible[in_view].all()
    assert not visible[clearance(PATH) < -2].any()


@pytest.mark.parametrize("kind", ["ball", "quadrants"])
def test_a_hidden_marker_does_not_jump_to_a_lookalike(kind):
    errors, visible = follow(kind, 16, [PATH, np.broadcast_to((135, 110), PATH.shape)])
    assert errors[visible].max() < 2 and visible[-1].all()


def test_like_markers_that_come_back_in_turn_keep_their_points():
    errors, visible = follow("ball", 16, [PATH, np.add(PATH, (30, 45))], followed=2)
    assert errors[visible].max() < 2 and visible[-1].all()


def test_a_point_whose_marker_vanishes_is_not_visible():
    _, visible = follow("ball", 16, [np.where(TIMES[:, None], (190, 60), PATH)])
    assert not visible[1:].any()


@pytest.mark.parametrize("kind", KINDS)
def test_a_marker_leaves_a_long_range_track_that_sticks_to_the_wall(kind):
    errors, visible = follow(kind, 40, [PATH], coarse=PATH.clip(max=WALL[0]))
    assert errors[visible].max() < 2 and visible[clearance(PATH) > 20].all()


def test_a_hidden_marker_does_not_return_to_a_lookalike_on_its_abandoned_track():
    twin = np.broadcast_to((60.0, 140.0), PATH.shape)
    errors, visible = follow("ball", 16, [PATH, twin], coarse=np.r_[[PATH[0]] * 6, twin[6:]])
    assert errors[visible].max() < 2 and visible[-1].all()


CHANGES = {
    "dimmed": lambda frame: 0.7 * frame,
    "tinted": lambda frame: frame * (1.3, 1.0, 0.6),
    "shaded": lambda frame: frame * np.linspace(-1, 2, frame.shape[1]).clip(0.5, 1)[:, None],
    "defocused": lambda frame: cv2.GaussianBlur(frame, (0, 0), 3),
    "shaken": lambda frame: cv2.blur(frame, (9, 1)),
}


def stopping_pan(change):
    """Return the errors and visibility (T, N) of right tracks in a pan that stops and changes."""
    photo = cv2.imread(str(ROOT / "docs/gallery/photo.jpg"), cv2.IMREAD_COLOR_RGB)
    photo, shifts = cv2.resize(photo, (480, 320)), 5 * np.arange(12).clip(max=6)
    frames = [photo[:, shift:][:, :440] for shift in shifts]
    frames[7:] = [change(frame).clip(0, 255).astype(np.uint8) for frame in frames[7:]]
    corners = cv2.goodFeaturesToTrack(photo[20:-20, 50:420, 1], 20, 0.01, 15)[:, 0]
    truth = corners + np.c_[50 - shifts, [20] * 12][:, None]
    places, certainties = truth.copy(), np.full(truth.shape[:2], 5.0)
    [*follow_in_detail(enumerate(frames), np.zeros(20), places, certainties, scale=1.5)]
    return np.linalg.norm(places - truth, axis=2), certainties > 0


@pytest.mark.parametrize("change", CHANGES)
def test_right_tracks_survive_a_change_of_light_or_focus(change):
    errors, visible = stopping_pan(CHANGES[change])
    assert errors.max() < 2 and visible[7:].mean() > 0.9


def test_a_point_on_changing_fur_stays_visible():
    frames = [scenes.texture(t, 95, 145, (90, 160), 1.5)[..., :1].repeat(3, 2) for t in range(8)]
    frames = [np.uint8(one) for one in frames]
    places = np.tile(np.mgrid[30:140:20, 30:70:15].reshape(2, -1).T, (8, 1, 1)).astype(float)
    certainties = np.full(places.shape[:2], 2.5)
    [*follow_in_detail(enumerate(frames), np.zeros(18), places, certainties, scale=1.5)]
    assert (certainties[1:] > 0).mean() > 0.95


def test_a_hidden_point_does_not_jump_to_a_tile_that_is_uncovered():
    wall = np.tile(scenes.texture(1, 20, 235, (40, 50), 4).astype(np.uint8), (1, 7, 1))
    frames = [wall.copy() for _ in range(10)]
    for t in range(2, 10):
        frames[t][:, 150 : 260 if t < 5 else 200] = 90
    places, certainties = np.tile([175.0, 20], (10, 1, 1)), np.full((10, 1), -5.0)
    certainties[:2] = 5
    [*follow_in_detail(enumerate(frames), np.zeros(1), places, certainties, scale=1.5)]
    assert certainties[1] > 0 and (certainties[2:] < 0).all()


def test_hidden_points_keep_the_places_of_the_first_pass():
    errors, visible = stopping_pan(lambda frame: 0 * frame)
    assert errors.max() < 1 and visible[7:].mean() < 0.2


def test_a_hidden_marker_does_not_take_the_tracked_marker_that_crosses_its_path():
    vanishing = np.where(TIMES[:, None] < 5, np.c_[20 + 8 * TIMES, [90] * 24], (190, 90))
    crossing = np.c_[[76] * 24, (20 + 10 * TIMES).clip(max=160)]
    errors, visible = follow("ball", 12, [vanishing * 1.0, crossing * 1.0], followed=2)
    assert errors[visible].max() < 1 and visible[:, 1].all() and not visible[5:, 0].any()


def test_a_snout_turns_with_its_silhouette_although_the_chain_does_not():
    frames = [np.full((120, 120, 3), 150, np.uint8) for _ in TIMES]
    for t, frame in enumerate(frames):
        cv2.ellipse(frame, (60, 60), (24, 10), 5 * t, 0, 360, (20, 20, 20), -1, cv2.LINE_AA)
        cv2.GaussianBlur(frame, (0, 0), 1.5, frame)
    truth = 60 + 22 * np.c_[np.cos(np.radians(5 * TIMES)), np.sin(np.radians(5 * TIMES))]
    places, certainties = np.tile(truth[0], (24, 1, 1)), np.full((24, 1), 5.0)
    [*follow_in_detail(enumerate(frames), np.zeros(1), places, certainties, scale=1.3)]
    assert np.linalg.norm(places[:, 0] - truth, axis=1).max() < 3 and (certainties > 0).all()


def test_two_points_on_one_marker_both_find_it_again():
    errors, visible = follow("ball", 16, [PATH, PATH], followed=2)
    assert errors[-1].max() < 1 and visible[-1].all()
