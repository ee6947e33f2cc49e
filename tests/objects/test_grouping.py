"""Objects from long tracks: in contact, behind each other, and across the ends of blocks."""

from itertools import pairwise

import numpy as np
import pytest

from bench.shared import scenes
from lrtl.files.journal import decode, encode
from lrtl.motion.estimators.dis import DisFlow
from lrtl.motion.points import NO_POINTS, track_back
from lrtl.objects import by_tracks
from lrtl.objects.bundles import UNSEEN, Trajectories, _linkage
from lrtl.objects.linking import ObjectLinker
from tests.objects.helpers import CONFIG, found, points_of, square
from tests.recordings import CAR, DARK, RED, id_on, record

PARTING = [[(35 - max(t - 12, 0), 30), (50 + max(t - 12, 0), 30)] for t in range(24)]


@pytest.fixture
def short_blocks(monkeypatch):
    monkeypatch.setattr(by_tracks, "BLOCK", 16)
    monkeypatch.setattr(by_tracks, "OVERLAP", 4)


def linked(places, fixed=(), flowless=(), restart=False):
    """Link squares that have one colour each; return the objects and the ground truth."""
    of, layers = points_of(places)
    linker, colours = ObjectLinker(CONFIG), np.uint8([[0, 0, 0], [200, 40, 40], [40, 40, 200]])
    for t, layer in enumerate(layers):
        points = NO_POINTS if t in flowless else of(t)
        linker.add(layer > 0, points, fixed_camera=t in fixed, frame=colours[layer])
        assert len(linker.by_tracks.block) < by_tracks.BLOCK
        if restart:
            state, linker = encode(linker.state()), ObjectLinker(CONFIG, store=linker.store)
            linker.restore(decode(state))
    return np.asarray(linker.objects()), np.stack(layers)


def assert_match(objects, truth):
    """Each true object has an id of its own, on most of its pixels in every frame."""
    ids = [0, *(np.bincount(objects[truth == n]).argmax() for n in range(1, truth.max() + 1))]
    assert sorted(ids) == [*range(objects.max() + 1)]
    for one, true in zip(objects, np.take(ids, truth), strict=True):
        assert (one == true)[true > 0].mean() > 0.85


@pytest.mark.long
@pytest.mark.parametrize("fixed", [(), range(99)])
def test_objects_are_separate_before_they_part(fixed):
    assert_match(*linked(PARTING, fixed))


def test_objects_that_slide_along_each_other_are_two():
    assert_match(*linked([[(35 + t, 23), (47, 38)] for t in range(24)]))


@pytest.mark.long
def test_a_walker_whose_legs_swing_is_one_object():
    swings = np.rint(5 * np.sin(np.arange(30) / 2)).astype(int)
    walker = [
        [(15 + 2 * t + x, 38), (15 + 2 * t - x, 38), (15 + 2 * t, 24)] for t, x in enumerate(swings)
    ]
    of, layers = points_of(walker)
    linker = ObjectLinker(CONFIG)
    for t, layer in enumerate(layers):
        linker.add(layer > 0, of(t))
    np.testing.assert_array_equal(linker.objects(), np.stack(layers) > 0)


@pytest.mark.long
@pytest.mark.parametrize("reach", [4, 6])
def test_a_swinging_limb_of_another_colour_stays_with_its_body(reach):
    swings = np.rint(reach * np.sin(np.arange(30) / 6)).astype(int)
    objects, truth = linked(
        [[(15 + 2 * t, 24), (15 + 2 * t + x, 38)] for t, x in enumerate(swings)]
    )
    np.testing.assert_array_equal(objects, truth > 0)


@pytest.mark.long
def test_an_object_that_is_hidden_for_longer_than_the_gap_keeps_its_id():
    """It waits behind the other, which has no effect on its course before and after."""
    xs = [*range(20, 50, 2), *[50] * CONFIG.gap, *range(52, 82, 2)]
    assert_match(*linked([[(x, 30), (50, 30)] for x in xs]))


@pytest.mark.long
def test_objects_that_were_apart_stay_two_through_blocks_of_contact(short_blocks):
    assert_match(*linked([[(min(20 + t, 35), 30), (50, 30)] for t in range(50)]))


@pytest.mark.long
def test_lookalikes_that_were_clearly_apart_stay_two_though_they_move_as_one():
    places = [[(15 + t, 30), (30 + t, 30), (45 + t, 30)] for t in range(24)]
    masks = [square(15 + t) | square(45 + t) | square(30 + t) & (t >= 8) for t in range(24)]
    objects, truth = found(places, masks)
    assert_match(objects * (truth != 2), np.array([0, 1, 0, 2])[truth])


@pytest.mark.long
def test_an_object_that_passes_behind_a_pole_is_one():
    places = [[(15 + 2 * t, 30), (30 + 2 * t, 30)] for t in range(30)]
    masks = [(square(*a) | square(*b)) & (abs(np.arange(100) - 50) > 2) for a, b in places]
    assert found(places, masks)[0].max() == 1


@pytest.mark.parametrize(("first_dark_row", "count"), [(99, 1), (28, 2), (0, 2)])
def test_a_long_object_keeps_its_id_where_no_track_crosses_a_pole(first_dark_row, count):
    """The camera follows the object, so the pole sweeps over it. Another colour is a newcomer."""
    of, layers = points_of([[(35, 30), (50, 30), (65, 30)]] * 26)
    linker = ObjectLinker(CONFIG)
    for t, layer in enumerate(layers):
        from_pole = np.arange(100) - (50 + 7 * (13 - t))
        mask = (layer > 0) & (abs(from_pole) > 6)
        is_dark = (from_pole > 0) & (np.arange(len(mask))[:, None] >= first_dark_row)
        frame = np.uint8(np.where(is_dark[..., None], DARK, RED) * mask[..., None])
        points = of(t)
        points[1][1:, abs(points[0][0, 0] - (57 + 7 * (13 - t))) < 14] = False
        linker.add(mask, points, frame=frame)
    assert np.max(linker.objects()) == count


@pytest.mark.long
@pytest.mark.parametrize(("steps", "count"), [(0, 1), (CONFIG.shortest + 1, 2)])
def test_a_small_region_needs_some_motion_of_its_own_for_an_id(steps, count):
    places = [[(15 + t, 15), (85 - min(t, steps), 45)] for t in range(50)]
    masks = [square(*large) | square(*small, radius=2) for large, small in places]
    assert found(places, masks)[0].max() == count


@pytest.mark.long
@pytest.mark.parametrize("has_flow", [True, False])
def test_ids_last_while_the_camera_stops_and_starts(has_flow, short_blocks):
    fixed = range(14, 26)
    places = [[(15 + t, 15), (85 - t, 45)] for t in range(40)]
    assert_match(*linked(places, fixed, () if has_flow else fixed))


@pytest.mark.long
@pytest.mark.parametrize("fixed", [(), range(9, 18)])
def test_a_restored_linker_continues_as_an_unbroken_one(fixed, short_blocks):
    resumed, unbroken = (linked(PARTING, fixed, restart=restart)[0] for restart in (True, False))
    assert unbroken.max() == 2
    np.testing.assert_array_equal(resumed, unbroken)


@pytest.mark.parametrize(("shown", "count"), [((0, 1), 2), ((10, 11), 2), ((5, 6), 1), ((0,), 1)])
def test_an_object_at_an_end_of_the_clip_needs_half_as_many_frames(shown, count):
    masks = [square(30) | square(70) & (t in shown) for t in range(12)]
    assert found([[(30, 30)]] * 12, masks)[0].max() == count


def before_a_fixed_camera(frames, truth):
    """Link the true foreground along estimated flow."""
    dis, linker, size = DisFlow(), ObjectLinker(CONFIG), truth.shape[1:]
    pairs = pairwise(dis.encode(frame[::2, ::2].copy()) for frame in frames)
    flows = np.stack([dis.flow([a, b], [b, a]) for a, b in pairs])
    for t, frame in enumerate(frames):
        past = flows[max(t - CONFIG.gap, 0) : t][::-1]
        points = track_back(past[:, 1], past[:, 0], flows.shape[-2:], size)
        linker.add(truth[t] > 0, points, fixed_camera=True, frame=frame)
    return np.asarray(linker.objects())


@pytest.mark.long
@pytest.mark.parametrize(("enters", "colour"), [(16, RED), (10, DARK)])
def test_tracks_do_not_hand_a_leaver_s_id_to_a_newcomer(enters, colour):
    def things(t):
        return [(250 + 6 * t, 120, CAR, RED), (320 + CAR[0] - 4 * (t - enters), 115, CAR, colour)]

    frames, truth = record(36, things)
    ids = before_a_fixed_camera(frames, truth)
    assert (id_on(ids, truth, 1), id_on(ids, truth, 2), ids.max()) == (1, 2, 2)


@pytest.mark.long
@pytest.mark.parametrize("axes", [(9, 4), (20, 13)])
def test_lookalikes_of_any_size_keep_their_ids_when_they_cross(axes):
    frames, truth = scenes.crossing(0, scenes.plain(215), axes=axes, alike=True)
    first, second = scenes.ids_on(before_a_fixed_camera(frames, truth), truth)
    assert first[0] == first[-1] != second[0] == second[-1]


def test_shared_frames_and_frames_apart_are_those_of_a_loop():
    rng = np.random.default_rng(0)
    seen, regions = rng.random((6, 9)) < 0.8, rng.integers(1, 3, (6, 9))
    positions = np.where(seen, rng.normal(size=(6, 9)) + 1j, UNSEEN)
    unused = np.zeros((6, 3)), np.zeros((6, 0)), np.zeros((6, 9, 1))
    tracks = Trajectories(np.arange(6), positions, regions, seen * 1.0, *unused)
    shared, _, apart = _linkage(tracks).sums
    for i, j in np.ndindex(6, 6):
        both = [t for t in range(8) if seen[[i, j], t : t + 2].all()]
        assert shared[i, j] == len(both)
        assert apart[i, j] == sum(regions[i, t] != regions[j, t] for t in both)


@pytest.mark.long
@pytest.mark.parametrize(("of_squares", "count"), [(None, 1), ((1, 1), 1), ((1, 2), 2)])
def test_a_segmenter_s_components_separate_objects_that_touch_and_move_alike(of_squares, count):
    of, layers = points_of([[(35 + t, 30), (50 + t, 30)] for t in range(16)])
    linker = ObjectLinker(CONFIG)
    for t, layer in enumerate(layers):
        soft = of_squares and np.eye(3, dtype=np.float32)[:, np.take((0, *of_squares), layer)]
        frame = np.uint8([[0, 0, 0], [200, 40, 40], [40, 40, 200]])[layer]
        linker.add(layer > 0, of(t), frame=frame, components=soft)
    objects = np.asarray(linker.objects())
    assert objects.max() == count
    if count == 2:
        assert_match(objects, np.stack(layers))


def test_objects_that_were_far_apart_while_small_stay_two_when_they_grow():
    masks = [square(35, radius=2) | square(50, radius=2)] * 10
    masks += [square(25, radius=18) | square(60, radius=18)] * 10
    linker = ObjectLinker(CONFIG)
    for mask in masks:
        linker.add(mask, NO_POINTS)
    assert sorted(linker.objects()[0][30, [35, 50]]) == [1, 2]
