"""An id stays with its animal: behind walls, in a shelter, beside a mirror and at any pace."""

import numpy as np
import pytest

from lrtl.motion.points import NO_POINTS
from tests.objects.arenas import (
    BLACK,
    FLOOR,
    SIZE,
    WHITE,
    draw,
    ids_of_things,
    link,
    new_linker,
    to_and_fro,
)

SHELTER = np.s_[:, 70:130]
GREY, RED = 150, (200, 40, 40)


def are_their_own(found):
    return sorted(found) == [[n + 1] for n in range(len(found))]


@pytest.mark.parametrize("resumes", [44, 60])
def test_no_id_passes_the_wall_between_two_wells(resumes):
    """One animal vanishes at the wall just before the other first shows on its other side."""

    def wells(t):
        left = (to_and_fro(t, 30, 90), 60) if t < 30 or t >= resumes else None
        return [left, (to_and_fro(t - 32, 110, 170), 60) if t >= 32 else None]

    assert ids_of_things(120, wells) == [[1], [2]]


def test_animals_that_dart_in_their_wells_have_their_id_at_every_stop():
    def things(t):
        stop = t // 12 * 2 + (t % 12 > 9)  # every other lasts two frames
        at = 25 * np.exp(2j * np.pi * stop / 3) + t % 12 / 2
        return [(50 + at.real, 60 + at.imag, (3, 2)), (150 + at.imag, 60 + at.real, (3, 2))]

    assert are_their_own(ids_of_things(118, things))


@pytest.mark.parametrize("path", [lambda t: 20 + 2 * t, lambda t: to_and_fro(t, 20, 100)])
def test_the_only_animal_keeps_its_id_in_a_shelter(path):
    assert ids_of_things(80, lambda t: [(path(t), 60)], SHELTER) == [[1]]


def test_one_of_two_animals_passes_behind_a_wide_pole():
    things = lambda t: [(20 + 2 * t, 60), (to_and_fro(t, 150, 185), 70)]  # noqa: E731
    assert [{*ids} - {0} for ids in ids_of_things(62, things, SHELTER)] == [{1}, {2}]


def test_an_animal_that_only_peeks_out_of_its_shelter_keeps_its_id():
    things = lambda t: [(min(20 + 2 * t, 100) if t < 60 else 73 - t % 2, 40 + max(t - 60, 0))]  # noqa: E731
    assert ids_of_things(90, things, SHELTER)[0][-1] == 1


def lanes(t):
    """Like cars in two lanes. One enters wherever another has just left."""
    xs = [4 * t - 54 * n for n in range(-3, 9)]
    return [(x, 52) for x in xs] + [(199 - x, 66) for x in xs]


@pytest.mark.parametrize("hidden", [np.s_[:0], np.s_[:, 95:105]])
def test_steady_traffic_is_no_closed_arena(hidden):
    found = [{*ids} - {0} for ids in ids_of_things(100, lanes, hidden)]
    assert max(map(len, found)) == 1
    assert len(set.union(*found)) == sum(map(len, found)) >= 20


def test_a_stream_from_one_door_to_another_is_no_closed_arena():
    def things(t):
        xs = [20 + 4 * t - 80 * n for n in range(-1, 5)]
        return [(x, 60, (5, 3)) if 20 <= x < 180 else None for x in xs]

    assert are_their_own(ids_of_things(100, things))


def test_an_animal_returns_to_an_arena_that_the_frame_cuts():
    def things(t):
        x = to_and_fro(t, 20, 180, 8) if t < 160 else max(abs(4 * (t - 180)) - 60, -20)
        return [(x, 30), (to_and_fro(t, 20, 180, 7), 90)]

    assert [{*ids} - {0} for ids in ids_of_things(220, things)] == [{1}, {2}]


def test_worms_in_a_time_lapse_have_their_id_in_every_frame():
    homes = np.array([[35, 30], [100, 90], [165, 30]])
    places = homes + np.random.default_rng(0).uniform(-18, 18, (30, 3, 2))
    assert are_their_own(ids_of_things(30, lambda t: [(*at, (3, 1)) for at in places[t]]))


@pytest.mark.parametrize(("rate", "count"), [(25, 2), (100, 1)])
def test_the_frames_for_which_a_car_may_be_hidden_follow_the_frame_rate(rate, count):
    found = ids_of_things(110, lambda t: [(2 * t - 8, 60)], np.s_[:, 70:130], rate=rate)
    assert len({*found[0]} - {0}) == count


@pytest.mark.parametrize(("rate", "frames"), [(None, 50), (5, 50), (100, 200)])
def test_a_long_pause_is_two_seconds_and_at_least_50_frames(rate, frames):
    assert new_linker(rate=rate).long_pause == frames


@pytest.mark.parametrize("colour", [WHITE, GREY])
def test_a_pale_animal_has_an_id_and_keeps_its_body_in_a_contact(colour):
    def things(t):
        apart = 3 * max(abs(t - 40) - 20, 0)
        return [(60 + t, 52 - apart / 2, (12, 7)), (62 + t + apart, 65, (12, 7), colour)]

    assert ids_of_things(80, things) == [[1], [2]]


def test_a_white_animal_that_never_leaves_a_black_one_has_an_id():
    things = lambda t: [(50 + 2 * t, 52, (12, 7)), (47 + 2.3 * t, 69, (12, 7), WHITE)]  # noqa: E731
    linker, truth = link(30, lambda t: [*things(t), (51 + 2 * t, 60, (3, 2), 170)])
    ids = np.asarray(linker.objects())
    assert [np.bincount(ids[truth == n]).argmax() for n in (1, 2)] == [1, 2]


def test_a_shadow_is_no_pale_animal():
    things = lambda t: [(52 + 2 * t, 66, (12, 7), GREY), (50 + 2 * t, 55, (12, 7))]  # noqa: E731
    assert ids_of_things(30, things) == [[1], [1]]


@pytest.mark.parametrize("colour", [50, 110, 160])
@pytest.mark.parametrize("is_round", [False, True])
def test_a_reflection_of_any_strength_has_no_id(colour, is_round):
    def things(t):
        depth = 8 + abs(t - 35) * 1.2  # from the wall
        if is_round:
            places = [(90 + side * depth) * np.exp(-1j * (2.2 - t / 55)) for side in (-1, 1)]
            animal, image = ((100 + at.real, 125 + at.imag, (5, 5)) for at in places)
        else:
            animal, image = (30 + 2 * t, 35 + depth, (5, 5)), (30 + 2 * t, 35 - depth, (5, 5))
        return [animal, (*image, colour) if depth < 26 else None]

    assert ids_of_things(70, things) == [[1], [0]]


@pytest.mark.parametrize("colour", [60, WHITE, RED])
def test_animals_that_move_symmetrically_both_have_ids(colour):
    def things(t):
        away = 10 + abs(t - 20)
        return [(30 + 3 * t, 60 - away), (30 + 3 * t, 60 + away, (8, 4), colour)]

    assert ids_of_things(40, things) == [[1], [2]]


def test_walkers_abreast_both_have_ids():
    found = ids_of_things(60, lambda t: [(5 * t - 30, 45), (5 * t - 30, 70, (8, 4), 100)])
    assert [{*ids} - {0} for ids in found] == [{1}, {2}]


def test_a_faint_shadow_that_follows_at_a_distance_has_no_id():
    things = lambda t: [(30 + 3 * t, 30), (60 + 3 * t, 50, (8, 4), GREY)]  # noqa: E731
    assert ids_of_things(40, things) == [[1], [0]]


def test_a_resting_animal_whose_mask_flickers_is_no_heap():
    def things(t):
        is_lost = t % 15 == 14 or t > 70
        return [(to_and_fro(t, 20, 120), 20), None if is_lost else (160, 80)]

    assert [{*ids} - {0} for ids in ids_of_things(100, things)] == [{1}, {2}]


def test_a_stated_count_cuts_no_large_lone_animal():
    def things(t):
        return [(30 + 2 * t + 9 * n, 15 + 28 * n, (8, 4) if n else (13, 6)) for n in range(4)]

    linker, _ = link(30, things, count=5)
    assert linker.ids().max() == 4


@pytest.mark.parametrize("stranger", [((4, 4), RED), ((20, 14), BLACK)])
def test_with_a_count_a_stranger_does_not_take_the_id_of_a_hidden_animal(stranger):
    def things(t):
        visitor = (to_and_fro(t, 20, 45), 100, *stranger) if 25 < t < 60 else None
        return [(20 + 2 * t, 20), (to_and_fro(t, 140, 180), 60), visitor]

    found = ids_of_things(85, things, np.s_[:40, 60:150], count=2)
    assert [{*ids} - {0} for ids in found] == [{1}, {2}, set()]


@pytest.mark.parametrize(("count", "expected"), [(2, [1, 0, 2]), (3, [1, 2, 3])])
def test_with_a_count_a_brief_visitor_comes_before_a_mark(count, expected):
    def things(t):
        visitor = (5 + 3 * (t - 45), 100) if t >= 45 else None
        return [(to_and_fro(t, 20, 120), 20), (170, 60), visitor]

    assert ids_of_things(60, things, count=count) == [[one] for one in expected]


@pytest.mark.parametrize("tracked_ones", [1, 2])
def test_with_a_count_a_ball_does_not_displace_what_a_tracker_follows(tracked_ones):
    linker = new_linker(count=2)
    for t in range(60):
        ball = (20 + 3 * t, 100, (4, 4), RED) if 15 < t < 45 else None
        frame, truth = draw([(30 + 2 * t, 20), (170 - t, 60), ball])
        tracked = truth * (truth <= tracked_ones)
        linker.add(truth > 0, NO_POINTS, tracked=tracked, fixed_camera=True, frame=frame)
    assert linker.objects()[30][[20, 60, 100], [90, 140, 110]].tolist() == [1, 2, 0]
    assert linker.findings()["usual"] >= 2


def test_the_contact_that_would_spoil_the_most_frames_is_listed_first():
    def pair(t, meets, y):
        apart = min(3 * max(abs(t - meets) - 8, 0), 40) + 1
        return [(100 - apart, y), (100 + apart, y)]

    linker, _ = link(100, lambda t: [*pair(t, 18, 30), *pair(t, 50, 90)])
    listed = linker.uncertain(range(100))
    assert [one["ids"] for one in listed] == [[3, 4], [1, 2]]
    assert all(0.1 <= one["risk"] <= 1 for one in listed)


def test_animals_that_only_brush_past_each_other_are_not_listed():
    linker, _ = link(40, lambda t: [(40 + 3 * t, 56), (160 - 3 * t, 64)])
    assert linker.ids().max() == 2
    assert not linker.uncertain(range(40))


@pytest.mark.parametrize(("colour", "count"), [(255, 2), (BLACK, 1)])
def test_a_blob_that_seldom_parts_is_a_pair_only_if_the_parts_are_unlike(colour, count):
    def things(t):
        x = 40 + 2 * max(t - 14, 0)
        y, axes = (46, (8, 6)) if t < 12 else (50, (10, 7))
        return [(x, y, axes, BLACK), (x, 62, axes, colour)]

    linker, _ = link(70, things)
    assert linker.ids().max() == count


def test_a_newcomer_takes_no_id_of_a_walker_who_has_left():
    def things(t):
        leaver = (to_and_fro(t, 20, 180, 8), 30, (4, 10)) if t < 160 else None
        if 160 <= t < 166:
            leaver = (20 - 5 * (t - 160), 30, (4, 10))
        newcomer = (5 * (t - 172) - 4, 30, (4, 10)) if t >= 172 else None
        return [leaver, (to_and_fro(t, 20, 180, 7), 90, (4, 10)), newcomer]

    assert [{*ids} - {0} for ids in ids_of_things(200, things)] == [{1}, {2}, {3}]


def test_the_next_object_on_a_conveyor_gets_its_own_id():
    def things(t):
        return [(30 + 5 * step, 60) if 0 <= step < 18 else None for step in (t, t - 32)]

    assert ids_of_things(50, things) == [[1], [2]]


def test_cars_nearly_abreast_are_no_reflections():
    def things(t):
        return [(3 * t - 12, 45, (6, 4)), (3 * t - 15, 63, (6, 4), 70)]

    assert [{*ids} - {0} for ids in ids_of_things(80, things)] == [{1}, {2}]


def test_a_car_that_enters_takes_no_id_of_one_that_leaves_in_the_next_lane():
    def things(t):
        return [(50 - 3 * t, 50, (6, 4)), (3 * t - 48, 62, (6, 4))]

    assert [{*ids} - {0} for ids in ids_of_things(45, things)] == [{1}, {2}]


@pytest.mark.parametrize("count", [0, 2])
@pytest.mark.parametrize("shown", [range(25), range(25, 60)])
def test_a_heap_that_comes_or_goes_in_place_gets_no_id(shown, count):
    def things(t):
        return [(to_and_fro(t, 30, 170), 30), (100, 90) if t in shown else None]

    assert ids_of_things(60, things, count=count) == [[1], [0]]


def test_a_count_keeps_apart_two_cages_whose_mice_are_out_in_turn():
    def things(t):
        left = (to_and_fro(t + 25, 30, 80), 60) if t < 50 else None
        return [left, (to_and_fro(t - 55, 120, 170), 60) if t >= 55 else None]

    assert ids_of_things(105, things, count=2) == [[1], [2]]


def test_an_arena_is_found_to_be_closed_and_a_street_is_not():
    assert link(60, lambda t: [(to_and_fro(t, 30, 170), 60)], SHELTER)[0].findings()["closed"]
    assert "closed" not in link(60, lambda t: [(5 * t - 40, 60)])[0].findings()


def test_a_faint_little_animal_has_an_id_beside_a_large_dark_mover():
    def things(t):
        return [(to_and_fro(t, 20, 60), 30, (5, 3), GREY), (150, to_and_fro(t, 45, 75), (40, 30))]

    assert are_their_own(ids_of_things(60, things))


def test_a_mesh_does_not_cut_an_animal_into_bodies():
    rows, columns = np.indices(SIZE)
    is_wire = (rows % 10 < 2) | (columns % 10 < 2)
    linker = new_linker()
    for t in range(60):
        frame, truth = draw([(to_and_fro(t, 40, 160, 3), to_and_fro(t, 35, 85, 1), (30, 16))])
        frame[is_wire] = FLOOR
        linker.add(truth > 0, NO_POINTS, fixed_camera=True, frame=frame)
    objects = np.asarray(linker.objects())
    assert objects.max() == 1 and objects.any((1, 2)).all()


def test_tiny_animals_keep_their_rows_while_a_hand_is_in_view():
    linker = new_linker()
    for t in range(40):
        hand = (600, 300 + 3 * t, (90, 60)) if 15 <= t < 30 else None
        flies = [(50 + 3 * t, row, (4, 2)) for row in (50, 150)]
        frame, truth = draw([*flies, hand], size=(600, 800))
        linker.add(truth > 0, NO_POINTS, fixed_camera=True, frame=frame)
    assert all(ids[50, 50 + 3 * t] for t, ids in enumerate(linker.objects()))
