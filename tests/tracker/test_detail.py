"""Markers that the long-range tracker has left on the background."""

import numpy as np
import pytest

from bench.markers import KINDS, draw_marker
from lrtl.tracker.detail import follow_in_detail
from tests import scenes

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
    visible = np.ones(places.shape[:2], bool)
    [*follow_in_detail(enumerate(frames), np.zeros(followed), places, visible, scale=3.4)]
    return np.linalg.norm(places - truth[:, :followed], axis=2), visible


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
