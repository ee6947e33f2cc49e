"""The tracks a frame is trained on: windows cut out of stored ones, and neighbours' tracks."""

from dataclasses import replace

import numpy as np
import pytest

from lrtl.motion.neighbours import first_moving, flow_either_way, summarise_step
from lrtl.motion.reading import flow_around, read_flow, read_tracks
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.motion.tracks import track_sequence
from lrtl.train.samples import Motion, Quads
from tests.conftest import in_frame, tracks_config
from tests.small import LOSSES, NETWORK, SAMPLES
from tests.train.helpers import built_tracks

CONTEXT = 5
SAMPLES = replace(SAMPLES, context=CONTEXT, track_filter=5, track_least=1)


@pytest.fixture(scope="module", params=["paper", "released"])
def boundary(request):
    return request.param


@pytest.fixture(scope="module")
def stores(exact_flow, tmp_path_factory):
    """Tracks of `comet` by radius: to all of its frames, and to as few as serve `SAMPLES`."""
    folder, stores = tmp_path_factory.mktemp("tracks"), {}
    for radius in (8, 12, 47):
        path = folder / f"{radius}.zarr"
        track_sequence(exact_flow, path, tracks_config(radius, 16))
        stores[radius] = TrackStore.open(path)
    return stores


@pytest.mark.parametrize("size", [(96, 160), (120, 212), (240, 424), (480, 854)])
def test_flow_lies_where_its_frame_does_at_any_size(size):
    """Of a flow that says where its pixels are, borders at 0 and 1, each takes the nearest."""
    old = 240, 424
    places = [(np.arange(n) + 0.5) / n for n in old]

    class Ramp:
        def read(self, *_):
            return np.stack(np.meshgrid(*places, indexing="ij")[::-1]).astype(np.float32)

    found = read_flow(Ramp(), 0, 1, size, "none", 20.0) / [[[854 / 424]], [[2]]]
    for axis, (there, count, of) in enumerate(zip(found[::-1], size, old, strict=True)):
        wanted = (np.arange(count) + 0.5) / count
        away = np.moveaxis(there, axis, -1) - wanted
        assert np.abs(away).max() <= 0.5 / of + 1e-6


def window_of(frame, context, frames, boundary):
    """A frame's window from the definition: a video reflected at its ends, or a shifted cut."""
    if boundary == "paper":
        return np.pad(np.arange(frames), context, mode="reflect")[frame : frame + 2 * context + 1]
    start = np.clip(frame - context, 0, frames - 2 * context - 1)
    return np.arange(start, start + 2 * context + 1)


def whole_video(store, frame, neighbours):
    """Positions (F, 2, N) in reference pixels and visibility (F, N) of a frame's tracks."""
    frames = store.attributes["frames"]
    first = min(max(frame - neighbours, 0), frames - 2 * neighbours - 1)
    sets = []
    for source in range(first, first + 2 * neighbours + 1):
        positions, visibility, stored, _ = store.read(source)
        rows = [int(np.flatnonzero(stored == t)[-1]) for t in range(frames)]
        sets.append((positions[rows], visibility[rows]))
    positions, visibility = (np.concatenate(parts, -1) for parts in zip(*sets, strict=True))
    return in_frame(store, positions), visibility


def average_of(positions, length):
    """Means over `length` frames of a video, of as many as there are at its ends, in float64."""
    half = length // 2
    return np.stack(
        [positions[max(t - half, 0) : t + half + 1].mean(0) for t in range(len(positions))]
    )


@pytest.mark.long
@pytest.mark.parametrize("neighbours", [0, 1])
def test_tracks_are_averaged_over_the_video_and_then_cut(stores, boundary, neighbours):
    """Also at both ends of a window, where the frames beyond it count."""
    store = stores[12]
    samples = replace(SAMPLES, boundary=boundary, neighbours=neighbours)
    assert (samples.reach("exact"), samples.shifted_reach) == (7 + neighbours, 12)
    for frame in range(store.attributes["frames"]):
        positions, visibility = whole_video(stores[47], frame, neighbours)
        window = window_of(frame, CONTEXT, len(positions), boundary)
        tracks = read_tracks(store, frame, samples)
        found = built_tracks(store, tracks, samples)
        expected = average_of(positions, samples.track_filter)[window]
        np.testing.assert_allclose(found["tracks"], expected, rtol=1e-5, atol=1e-4)
        np.testing.assert_allclose(found["points"], positions[frame], rtol=1e-5, atol=1e-4)
        seen, own = visibility[window], (window == frame)[:, None]
        np.testing.assert_array_equal(found["valid"], (seen[:-1] & seen[1:]) | own[:-1] | own[1:])
        usable = visibility[frame] & (visibility[window].mean(0) >= samples.track_visibility)
        np.testing.assert_array_equal(tracks.usable, np.flatnonzero(usable))
        assert not usable.all()


@pytest.mark.long
def test_released_visibility_is_a_share_of_the_video(stores):
    """Frames that a store does not reach count as without the track, as in the released code."""
    samples = replace(SAMPLES, track_visibility=0.35, track_floor=0.35)
    for frame in range(48):
        _, visibility = whole_video(stores[47], frame, 0)
        for radius in (12, 47):
            known = np.abs(np.arange(48) - frame) <= radius
            share = visibility[known].sum(0) / 48
            usable = np.flatnonzero(visibility[frame] & (share > 0.35))
            found = read_tracks(stores[radius], frame, samples, "released").usable
            np.testing.assert_array_equal(found, usable)


@pytest.mark.long
def test_a_longer_store_holds_what_a_shorter_one_does(stores):
    samples = replace(SAMPLES, neighbours=1)
    for frame in range(48):
        made, cut = (
            built_tracks(store, read_tracks(store, frame, samples), samples)
            for store in (stores[8], stores[47])
        )
        np.testing.assert_equal(made, cut)


@pytest.mark.long
def test_a_context_beyond_the_stored_windows_is_refused(comet, exact_flow, stores):
    store = stores[8]
    motion = Motion.load(comet, FlowStore.open(exact_flow), store, NETWORK)
    quads = Quads([motion], replace(SAMPLES, neighbours=1), LOSSES)
    batch = quads.batch(0, 0)
    assert batch["tracks"].shape == (4, 11, 2, 64)
    for changes in (
        {"context": 7},
        {"context": 6, "neighbours": 1},
        {"neighbours": 1, "track_filter": 7},
        {"boundary": "released"},
    ):
        with pytest.raises(ValueError, match=r" 8 frames.*tracks\.radius"):
            Quads([motion], replace(SAMPLES, **changes), LOSSES)
    with pytest.raises(ValueError, match=r"frame 20: .*11 to 29 .*12 to 28"):
        read_tracks(store, 20, replace(SAMPLES, context=7))


def test_flow_of_repeated_frames_is_that_behind_them():
    """A step is none where others near by are four times as long; a coder's noise is no step."""
    flows = [length * np.ones((2, 4, 6), np.float32) for length in (0.0, 0.5, 3.0, 5.0)]

    def first(flows):
        return flows[first_moving([summarise_step(flow, -flow, (4, 6)) for flow in flows])]

    assert first(flows)[0, 0, 0] == 3
    assert first(flows[:2])[0, 0, 0] == 0.5
    assert first(flows[:1])[0, 0, 0] == 0
    flows[0][0, 0, 0] = 2  # in one pixel alone
    assert first(flows)[0, 1, 1] == 3


def test_flow_across_a_cut_says_nothing():
    """It is larger than any motion, and leads nowhere."""
    one, cut = np.ones((2, 64, 96), np.float32), 40 * np.ones((2, 64, 96), np.float32)
    cut[:, ::2] *= -1
    scene, between = (one, -one), (cut, cut)

    def either_way(ahead, behind, size):
        steps = ([summarise_step(*step, size) for step in way] for way in (ahead, behind))
        return flow_either_way(*steps, size)

    for ahead, behind in (
        ([scene] * 2, [(-one, one), between]),
        ([scene, between], [(-one, one)] * 2),
        ([between] * 3, [(-one, one)]),
        ([scene], [between] * 3),
        ([], [(-one, one), between]),
    ):
        assert (either_way(ahead, behind, (32, 48)) == 0.5).all()
    alone = either_way([between], [between], (64, 96))  # a flash
    np.testing.assert_array_equal(alone, np.stack([cut, -cut]))


@pytest.mark.parametrize("gap", [1, 3])
def test_flow_around_a_frame_is_that_of_its_gap(gap):
    """From one that is as far before it as another is behind; at the ends there is one of these."""

    class Store:
        attributes = {"gaps": [-gap, gap], "frames": 9}  # noqa: RUF012

        def read(self, frame, asked):
            return np.full((2, 64, 96), asked + frame / 64, np.float32)

    for frame, there, back in ((0, 0, 0), (4, 1 / 16, 1 / 16), (8, -1 / 8, 1 / 8)):
        found = flow_around(Store(), frame, gap, (32, 48))[:, 0, 0, 0]
        assert found.tolist() == pytest.approx([(gap + there) / 2, (gap - back) / 2])


@pytest.mark.parametrize("length", [1, 3, 11])
def test_moving_average_is_shorter_at_the_ends(tmp_path, length):
    positions = np.random.default_rng(0).integers(-(2**13), 2**13, (41, 2, 9)).cumsum(0) / 32
    store = TrackStore.build(tmp_path / "tracks.zarr", 41, 41, 9, {"height": 480, "width": 854})
    store.write(20, positions, np.ones((41, 9), bool), np.arange(41), 20)
    samples = replace(SAMPLES, context=20, track_filter=length, boundary="paper")
    found = built_tracks(store, read_tracks(store, 20, samples), samples)["tracks"]
    np.testing.assert_allclose(found, average_of(positions, length), rtol=1e-6 * (length > 1))
