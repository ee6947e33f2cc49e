"""Dates in the names of frames are read as dates, and counters as counters."""

import random
from datetime import datetime, timedelta

import numpy as np
import pytest

from lrtl.files.images import natural
from lrtl.media.numbering import gaps, read_numbering

WITH_SECONDS = [
    "%Y%m%d%H%M%S",
    "IMG_%Y%m%d_%H%M%S",
    "cam2 %Y-%m-%dT%H.%M.%SZ",
    "%y%m%d%H%M%S",
    "07-%y%m%d_%H%M%S-00",
    "%Y%j%H%M%S",
    "%Y%m%d%H%M%S000",
]
NEW_DAYS = [datetime(2026, 3, 15), datetime(2028, 3, 1), datetime(2027, 1, 1)]


def named(pattern, middle, seconds, counts=range(-20, 20)):
    names = [f"{middle + timedelta(seconds=seconds * n):{pattern}}" for n in counts]
    return sorted(names, key=natural)


def steps(names):
    numbers = read_numbering(names).numbers
    steps = np.diff([number - numbers[0] for number in numbers])
    return (steps / steps.min()).tolist()


@pytest.mark.parametrize("pattern", WITH_SECONDS)
def test_dates_go_on_evenly_at_midnight_and_keep_their_gaps(pattern):
    for middle in NEW_DAYS:
        for seconds in (1, 45, 3600):
            assert steps(named(pattern, middle, seconds)) == [1] * 39
        assert steps(named(pattern, middle, 5, [-3, -2, -1, 0, 1, 9, 10])) == [1, 1, 1, 1, 8, 1]


@pytest.mark.parametrize(
    ("pattern", "seconds"),
    [
        ("%Y%m%d%H%M", 60),
        ("%Y%m%d%H", 3600),
        ("%Y%m%d", 86_400),
        ("%y%m%d", 86_400),
        ("%m%d%H%M%S", 2),
        ("%d%m%Y_%H%M%S", 2),
        ("%m-%d-%Y %H-%M-%S", 2),
        ("%Y%m%d_%H%M%S.%f", 0.04),
        ("%Y%m%d%H%M%S%f", 0.25),
    ],
)
def test_other_fields_and_orders(pattern, seconds):
    assert steps(named(pattern, NEW_DAYS[0], seconds)) == [1] * 39


@pytest.mark.parametrize(("pattern", "seconds"), [("%H%M%S", 1), ("%H-%M-%S", 1), ("%H%M", 60)])
def test_times_of_day_go_on_evenly_at_the_hour(pattern, seconds):
    assert steps(named(pattern, datetime(2026, 3, 15, 1), seconds)) == [1] * 39


def test_a_pause_across_midnight_has_its_length():
    names = named("%Y%m%d_%H%M%S", NEW_DAYS[0], 1, [-12, -11, -10, 50, 51])
    assert steps(names) == [1, 1, 60, 1] and read_numbering(names).period == 1


@pytest.mark.parametrize(
    ("pattern", "middle"),
    [
        ("%H%M%S", NEW_DAYS[0]),
        ("%d-%m-%Y_%H%M%S", NEW_DAYS[1]),
        ("%m%d%Y%H%M%S", NEW_DAYS[2]),
        ("%Y-%m-%d at %I.%M.%S %p", datetime(2026, 3, 15, 13)),
    ],
)
def test_names_that_sort_against_their_times_give_none(pattern, middle):
    numbering = read_numbering(named(pattern, middle, 1))
    assert not numbering.numbers and "earlier than" in numbering.problem


@pytest.mark.parametrize("counter", ["_{:02d}", "_{:03d}", "{:03d}"])
def test_a_counter_within_each_second_is_no_fraction(counter):
    def names(counts):
        seconds = named("%Y%m%d%H%M%S", NEW_DAYS[0], 1, counts)
        return [second + counter.format(n) for second in seconds for n in range(5)]

    even, paused = read_numbering(names(range(-3, 3))), read_numbering(names([-2, -1, 0, 9]))
    assert not (even.numbers or even.problem) and "20260315000009" in paused.problem


@pytest.mark.parametrize("pattern", ["{}", "f{:04d}", "{:06d}", "20260314_{:04d}", "{:08d}"])
def test_counters_with_gaps_stay_counters(pattern):
    rng = random.Random(0)
    for first in (0, 95, 1230, 10_100, 120_040, 1_773_532_790):
        numbers = [n for n in range(first, first + 150) if rng.random() < 0.9]
        assert [*read_numbering([*map(pattern.format, numbers)]).numbers] == numbers
    assert gaps([pattern.format(n) for n in (1, 2, 3, 101, 102)]) == [pattern.format(3)]
    assert steps([pattern.format(n) for n in (1, 2, 3, 101, 102)])[2] == 98


def test_trials_and_their_frames_are_no_times():
    assert not read_numbering([f"01_{a:02d}_{b:02d}" for a in (1, 2) for b in range(30)]).numbers
