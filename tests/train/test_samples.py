"""What a training draws: quads of frames with their flow and tracks, and what it makes of them."""

import multiprocessing
from dataclasses import replace

import numpy as np
import pytest
import torch
import torch.nn.functional as F

from lrtl.files.images import write_mask
from lrtl.losses import flow_loss
from lrtl.motion.reading import read_flow, read_tracks
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.motion.tracks import track_sequence
from lrtl.train.loader import Steps, read_ahead
from lrtl.train.objective import loss_terms
from lrtl.train.samples import Image, Motion, Quads, read_targets
from tests.conftest import in_frame, tracks_config
from tests.small import LOSSES, NETWORK, SAMPLES
from tests.train.helpers import built_tracks


def image_of(quads, *image, flip=False):
    return {key: value[0] for key, value in quads.batch_of(0, [Image(*image)], flip).items()}


def normalise_points(points):
    return (2 * points + 1) / np.array([[854], [480]]) - 1


def test_batches_depend_on_seed_and_step_alone(motions):
    def draw():
        quads = Quads(motions, replace(SAMPLES, quads=2), LOSSES)
        return quads.batch(0, 7)

    first, second = draw(), draw()
    for key in first:
        np.testing.assert_array_equal(first[key], second[key])
    assert first["frames"].shape == (8, 3, 48, 80)
    assert first["tracks"].shape == (8, 13, 2, 64)


@pytest.mark.parametrize("many", [1, 3, 7])
def test_shuffled_batches_show_every_item_once_an_epoch(motions, many):
    """But for those that do not fill a batch, others in every epoch; two seeds differ."""
    quads = Quads(motions, replace(SAMPLES, batches="shuffled", quads=many), LOSSES)
    count = len(quads.items)
    steps, rng = count // many, np.random.default_rng(0)

    def epoch(number, seed=0):
        numbers = range(number * steps, (number + 1) * steps)
        return np.concatenate([quads._draw_items(rng, seed, step) for step in numbers])

    for number in range(2):
        assert len(set(epoch(number))) == len(epoch(number)) == steps * many
    assert list(epoch(0)) != list(epoch(1))
    assert list(epoch(0)) != list(epoch(0, seed=1))
    assert list(epoch(0)) == list(epoch(0))


def test_shuffled_batches_of_fewer_items_than_quads_repeat_them(motions):
    quads = Quads(motions, replace(SAMPLES, batches="shuffled", quads=2), LOSSES)
    quads.items = quads.items[:1]
    assert quads._draw_items(None, 0, 5).tolist() == [0, 0]


def test_every_pair_of_a_short_clip_is_drawn(motions, monkeypatch):
    """Its quad has the other pair as far away as the clip allows, up to the offset."""
    losses = replace(LOSSES, trajectory_weight=0.0, smoothness_weight=0.0)
    monkeypatch.setattr(Quads, "_image", lambda _self, _rng, _index, frame, *_: frame)
    for length in range(2, 15):
        clip = replace(motions[0], frames=motions[0].frames[:length])
        quads = Quads([clip], SAMPLES, losses)
        for index, frame, gap in quads.items:
            drawn = quads._quad(np.random.default_rng(0), index, frame, gap)
            assert {frame, frame + gap} <= {*drawn} <= {*range(length)}
            room = max(frame, length - gap - 1 - frame)
            assert drawn[2] - drawn[0] == min(room, SAMPLES.quad_offset)


def test_batches_are_read_ahead_however_processes_begin(motions, monkeypatch):
    """Python 3.14 no longer forks them, and what batches hold cannot be pickled."""
    monkeypatch.setattr(multiprocessing.context._default_context, "_actual_context", None)
    multiprocessing.set_start_method("forkserver")
    quads = Quads(motions, SAMPLES, LOSSES)
    (batch,) = read_ahead(Steps(quads.batch, 0), range(1), 1, False)
    np.testing.assert_array_equal(batch["frames"], quads.batch(0, 0)["frames"])


def test_quads_draw_the_gaps_they_are_told(motions, monkeypatch):
    """Other flow in the store, as the gap of 1 for chained tracks, is not trained on."""
    monkeypatch.setitem(motions[0].flow.attributes, "gaps", [-3, -2, -1, 1, 2, 3])
    quads = Quads(motions, replace(SAMPLES, quad_gaps=(3, 2)), LOSSES)
    assert {gap for _, _, gap in quads.items} == {2, 3}
    with pytest.raises(ValueError, match=r"flow\.zarr .*\[4\].*flow\.gaps"):
        Quads(motions, replace(SAMPLES, quad_gaps=(4,)), LOSSES)


def test_motion_of_other_frames_is_refused(comet, motions, monkeypatch):
    """As many as before, but made again: a store from a shared cache may be of the old ones."""
    flow, tracks = motions[0].flow, motions[0].tracks
    with monkeypatch.context() as patch:
        patch.setitem(flow.attributes, "content", "another")
        with pytest.raises(ValueError, match=r"flow\.zarr .*other frames.* comet"):
            Motion.load(comet, flow, None, NETWORK)
    for about in ({"content": "another"}, {"flow": {"content": "another"}}):
        with monkeypatch.context() as patch:
            patch.setattr(tracks, "attributes", tracks.attributes | about)
            with pytest.raises(ValueError, match=r"tracks\.zarr .*other frames.* comet"):
                Motion.load(comet, flow, tracks, NETWORK)


def test_sequences_may_have_gaps_of_their_own(motions, monkeypatch):
    monkeypatch.setitem(motions[0].flow.attributes, "gaps", [-3, -2, -1, 1, 2, 3])
    both = [motions[0], replace(motions[0], gaps=(3,))]
    quads = Quads(both, replace(SAMPLES, quad_gaps=(1, 2)), LOSSES)
    gaps = [{gap for index, _, gap in quads.items if index == one} for one in (0, 1)]
    assert gaps == [{1, 2}, {3}]
    assert {gap for index, _, known in quads.frames if index == 1 for gap in known} == {-3, 3}


def test_a_flipped_quad_is_the_mirrored_one(motions):
    plain, mirrored = (
        Quads(motions, replace(SAMPLES, flip=p), LOSSES).batch(0, 3) for p in (0.0, 1.0)
    )
    np.testing.assert_array_equal(mirrored["frames"], plain["frames"][..., ::-1])
    np.testing.assert_array_equal(mirrored["flow"][:, 0], -plain["flow"][:, 0, :, ::-1])
    np.testing.assert_allclose(mirrored["points"][:, 0], -plain["points"][:, 0], atol=1e-6)
    np.testing.assert_allclose(mirrored["tracks"][:, :, 0], 853 - plain["tracks"][:, :, 0])
    masks = torch.rand(4, 3, 48, 80).softmax(1)
    here = loss_terms(masks, _tensors(plain), LOSSES)
    there = loss_terms(masks.flip(-1), _tensors(mirrored), LOSSES)
    # The trajectory loss is of positions as they are, not centred: mirrored, it is not the same.
    for name in ("flow", "smoothness"):
        torch.testing.assert_close(here[name], there[name], rtol=1e-3, atol=0)


def test_a_centred_flow_is_clipped_less_and_explained_as_well(motions):
    """The flow loss does not change with what all pixels share; the clipping does."""
    fast = np.float32([[[40]], [[-30]]])  # px of the reference frame
    store = Moved(motions[0].flow, fast)
    masks = torch.rand(1, 2, 90, 160).softmax(1)

    def read(centre, clip, source=store):
        return torch.from_numpy(read_flow(source, 5, 1, (90, 160), centre, clip))[None]

    assert (read("none", 20.0).abs() == 20).any(1).float().mean() > 0.9
    slow = read("median", 20.0, motions[0].flow)
    torch.testing.assert_close(read("median", 20.0), slow, atol=1e-4, rtol=0)
    centred, plain = (flow_loss(masks, read(centre, 1e3)) for centre in ("median", "none"))
    torch.testing.assert_close(centred, plain, rtol=1e-3, atol=1e-5)


class Moved:
    """A flow store whose camera moves faster by `offset` px of the reference frame."""

    def __init__(self, store, offset):
        self.store, self.offset = store, offset * np.float32([[[160 / 854]], [[90 / 480]]])

    def read(self, frame, gap):
        return self.store.read(frame, gap) + self.offset


def test_smoothness_compares_the_frames_of_a_quad_that_belong_together(motions):
    """Zero for masks that are the same in F and F+d, whatever F+g and F+d+g hold."""
    quads = Quads(motions, replace(SAMPLES, quads=2, flip=0.0), LOSSES)
    batch = _tensors(quads.batch(0, 0))
    colour = torch.tensor([[1.0, 0, 0], [0, 1, 0]] * 2 * 2)
    masks = colour[:, :, None, None].expand(8, 3, 48, 80)
    alone = replace(LOSSES, flow_weight=0.0, trajectory_weight=0.0)
    assert loss_terms(masks, batch, alone)["smoothness"] < 1e-12
    colour = torch.tensor([[1.0, 0, 0], [1, 0, 0], [0, 1, 0], [0, 1, 0]] * 2)
    masks = colour[:, :, None, None].expand(8, 3, 48, 80)
    # Two components differ by one each: squared sum 2, over four terms of a quarter.
    assert loss_terms(masks, batch, alone)["smoothness"].item() == pytest.approx(2)


def test_drawn_tracks_are_those_of_the_store(motions):
    """Positions and their average, drawn before they are summed, against the whole window's."""
    positions, visibility, _, index = motions[0].tracks.read(20)
    tracks = read_tracks(motions[0].tracks, 20, SAMPLES)
    shown = visibility[1:-1].mean(0)  # the store reaches a frame further than the window
    assert (shown > 0.7).nonzero()[0].tolist() == tracks.usable.tolist()
    columns = tracks.usable[[5, 3, 5]]
    expected = in_frame(motions[0].tracks, positions[..., columns])
    drawn = built_tracks(motions[0].tracks, tracks, replace(SAMPLES, track_filter=1), columns)
    np.testing.assert_allclose(drawn["tracks"], expected[1:-1], rtol=1e-6, atol=1e-4)
    assert tracks.query_index == index


def test_where_tracks_are_too_few_all_are_drawn_and_some_again(motions):
    usable = read_tracks(motions[0].tracks, 20, SAMPLES).usable
    for count in (len(usable) + 50, len(usable), len(usable) - 50):
        quads = Quads(motions, replace(SAMPLES, track_count=count), LOSSES)
        image = image_of(quads, 20, 1, 5)
        distinct = np.unique(image["points"], axis=1).shape[1]
        assert image["points"].shape == (2, count)
        assert distinct == min(count, len(usable))


@pytest.fixture(scope="module")
def tracked(comet, exact_flow, tmp_path_factory):
    """`comet` with tracks that reach all of its frames."""
    path = tmp_path_factory.mktemp("tracks") / "tracks.zarr"
    track_sequence(exact_flow, path, tracks_config(radius=47, stride=16))
    flow, tracks = FlowStore.open(exact_flow), TrackStore.open(path)
    return Motion.load(comet, flow, tracks, NETWORK)


RELEASED = replace(
    SAMPLES,
    context=6,
    track_filter=5,
    track_visibility=0.1,
    track_floor=0.1,
    track_least=1,
    boundary="released",
)


def released_image(tracks, frame, offset):
    """A frame's `loc`, tracks, later places and visibility by the released code's rules.

    Filtered over the video by pooling, cut to a window that is shifted into the video, whose middle
    row and the one 5 further on are compared, whatever frames they are. All in px.
    """
    positions, visibility, stored, _ = tracks.read(frame)
    rows = [int(np.flatnonzero(stored == t)[0]) for t in range(48)]
    video = in_frame(tracks, positions[rows])  # (F, 2, N)
    visibility = visibility[rows]
    kept = visibility[frame] & (visibility.mean(0) > 0.1)
    video, visibility = video[..., kept], visibility[:, kept]
    flat = torch.from_numpy(video).movedim(0, -1)
    pooled = F.avg_pool1d(flat, 5, stride=1, padding=2, count_include_pad=False)
    start = min(max(frame - 6, 0), 48 - 13)
    window, shown = (
        pooled.movedim(-1, 0).numpy()[start : start + 13],
        visibility[start : start + 13],
    )
    return video[frame], window, window[6 + offset], shown[6] & shown[6 + offset]


@pytest.mark.parametrize("frame", [0, 3, 20, 42, 47])
@pytest.mark.parametrize("offset", [5, -5])
def test_everything_released_is_the_released_image(tracked, frame, offset):
    """Also where the window is shifted, so that its middle is another frame than its own."""
    expected = released_image(tracked.tracks, frame, offset)
    count = expected[0].shape[-1]
    gap = 1 if frame < 47 else -1
    losses = replace(LOSSES, track_use="released", smoothness="released")
    quads = Quads([tracked], replace(RELEASED, track_count=count + 7), losses)
    image = image_of(quads, frame, gap, offset)
    found = (image[key][..., :count] for key in ("points", "tracks", "later_points", "visible"))
    points, tracks, later, visible = expected
    for one, other in zip(
        found, (normalise_points(points), tracks, normalise_points(later), visible), strict=True
    ):
        np.testing.assert_allclose(one, other, rtol=1e-5, atol=1e-4)


@pytest.mark.parametrize(("frame", "offset"), [(3, 5), (20, -5), (42, -5), (42, 5)])
def test_the_papers_smoothness_is_of_the_frame_itself(tracked, frame, offset):
    """Where the tracks are in the other frame, unfiltered, by the whole video's tracks."""
    positions, visibility, stored, _ = tracked.tracks.read(frame)
    usable = read_tracks(tracked.tracks, frame, RELEASED).usable
    other = int(np.flatnonzero(stored == frame + offset)[0])
    later = in_frame(tracked.tracks, positions[other][:, usable])
    quads = Quads([tracked], replace(RELEASED, track_count=len(usable) + 1), LOSSES)
    image = image_of(quads, frame, 1, offset)
    np.testing.assert_allclose(image["later_points"][:, :-1], normalise_points(later), atol=1e-5)
    np.testing.assert_array_equal(image["visible"][:-1], visibility[other, usable])


@pytest.mark.parametrize(("frame", "first"), [(2, 0), (20, 14)])
def test_steps_are_valid_between_visible_points_and_at_the_frame_itself(tracked, frame, first):
    _, visibility, stored, _ = tracked.tracks.read(frame)
    samples = replace(RELEASED, track_visibility=0.0, track_floor=0.0)
    usable = read_tracks(tracked.tracks, frame, samples).usable
    seen = dict(zip(stored, visibility[:, usable], strict=True))
    both = np.stack([seen[t] & seen[t + 1] for t in range(first, first + 12)])
    own = [frame - first - 1, frame - first]
    assert not both[own].all()
    both[own] = True
    quads = Quads([tracked], replace(samples, track_count=len(usable) + 1), LOSSES)
    image = image_of(quads, frame, 1, 5, flip=True)
    np.testing.assert_array_equal(image["valid"][:, :-1], both)


def _tensors(batch):
    return {key: torch.from_numpy(np.ascontiguousarray(value)) for key, value in batch.items()}


def test_single_frames_are_drawn_alike_each_with_a_gap_that_it_has(motions, monkeypatch):
    """And no losses of tracks, which need quads, are read."""
    monkeypatch.setitem(motions[0].flow.attributes, "gaps", [-2, -1, 1, 2])
    losses = replace(LOSSES, trajectory_weight=0.0, smoothness_weight=0.0)
    quads = Quads(motions, replace(SAMPLES, batches="frames", quad_gaps=(1, 2), quads=50), losses)
    monkeypatch.setattr(quads, "_image", lambda _, *place: place)
    monkeypatch.setattr(quads.builder, "read", np.array)
    drawn = np.concatenate([quads.draw(0, step) for step in range(40)])
    frames, gaps = drawn[:, 1], drawn[:, 2]
    count = len(motions[0].frames)
    shares = np.bincount(frames, minlength=count) / len(frames)
    np.testing.assert_allclose(shares, 1 / count, atol=0.4 / count)
    assert ((frames + gaps >= 0) & (frames + gaps < count)).all()
    assert all(abs((gaps == gap).mean() - 0.25) < 0.03 for gap in (-2, -1, 1, 2))
    assert set(gaps[frames == 0]) == {1, 2}


def test_targets_are_mirrored_with_their_frame(motions):
    targets = np.zeros((len(motions[0].frames), 48, 80), np.uint8)
    targets[:, :, :40] = 255
    taught = [replace(motions[0], targets=targets)]
    for flip, expected in ((0.0, targets[:4]), (1.0, 255 - targets[:4])):
        batch = Quads(taught, replace(SAMPLES, flip=flip), LOSSES).batch(0, 0)
        np.testing.assert_array_equal(batch["targets"], expected)


def test_targets_are_shares_of_the_foreground(comet, tmp_path):
    for t, name in enumerate(comet.frames):
        write_mask(tmp_path / f"{name}.png", 2 * comet.mask(t))
    found = read_targets([tmp_path], comet, NETWORK).stacked().mean((1, 2)) / 255
    expected = [(comet.mask(t) > 0).mean() for t in range(len(comet.frames))]
    np.testing.assert_allclose(found, expected, atol=0.005)


def test_images_of_a_quad_have_the_flow_of_their_pair(motions):
    quads = Quads(motions, replace(SAMPLES, flip=0.0), LOSSES)
    quads.items = [(0, 10, 1)]
    batch, there = quads.batch(0, 0), 10 + quads.offset
    about = SAMPLES.flow_size, SAMPLES.flow_centre, SAMPLES.flow_clip
    places = [(10, 1), (11, -1), (there, 1), (there + 1, -1)]
    for image, flow, (frame, gap) in zip(batch["frames"], batch["flow"], places, strict=True):
        np.testing.assert_array_equal(image, motions[0].frames[frame])
        np.testing.assert_array_equal(flow, read_flow(motions[0].flow, frame, gap, *about))


def test_fitted_windows_are_reproducible_and_give_way_to_the_released_one(motions):
    fitted = replace(SAMPLES, window_survival=0.7, window_sides="one", moving_share=0.5)
    first, second = (Quads(motions, fitted, LOSSES).batch(0, 7)["tracks"] for _ in range(2))
    np.testing.assert_array_equal(first, second)
    assert first.shape[1] == SAMPLES.context + 1
    released = Quads(motions, fitted, replace(LOSSES, smoothness="released")).batch(0, 7)
    assert released["tracks"].shape[1] == 2 * SAMPLES.context + 1
