"""`lrtl.read_tracks`, and what other readers find where a store has no frame."""

import numpy as np
import pytest
import xarray
import zarr

import lrtl
from lrtl.files import store as module
from lrtl.models.feature_store import FeatureStore
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.motion.windows import reflected_window

START = np.array([[1.0, 5.0, 9.0], [2.0, 4.0, 6.5]])  # (2, N) in picture 0
VELOCITY = np.array([[1.5], [-0.25]])  # px from one picture to the next
PICTURES, RADIUS = 6, 2


def begin(path, queried, columns=4, **attributes):
    """Store three points that move evenly. Point n is hidden in picture n."""
    store = TrackStore.build(path, PICTURES, 2 * RADIUS + 1, columns, attributes)
    for picture in queried:
        window, row = reflected_window(picture, RADIUS, PICTURES)
        positions = START + window[:, None, None] * VELOCITY
        store.write(picture, positions, window[:, None] != np.arange(3), window, row)
    return store


@pytest.mark.parametrize(
    ("frame", "repeats", "pictures", "frames"),
    [
        (3, [], [1, 2, 3, 4, 5], [1, 2, 3, 4, 5]),
        (0, [], [0, 1, 2], [0, 1, 2]),
        (5, [], [3, 4, 5], [3, 4, 5]),
        (4, [1, 3], [0, 1, 2, 3, 4], [0, 2, 4, 5, 6]),
    ],
)
def test_positions_visibility_and_frames_by_hand(tmp_path, frame, repeats, pictures, frames):
    begin(path := tmp_path / "t.zarr", range(PICTURES), repeats=repeats).finish()
    positions, visibility, numbers = lrtl.read_tracks(str(path), np.int64(frame))
    assert numbers.tolist() == frames and positions.dtype == np.float32
    assert positions.tolist() == [(START + t * VELOCITY).T.tolist() for t in pictures]
    assert visibility.tolist() == [[t != n for n in range(3)] for t in pictures]


@pytest.mark.parametrize("frame", [-1, 1, 2, 7])
def test_a_frame_without_tracks_is_refused_with_those_that_have_some(tmp_path, frame):
    begin(tmp_path / "t.zarr", [0, 5], repeats=[1], excerpts="2x0").finish()
    with pytest.raises(ValueError, match=rf"t\.zarr .* frame {frame}; .* 0, 6$"):
        lrtl.read_tracks(tmp_path / "t.zarr", frame)


@pytest.mark.parametrize("name", ["flow.zarr", "absent.zarr", "."])
def test_another_folder_is_refused_without_advice_to_delete_it(tmp_path, name):
    FlowStore.build(tmp_path / "flow.zarr", 2, (4, 4), {"gaps": [1]}).finish()
    with pytest.raises(ValueError, match="no store of tracks"):
        lrtl.read_tracks(tmp_path / name, 0)


@pytest.mark.parametrize("columns", [4, 400])  # one chunk for all frames, or one for each
@pytest.mark.parametrize("was_filled_with_zeros", [False, True])
def test_a_missing_frame_has_the_fill_value(tmp_path, monkeypatch, columns, was_filled_with_zeros):
    """Up to 0.13.0, stores were begun with zeros."""
    path = tmp_path / "t.zarr"
    with monkeypatch.context() as patch:
        if was_filled_with_zeros:
            patch.setattr(module, "_fill_value", lambda _: 0)
        begin(path, [0], columns, excerpts="2x0")
    begin(path, [5], columns, excerpts="2x0").finish()
    arrays = zarr.open_group(path, mode="r")
    for name in ("query", "steps"):
        assert (arrays[name][1:5] == arrays[name].attrs["_FillValue"]).all()
    assert all((arrays[name][1:5] == -1).all() for name in ("count", "window", "query_index"))
    assert lrtl.read_tracks(path, 0).positions[0].tolist() == START.T.tolist()


def test_xarray_reads_a_missing_frame_as_nan_and_keeps_indices_whole(tmp_path):
    begin(tmp_path / "t.zarr", [0], excerpts="1x0").finish()
    tracks = xarray.open_zarr(tmp_path / "t.zarr")
    assert tracks["query"][0, :, : int(tracks["count"][0])].values.tolist() == START.tolist()
    assert tracks["query"][1:].isnull().all() and tracks["steps"][1:].isnull().all()
    assert tracks["window"].dtype == np.int32
    FeatureStore.build(tmp_path / "f.zarr", (2, 2, 2, 384), {"excerpts": "1x0"}).finish()
    features = xarray.open_zarr(tmp_path / "f.zarr")
    assert all(features[name].isnull().all() for name in ("tokens", "keys", "attention"))
