"""Ids with a fixed camera: one for each object, and none handed on to a newcomer."""

import numpy as np
import pytest

from tests.postprocess.test_fixed_camera import linked
from tests.recordings import CAR, DARK, GREEN, RED, WALKER, id_on, record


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


def test_a_lookalike_that_comes_out_of_a_door_later_is_a_newcomer():
    ids, _ = ids_of(75, lambda t: [(200 - 3 * abs(t - 37), 90, CAR, DARK)], np.s_[..., 150:])
    assert ids.max() == 2


@pytest.mark.long
@pytest.mark.parametrize("tail", [(9, 1), (3, 3)])
def test_a_detached_tail_belongs_to_its_animal(tail):
    ids, truth = ids_of(30, lambda t: [(90 + 3 * t, 90, CAR, DARK), (52 + 3 * t, 90, tail, DARK)])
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
