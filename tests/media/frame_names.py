"""A seeded generator of the names that cameras and scripts give to frames."""

import random
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from fractions import Fraction
from typing import NamedTuple

PREFIXES = ["", "VID_", "cam2_", "Mouse 07 - ", "exp3_run12_", "GH010042_", "1920x1080_"]
SUFFIXES = ["", "", "", "_rgb", "_c1", "-00"]
DATES = ["%Y%m%d", "%Y-%m-%d", "%Y_%m_%d", "%y%m%d", "%Y_%m%d"]
OTHER_DATES = ["%d%m%Y", "%m-%d-%Y", "%d.%m.%y"]  # which sort only within a month
CLOCKS = ["%H%M%S", "%H-%M-%S", "%H_%M_%S", "%H.%M.%S", "%Hh%Mm%Ss"]
SHORT_CLOCKS = ["%H%M", "%H-%M", "%H"]
VIDEO_RATES = [5, 10, 15, 24, 25, 30, 50, 60, 100, Fraction(30_000, 1001)]
SLOW_RATES = [1, Fraction(1, 2), Fraction(1, 10), Fraction(1, 60), Fraction(1, 3600)]


class Recording(NamedTuple):
    names: list[str]
    slots: list[int]  # the true ones
    fps: float


class Frame(NamedTuple):
    slot: int
    time: datetime
    start: datetime
    place: int  # among the frames of its second


type Namer = Callable[[Frame], str]


def counter(rng: random.Random, least_digits: int = 0) -> Namer:
    first, step = rng.choice([0, 1, 1, 1, 95, 1230]), rng.choice([1, 1, 1, 1, 5])
    digits = max(rng.choice([0, 2, 3, 4, 5, 6, 8]), least_digits)
    return lambda frame: str(first + step * frame.slot).zfill(digits)


def stamp(rng: random.Random, clocks: list[str] = CLOCKS, dates: list[str] = DATES) -> str:
    day, clock = rng.choice(dates), rng.choice(clocks)
    is_one_run = (day + clock).replace("%", "").isalpha() and "h" not in clock
    return day + rng.choice(["_", "-", "T", " ", "" if is_one_run else "_"]) + clock


def fraction(rng: random.Random) -> Namer:
    separator, digits = rng.choice([".", "_", "-"]), rng.choice([3, 3, 6])
    width = digits if separator == "." else rng.choice([digits, digits, 0])
    return lambda f: separator + str(f.time.microsecond // 10 ** (6 - digits)).zfill(width)


def counter_behind_a_start(rng: random.Random) -> Namer:
    dated = stamp(rng, [*CLOCKS, *SHORT_CLOCKS], [*DATES, *OTHER_DATES])
    start = rng.choice([dated, dated, stamp(rng) + ".123", *rng.sample(DATES + CLOCKS, 2), ""])
    separator, count = rng.choice(["_", "_", "-", ".", " ", "_frame"]), counter(rng)
    return lambda frame: f"{frame.start:{start}}{separator}{count(frame)}"


def counter_before_a_start(rng: random.Random) -> Namer:
    start, count = stamp(rng), counter(rng)
    return lambda frame: f"{count(frame)}_{frame.start:{start}}"


def time_with_a_fraction(rng: random.Random) -> Namer:
    pattern, tail = rng.choice([stamp(rng), stamp(rng), rng.choice(CLOCKS)]), fraction(rng)
    return lambda frame: f"{frame.time:{pattern}}{tail(frame)}"


def unix_time(rng: random.Random) -> Namer:
    tail = rng.choice([fraction(rng), lambda frame: f"{frame.time:%f}"])
    return lambda frame: f"{int(frame.time.timestamp())}{tail(frame)}"


def elapsed_seconds(rng: random.Random) -> Namer:
    width = rng.choice([0, 8])
    return lambda frame: f"t{(frame.time - frame.start).total_seconds():0{width}.3f}"


def time_and_counter(rng: random.Random) -> Namer:
    pattern, count = stamp(rng), counter(rng)
    form = rng.choice(["{time}_{count}", "{count}_{time}", "{time}_cam1_{count}"])
    return lambda frame: form.format(time=f"{frame.time:{pattern}}", count=count(frame))


def place_in_each_second(rng: random.Random) -> Namer:
    pattern, first, digits = stamp(rng), rng.choice([0, 1]), rng.choice([0, 2, 3])
    return lambda frame: f"{frame.time:{pattern}}_{str(first + frame.place).zfill(digits)}"


def whole_seconds(rng: random.Random) -> Namer:
    pattern = stamp(rng)
    return lambda frame: f"{frame.time:{pattern}}"


KINDS = {
    counter_behind_a_start: VIDEO_RATES + SLOW_RATES,
    counter_before_a_start: VIDEO_RATES + SLOW_RATES,
    time_with_a_fraction: VIDEO_RATES,
    unix_time: VIDEO_RATES,
    elapsed_seconds: VIDEO_RATES,
    time_and_counter: VIDEO_RATES + SLOW_RATES,
    place_in_each_second: [5, 10, 15, 25, 30],
    whole_seconds: SLOW_RATES,
}


def record(kind: Callable[[random.Random], Namer], seed: int) -> Recording:
    """Name the frames of a recording with up to three gaps."""
    rng = random.Random(seed)
    rate, name = rng.choice(KINDS[kind]), kind(rng)
    day = datetime(2026, 1, 1, tzinfo=UTC) + timedelta(days=rng.randrange(800))
    start = day + timedelta(seconds=rng.choice([43_200, 46_797, rng.randrange(3600, 82_000)]))
    slots, slot = [], rng.choice([0, rng.randrange(30)])
    for _ in range(rng.randint(1, 4)):
        slots += range(slot, slot + rng.randint(8, 30))
        slot = slots[-1] + 1 + rng.choice([1, 2, 10, 25, rng.randrange(1, 100)])
    times = (start + timedelta(microseconds=round(10**6 * Fraction(n) / rate)) for n in slots)
    frames = [Frame(n, time, start, int(n % rate)) for n, time in zip(slots, times, strict=True)]
    prefix, suffix = rng.choice(PREFIXES), rng.choice(SUFFIXES)
    names = [prefix + name(frame) + suffix for frame in frames]
    return Recording(names, [slot - slots[0] for slot in slots], float(rate))
