"""The long-range tracker on a scene with exact tracks, blurred and biased flow, and an occluder."""

from dataclasses import replace

import cv2
import numpy as np
import pytest
import torch
from scipy.ndimage import map_coordinates

from lrtl.datasets.layout import Sequence, write_sequence
from lrtl.models.feature_store import FeatureStore
from lrtl.motion.grids import query_grid
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.motion.trackers.chained import ChainedFlow
from lrtl.motion.tracks import track_sequence
from lrtl.tracker import fields, links
from lrtl.tracker.long_flow import LongFlow
from lrtl.tracker.surfaces import Surfaces
from tests.conftest import tracks_config

SIZE, FRAMES = (96, 192), 22
BACKGROUND, BOX, PILLAR = range(3)
VELOCITIES = np.array([[-0.6, 0.2], [5.0, 0.0], [0.0, 0.0]])  # pixels a frame
BIAS = 0.15  # pixels that are added to every flow from an earlier frame to a later one


def layers(points, frame):
    """The layer that shows at points (2, ...), and where they were in the first frame."""
    x, y = points
    layer = np.where((abs(x - 36 - 5 * frame) < 22) & (abs(y - 48) < 22), BOX, BACKGROUND)
    layer = np.where(abs(x - 88) < 24, PILLAR, layer)  # it hides all of the box in frame 10
    return layer, points - frame * np.moveaxis(VELOCITIES[layer], -1, 0)


def picture(frame):
    noise = np.random.default_rng(0).normal(size=(3, 256, 256)).astype(np.float32)
    layer, (x, y) = layers(np.mgrid[: SIZE[0], : SIZE[1]][::-1], frame)
    textures = [cv2.GaussianBlur(one, (0, 0), 1.5) for one in noise]
    grey = np.choose(layer, [map_coordinates(one, [y + 32, x + 32]) for one in textures])
    return (70 + 55 * layer + 150 * grey).clip(0, 255).astype(np.uint8)[..., None].repeat(3, 2)


def tokens(frame):
    """Features that tell the layers apart, and vary smoothly on each."""
    rng = np.random.default_rng(1)
    layer, origin = layers(16 * np.mgrid[:6, :12][::-1] + 7.5, frame)
    phases = np.einsum("cd,dhw->chw", rng.normal(0, 0.04, (96, 2)), origin)
    return (100 * np.cos(phases + rng.uniform(0, 7, (96, 3))[:, layer])).astype(np.int8)


def write_scene(folder, frames=FRAMES):
    images = [(f"{t:05d}", cv2.imencode(".jpg", picture(t))[1].tobytes()) for t in range(frames)]
    write_sequence(folder / "video", "own", "video", images, [], {})
    video = Sequence.open(folder / "video")
    about = {"content": video.content, "gaps": [-1, 1]}
    flow = FlowStore.build(folder / "flow.zarr", frames, SIZE, about)
    about = {"content": video.content, "weights_sha256": "", "height": 84, "width": 168}
    features = FeatureStore.build(folder / "features.zarr", (frames, 6, 12, 96), about)
    for t in range(frames):
        exact = VELOCITIES[layers(np.mgrid[: SIZE[0], : SIZE[1]][::-1], t)[0]]
        blurred = cv2.GaussianBlur(exact + BIAS, (0, 0), 2).transpose(2, 0, 1)
        for index, gap in enumerate((-1, 1)):
            if 0 <= t + gap < frames:
                flow.write(index, t, gap * blurred)
        unused = np.ones((1, 6, 12), np.float32)
        features.write(t, np.zeros((3, 48, 96), np.uint8), tokens(t), tokens(t), unused)
    flow.finish()
    features.finish()
    files = {"sequence": folder / "video", "features": folder / "features.zarr"}
    return folder / "flow.zarr", tracks_config(3, 16, tracker="long_flow", **files)


@pytest.fixture(scope="module")
def scene(tmp_path_factory):
    return write_scene(tmp_path_factory.mktemp("scene"))


@pytest.fixture(scope="module")
def tracked(scene):
    """For a grid in frame 1: its layers, the true visibility, and each tracker's errors."""
    points = query_grid(SIZE, 4, 0)
    layer, _ = layers(points, 1)
    exact = np.stack([points + (t - 1) * VELOCITIES[layer].T for t in range(FRAMES)])
    inside = fields.is_inside(exact[:, 0], exact[:, 1], SIZE)
    seen = np.stack([layers(exact[t], t)[0] == layer for t in range(FRAMES)]) & inside
    results = []
    for tracker in (LongFlow.open(*scene), ChainedFlow.open(*scene)):
        positions, visible = tracker.track(points, 1, 0, FRAMES - 1)
        results.append((np.linalg.norm(positions - exact, axis=1), visible))
    return layer, seen, *results


def test_a_biased_flow_makes_no_drift(tracked):
    _, seen, (errors, _), (chained, _) = tracked
    always = seen.all(0)
    assert np.median(chained[-1, always]) > 3 and np.median(errors[-1, always]) < 0.3


def test_an_object_is_found_again_after_it_was_hidden_entirely(tracked):
    layer, seen, (errors, visible), (chained, _) = tracked
    box = layer == BOX
    assert not seen[10, box].any() and seen[-1, box].all() and np.median(chained[-1, box]) > 20
    assert np.mean((errors[-1, box] < 1) & visible[-1, box]) > 0.5


def test_hidden_points_move_with_their_surface(tracked):
    layer, seen, (errors, _), (chained, _) = tracked
    hidden = ~seen & (layer == BACKGROUND)
    assert np.median(errors[hidden]) < 1 and errors[hidden].mean() < chained[hidden].mean() / 2


def test_visibility_is_mostly_right(tracked):
    layer, seen, (errors, visible), _ = tracked
    assert visible[seen].mean() > 0.9 and visible[~seen & (layer == BOX)].mean() < 0.4
    assert visible[1].all() and not errors[1].any()


@pytest.mark.long
def test_a_track_depends_neither_on_other_points_nor_on_earlier_queries(scene, monkeypatch):
    monkeypatch.setattr(links, "KEY_STRIDE", 2)
    points, used = query_grid(SIZE, 16, 0), LongFlow.open(*scene)
    used.track(points, 7, 4, 9)
    together = used.track(points, 3, 1, 6)
    alone = LongFlow.open(*scene).track(points[:, :5], 3, 1, 6)
    for some, all_of_them in zip(alone, together, strict=True):
        np.testing.assert_allclose(some, all_of_them[..., :5], atol=1e-4)


def test_only_the_window_is_kept_in_memory(scene):
    tracker, points = LongFlow.open(*scene), query_grid(SIZE, 16, 0)
    for frame in (2, 10, 18):
        tracker.track(points, frame, frame - 2, frame + 2)
        frames = [t for key in tracker.links.memo.kept for t in key[1:]]
        assert (min(frames), max(frames)) == (max(frame - 3, 0), frame + 3)


@pytest.mark.long
def test_windows_may_be_longer_than_the_links(scene, monkeypatch):
    monkeypatch.setattr("lrtl.tracker.long_flow.REACH", 2)
    points = np.float32([[170, 170], [10, 85]])
    for frame, other in ((1, 21), (21, 1)):
        positions, visible = LongFlow.open(*scene).track(points, frame, 0, FRAMES - 1)
        moved = (other - frame) * VELOCITIES[BACKGROUND]
        assert visible[other].all()
        np.testing.assert_allclose(positions[other].T, points.T + moved, atol=0.5)


def test_fields_are_sampled_bilinearly_at_any_number_of_points():
    rng = np.random.default_rng(0)
    field = cv2.GaussianBlur(rng.normal(size=(20, 30, 3)).astype(np.float32), (0, 0), 2)
    points = rng.uniform(-3, 32, (3, 40_000)).astype(np.float32)
    planes = field.transpose(2, 0, 1)
    expected = [map_coordinates(one, points[1::-1], order=1, mode="nearest") for one in planes]
    np.testing.assert_allclose(fields.follow_field(points, field) - points, expected, atol=0.01)


def test_guesses_stay_on_their_device():
    on_meta = [torch.zeros(shape, device="meta") for shape in ((96, 6, 12), (4, 12, 24), (3, 288))]
    surfaces = Surfaces(*on_meta[:2], SIZE)
    guess, doubt = surfaces.guess(on_meta[2], surfaces)
    assert guess.is_meta and guess.shape == (2, 288) and doubt.shape == (288,)


@pytest.mark.long
@pytest.mark.parametrize(("queries", "frames"), [("every_frame", 2), ("shared", 6)])
def test_it_writes_the_usual_store(tmp_path, queries, frames):
    flow, config = write_scene(tmp_path, frames)
    track_sequence(flow, tmp_path / "tracks.zarr", replace(config, queries=queries))
    store = TrackStore.open(tmp_path / "tracks.zarr")
    assert store.attributes["features"]["height"] == 84 and store.read(0)[0].shape[:2] == (7, 2)
    assert str(tmp_path) not in str(store.attributes)


def test_missing_inputs_and_those_of_other_frames_are_refused(scene, tmp_path):
    flow, config = scene
    with pytest.raises(ValueError, match="pass --sequence, and --features"):
        LongFlow.open(flow, replace(config, features=None))
    _, other = write_scene(tmp_path, 3)
    with pytest.raises(ValueError, match=r"flow\.zarr was made from other frames"):
        LongFlow.open(flow, replace(config, sequence=other.sequence))
