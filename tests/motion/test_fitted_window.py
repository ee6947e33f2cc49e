"""A window that fits the motion, and an equal weight for every image."""

from dataclasses import replace

import numpy as np
import pytest
import torch

from lrtl.losses.trajectory import MAX_GAIN, equalise_tracks, trajectory_loss
from lrtl.motion.grids import resized_points
from lrtl.motion.reading import REFERENCE, count_tracks, fit_window, read_tracks
from lrtl.motion.store import TrackStore
from lrtl.motion.windows import reflected_window
from tests.small import SAMPLES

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
    assert tracks.usable.tolist() == [*range(1, 10)] and count_tracks(store, 10, samples)[0] == 9
    expected = 20 + tracks.usable + 2 * np.linspace(8, 12, 9)[:, None, None] + np.zeros((1, 2, 1))
    found = tracks.averaged(tracks.positions(tracks.usable), 1)
    np.testing.assert_allclose(found, resized_points(expected, (90, 160), REFERENCE), atol=1e-3)
    assert count_tracks(store, 10, replace(samples, window_survival=0))[0] == 0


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
