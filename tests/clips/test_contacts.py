"""A contact's state follows from the ids before and after it."""

import numpy as np
import pytest

from lrtl.clips.shot_data.contacts import (
    IdHistory,
    changes_of,
    count_open,
    describe_contacts,
    find_reversed,
)
from lrtl.clips.shot_data.measures import ROW, Measures

FRAMES = [f"{t:05d}" for t in range(100)]
NEAR = range(36, 65)  # the frames in which the objects 1 and 2 are not apart


def reviewed(commands, contacts=((40, 60, 50, [1, 2]),), near=NEAR):
    """Repair a shot of four objects with commands such as "swap 1 2 50", and describe it."""
    repairs = [(kind, [*map(int, ids)], int(t)) for kind, *ids, t in map(str.split, commands)]
    changes = [(t, changes_of(kind, ids)) for kind, ids, t in repairs]
    lefts = {t: {1: 0, 2: 10 if t in near else 50, 3: 200, 4: 300} for t in range(len(FRAMES))}
    rows = [(t, n, 0, 0, left, 0, 10, 10, 100) for t in lefts for n, left in lefts[t].items()]
    measures = Measures(np.array(rows, ROW), np.zeros((0, 3), int), np.zeros(len(FRAMES)))
    uncertain = []
    for first, last, change, ids in contacts:
        for start, new in changes:
            ids = sorted(new.get(number, number) if start <= last else number for number in ids)
        frames = {"first": FRAMES[first], "last": FRAMES[last], "swap_from": FRAMES[change]}
        uncertain.append(frames | {"ids": ids})
    listed = [{"kind": kind, "ids": ids, "first": FRAMES[t]} for kind, ids, t in repairs]
    about = {"uncertain": uncertain, "repairs": listed}
    return describe_contacts(about, FRAMES, lambda: measures.relabelled(changes).rows)


@pytest.mark.parametrize(
    ("commands", "ids", "repaired_from"),
    [
        ([], [1, 2], None),
        (["swap 1 2 50"], [1, 2], 50),
        (["swap 2 1 35"], [1, 2], 35),
        (["swap 1 2 65"], [1, 2], 65),
        (["swap 1 2 34"], [1, 2], None),
        (["swap 1 2 66"], [1, 2], None),
        (["swap 1 2 0"], [1, 2], None),
        (["swap 1 2 65", "swap 1 2 50"], [1, 2], None),
        (["swap 1 2 65", "swap 1 2 65", "swap 1 2 50"], [1, 2], 50),
        (["swap 2 3 45"], [1, 3], None),
        (["swap 2 3 55"], [1, 2], None),
        (["swap 2 3 45", "swap 1 3 50"], [1, 3], 50),
        (["swap 1 2 50", "swap 2 3 45"], [1, 3], 50),
        (["swap 2 3 50", "swap 1 3 50"], [1, 3], 50),
        (["join 1 3 45"], [1, 2], None),
        (["swap 1 3 42", "swap 1 2 45"], [1, 3], None),
        (["swap 1 3 42", "swap 2 4 45", "swap 3 4 50"], [3, 4], 50),
        (["swap 1 3 50", "swap 1 2 50", "swap 2 3 50"], [1, 2], 50),
        (["swap 1 2 50", "join 3 1 0"], [2, 3], 50),
        (["swap 1 2 50", "remove 3 55"], [1, 2], 50),
        (["swap 1 2 50", "remove 1 62"], [1, 2], 50),
    ],
)
def test_only_an_exchange_of_its_own_objects_repairs_a_contact(commands, ids, repaired_from):
    summary = reviewed(commands)
    state = [] if repaired_from is None else [repaired_from]
    assert summary["uncertain"] == [[40, 60, 50, ids, *state]]
    assert count_open(summary) == (repaired_from is None)


@pytest.mark.parametrize(
    ("start", "states"), [(25, [[25], []]), (35, [[35], []]), (55, [[], [55]])]
)
def test_one_swap_repairs_one_of_two_contacts_of_a_pair_that_never_parts(start, states):
    contacts = [(20, 30, 25, [1, 2]), (60, 70, 65, [1, 2])]
    summary = reviewed([f"swap 1 2 {start}"], contacts, near=range(100))
    assert [contact[4:] for contact in summary["uncertain"]] == states


@pytest.mark.parametrize(("command", "state"), [("swap 1 3 60", [60]), ("swap 1 3 70", [])])
def test_a_gap_is_repaired_if_another_id_follows_it(command, state):
    assert reviewed([command], [(40, 60, 60, [1])])["uncertain"][0][4:] == state


def test_swaps_are_those_that_still_hold():
    commands = ["swap 1 2 10", "swap 3 4 20", "swap 4 3 20", "join 3 4 30", "remove 2 40"]
    assert reviewed(commands)["swaps"] == [[10, 1, 2], [10, 2, 1]]


@pytest.mark.parametrize("seed", range(5))
def test_the_history_agrees_with_repairs_of_each_frame(seed):
    rng, frames = np.random.default_rng(seed), [[1, 2, 3, 4, 5] for _ in range(12)]
    repairs = []
    for kind in rng.choice(["swap", "join", "remove"], 8, p=[0.8, 0.1, 0.1]):
        start, ids = int(rng.integers(12)), rng.permutation(frames[0])[:2].tolist()
        if all(ids):
            repairs.append((start, changes := changes_of(kind, ids)))
            frames[start:] = [[changes.get(n, n) for n in frame] for frame in frames[start:]]
    history = IdHistory(repairs, range(1, 6))
    assert [history.at(t).tolist() for t in range(12)] == frames


def test_the_frames_that_are_shown_decide_between_two_close_contacts():
    contacts, near = [(20, 23, 22, [1, 2]), (50, 52, 51, [1, 2])], {*range(18, 42), *range(45, 55)}
    assert reviewed([], contacts, near)["apart"] == [[17, 42], [44, 55]]
    for start, states in (42, [[42], []]), (43, [[], []]), (44, [[], [44]]):
        summary = reviewed([f"swap 1 2 {start}"], contacts, near)
        assert [contact[4:] for contact in summary["uncertain"]] == states
    assert summary["apart"] == [[17, 42], [43, 55]]


@pytest.mark.parametrize(
    ("commands", "expected"),
    [
        (["swap 1 2 10", "swap 2 1 10"], 0),
        (["swap 1 2 10", "swap 3 4 0", "swap 1 2 5"], 0),
        (["swap 1 2 10", "swap 1 2 20", "swap 1 2 30"], 1),
        (["swap 1 2 10", "swap 2 3 10"], None),
        (["swap 1 2 10", "swap 2 3 10", "swap 1 2 10"], None),
        (["swap 1 2 10", "remove 1 10"], None),
    ],
)
def test_a_repair_reverses_the_one_whose_ids_it_takes_back(commands, expected):
    words = map(str.split, commands)
    repairs = [(int(t), changes_of(kind, [*map(int, ids)])) for kind, *ids, t in words]
    assert find_reversed(repairs) == expected
