"""Our forward pass of CoTracker2 against the published one, where its code is installed."""

from dataclasses import replace

import numpy as np
import pytest
import torch
import torch.nn.functional as F

from bench.device import costs, tracker_costs
from bench.device.tracing import GIB
from bench.shared.cotracker import released_queries
from bench.shared.frames import SIZE, Frames, moving_texture
from lrtl.motion.trackers.cotracker import CoTracker2, kept_frames
from lrtl.motion.trackers.cotracker2.correlation import Levels, correlate, pyramid_of
from lrtl.motion.trackers.cotracker2.network import Network
from lrtl.motion.trackers.cotracker2.transformer import over_time
from tests.conftest import tracks_config
from tests.motion.trackers.helpers import predict, real_model

CONFIG = tracks_config(6, 4, tracker="cotracker2", size=SIZE, auxiliary="paper", weights=__file__)
CPU = torch.device("cpu")


def random_points(count, seed=0):
    generator = np.random.default_rng(seed)
    return generator.uniform([[0], [0]], [[159], [119]], (2, count)).astype(np.float32)


def with_trained_look(model):
    """Give all biases and norms values, and make half of the points invisible."""
    with torch.no_grad():
        for name, parameter in model.named_parameters():
            if parameter.ndim == 1 and "flow_head" not in name:
                parameter += 0.1 * torch.randn_like(parameter)
        model.vis_predictor[0].bias += 2.2  # the logit of 0.9
    return model


@pytest.mark.parametrize(("points", "block_bytes"), [(1, 2**30), (37, 2**30), (37, 10**5)])
def test_correlations_are_bilinear_samples_of_each_level(points, block_bytes):
    torch.manual_seed(0)
    maps, features = torch.randn(3, 16, 24, 34), torch.randn(points, 3, 16)
    positions = 44 * torch.rand(points, 3, 2) - 5  # some are outside the frame
    pyramids = torch.stack([*map(pyramid_of, maps)])
    found = correlate(features, positions, pyramids, Levels.of((24, 34), CPU), block_bytes)
    window = torch.cartesian_prod(torch.arange(-3, 4), torch.arange(-3, 4))
    for level, part in enumerate(found.chunk(4, 2)):
        pooled = F.avg_pool2d(maps, 2**level)
        places = positions.transpose(0, 1)[:, :, None] / 2**level + window
        grid = 2 * places / (torch.tensor(pooled.shape[:1:-1]) - 1) - 1
        patches = F.grid_sample(pooled, grid, padding_mode="border", align_corners=True)
        expected = torch.einsum("scnk,nsc->nsk", patches, features) / 4
        torch.testing.assert_close(part, expected, rtol=0, atol=1e-4)


@pytest.mark.parametrize("points", [1, 8, 13])
def test_packed_points_attend_only_to_their_own_frames(points):
    torch.manual_seed(0)
    tokens = torch.randn(3, points, 8, 96)
    queries, keys, values = tokens.unflatten(3, (2, 48))
    weights = (torch.einsum("nshc,nthc->nhst", queries, keys) / 48**0.5).softmax(3)
    expected = torch.einsum("nhst,nthc->nshc", weights, values).flatten(2)
    own_frames = torch.block_diag(*torch.ones(8, 8, 8)).log()
    torch.testing.assert_close(over_time(*tokens, own_frames), expected)


@pytest.mark.long
@pytest.mark.parametrize(
    ("frames", "frame", "points"),
    [(13, 0, 7), (17, 9, 13), (14, 13, 1), (9, 4, 5), (6, 1, 3), (5, 4, 11)],
)
def test_tracks_are_those_of_the_published_model(frames, frame, points):
    model, images = with_trained_look(real_model("cotracker2")), moving_texture(frames)
    tracker = CoTracker2(Frames(images), CONFIG, model)
    tracker.auxiliary = random_points(9, seed=1)  # with 8 in all, the published mask is wrong
    points = random_points(points)
    first, last = max(frame - 6, 0), min(frame + 6, frames - 1)
    positions, visible = tracker.track(points, frame, first, last)
    queries = released_queries(points, frame, frames, tracker.auxiliary)
    rows = np.s_[first : last + 1, ..., : points.shape[1]]
    expected, shown = (track[rows] for track in predict(model, images, queries, True))
    assert np.abs(np.diff(expected, axis=0)).max() > 0.1
    assert np.abs(positions - expected).max() < 1e-3
    assert (visible == shown).all()
    assert points.shape[1] < 7 or 0.1 < shown.mean() < 0.9


@pytest.mark.long
@pytest.mark.parametrize("frames", [2, 4])
def test_a_video_of_half_a_window_is_filled_with_its_last_frame(frames):
    """The published model has no window for it."""
    model, images, points = real_model("cotracker2"), moving_texture(frames), random_points(5)
    tracker = CoTracker2(Frames(images), replace(CONFIG, auxiliary="none"), model)
    positions, _ = tracker.track(points, 0, 0, frames - 1)
    filled = [*images, *(8 - frames) * [images[-1]]]
    queries = released_queries(points, 0, 8, tracker.auxiliary)
    assert np.abs(positions - predict(model, filled, queries, False)[0][:frames]).max() < 1e-3


@pytest.mark.long
def test_a_window_updates_the_points_queried_by_its_end(monkeypatch):
    updated = []

    def window(self, pyramids, positions, features, flags, updates):
        updated.append(len(positions))
        return positions.clone(), flags[..., 1]

    monkeypatch.setattr(Network, "window", window)
    tracker = CoTracker2(Frames(moving_texture(40)), CONFIG, real_model("cotracker2"))
    tracker.auxiliary = tracker.auxiliary[:, :5]
    tracker.track(random_points(3), 20, 20, 24)  # windows begin at 8; the grids are at 13, 27
    assert updated == [5, 5, 5 + 3, 5 + 3 + 5, 5 + 3 + 5]


@pytest.mark.long
def test_a_point_of_a_later_window_changes_no_earlier_one():
    """The published model lets it, where there are as many points as virtual tracks."""
    tracker, tracks = CoTracker2(Frames(moving_texture(16)), CONFIG, real_model("cotracker2")), []
    for x in (10, 150):
        tracker.auxiliary = np.array([[x], [60]], np.float32)
        tracks.append(tracker._call(random_points(7), np.arange(16), 0, [12])[0])
    assert (tracks[0][:4] == tracks[1][:4]).all()
    assert np.abs(tracks[0][12:] - tracks[1][12:]).max() > 1e-3


@pytest.mark.long
def test_each_frame_is_encoded_once():
    model, encoded = real_model("cotracker2"), []
    model.fnet.register_forward_hook(lambda _, inputs, out: encoded.append(len(out)))
    tracker = CoTracker2(Frames(moving_texture(12)), replace(CONFIG, auxiliary="none"), model)
    for frame in (0, 5, 11):
        tracker.track(random_points(2), frame, max(frame - 6, 0), min(frame + 6, 11))
    assert sum(encoded) == 12


@pytest.mark.long
def test_a_long_video_is_decoded_and_kept_only_near_the_query(monkeypatch):
    video, decoded = Frames(moving_texture(8) * 50), []
    read = video.frame
    video.frame = lambda frame: decoded.append(frame) or read(frame)
    monkeypatch.setattr("lrtl.motion.trackers.cotracker.encode", lambda _, image: image[0, 0])
    tracker = CoTracker2(video, CONFIG, real_model("cotracker2"))
    assert not decoded
    for first in range(0, 380, 10):
        assert len(tracker._encoded([*range(first, first + 20)])) == 20
        assert len(tracker.pyramids) <= kept_frames(CONFIG.radius, 8)
        assert sorted(decoded) == [*range(first + 20)]


@pytest.mark.long
def test_float16_is_near_float32_and_its_overflow_is_no_position():
    model, points = real_model("cotracker2"), random_points(5)
    tracker = CoTracker2(Frames(moving_texture(8)), replace(CONFIG, auxiliary="none"), model)
    exact, _ = tracker.track(points, 0, 0, 7)
    tracker.use_precision("float16")
    half, _ = tracker.track(points, 0, 0, 7)
    assert half.dtype == np.float32
    assert 0 < np.linalg.norm(half - exact, axis=1).mean() < 0.02
    with torch.no_grad():
        model.vis_predictor[0].bias += torch.nan
    assert np.isnan(tracker.track(points, 0, 0, 7)[0][1:]).all()


@pytest.mark.long
@pytest.mark.parametrize("precision", ["float32", "float16"])
def test_the_papers_tracks_fit_a_small_card_and_copy_nothing_in_a_window(precision):
    real_model("cotracker2")
    config = replace(costs.settings("tracks"), precision=precision)
    assert tracker_costs.peak_bytes(config) < 6 * GIB
    assert tracker_costs.trace_window(config, points=100, updates=2).copies == 0


@pytest.mark.long
def test_an_update_with_undamped_sines_is_the_published_one():
    """The other tests damp them. From equal positions, one update cannot amplify rounding."""
    model = with_trained_look(real_model("cotracker2"))
    torch.nn.init.xavier_uniform_(model.updateformer.input_transform.weight)
    maps, features = torch.randn(8, 128, 24, 32), torch.randn(11, 128)
    positions, flags = 24 * torch.rand(11, 8, 2), torch.rand(11, 8, 2)
    pyramids = torch.stack([*map(pyramid_of, maps)])
    new, logits = flags.transpose(0, 1)[None].chunk(2, 3)
    published = maps[None], positions.transpose(0, 1)[None], features.expand(1, 8, -1, -1)
    with torch.inference_mode():
        found = Network(model, torch.float32, 2**30).window(pyramids, positions, features, flags, 1)
        (moved,), seen = model.forward_window(*published, logits, new, new[..., 0] >= 0, 1)
    torch.testing.assert_close(4 * found[0], moved[0].transpose(0, 1), rtol=0, atol=1e-4)
    torch.testing.assert_close(found[1], seen[0].T, rtol=0, atol=1e-4)
