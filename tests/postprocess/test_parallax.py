"""The epipolar vote on flow that a pinhole camera sees."""

import cv2
import numpy as np
import pytest

import lrtl
from bench.parallax import FRAMES, still_scenes
from lrtl.motion.store import FlowStore
from lrtl.postprocess.parallax import STATIC, remove_parallax, sampson, vote
from tests.conftest import merge_config, write_labels
from tests.inference.helpers import merged

SIZE, FOCAL = (64, 112), 120


def seen(own=(0, 0, 0), travel=(0.1, 0, 0.02), side=14, hills=3.0, turn=0.002):
    """A square's mask and the flow of a scene behind it, projected by OpenCV, with noise."""
    y, x = np.mgrid[: SIZE[0], : SIZE[1]].astype(float)
    mask = (abs(x - 50) < side / 2) & (abs(y - 30) < side / 2)
    depth = np.where(mask, 6, 10 + hills * np.sin(x / 5) * np.cos(y / 4))
    points = depth[..., None] * np.stack([(x - 56) / FOCAL, (y - 32) / FOCAL, x * 0 + 1], -1)
    points[mask] += own
    lens = np.array([[FOCAL, 0, 56], [0, FOCAL, 32], [0, 0, 1.0]])
    pose = np.array([0, -turn, 0.0]), -np.array(travel, float)
    moved = cv2.projectPoints(points.reshape(-1, 3), *pose, lens, None)[0].reshape(*SIZE, 2)
    flow = moved.transpose(2, 0, 1) - [x, y]
    return mask, (flow + np.random.default_rng(0).normal(0, 0.01, flow.shape)).astype(np.float32)


def test_sampson_distances_are_opencv_s():
    rng = np.random.default_rng(0)
    fundamental, matches = rng.normal(size=(3, 3)), rng.normal(size=(2, 9, 2))
    pairs = zip(*matches, strict=True)
    expected = [cv2.sampsonDistance(np.r_[a, 1], np.r_[b, 1], fundamental) for a, b in pairs]
    np.testing.assert_allclose(sampson(fundamental, matches) ** 2, expected)


@pytest.mark.parametrize("scene", [{}, {"hills": 0, "side": 30}], ids=["hills", "wall"])
def test_a_still_thing_is_parallax(scene):
    mask, flow = seen(**scene)
    np.testing.assert_array_equal(vote(mask, flow) == STATIC, mask)


MOVING = {
    "across the epipolar lines": {"own": (0, 0.03, 0)},
    "followed by the camera": {"own": (0.09, 0, 0.018)},
    "oncoming": {"own": (-0.1, 0, -0.02)},
    "before a fixed camera": {"own": (0.05, 0, 0), "travel": (0, 0, 0), "turn": 0, "side": 30},
    "small, before a turning camera": {"own": (-0.03, 0, 0), "travel": (0, 0, 0), "turn": 0.01},
    "filling the frame": {"side": 300},
}


@pytest.mark.parametrize("name", MOVING)
def test_what_moves_is_not(name):
    assert STATIC not in vote(*seen(**MOVING[name]))


@pytest.mark.parametrize(("rests", "kept"), [(2, [1] * 7), (5, [1] * 7), (6, [0] * 7)])
def test_a_region_goes_whole_or_stays_whole(rests, kept):
    (mask, still), (_, moving) = seen(), seen(own=(0, 0.03, 0))
    there = [still if t < rests else moving for t in range(6)]
    soft = np.float32([mask] * 7)
    assert remove_parallax(soft, there, [-flow for flow in there]).max((1, 2)).tolist() == kept


def test_a_single_frame_stays():
    soft = np.float32([seen()[0]])
    assert np.array_equal(remove_parallax(soft, [], []), soft)


@pytest.mark.long
def test_clips_lose_it_if_asked_and_are_told(caplog):
    caplog.set_level("INFO", "lrtl")
    scene = still_scenes()[20]
    frames = np.stack([scene.frame(t) for t in FRAMES])
    assert np.mean(lrtl.segment(frames).masks) > 0.05
    assert np.mean(lrtl.segment(frames, drop_parallax=True).masks) < 0.02
    assert sum("parallax" in message for message in caplog.messages) == 1


@pytest.mark.long
@pytest.mark.parametrize("setting", ["kept", "background"])
def test_merging_drops_a_still_component_where_asked(setting, short, tmp_path):
    (mask, flow), count = seen(), len(short.frames)
    about = {"gaps": [-1, 1], "estimator": "exact", "weights_sha256": None, "updates": 1}
    store = FlowStore.build(tmp_path / "flow.zarr", count, SIZE, about)
    for t in range(count - 1):
        store.write(0, t + 1, -flow)
        store.write(1, t, flow)
    store.finish()
    components = write_labels(tmp_path / "components.zarr", short.frames, np.stack([mask] * count))
    config = merge_config(parallax=setting)
    masks = merged(components, short, tmp_path / "flow.zarr", config, tmp_path / "masks")
    assert masks.any() == (setting == "kept")
