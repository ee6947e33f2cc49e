"""Float16 is used only where a sample agrees with float32, and a store has one precision."""

import json
from types import SimpleNamespace
from unittest.mock import Mock

import numpy as np
import pytest
import torch

from lrtl.datasets import davis
from lrtl.files.archive import Archive
from lrtl.files.images import resize_frame
from lrtl.machine import precision as machine
from lrtl.motion.estimators.raft import Raft, RaftFlow
from lrtl.motion.flow import estimate_flow
from lrtl.motion.precision_check import compare_flows, compare_tracks, moving_frame
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.motion.tracks import track_sequence
from lrtl.settings.methods import ALL_PRECISIONS, TRACKERS
from lrtl.settings.stages import FlowConfig
from tests.conftest import assert_same_bytes, tracks_config

SIZE = (64, 96)


@pytest.fixture
def sampled_at_the_start(monkeypatch):
    monkeypatch.setattr("lrtl.motion.tracks.moving_frame", lambda *_: 0)


@pytest.fixture
def tensor_cores(monkeypatch):
    monkeypatch.setattr(machine, "is_fast", lambda *_: True)


class Shifted:
    """A tracker whose points stay where they are in float32, and are shifted in float16."""

    size, made_by = SIZE, {}

    def __init__(self, frames, shift=0.0, hidden=0.0, overflows=(), lost=0.0, chaos=0.0):
        self.frames, self.shift, self.hidden, self.overflows = frames, shift, hidden, overflows
        self.lost, self.chaos = lost, chaos

    def use_precision(self, precision):
        self.is_half = precision == "float16"

    def track(self, points, frame, first, last):
        positions = np.repeat(points[None], last - first + 1, 0)
        visible = np.ones_like(positions[:, 0], bool)
        if self.is_half:
            positions[:, 0] += np.inf if frame in self.overflows else self.shift
            nearest = np.argsort(np.hypot(points[0] - 70, points[1] - 20))
            positions[:, 1, nearest[: round(self.lost * len(nearest))]] += 3
            visible[:, : round(self.hidden * points.shape[1])] = False
        if (points != points.round()).any():
            positions[:, 0] += self.chaos
        return positions, visible


@pytest.fixture
def track(short, tmp_path, monkeypatch):
    """Write a store with `Shifted`. A finished one is returned with the shifts of its frames."""

    def run(precision="float16", part="1/1", **faults):
        tracker = Shifted(len(short.frames), **faults)
        method = Mock(return_value=tracker, precisions=ALL_PRECISIONS)
        monkeypatch.setitem(TRACKERS, "cotracker2", method)
        config = tracks_config(2, 4, tracker="chained_flow", size=SIZE, precision=precision)
        object.__setattr__(config, "tracker", "cotracker2")
        track_sequence(short.folder, tmp_path / "tracks.zarr", config, part)
        if part != "1/1":
            return None
        store = TrackStore.open(tmp_path / "tracks.zarr")
        return store.attributes, {store.read(t)[0][0, 0, 0] - t % 4 for t in range(tracker.frames)}

    return run


@pytest.mark.parametrize(
    ("faults", "precision", "figures"),
    [
        ({"shift": 0.25}, "float16", (0.25, 0, 0)),
        ({"shift": 0.26}, "float32", (0.26, 0, 0)),
        ({"hidden": 7 / 384}, "float16", (0, 7 / 384, 0)),
        ({"hidden": 8 / 384}, "float32", (0, 8 / 384, 0)),
        ({"overflows": range(99)}, "float32", (None, 0, None)),
        ({"lost": 0.02}, "float32", (0, 0, 8 / 384)),
        ({"lost": 0.45}, "float32", (0, 0, 173 / 384)),
        ({"lost": 0.005}, "float16", (0, 0, 2 / 384)),
        ({"shift": 0.625, "chaos": 0.5}, "float16", (0.625, 0, 0)),
        ({"shift": 0.875, "chaos": 0.5}, "float32", (0.875, 0, 0)),
        ({"lost": 0.02, "chaos": 0.5}, "float32", (0, 0, 8 / 384)),
    ],
)
def test_a_sample_decides_on_the_precision_of_tracks(
    tensor_cores, track, capsys, faults, precision, figures
):
    attributes, shifts = track(**faults)
    assert attributes["precision"] == precision
    *of_float16, of_float32 = attributes["precision_check"].values()
    assert (*of_float16,) == pytest.approx(figures, abs=1e-4)
    assert (*of_float32.values(),) == pytest.approx((faults.get("chaos", 0), 0, 0), abs=1e-4)
    assert shifts == {faults.get("shift", 0) if precision == "float16" else 0}
    assert ("Computing in float32" in capsys.readouterr().out) == (precision == "float32")


def test_an_overflow_after_the_sample_starts_the_store_again_in_float32(
    tensor_cores, sampled_at_the_start, track, capsys
):
    attributes, shifts = track(shift=0.125, overflows=[3])
    assert (attributes["precision"], shifts) == ("float32", {0})
    assert "overflowed in the tracks of frame 3" in capsys.readouterr().out


def test_a_part_that_overflows_stops_and_names_the_remedy(
    tensor_cores, sampled_at_the_start, track
):
    with pytest.raises(ValueError, match=r"frame 1 .* not finite.*float32"):
        track(part="1/2", overflows=[1])


@pytest.mark.parametrize(
    ("first", "then", "precision"),
    [
        ({"shift": 0.125}, {"shift": 0.125, "hidden": 0.5}, "float16"),
        ({"shift": 1.0}, {"shift": 0.125}, "float32"),
        ({"precision": "float32"}, {"shift": 0.125}, "float32"),
        ({"shift": 0.125}, {"precision": "float32"}, "float32"),
    ],
)
def test_a_continued_store_has_one_precision(tensor_cores, track, first, then, precision):
    track(part="1/2", **first)
    attributes, shifts = track(**then)
    assert attributes["precision"] == precision
    assert shifts == {0.125 if precision == "float16" else 0}


def test_without_tensor_cores_nothing_is_compared(track):
    attributes, shifts = track(shift=0.125)
    assert (attributes["precision"], shifts) == ("float32", {0})
    assert "precision_check" not in attributes


@pytest.fixture
def flow(short, tmp_path):
    torch.manual_seed(0)
    torch.save(Raft(small=True).state_dict(), tmp_path / "raft.pth")

    def run(precision, estimator="raft_small", part="1/1"):
        weights = tmp_path / "raft.pth" if estimator == "raft_small" else None
        out = tmp_path / f"{precision}.zarr"
        estimate_flow(
            short.folder, out, FlowConfig(estimator, SIZE, (2,), 2, precision, weights), part
        )
        return out

    return run


@pytest.mark.long
@pytest.mark.parametrize("estimator", ["raft_small", "dis"])
def test_float16_on_a_cpu_gives_the_store_of_float32(flow, estimator):
    assert_same_bytes(flow("float16", estimator), flow("float32", estimator))


@pytest.mark.long
def test_flow_in_float16_is_near_float32_and_says_how_near(tensor_cores, flow):
    half, exact = (FlowStore.open(flow(precision)) for precision in ("float16", "float32"))
    assert half.attributes["precision"] == "float16"
    assert 0 < half.attributes["precision_check"]["median_px"] < 0.02
    assert np.abs(half.read(1, 2) - exact.read(1, 2)).mean() < 0.02


@pytest.mark.long
def test_flow_that_float16_moves_is_computed_in_float32(tensor_cores, flow, monkeypatch):
    estimate = RaftFlow.flow

    def moved(self, first, second):
        return estimate(self, first, second) + 0.04 * (self.precision == "float16")

    monkeypatch.setattr(RaftFlow, "flow", moved)
    found, exact = (FlowStore.open(flow(precision)) for precision in ("float16", "float32"))
    assert found.attributes["precision"] == "float32"
    assert found.attributes["precision_check"]["median_px"] > 0.05
    assert (found.read(1, 2) == exact.read(1, 2)).all()


@pytest.mark.long
def test_an_error_on_a_small_object_keeps_flow_in_float32(tensor_cores, flow, monkeypatch):
    estimate = RaftFlow.flow

    def spoiled(self, first, second):
        flows = estimate(self, first, second)
        flows[..., 20:31, 60:71] += 3 * (self.precision == "float16")
        return flows

    monkeypatch.setattr(RaftFlow, "flow", spoiled)
    attributes = FlowStore.open(flow("float16")).attributes
    check = attributes["precision_check"]
    assert attributes["precision"] == "float32"
    assert check["large_errors"] == pytest.approx(0.02, abs=1e-3)
    assert check["median_px"] < 0.02
    assert check["float32"] == pytest.approx({"median_px": 0, "large_errors": 0}, abs=1e-3)


@pytest.mark.long
@pytest.mark.parametrize(("is_fast", "precision"), [(True, "bfloat16"), (False, "float32")])
def test_auto_keeps_its_precision_on_another_kind_of_cpu(flow, monkeypatch, is_fast, precision):
    monkeypatch.setattr(machine, "has_fast_bfloat16", lambda: is_fast)
    flow("auto", part="1/2")
    monkeypatch.setattr(machine, "has_fast_bfloat16", lambda: not is_fast)
    assert_same_bytes(flow("auto"), flow(precision))


@pytest.mark.long
def test_an_unfinished_store_that_states_auto_is_begun_again(flow, monkeypatch):
    monkeypatch.setattr(machine, "has_fast_bfloat16", lambda: True)
    about = flow("auto", part="1/2").with_suffix(".zarr.partial") / "zarr.json"
    stated = json.loads(about.read_text())
    stated["attributes"]["precision"] = "auto"
    about.write_text(json.dumps(stated))
    monkeypatch.setattr(machine, "has_fast_bfloat16", lambda: False)
    assert_same_bytes(flow("auto"), flow("float32"))


@pytest.mark.parametrize(("amplified", "agrees"), [(0.01, True), (1e-6, False)])
def test_an_error_of_flow_is_allowed_only_where_float32_is_unstable(amplified, agrees):
    half, exact, nudged = np.zeros((3, 2, 100, 100), np.float32)
    half[0, :10, :20] = 20
    nudged[1, :10, :20] = amplified
    nudged[1, 50:] = 0.01
    assert compare_flows(half, exact, nudged).agrees == agrees


@pytest.mark.parametrize(("planted", "agrees"), [(0, True), (0.02, False)])
@pytest.mark.parametrize("same_tracks", [False, True])
def test_a_small_object_is_seen_among_chaotic_tracks(planted, agrees, same_tracks):
    rng, count = np.random.default_rng(0), 2000
    half, exact, nudged = rng.normal(0, 0.5, (3, 10, 2, count))
    lost = rng.permutation(count)[:200].reshape(2, -1)
    half[..., lost[0]] += 30
    nudged[..., lost[0 if same_tracks else 1]] -= 30
    half[..., : round(planted * count)] += 10
    visible = np.ones((10, count), bool)
    assert compare_tracks(*((one, visible) for one in (half, exact, nudged))).agrees == agrees


@pytest.mark.parametrize("moves_from", [3, 20, 33])
def test_the_sample_is_where_something_moves_and_not_at_a_cut(moves_from):
    def frame(index):
        image = np.full((*SIZE, 3), 40 if index < 12 else 120, np.uint8)
        left = 10 + 5 * np.clip(index - moves_from, 0, 4)
        image[20:28, left : left + 8] = 255
        return image

    video = SimpleNamespace(frames=range(40), frame=frame)
    assert moves_from <= moving_frame(video, 2) <= moves_from + 2


@pytest.mark.long
@pytest.mark.real_data
def test_pretrained_raft_small_in_float16_is_within_a_fiftieth_of_a_pixel(mirror):
    archive, size = Archive(mirror / davis.ARCHIVE), (240, 424)
    names = archive.frames(davis.FRAMES, "dog", (".jpg",))[30:33:2]
    frames = [resize_frame(archive.image(name, "RGB"), size) for name in names]
    flows = []
    for precision in ("float16", "float32"):
        raft = RaftFlow(
            FlowConfig("raft_small", size, (2,), 20, precision, mirror / "raft-small.pth")
        )
        flows.append(raft.flow(*([raft.encode(frame)] for frame in frames)))
    assert np.abs(flows[1]).mean() > 1
    assert 0 < np.linalg.norm(flows[0] - flows[1], axis=1).mean() < 0.02
