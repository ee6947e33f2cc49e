"""`long_flow` and `lrtl.track` against TAP-Vid's tracks (Doersch et al. 2022) on a real clip."""

import os
import pickle
from pathlib import Path

import numpy as np
import pytest

from bench import real_tracks
from lrtl.datasets.davis import ARCHIVE

CLIP, FRAMES = "dance-twirl", 17
EXPECTED = {"long_flow": {"delta": 87.1, "AJ": 75.4}, "command": {"delta": 89.2, "AJ": 76.7}}
MARGIN = 2.0


@pytest.fixture
def queries():
    if not (path := os.environ.get("LRTL_TAPVID")):
        pytest.skip("LRTL_TAPVID does not name TAP-Vid's tapvid_davis.pkl")
    return {name: rest for name, *rest in real_tracks.read_queries(Path(path), FRAMES)}[CLIP]


@pytest.mark.long
@pytest.mark.parametrize("tracker", EXPECTED)
def test_the_tracker_keeps_its_accuracy(tracker, queries, mirror, dinov2_weights, tmp_path):
    (tmp_path / "raft-small.pth").symlink_to(mirror.resolve() / "raft-small.pth")
    (tmp_path / "dinov2_small.safetensors").symlink_to(dinov2_weights)
    real_tracks.prepare(mirror / ARCHIVE, tmp_path / CLIP, FRAMES)
    found = real_tracks.from_frames(tracker, tmp_path, tmp_path / CLIP, *queries[:2])
    scores = real_tracks.metrics(*queries, *found)
    print(scores)
    assert all(100 * scores[name] > value - MARGIN for name, value in EXPECTED[tracker].items()), (
        scores
    )


def test_the_official_file_is_cut_to_its_first_frames(tmp_path):
    points, occluded = np.random.default_rng(0).random((2, 20, 2)), np.zeros((2, 20), bool)
    occluded[1, :6] = True
    path = tmp_path / "tapvid_davis.pkl"
    path.write_bytes(pickle.dumps({"a": {"points": points, "occluded": occluded}}))
    ((_, frame, cut, visible),) = real_tracks.read_queries(path, 12)
    assert frame.tolist() == [0, 5, 10, 10] and visible.sum(1).tolist() == [12, 12, 12, 6]
    np.testing.assert_array_equal(cut, points[[0, 0, 0, 1], :12])
