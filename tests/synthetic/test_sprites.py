"""Videos of sprites: what is said of their motion against what is seen of it."""

import numpy as np
import pytest

from lrtl.synthetic.render import SIZE, front_of
from lrtl.synthetic.sprites import OBJECTS, draw_clip, draw_scene, points_of, see_clip

LENGTH = 30
GRID = np.mgrid[4 : SIZE[0] : 8, 4 : SIZE[1] : 8][::-1].reshape(2, -1).astype(float)


def drawn(seed):
    return draw_scene(np.random.default_rng([3, seed]), LENGTH)


@pytest.mark.parametrize("seed", range(8))
def test_a_place_on_a_layer_is_found_again_in_every_frame(seed):
    scene = drawn(seed)
    for layer in scene.layers:
        own = layer.to_layer(7, GRID)
        near = layer.inside(own) > -20
        for t in (0, 8, 29):
            again = layer.to_layer(t, layer.to_frame(t, own[:, near]))
            assert np.abs(again - own[:, near]).max(initial=0) < 0.01


@pytest.mark.parametrize("seed", range(4))
def test_tracks_are_the_flow_added_up(seed):
    scene = drawn(seed)
    positions, visible = scene.tracks(10, GRID)
    assert visible[10].all()
    seen = visible[10] & visible[11] & visible[12]
    place = GRID[:, seen]
    for t in (10, 11):
        place = scene.carry(scene.front(t, place), place, t, t + 1)
    assert seen.mean() > 0.3
    assert np.median(np.abs(place - positions[12][:, seen])) < 1e-3


@pytest.mark.long
def test_objects_are_as_many_as_they_should_be_and_move_in_sight():
    counts, moving = np.zeros(OBJECTS + 1), []
    for seed in range(60):
        scene = drawn(seed)
        counts[max(scene.objects)] += 1
        ids, flow = scene.mask(15), scene.flow(15, 1)
        if ids.any() and not ids.all():
            apart = np.median(flow[:, ids > 0], 1) - np.median(flow[:, ids == 0], 1)
            moving.append(np.hypot(*apart) > 0.5)
    assert counts[0] == 0 and counts[1:].min() > 10
    assert len(moving) > 45 and 0.6 < np.mean(moving) < 1  # some pause


def test_a_clip_depends_on_its_generator_alone_and_has_whole_objects():
    clip, again = (draw_clip(np.random.default_rng([1, 4]), 6, (32, 64)) for _ in range(2))
    np.testing.assert_array_equal(clip.flow, again.flow)
    np.testing.assert_array_equal(clip.masks, again.masks)
    assert clip.flow.shape == (6, 2, 2, 32, 64) and np.isfinite(clip.flow).all()
    assert clip.masks.shape == (6, OBJECTS, 32, 64)
    present = clip.masks.any((0, 2, 3))
    assert present[0] and (np.diff(present.astype(int)) <= 0).all()  # empty ones come last


def two_frames(seed: int, size: tuple[int, int]):
    rng = np.random.default_rng(seed)
    return see_clip(rng, draw_scene(rng, 4), range(1, 3), size)


@pytest.mark.parametrize("length", [1, 4, 30, 33])
def test_every_frame_of_a_clip_has_one_before_and_one_behind_it(length, monkeypatch):
    monkeypatch.setattr("lrtl.synthetic.sprites.see_clip", lambda _, *given: given)
    for seed in range(20):
        scene, times, _ = draw_clip(np.random.default_rng(seed), length, (32, 64))
        assert len(times) == length and times[0] >= 1 and times[-1] <= scene.length - 2


@pytest.mark.long
def test_a_clips_flow_is_ahead_and_from_the_frame_before():
    """On average: an estimator's faults are imitated."""
    size, alike = (32, 64), np.zeros((2, 2))
    scale = np.array([SIZE[1] / size[1], SIZE[0] / size[0]])[:, None]
    for seed in range(8):
        clip = two_frames(seed, size)
        scene, points = draw_scene(np.random.default_rng(seed), 4), points_of(size)
        for t, seen in enumerate(clip.flow.reshape(2, 2, 2, -1), 1):
            front = scene.front(t, points)
            for step, (other, sign) in enumerate(((t + 1, 1), (t - 1, -1))):
                exact = sign * (scene.carry(front, points, t, other) - points) / scale
                alike[step] += (seen[step] * exact).sum(), (exact**2).sum()
    assert (alike[:, 0] > 0.5 * alike[:, 1]).all()


@pytest.mark.parametrize("seed", range(4))
def test_what_stands_still_before_an_object_is_none_of_it(seed):
    clip = two_frames(seed, (32, 64))
    scene, points = draw_scene(np.random.default_rng(seed), 4), points_of((32, 64))
    for t, masks in enumerate(clip.masks, 1):
        seen = np.array(scene.objects)[front_of(scene.covering(t, points))]
        np.testing.assert_array_equal(masks.any(0), seen.reshape(32, 64) > 0)
