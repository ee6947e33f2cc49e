"""CoTracker's adapter with a stand-in model, and against the real predictor if installed."""

import sys

import numpy as np
import pytest
import torch

from bench.shared.cotracker import SEEN, released_queries
from bench.shared.frames import POINTS, SIZE, Frames, counted, moving_texture
from lrtl.motion.grids import AUXILIARY
from lrtl.motion.trackers.cotracker import (
    VARIANTS,
    CoTracker,
    CoTracker2,
    open_cotracker,
    released_clip,
    wanted_windows,
)
from tests.conftest import tracks_config
from tests.motion.trackers.helpers import predict, real_model


class StandIn(torch.nn.Module):
    """Points that move a px to the right from frame to frame; a frame's number is its colour."""

    window_len, model_resolution = 8, SEEN

    def __init__(self):
        super().__init__()
        self.one = torch.nn.Parameter(torch.ones(1))
        self.calls = []

    def forward(self, video, queries, iters):
        numbers = video[0, :, 0, 0, 0].round()
        self.calls.append((numbers.int().tolist(), queries[0]))
        index = queries[0, :, 0].long().clamp(max=len(numbers) - 1)
        moved = numbers[:, None] - numbers[index][None]  # (T, N)
        positions = queries[0, None, :, 1:] + moved[..., None] * torch.tensor([1.0, 0.0])
        seen = torch.where(numbers % 3 == 0, 0.5, 0.95)[:, None].expand_as(moved)
        confident = torch.where(numbers % 5 == 1, 0.6, 1.0)[:, None].expand_as(moved)
        return positions[None], seen[None], confident[None], None


class Attending(torch.nn.Module):
    """The published models' windows and attention; points are drawn to the mean of those attended.

    A window updates all points, CoTracker2's with attention to those queried by its end, that of
    CoTracker3 to all; it begins where the last one left those queried by then.
    """

    model_resolution = SEEN

    def __init__(self, tracker):
        super().__init__()
        self.one = torch.nn.Parameter(torch.ones(1))
        self.masked, self.window_len = (
            tracker == "cotracker2",
            VARIANTS[tracker].build["window_len"],
        )

    def forward(self, video, queries, iters):
        size, (frames, _, _, _), index = self.window_len, video[0].shape, queries[0, :, 0]
        positions = queries[:, None, :, 1:].repeat(1, frames + size, 1, 1)  # (1, T, N, 2)
        seen, start = torch.zeros(positions.shape[:3]), positions[:, :size]
        video = torch.cat([video, video[:, -1:].repeat(1, size, 1, 1, 1)], 1)
        for begin in range(0, max(frames - size // 2, 1), size // 2):
            queried = index < begin + size
            left = positions[:, begin : begin + size // 2]
            left = torch.cat([left, left[:, -1:].repeat(1, size // 2, 1, 1)], 1)
            start = torch.where((index < begin + size // 2)[:, None], left, start)
            updates, visible = self.forward_window(
                fmaps=video[:, begin : begin + size, 0, 0, 0],
                coords=start,
                attention_mask=(queried if self.masked else queried | True).expand(1, size, -1),
                iters=iters,
            )
            positions[:, begin : begin + size] = updates[-1]
            seen[:, begin : begin + size] = visible
        return positions[:, :frames], seen[:, :frames], torch.ones_like(seen)[:, :frames], None

    def forward_window(self, fmaps, coords, attention_mask, iters):
        mask = attention_mask[..., None]
        mean = (coords * mask).sum(2, keepdim=True) / mask.sum(2, keepdim=True)
        coords = coords + 0.1 * (mean - coords) + 0.1 * fmaps[..., None, None]
        return [coords], (coords.sum(-1) % 2 > 1).float()


def whole_clip(model, clip, queries):
    """Tracks of the released schedule, every window of a clip (T, 3, h, w) forwards and backwards.

    Returns:
        positions (T, N, 2) in px of the model and visibility (T, N) before any threshold.
    """
    last, queries = len(clip) - 1, torch.tensor(queries, dtype=torch.float32)
    there = queries * torch.tensor([-1, 1, 1]) + torch.tensor([last, 0, 0])
    ahead = model(video=clip[None], queries=queries[None], iters=6)[:2]
    behind = model(video=clip.flip(0)[None], queries=there[None], iters=6)[:2]
    before = torch.arange(last + 1)[:, None] < queries[:, 0]
    return (
        torch.where(before[..., None], behind[0][0].flip(0), ahead[0][0]).detach().numpy(),
        torch.where(before, behind[1][0].flip(0), ahead[1][0]).detach().numpy(),
    )


@pytest.fixture
def config(tmp_path):
    """Settings of a tracker, changed by keywords."""
    (tmp_path / "weights.pth").write_bytes(b"stand-in")

    def build(tracker, **changes):
        about = {"size": SIZE, "auxiliary": "paper", "weights": str(tmp_path / "weights.pth")}
        return tracks_config(20, 4, tracker=tracker, **about | changes)

    return build


@pytest.mark.parametrize("tracker", VARIANTS)
@pytest.mark.parametrize(("frames", "frame"), [(3, 1), (30, 0), (30, 17), (30, 29), (150, 80)])
def test_rows_are_the_frames_asked_for(config, tracker, frames, frame):
    first, last = max(frame - 9, 0), min(frame + 9, frames - 1)
    model = StandIn()
    positions, visible = CoTracker(counted(frames), config(tracker), model).track(
        POINTS, frame, first, last
    )
    expected = np.repeat(POINTS[None], last - first + 1, axis=0)
    numbers = np.arange(first, last + 1)
    expected[:, 0] += (159 / 127 * (numbers - frame))[:, None]
    np.testing.assert_allclose(positions, expected, atol=1e-3)
    assert positions.dtype == np.float32
    unsure = (numbers % 5 == 1) & (tracker == "cotracker3_online")  # it alone asks for confidence
    shown = (numbers % 3 != 0) & ~unsure | (numbers == frame)
    assert (visible == shown[:, None]).all()
    assert (positions[frame - first] == POINTS).all()
    if VARIANTS[tracker].joint:
        assert model.calls[0][0] == numbers.tolist()


def test_both_halves_have_both_grids_of_auxiliary_points(config):
    model = StandIn()
    CoTracker(counted(40), config("cotracker2"), model).track(POINTS, 20, 10, 30)
    assert len(model.calls) == 2
    for numbers, queries in model.calls:
        where = [numbers[int(i)] for i in queries[:, 0]]
        assert [where.count(t) for t in (20, 13, 27)] == [3, 20, 20]
        assert len(where) == 43
        assert len(numbers) < 30
    model.calls.clear()
    CoTracker(counted(40), config("cotracker2"), model).track(POINTS, 39, 29, 39)
    assert len(model.calls) == 1  # nothing ahead of the last frame


CLIPS = [(25, 14, 5), (40, 20, 10), (20, 0, 7), (20, 1, 3), (20, 13, 9), (20, 19, 19)]
CLIPS += [(6, 3, 5), (12, 6, 1), (9, 4, 4), (101, 3, 20), (150, 75, 20), (150, 148, 6)]


@pytest.mark.long
@pytest.mark.parametrize("tracker", ["cotracker2", "cotracker3_online"])
@pytest.mark.parametrize(("frames", "frame", "reach"), CLIPS)
def test_tracks_are_those_of_the_released_schedule(config, tracker, frames, frame, reach):
    """With the published attention, in which points queried early support those of later ones."""
    model, video = Attending(tracker), counted(frames)
    adapter = CoTracker(video, config(tracker), model)
    adapter.auxiliary = np.array([[10, 150, 90], [100, 110, 30]], np.float32)
    first, last = max(frame - reach, 0), min(frame + reach, frames - 1)
    positions, visible = adapter.track(POINTS, frame, first, last)
    start, stop = released_clip(frame, frames)
    grid, points = adapter.auxiliary * adapter.scale, POINTS * adapter.scale
    queries = released_queries(points, frame - start, stop - start, grid)
    expected, shown = whole_clip(model, adapter.images[start:stop], queries)
    rows = np.s_[first - start : last + 1 - start, : POINTS.shape[1]]
    others = np.arange(first, last + 1) != frame
    expected = expected[rows].transpose(0, 2, 1) / adapter.scale
    assert np.abs(positions - expected)[others].max() < 1e-3
    assert (visible == (shown[rows] > 0.9))[others].all()
    assert np.ptp(expected) > 1


def test_auxiliary_grids():
    counts = {name: grid((480, 854)).shape for name, grid in AUXILIARY.items()}
    assert counts == {"paper": (2, 405), "released": (2, 1024), "none": (2, 0)}
    grid = AUXILIARY["released"]((480, 854))
    assert grid[:, 0].tolist() == [0, 0]
    assert grid[:, -1].tolist() == [853, 479]


def test_calls_have_few_enough_points_from_all_over(config):
    model = StandIn()
    tracker = CoTracker(counted(30), config("cotracker3_offline", points_per_call=4), model)
    points = np.stack([np.arange(10), np.arange(10)]).astype(np.float32)
    positions, _ = tracker.track(points, 5, 0, 12)
    assert np.allclose(positions[:, 1], points[1], atol=1e-4)
    assert [len(q) - 2 * 20 for _, q in model.calls] == [4, 3, 3]


@pytest.mark.parametrize("tracker", VARIANTS)
def test_as_many_points_as_virtual_tracks_are_asked_for_as_they_are(config, tracker):
    model = StandIn()
    adapter = CoTracker(counted(20), config(tracker, auxiliary="none"), model)
    adapter.track(np.zeros((2, 64), np.float32), 5, 5, 9)
    assert [len(queries) for _, queries in model.calls] == [64]


@pytest.mark.parametrize("window", [8, 16])
def test_wanted_windows_are_those_of_the_whole_clip(window):
    step = window // 2

    def begins(length):
        return list(range(0, step * (max(-(-(length - window) // step), 0) + 1), step))

    for frames in (1, 5, 8, 9, 12, 13, 41, 101):
        for query in range(frames):
            for last in range(query, min(query + 25, frames)):
                held = [b for b in begins(frames) if b + window > query and b <= last]
                start, stop = wanted_windows(query, last, frames, window)
                assert [start + b for b in begins(stop - start)] == held
                assert stop == min(held[-1] + window, frames)


def test_released_clips():
    assert released_clip(10, 101) == (0, 101)
    assert released_clip(10, 200) == (0, 101)
    assert released_clip(100, 200) == (50, 151)
    assert released_clip(199, 200) == (99, 200)


def test_without_the_package_the_error_has_remedy_and_licence(config, monkeypatch, tmp_path):
    monkeypatch.setitem(sys.modules, "cotracker.models.build_cotracker", None)
    with pytest.raises(ValueError, match=r"CC BY-NC 4\.0.*pip install 'git\+https.*co-tracker@82e"):
        open_cotracker(tmp_path, config("cotracker2"))


def test_settings_out_of_range_are_named(config):
    with pytest.raises(ValueError, match=r"precision\n.*should be 'float32'"):
        config("cotracker2", precision="half")
    with pytest.raises(ValueError, match=r"auxiliary\n.*should be 'paper'"):
        config("cotracker2", auxiliary="all")


@pytest.mark.long
@pytest.mark.parametrize(("tracker", "frame"), [("cotracker2", 14), ("cotracker3_online", 22)])
def test_tracks_are_those_of_the_predictor(config, tracker, frame):
    """Positions to 1e-3 px within 5 frames of the query frame, with all points of the schedule."""
    model, images = real_model(tracker), moving_texture(25)
    build = CoTracker2 if tracker == "cotracker2" else CoTracker
    adapter = build(Frames(images), config(tracker), model)
    adapter.auxiliary = adapter.auxiliary[:, ::10]  # 9 points in all, with 8 virtual tracks
    generator = np.random.default_rng(1)
    points = generator.uniform([[0], [0]], [[159], [119]], (2, 5)).astype(np.float32)
    rows = np.s_[frame - 5 : min(frame + 6, 25), ..., :5]
    positions, visible = adapter.track(points, frame, rows[0].start, rows[0].stop - 1)
    queries = released_queries(points, frame, 25, adapter.auxiliary)
    expected, shown = (track[rows] for track in predict(model, images, queries, True))
    assert np.abs(np.diff(expected, axis=0)).max() > 2
    assert np.abs(positions - expected).max() < 1e-3
    if tracker == "cotracker2":
        assert (visible == shown).all()


@pytest.mark.long
def test_a_joint_pass_is_that_of_the_predictor(config):
    model, images = real_model("cotracker3_offline"), moving_texture(9)
    adapter = CoTracker(Frames(images), config("cotracker3_offline"), model)
    adapter.auxiliary = adapter.auxiliary[:, ::10]
    points = np.array([[20, 80.5, 150], [30, 60.25, 100]], np.float32)
    positions, visible = adapter.track(points, 1, 0, 8)  # one auxiliary frame is clamped to 0
    queries = released_queries(points, 1, 9, adapter.auxiliary)
    expected, shown = (track[..., :3] for track in predict(model, images, queries, False))
    assert np.abs(np.diff(expected, axis=0)).max() > 2
    assert np.abs(positions - expected).max() < 1e-3
    assert (visible == shown).all()
