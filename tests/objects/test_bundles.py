"""Each cue that separates tracks, with all other cues equal."""

import numpy as np
import pytest

from lrtl.objects import bundles
from lrtl.objects.bundles import Trajectories, find_bundles
from lrtl.objects.grouping import group_tracks
from lrtl.objects.long_tracks import Tracker
from lrtl.objects.necks import find_pieces
from tests.objects.helpers import CONFIG, points_of

TIME = np.arange(30)
STILL, ALWAYS = 0 * TIME, np.s_[:]


def two_sets(first=STILL, second=STILL, colour=0, apart=np.s_[:0], shown=(ALWAYS, ALWAYS)):
    """Make two sets of nine tracks on paths (F,) of x + iy, and the regions of their frames."""
    grid = (np.arange(3) + 1j * np.arange(3)[:, None]).reshape(9, 1) + 20 + 20j
    positions, regions = np.full((2, 9, 30), bundles.UNSEEN), np.ones((2, 9, 30), int)
    for own, path, frames in zip(positions, (first, second), shown, strict=True):
        own[:, frames] = (grid + path)[:, frames]
    regions[1, :, apart] = 2
    positions = positions.reshape(18, 30)
    seen, colours = ~np.isnan(positions), np.repeat([[0] * 3, [colour] * 3], 9, 0)
    parts = positions, regions.reshape(18, 30) * seen, 30.0 * seen, colours, np.zeros((18, 0))
    images = [np.tile([1, 2], (40, 20))] * 30
    return Trajectories(np.arange(18), *parts, find_pieces(positions, images)), images


def count_objects(*paths, **cues):
    tracks, images = two_sets(*paths, **cues)
    return len({*group_tracks(tracks, np.zeros(18, int), images, CONFIG)})


@pytest.mark.parametrize(
    ("cue", "are_split"),
    [
        ({"colour": 30}, True),
        ({"apart": np.s_[:2]}, True),
        ({"second": 0.9 * np.sin(TIME / 2)}, True),
        ({"second": 0.1 * (-1) ** TIME}, False),
    ],
    ids=["colour", "region", "velocity", "jitter"],
)
def test_intermingled_tracks_are_bundled_by_each_cue(cue, are_split, monkeypatch):
    monkeypatch.setattr(bundles, "BUNDLES", 2)
    first, second = find_bundles(two_sets(**cue)[0])[0].reshape(2, 9)
    assert {*first}.isdisjoint(second) == are_split


@pytest.mark.parametrize(
    ("neck", "colour", "count"), [(3, 90, 2), (21, 90, 1), (0, 90, 1), (3, 0, 1)]
)
def test_a_narrow_neck_separates_groups_of_different_colours(neck, colour, count):
    tracks, _ = two_sets(STILL, 30 + 0.15j * (TIME - 15), colour=colour)
    image = np.zeros((40, 80), int)
    image[11:32, 11:32] = image[11:32, 41:62] = image[21 - neck // 2 :][:neck, 20:50] = 1
    tracks.pieces = find_pieces(tracks.positions, [image] * 30)
    assert len({*group_tracks(tracks, np.zeros(18, int), [image] * 30, CONFIG)}) == count


@pytest.mark.parametrize(("colour", "apart", "count"), [(0, 0, 1), (90, 0, 2), (0, 6, 2)])
def test_a_slight_shear_needs_another_colour_or_some_time_apart(colour, apart, count):
    assert count_objects(STILL, 3 + 0.4j * (TIME - 15), colour=colour, apart=np.s_[:apart]) == count


def test_the_two_ends_of_a_car_that_comes_closer_are_one_object():
    tracks, images = two_sets(STILL, STILL + 3)
    tracks.positions = (tracks.positions - 22.5 - 21j) * 8 * 1.03**TIME
    tracks.regions[9:, :2], tracks.colours[9:] = 2, 90
    assert not group_tracks(tracks, np.zeros(18, int), images, CONFIG).any()


def test_a_quick_swing_is_no_shear():
    assert count_objects(STILL, 3 + 1j * np.sin(1.25 * TIME), colour=90) == 1


def test_a_brief_group_joins_the_object_that_it_touches():
    brief = ALWAYS, np.s_[: CONFIG.shortest - 1]
    assert count_objects(STILL, 3 + 2j * TIME, colour=90, shown=brief) == 1


@pytest.mark.parametrize(("x", "count"), [(0, 1), (16, 2)], ids=["inside", "beyond the edge"])
def test_an_object_turns_back_unseen_only_inside_the_frame(x, count):
    path = x + 4 - abs(TIME - 15)
    assert count_objects(path, path, shown=(np.s_[:12], np.s_[18:])) == count


def test_no_track_lasts_at_the_boundary_between_two_motions():
    of, layers = points_of([[(40, 23), (40, 38)], [(40, 23), (44, 38)]])
    tracker = Tracker(CONFIG.gap)
    before, after = (tracker.follow(layers[t].clip(max=1), of(t), None) for t in (0, 1))
    lasts = np.isin(before.names, after.names)
    np.testing.assert_array_equal(lasts, abs(before.positions[1] - 30.5) > 1)


def test_a_region_of_one_cell_gets_a_track():
    regions = np.zeros((60, 100), int)
    regions[10, 10] = 1
    assert len(Tracker(CONFIG.gap).follow(regions, points_of([[]])[0](0), None).names) == 1
