"""Objects of synthetic clips with exact tracks, and of the demo's two objects that touch."""

import shutil
from pathlib import Path

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from scipy.optimize import linear_sum_assignment

from lrtl.datasets import demo
from lrtl.datasets.layout import Sequence, write_sequence
from lrtl.files.images import encode_jpeg, read_mask, write_mask
from lrtl.inference.objects import save_objects, write_objects
from lrtl.masks.regions import find_regions
from lrtl.motion.store import FlowStore
from lrtl.motion.tracks import track_sequence
from lrtl.objects.linking import ObjectLinker
from lrtl.objects.tracklets import Tracklet, best_matching, join, number_objects
from lrtl.settings.stages import ObjectsConfig
from lrtl.synthetic import render
from tests.conftest import first_frames, tracks_config, write_labels
from tests.objects.helpers import CONFIG, SIZE, found, points_of, square

FIRST, HALF = 12, 24  # frames of `duet`; its objects touch in the middle


def test_objects_that_pass_each_other_keep_their_ids():
    """Their regions touch for some frames; one hides a part of the other."""
    places = [[(15 + 3 * t, 24), (80 - 3 * t, 34)] for t in range(22)]
    objects, truth = found(places)
    ones = [find_regions(image > 0, 0)[0].max() for image in truth]
    assert min(ones) == 1 and ones[0] == ones[-1] == 2
    assert objects.max() == 2
    assert (objects == truth).all(0).mean() > 0.9
    for t in range(22):
        assert (objects[t] == truth[t])[truth[t] > 0].mean() > 0.9
    np.testing.assert_array_equal(objects[[0, -1]], truth[[0, -1]])


@pytest.mark.parametrize(("missed", "ids"), [(5, 1), (6, 2)])
def test_an_object_missed_for_less_than_the_gap_keeps_its_id(missed, ids):
    places = [[(20 + 2 * t, 30)] for t in range(20)]
    masks = [square(20 + 2 * t) for t in range(20)]
    for t in range(8, 8 + missed):
        masks[t] = np.zeros(SIZE, bool)
    objects, _ = found(places, masks)
    assert objects[7].max() == 1 and objects[-1].max() == ids
    assert not objects[8 : 8 + missed].any()


def test_an_object_that_is_covered_keeps_its_id():
    """The second square stands in front of the first for three frames."""
    places = [[(50, 30), (10 + 8 * t, 30)] for t in range(11)]
    objects, truth = found(places)
    assert not (truth[5] == 1).any()
    assert objects[-1][30, 50] == objects[0][30, 50] == 2
    assert objects[-1][30, 90] == objects[0][30, 10] == 1


@pytest.mark.parametrize("length", [3, 9])
def test_halves_that_never_move_apart_are_one_object(length):
    """The foreground falls in two at column 31: for three frames, or until the end."""
    masks = [square(30) for _ in range(12)]
    for t in range(3, 3 + length):
        masks[t][:, 31] = False
    objects, _ = found([[(30, 30)]] * 12, masks)
    np.testing.assert_array_equal(objects, masks)


def test_what_joins_soon_belongs_to_what_it_joins():
    places = [[(30, 30)]] * 12
    masks = [square(30) for _ in range(12)]
    for t in range(3):
        masks[t][:, 31] = False
    objects, _ = found(places, masks)
    np.testing.assert_array_equal(objects, masks)


def test_specks_and_what_shows_seldom_are_left_out():
    places = [[(30, 30)]] * 8
    masks = [square(30) | square(60, radius=1) for _ in range(8)]
    masks[4] = masks[4] | square(80)
    objects, _ = found(places, masks)
    np.testing.assert_array_equal(objects, [square(30)] * 8)


def test_where_all_are_small_none_is_a_speck():
    places, tiny = [[(30, 30), (60, 30)]] * 8, [square(x, radius=1) for x in (30, 60)]
    assert tiny[0].sum() < CONFIG.smallest * tiny[0].size
    objects, _ = found(places, [tiny[0] | tiny[1]] * 8)
    np.testing.assert_array_equal(objects, [tiny[0] + 2 * tiny[1]] * 8)


@pytest.mark.parametrize("length", [1, 2, 5])
def test_short_clips_and_empty_masks(length):
    places = [[(30, 30), (60, 30)]] * length
    objects, truth = found(places)
    np.testing.assert_array_equal(objects, truth)
    empty, _ = found(places, [np.zeros(SIZE, bool)] * length)
    assert empty.dtype == np.uint8 and not empty.any()
    whole, _ = found(places, [np.ones(SIZE, bool)] * length)
    assert (whole == 1).all()


def test_what_is_found_of_an_object_is_counted(tmp_path):
    linking, (of, _) = ObjectLinker(CONFIG), points_of([[(30, 30)]] * 12)
    for t in range(12):
        linking.add(square(30) & (t not in (0, 5)), of(t))
    about = save_objects(linking, tmp_path, [*map(str, range(12))], {})
    share = 15**2 / 6000
    found = {"frames": 10, "first": "1", "last": "11", "missed": 1, "share": share}
    assert about["found"] == {1: found}


@pytest.mark.long
@settings(deadline=None, max_examples=15)
@given(seed=st.integers(0, 10_000))
def test_objects_of_any_masks_lie_in_the_foreground(seed):
    """Ids count from 1 without gaps, and are the same every time."""
    rng = np.random.default_rng(seed)
    places = [[(50, 30)]] * 6
    masks = [
        sum(square(*rng.integers([[100, 60]])[0], rng.integers(2, 12)) for _ in range(3)) > 0
        for _ in range(6)
    ]
    objects, _ = found(places, masks)
    assert set(np.unique(objects[objects > 0])) == set(range(1, objects.max() + 1))
    again, _ = found(places, masks)
    np.testing.assert_array_equal(objects, again)


def test_numbers_of_tracklets_by_hand():
    """1 and 4 are objects, and 2 is the same as 4. 5 and 6 are too brief even together."""
    tracklets = {n: Tracklet(10, alone) for n, alone in enumerate([9, 1, 2, 8, 1, 1], 1)}
    for pair in (2, 4), (5, 6), (6, 5):
        join(*pair, tracklets)
    assert number_objects(tracklets, 5).tolist() == [0, 1, 2, 0, 2, 0, 0]


@pytest.fixture(scope="module")
def duet(tmp_path_factory) -> tuple[Sequence, Path]:
    """Half of the demo's `duet`, its true foreground, and tracks by its exact flow."""
    folder, scene = tmp_path_factory.mktemp("duet"), demo.scene("duet")
    black = encode_jpeg(np.zeros((*render.SIZE, 3), np.uint8))
    masks = [(f"{t:05d}", scene.mask(FIRST + t)) for t in range(HALF)]
    frames = [(name, black) for name, _ in masks]
    write_sequence(folder / "duet", "demo", "duet", frames, masks, {})
    sequence = Sequence.open(folder / "duet")
    about = {"gaps": [-1, 1], "estimator": "exact", "weights_sha256": None, "updates": 1}
    store = FlowStore.build(folder / "flow.zarr", HALF, render.SIZE, about)
    for t, name in enumerate(sequence.frames):
        for index, gap in enumerate((-1, 1)):
            if 0 <= t + gap < HALF:
                store.write(index, t, scene.flow(FIRST + t, gap))
        write_mask(folder / "masks" / f"{name}.png", sequence.mask(t) > 0)
    store.finish()
    track_sequence(folder / "flow.zarr", folder / "tracks.zarr", tracks_config(10, 6))
    return sequence, folder


@pytest.mark.long
def test_the_objects_of_duet_are_those_of_the_ground_truth(duet, tmp_path, caplog):
    caplog.set_level("INFO", "lrtl")
    sequence, folder = duet
    config = ObjectsConfig(smallest=0.002, gap=10, overlap=0.1, shortest=8, touching="components")
    inputs = sequence.folder, folder / "masks", folder / "tracks.zarr"
    write_objects(*inputs, tmp_path / "objects", config)
    assert "duet: number of objects 2, stability 0.9" in caplog.text
    together = 0
    for t, name in enumerate(sequence.frames):
        objects, truth = read_mask(tmp_path / "objects" / f"{name}.png"), sequence.mask(t)
        np.testing.assert_array_equal(objects > 0, truth > 0)
        assert (objects == truth)[truth > 0].mean() > 0.97
        together += find_regions(truth > 0, 0)[0].max() == 1
    assert together > 3


@pytest.mark.long
def test_a_network_that_knows_objects_tells_them_apart(duet, tmp_path):
    """Also those that no tracks would: halves of a region, of which one stays for too short."""
    sequence, folder = duet
    truth = np.stack([sequence.mask(t) for t in range(HALF)]).astype(int)
    upper = np.arange(truth.shape[1])[:, None] < truth.shape[1] // 2
    known = np.where(upper, 4, 2) * (truth > 0)
    known[:5][truth[:5] == 1] = 3
    components = write_labels(tmp_path / "components.zarr", sequence.frames, known).path
    config = ObjectsConfig(smallest=0.002, gap=10, overlap=0.1, shortest=8, touching="components")
    inputs = sequence.folder, folder / "masks", folder / "tracks.zarr", tmp_path / "objects"
    write_objects(*inputs, config, components)
    for t, name in enumerate(sequence.frames):
        ids = np.array([0, 0, 1, 0, 2])[known[t]]
        np.testing.assert_array_equal(read_mask(tmp_path / "objects" / f"{name}.png"), ids)


@pytest.mark.long
def test_a_crf_parts_them_where_that_is_asked(duet, tmp_path, monkeypatch):
    """Here a stand-in, which finds one in either half of the frame."""
    sequence, folder = duet
    halves = np.broadcast_to(np.arange(sequence.size[1]) >= sequence.size[1] // 2, sequence.size)
    monkeypatch.setattr("lrtl.inference.objects.dense_crf", lambda frame, shares: halves)
    known = np.stack([sequence.mask(t) for t in range(HALF)]).astype(int)
    components = write_labels(tmp_path / "components.zarr", sequence.frames, known).path
    config = ObjectsConfig(smallest=0.002, gap=10, overlap=0.1, shortest=8, touching="crf")
    inputs = sequence.folder, folder / "masks", folder / "tracks.zarr", tmp_path / "objects"
    write_objects(*inputs, config, components)
    for t, name in enumerate(sequence.frames):
        ids = (halves + 1) * (sequence.mask(t) > 0)
        np.testing.assert_array_equal(read_mask(tmp_path / "objects" / f"{name}.png"), ids)


def test_of_too_many_objects_the_longest_are_kept(caplog, monkeypatch):
    """300 tracklets, of which every sixth is short."""
    tracklets = {n: Tracklet(9, alone=5 if n % 6 == 0 else 9) for n in range(1, 301)}
    assert number_objects(tracklets, 5).tolist() == [*range(301)]
    monkeypatch.setattr("lrtl.objects.tracklets.MAX_OBJECTS", 255)
    ids = number_objects(tracklets, 5)
    assert [record.args for record in caplog.records] == [(300, 255)]
    assert ids.max() == 255 and len(np.unique(ids[ids > 0])) == 255
    assert all(ids[n] > 0 for n in range(1, 301) if n % 6)
    assert (ids[1:] == 0).sum() == 45
    assert (np.diff(ids[1:-1][ids[1:-1] > 0].astype(int)) == 1).all()


@pytest.mark.long
def test_a_clip_may_flicker_for_hours():
    """More regions come and go than 16 bits number, and a later object still gets its id."""
    linking, (of, _) = ObjectLinker(CONFIG), points_of([[(30, 30)]] * 12)
    linking.ledger.tracklets = {number: Tracklet(9, alone=1) for number in range(1, 2**16 + 1)}
    for t in range(12):
        linking.add(square(30, 30), of(t))
    assert np.array_equal(linking.objects()[11], square(30, 30))


@pytest.mark.long
def test_what_does_not_fit_is_named(duet, tmp_path):
    sequence, folder = duet
    config = ObjectsConfig(smallest=0.002, gap=11, overlap=0.1, shortest=8, touching="components")
    masks, tracks, out = folder / "masks", folder / "tracks.zarr", tmp_path / "objects"
    with pytest.raises(ValueError, match=r"tracks\.zarr, frame 11: .*objects\.gap"):
        write_objects(sequence.folder, masks, tracks, out, config)
    assert not out.exists()
    short = first_frames(sequence, 9, tmp_path / "short")
    with pytest.raises(ValueError, match=r"tracks\.zarr has 24 frames, duet has 9; delete"):
        write_objects(short.folder, masks, tracks, out, config)
    with pytest.raises(ValueError, match=r"overlap\n.*greater than 0"):
        ObjectsConfig(smallest=0.002, gap=6, overlap=0.0, shortest=4, touching="components")
    shutil.copytree(folder / "masks", tmp_path / "masks")
    (tmp_path / "masks/00023.png").rename(tmp_path / "masks/00024.png")
    with pytest.raises(ValueError, match=r"00024\.png .*duet, 00000\.png to 00023"):
        write_objects(sequence.folder, tmp_path / "masks", tracks, out, config)


def test_the_matching_has_the_weight_of_scipy_s():
    rng = np.random.default_rng(0)
    for _ in range(300):
        shape = rng.integers(0, 5, 2)
        weights = rng.integers(1, 6, shape) * (rng.random(shape) < 0.5)
        pairs = best_matching(weights)
        assert len({row for row, _ in pairs}) == len({column for _, column in pairs}) == len(pairs)
        assert all(weights[pair] for pair in pairs)
        best = weights[linear_sum_assignment(weights, maximize=True)].sum()
        assert sum(weights[pair] for pair in pairs) == best
