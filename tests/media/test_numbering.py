"""Dates in the names of frames are read as dates, and counters as counters."""

import random
from datetime import datetime, timedelta
from pathlib import Path

import numpy as np
import pytest

from lrtl.clips.frame_clock import frame_slots
from lrtl.clips.timing import check_steps
from lrtl.files.images import natural
from lrtl.media.numbering import gaps, read_numbering
from tests.media import frame_names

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


def slots_at(fps, names):
    check_steps(names, None, fps, Path("clip"))
    return frame_slots(names, fps)


@pytest.mark.parametrize("kind", frame_names.KINDS)
@pytest.mark.parametrize("seeds", [range(10), pytest.param(range(10, 60), marks=pytest.mark.long)])
def test_generated_names_give_their_true_times(kind, seeds):
    for seed in seeds:
        names, slots, fps = frame_names.record(kind, seed)
        assert names == sorted(names, key=natural)
        try:
            assert slots_at(fps, names) == slots, (seed, names)
        except ValueError as error:  # a whole second without frames may be a pause of the counter
            assert kind is frame_names.place_in_each_second, (seed, error)
            assert max(np.diff(slots)) > fps and "times" in str(error) and "count" in str(error)


@pytest.mark.parametrize(
    "start",
    ["VID_20260314_120000_", "20260314_1200_", "20260314_12_", "2026-03-14 12-00_", "20260314_000"],
)
@pytest.mark.parametrize("digits", [0, 3, 4, 6])
def test_a_counter_behind_a_start_time_keeps_its_gaps(start, digits):
    numbers = [*range(1, 13), *range(23, 35)]
    names = [start + str(n).zfill(digits) for n in numbers]
    assert slots_at(25, names) == [n - 1 for n in numbers]


def test_names_whose_two_readings_differ_are_refused():
    across_a_minute = [f"20260314_{n:06d}" for n in (1, 2, 3, 101, 102)]
    paused = [f"20260314_12{n // 3 * 5:02d}00_{n:04d}" for n in range(6)]
    bursts = [f"20260314_12{n // 3 * 5:02d}00_{n:04d}" for n in range(12)]
    for names in (across_a_minute, paused, bursts):
        with pytest.raises(ValueError, match=r"count.*time|time.*count"):
            slots_at(25, names)


def test_minutes_and_seconds_with_milliseconds_keep_their_gaps():
    names = [f"00_{n // 25:02d}_{n % 25 * 40:03d}" for n in (0, 1, 2, 23, 24, 25, 26)]
    assert slots_at(25, names) == [0, 1, 2, 23, 24, 25, 26]


def test_a_time_behind_a_counter_shows_a_pause():
    names = [f"{n}_20260314_1200{second:02d}" for n, second in enumerate([0, 2, 4, 20, 22])]
    assert slots_at(0.5, names) == [0, 1, 2, 10, 11]


def test_decimals_without_their_zeros_sort_against_their_times():
    names = sorted((str(round(1_773_532_790 + n / 25, 2)) for n in range(60)), key=natural)
    assert "earlier than" in read_numbering(names).problem
