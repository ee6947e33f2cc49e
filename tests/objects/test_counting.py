"""Ids with a fixed camera: one for each object, and none handed on to a newcomer."""

import numpy as np
import pytest

from lrtl.inference.objects import save_objects
from lrtl.postprocess.doubts import doubts_of_ids
from tests.postprocess.helpers import linked, linker_of
from tests.recordings import CAR, DARK, GREEN, RED, WALKER, id_on, record, yard


def ids_of(count, things, hidden=np.s_[:0]):
    frames, truth = record(count, things)
    truth[hidden] = 0
    return linked(truth > 0, frames), truth


@pytest.mark.long
@pytest.mark.parametrize(
    ("enters", "axes", "colour"),
    [(19, WALKER, GREEN), (16, CAR, RED), (24, CAR, RED), (13, WALKER, GREEN), (10, CAR, DARK)],
)
def test_a_newcomer_at_the_edge_is_not_the_object_that_left(enters, axes, colour):
    """A lookalike enters after the car has gone, and the others also while it is leaving."""
    ids, truth = ids_of(
        44,
        lambda t: [
            (250 + 6 * t, 120, CAR, RED),
            (320 + axes[0] - 4 * (t - enters), 115, axes, colour),
        ],
    )
    assert (id_on(ids, truth, 1), id_on(ids, truth, 2), ids.max()) == (1, 2, 2)


@pytest.mark.parametrize(("colour", "count"), [(RED, 1), (GREEN, 2)])
def test_an_object_that_emerges_from_behind_a_wall_has_its_id_only_if_it_is_alike(colour, count):
    things = lambda t: [(60 + 5 * t, 90, WALKER, RED if t < 18 else colour)]  # noqa: E731
    ids, _ = ids_of(36, things, np.s_[..., 130:170])
    assert ids.max() == count


def test_an_object_may_walk_along_the_edge_and_be_missed_there():
    ids, _ = ids_of(30, lambda t: [(40 + 5 * t, 172, WALKER, RED)], np.s_[14:17])
    assert ids.max() == 1


@pytest.mark.long
@pytest.mark.parametrize(("colour", "count"), [(RED, 1), (GREEN, 2)])
def test_an_object_that_fades_at_rest_gets_its_id_back(colour, count):
    def things(t):
        return [(60 + 4 * (min(t, 10) + max(t - 62, 0)), 90, CAR, RED if t < 40 else colour)]

    assert ids_of(75, things, np.s_[20:60])[0].max() == count


def test_an_animal_that_is_lost_while_it_sniffs_about_gets_its_id_back():
    ids, _ = ids_of(45, lambda t: [(60 + 2 * abs(t % 12 - 6), 90, CAR, DARK)], np.s_[16:34])
    assert ids.max() == 1


@pytest.mark.long
@pytest.mark.parametrize(("axes", "count"), [(WALKER, 2), (CAR, 1)])
def test_a_lookalike_that_comes_out_of_a_door_later_is_a_newcomer_if_it_is_upright(axes, count):
    """People come and go by doors. For a lone animal, the same place is its shelter."""
    ids, _ = ids_of(75, lambda t: [(200 - 3 * abs(t - 37), 90, axes, DARK)], np.s_[..., 150:])
    assert ids.max() == count


def test_a_lookalike_that_comes_out_of_a_door_to_a_street_is_a_newcomer():
    def things(t):
        return [(200 - 3 * abs(t - 37), 90, CAR, DARK), (130 - 5 * t, 90 + 2 * t, WALKER, RED)]

    assert ids_of(75, things, np.s_[..., 150:])[0].max() == 3


@pytest.mark.long
@pytest.mark.parametrize("tail", [(9, 1), (3, 3)])
def test_a_detached_tail_belongs_to_its_animal(tail):
    ids, truth = ids_of(30, lambda t: [(90 + 3 * t, 90, CAR, DARK), (52 + 3 * t, 90, tail, DARK)])
    np.testing.assert_array_equal(ids, truth > 0)


def test_the_tip_of_a_tail_belongs_to_an_animal_that_runs_in_a_circle():
    def things(t):
        heading = np.exp(0.2j * t)
        body = 160 + 90j - 40j * heading
        tip = body - 30 * heading
        parts = (body, (14, 14)), (tip, (3, 3))
        return [(round(one.real), round(one.imag), axes, DARK) for one, axes in parts]

    ids, truth = ids_of(30, things)
    np.testing.assert_array_equal(ids, truth > 0)


@pytest.mark.long
def test_halves_that_stay_together_are_one_object_and_others_are_two():
    for widest, count in ((4, 1), (99, 2)):
        ids, _ = ids_of(
            40,
            lambda t, gap=widest: [
                (90 + t, 90, CAR, RED),
                (130 + t + min(3 * t, gap + 4), 90, CAR, RED),
            ],
        )
        assert ids.max() == count


@pytest.mark.long
def test_a_small_object_that_passes_a_large_one_keeps_its_own_id():
    ids, _ = ids_of(40, lambda t: [(160, 60 + t, CAR, RED), (8 * t, 105, (3, 3), DARK)])
    assert ids.max() == 2


def test_a_caption_that_comes_and_goes_in_place_is_no_object():
    things = lambda t: [(20 + 4 * t, 60, CAR, RED), (99, 150, (30, 4), GREEN)][: 1 + (5 < t < 20)]  # noqa: E731
    ids, truth = ids_of(30, things)
    np.testing.assert_array_equal(ids, truth == 1)


@pytest.mark.long
def test_more_than_255_objects_all_get_ids():
    masks = np.zeros((9, 180, 320), bool)
    for t, mask in enumerate(masks):
        for x, y in np.ndindex(20, 15):
            mask[12 * y + 3 : 12 * y + 7, 15 * x + t + 4 : 15 * x + t + 8] = True
    ids = linked(masks)
    assert ids.dtype == np.uint16 and len(np.unique(ids[0])) == len(np.unique(ids)) == 301


def test_a_person_who_crouches_out_of_sight_is_an_object():
    ids, _ = ids_of(20, lambda t: [(160, 90 + 2 * t, (20, 50 - 2 * t), DARK)], np.s_[14:])
    assert ids.max() == 1


def test_a_wobble_towards_the_edge_is_no_exit():
    ids, _ = ids_of(30, lambda t: [(40 + 5 * t, 171 + t % 2, WALKER, RED)], np.s_[14:17])
    assert ids.max() == 1


def test_objects_that_stop_in_contact_keep_their_ids():
    def things(t):
        x = 4 * min(t, 10) - 4 * max(t - 34, 0)
        return [(100 + x, 90, CAR, RED), (222 - x, 90, CAR, RED)]

    ids, truth = ids_of(44, things)
    np.testing.assert_array_equal(ids[[0, -1]], truth[[0, -1]])


def ids_on(ids, truth, frames):
    """The ids of all true objects in some frames; 0 for one that is out of view."""
    numbers = range(1, truth.max() + 1)
    return [[id_on(ids[t], truth[t], n) if n in truth[t] else 0 for n in numbers] for t in frames]


@pytest.mark.long
def test_a_lorry_is_one_object_and_a_walker_beside_it_another():
    def things(t):
        walkers = [(270 - 3 * t, 105, WALKER, DARK), (40 + 2 * t, 30, WALKER, GREEN)]
        return [(60 + 3 * t, 90, (50, 25), RED), *walkers]

    ids, truth = ids_of(66, things)
    first, last = ids_on(ids, truth, [0, -1])
    assert first == last and sorted(first) == [1, 2, 3] and ids.max() == 3
    assert (ids[35] == first[1])[truth[35] == 2].mean() > 0.8  # in front of the lorry


@pytest.mark.long
def test_a_mother_and_her_pups_keep_their_ids_when_they_meet():
    def things(t):
        away = 22 + round(2.5 * abs(t - 40))
        pups = [(160 + away, 90), (160 - away, 95), (150, 100 + (away - 22) * 2 // 3)]
        return [(140 + t // 2, 85, (30, 18), DARK), *((*at, (9, 6), (70, 30, 40)) for at in pups)]

    ids, truth = ids_of(80, things)
    first, last = ids_on(ids, truth, [0, -1])
    assert first == last and sorted(first) == [1, 2, 3, 4] and ids.max() == 4


def mice_and_a_hand(t):
    mice = [(40 + 2 * t, 60, (16, 9), DARK), (280 - 2 * t, 115, (16, 9), DARK)]
    return [*mice, (170, 180 + 6 * abs(t - 60) - 15, (30, 50), (220, 170, 140))]


@pytest.mark.long
def test_a_hand_is_one_more_object_and_takes_nobody_s_id():
    """It covers most of a mouse for some frames."""
    ids, truth = ids_of(110, mice_and_a_hand)
    assert ids_on(ids, truth, [0, 52, -1]) == [[1, 2, 0], [1, 2, 3], [1, 2, 0]] and ids.max() == 3


@pytest.mark.long
def test_with_a_count_a_hand_takes_nobody_s_id_either():
    frames, truth = record(110, mice_and_a_hand)
    ids = linked(truth > 0, frames, count=2)
    assert ids_on(ids, truth, [0, 52, -1]) == [[1, 2, 0], [1, 2, 0], [1, 2, 0]]


@pytest.mark.long
def test_a_stated_count_parts_a_pair_that_hardly_ever_parts():
    def things(t):
        return [(60 + t + x, 90, CAR, RED) for x in (0, 40 + 3 * max(8 - abs(t - 60), 0))]

    frames, truth = record(120, things)
    assert ids_on(linked(truth > 0, frames, count=2), truth, [0, -1]) == [[1, 2]] * 2


def test_a_stated_count_cuts_no_animal_for_one_that_never_shows():
    frames, truth = record(20, lambda t: [(60 + 5 * t, y, CAR, RED) for y in (40, 130)])
    np.testing.assert_array_equal(linked(truth > 0, frames, count=3), truth)


@pytest.mark.long
def test_with_a_count_an_animal_that_hides_keeps_its_id():
    def things(t):
        return [(20 + 3 * t, 50, CAR, DARK), (300 - 3 * t, 130, CAR, RED)]

    frames, truth = record(90, things)
    truth[:, :90, 90:240] = 0
    assert ids_on(linked(truth > 0, frames, count=2), truth, [0, -1]) == [[1, 2]] * 2


def test_a_faint_reflection_has_no_id():
    frames, truth = record(30, lambda t: [(60 + 5 * t, y, CAR, DARK) for y in (90, 130)])
    frames[truth == 2] = (0.8 * np.stack([yard()] * 30) + 0.2 * frames)[truth == 2]
    np.testing.assert_array_equal(linked(truth > 0, frames), truth == 1)


@pytest.mark.long
@pytest.mark.parametrize(("colour", "listed"), [(RED, 1), (GREEN, 0)])
def test_a_long_contact_is_uncertain_only_between_lookalikes(colour, listed, tmp_path):
    def things(t):
        x = 4 * min(t, 20) - 4 * max(t - 50, 0)
        return [(70 + x, 90, CAR, RED), (240 - x, 94, CAR, colour)]

    frames, truth = record(70, things)
    about = save_objects(linker_of(truth > 0, frames), tmp_path, [*map(str, range(70))], {})
    uncertain = about.get("uncertain", [])
    assert (about["objects"], len(uncertain)) == (2, listed)
    for one in uncertain:
        assert (one["kind"], one["ids"]) == ("contact", [1, 2])
        assert 12 < int(one["first"]) < 20 and 50 < int(one["last"]) < 58


@pytest.mark.long
def test_windows_of_the_flow_give_the_ids_of_one_solution(monkeypatch):
    def things(t):
        return [(160 + round(90 * np.sin(t / 9 + n)), 80 + 8 * n, CAR, DARK) for n in range(3)]

    whole, _ = ids_of(240, things)
    monkeypatch.setattr("lrtl.objects.counting.flow.WINDOW", 24)
    assert whole.max() == 3
    np.testing.assert_array_equal(ids_of(240, things)[0], whole)


@pytest.mark.parametrize(
    ("scene", "ids", "words"),
    [
        ({"restarts": 2}, 4, None),
        ({"restarts": 6}, 8, "state their number with --count"),
        ({"stated": 2, "usual": 2, "most": 3}, 2, None),
        ({"stated": 2, "usual": 5, "most": 5}, 2, "5 objects are usually in view"),
        ({"stated": 9, "usual": 2, "most": 2}, 9, "at most 2 objects were seen apart"),
        ({"stated": 10, "usual": 9, "most": 9}, 9, "the count is 10, but only 9 were found"),
        ({"stated": 2, "moving": 40}, 2, "the camera moves in 40 frames"),
    ],
)
def test_doubts_of_the_ids(scene, ids, words):
    assert [words in doubt for doubt in doubts_of_ids(scene, ids)] == [True] * bool(words)
