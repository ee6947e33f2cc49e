"""How the small presets prepare tracks for the trajectory loss."""

from dataclasses import replace

import numpy as np
import pytest
import torch

from lrtl.losses.trajectory import MAX_GAIN, equalise_tracks, trajectory_loss, with_monomials
from lrtl.motion.grids import resized_points
from lrtl.motion.reading import REFERENCE, fit_window, own_speeds, read_tracks
from lrtl.motion.store import TRACK_SCALE, TrackStore
from lrtl.motion.windows import reflected_window
from lrtl.train.track_batches import favour_moving
from tests.small import SAMPLES
from tests.train.helpers import built_tracks

FITTED = replace(SAMPLES, context=8, window_survival=0.7, track_filter=1, neighbours=0)


@pytest.mark.parametrize(
    ("lives", "index", "expected"),
    [((20, 20), 12, (4, 20)), ((3, 5), 12, (9, 17)), ((0, 0), 12, (10, 14)), ((9, 4), 1, (0, 5))],
)
def test_each_direction_ends_where_most_tracks_have_died(lives, index, expected):
    distance = np.arange(25) - index
    visibility = np.ones((25, 10), bool)
    visibility[(distance < -lives[0]) | (distance > lives[1]), 4:] = False
    times, _ = fit_window(visibility, index, FITTED)
    np.testing.assert_allclose(times, np.linspace(*expected, 9))


def test_a_short_window_is_resampled_and_keeps_the_tracks_that_last_through_it(tmp_path):
    window, row = reflected_window(10, 8, 21)
    positions = np.float32(20 + np.arange(10) + 2 * window[:, None, None] + np.zeros((1, 2, 1)))
    visibility = np.broadcast_to((abs(window - 10) <= 2)[:, None], (17, 10)).copy()
    visibility[window != 10, 0] = False
    store = TrackStore.build(tmp_path / "tracks.zarr", 21, 17, 10, {"height": 90, "width": 160})
    store.write(10, positions, visibility, window, row)
    samples = replace(FITTED, track_visibility=0.7, track_floor=0.7, track_least=5)
    tracks = read_tracks(store, 10, samples)
    assert tracks.usable.tolist() == [*range(1, 10)]
    expected = 20 + tracks.usable + 2 * np.linspace(8, 12, 9)[:, None, None] + np.zeros((1, 2, 1))
    found = built_tracks(store, tracks, samples, tracks.usable)["tracks"]
    np.testing.assert_allclose(found, resized_points(expected, (90, 160), REFERENCE), atol=1e-3)
    assert not len(read_tracks(store, 10, replace(samples, window_survival=0)).usable)


def test_fast_and_slow_images_get_the_same_loss_and_still_ones_are_not_blown_up():
    tracks = torch.randn(1, 9, 2, 200, generator=torch.Generator().manual_seed(0))
    tracks = tracks * torch.tensor([1.0, 10.0, 1e-4])[:, None, None, None]
    scaled, whole, points = (
        equalise_tracks(tracks, 3, 1400),
        torch.ones(1, 1, 4, 4),
        torch.zeros(1, 2, 200),
    )
    losses = [trajectory_loss(whole, points, one[None], 3).item() for one in scaled[:2]]
    assert losses == pytest.approx([1400, 1400], rel=1e-4)
    torch.testing.assert_close(scaled[2], MAX_GAIN * tracks[2])


@pytest.mark.parametrize(
    ("frame", "future", "span", "kept"),
    [(10, True, (0, 8), False), (10, False, (-8, 0), True), (20, True, (-8, 0), True)],
)
def test_a_point_that_is_about_to_be_hidden_serves_in_the_past(tmp_path, frame, future, span, kept):
    window, row = reflected_window(frame, 8, 21)
    visibility = np.ones((17, 10), bool)
    visibility[window > frame, 0] = False
    store = TrackStore.build(tmp_path / "tracks.zarr", 21, 17, 10, {"height": 90, "width": 160})
    store.write(frame, np.zeros((17, 2, 10), np.float32), visibility, window, row)
    samples = replace(FITTED, window_survival=0, window_sides="one", track_least=5)
    samples = replace(samples, track_visibility=0.7)
    tracks = read_tracks(store, frame, samples, future=future)
    np.testing.assert_allclose(tracks.times - tracks.query_index, np.linspace(*span, 9))
    assert tracks.usable.tolist() == [*range(0 if kept else 1, 10)]


def test_an_object_that_a_zooming_camera_follows_gets_the_moving_share():
    points = np.random.default_rng(0).uniform(0, 200, (2, 1000))
    moving = np.linalg.norm(points - 100, axis=0) < 25
    steps = np.where(moving, 0, 4 + 0.02 * (points - 100))[None].repeat(6, 0)
    speeds = own_speeds(*(np.rint(x / TRACK_SCALE).astype(int) for x in (points, steps)), 3)
    chances = favour_moving(speeds, 0.5)
    assert chances.sum() == pytest.approx(1) and chances.min() >= 0.5 / 1000
    assert moving.mean() < 0.06 and chances[moving].sum() > 0.45
    np.testing.assert_allclose(favour_moving(np.zeros(8, np.float32), 0.5), 1 / 8)


@pytest.mark.parametrize("rank", [1, 3, 5, 6])
def test_with_monomials_the_loss_is_the_nuclear_norm_of_a_regression_residual(rank):
    rng = np.random.default_rng(rank)
    (x, y), tracks = (points := rng.uniform(-1, 1, (2, 300))), rng.normal(0, 5, (7, 2, 300))
    tracks += 400 * points
    design = np.stack([x**0, x, y, x * x, x * y, y * y][:rank], 1)
    matrix = tracks.reshape(14, 300).T
    residual = matrix - design @ np.linalg.lstsq(design, matrix)[0]
    points, tracks = (torch.from_numpy(part).float()[None] for part in (points, tracks))
    rows = with_monomials(tracks, points, rank)
    found = trajectory_loss(torch.ones(1, 1, 4, 4), points, rows, rank).item()
    assert found == pytest.approx(np.linalg.norm(residual, "nuc") * (70000 / 300) ** 0.5, rel=2e-3)


def test_with_monomials_a_small_segment_cannot_hide_two_motions():
    points = 0.2 * (torch.rand(1, 2, 400, generator=torch.Generator().manual_seed(0)) - 0.5)
    times, left = torch.linspace(0, 100, 11)[:, None, None], points[:, None, :1] < 0
    tracks, whole = 427 * (points[:, None] + 1) + times * left, torch.ones(1, 1, 4, 4)
    free, fixed = (
        trajectory_loss(whole, points, rows, 5)
        for rows in (tracks, with_monomials(tracks, points, 5))
    )
    assert free < 1 and fixed > 1000
