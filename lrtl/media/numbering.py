"""Read the numbers in the names of a folder's frames: as a counter, or as dates and times."""

import re
from collections.abc import Iterator, Sequence
from datetime import date, datetime, timedelta
from itertools import pairwise
from statistics import median_low
from typing import NamedTuple

MAX_JITTER = 1.5  # ratio of two steps between frame numbers that rounding or a clock may cause
# The orders of fields, with the letters of `strftime`, and how many of them a name must have.
LAYOUTS = {
    **dict.fromkeys(("YmdHMSf", "dmYHMSf", "mdYHMSf", "ymdHMSf", "dmyHMSf", "mdyHMSf"), 3),
    **dict.fromkeys(("YjHMSf", "HMSf", "MSf"), 2),
    **dict.fromkeys(("mdHMSf", "dHMSf"), 4),
}
DIGITS = {"Y": 4, "j": 3} | dict.fromkeys("ymdHMS", 2)
LIMITS = {"Y": range(1970, 2100), "m": range(1, 13), "d": range(1, 32), "j": range(1, 367)}
LIMITS |= {"y": range(100), "H": range(24), "M": range(60), "S": range(60)}
MIN_SURE_FIELDS = 5  # that make a date with a short year no accident
MAX_FRACTION_DIGITS = 9
SECOND = 10**MAX_FRACTION_DIGITS  # in the units of `Numbering.numbers`, if they are times
DAY = 86_400 * SECOND
AFTERNOON = re.compile(r"(?<![a-z])([ap])m(?![a-z])", re.IGNORECASE)

type Column = Sequence[str]  # one run of digits of each name
type Fields = dict[str, Column]  # by their letters


class Numbering(NamedTuple):
    """What the names of some frames say about their spacing."""

    numbers: Sequence[int] = ()  # empty if the frames just follow each other
    period: float | None = None  # the usual seconds between frames, if they are surely dated
    note: str = ""  # how names with several meanings were read
    problem: str = ""  # why they give no times


class _Reading(NamedTuple):
    """The names of some frames, read as times."""

    letters: str
    times: list[int]
    is_sure: bool  # whether they can hardly be anything else
    rolls_over: bool  # whether it evens out steps that the bare digits make uneven


def read_numbering(names: list[str]) -> Numbering:
    """Read the names of frames, which are in order. The first number that varies counts them.

    >>> read_numbering(["a10", "a20", "a40"]).numbers
    [10, 20, 40]
    >>> read_numbering(["20260331_235958", "20260401_000000", "20260401_000002"]).period
    2.0
    """
    parts = [*zip(*(re.split(r"(\d+)", name) for name in names), strict=False)]
    varying = [n for n, column in enumerate(parts) if len({*column}) > 1]
    if not varying or not varying[0] % 2:
        return Numbering()
    readings = [*_readings(names, parts[1::2], varying[0] // 2)]
    if likely := [one for one in readings if one.is_sure or one.rolls_over]:
        return _as_times(names, min(likely, key=_rank))
    numbers = [*map(int, parts[varying[0]])]
    is_counter = len({*numbers}) == len(names)
    is_counter &= len(varying) == 1 or 2 * len(uneven_steps(numbers)) < len(names) - 1
    has_gaps = any("HMS" in one.letters and uneven_steps(one.times) for one in readings)
    note = "the names of its frames are read as numbers, and not as times of day"
    is_padded = parts[varying[0]][-1].startswith("00")  # as most counters are
    return Numbering(numbers if is_counter else (), note=note * (has_gaps and not is_padded))


def gaps(names: list[str]) -> list[str]:
    """List the names of frames after which their numbers do not go on by the usual step."""
    return [names[index] for index in uneven_steps(read_numbering(names).numbers)]


def uneven_steps(numbers: Sequence[int]) -> list[int]:
    """Find the indices of the numbers that no usual step follows."""
    steps = [after - before for before, after in pairwise(numbers)]
    usual = median_low(steps or [0])
    return [n for n, step in enumerate(steps) if max(step, usual) > MAX_JITTER * min(step, usual)]


def _rank(reading: _Reading) -> tuple[bool, int, bool, bool, int]:
    """Prefer a reading that tells frames apart, then an even one, then one of a short time."""
    times = sorted({*reading.times})
    is_coarse, is_ordered = len(times) < len(reading.times), times == reading.times
    span = times[-1] - times[0]
    return is_coarse, len(uneven_steps(times)), not reading.is_sure, not is_ordered, span


def _as_times(names: list[str], reading: _Reading) -> Numbering:
    times, distinct = reading.times, sorted({*reading.times})
    for n in (n for n in range(1, len(times)) if times[n] < times[n - 1]):
        order = f"{names[n]} is earlier than {names[n - 1]}, but its name comes later"
        return Numbering(problem=order)
    if len(distinct) == len(times):
        period = median_low(after - before for before, after in pairwise(times)) / SECOND
        ends = " to ".join(_text(time, reading.letters) for time in (times[0], times[-1]))
        note = f"the names of its frames are read as the times from {ends}"
        return Numbering(times, period if reading.is_sure else None, note)
    if uneven := uneven_steps(distinct):
        later = names[times.index(distinct[uneven[0] + 1])]
        return Numbering(problem=f"frames share a time, and the recording pauses before {later}")
    return Numbering(note="its frames share the times in their names, and are taken to be even")


def _readings(names: list[str], columns: Sequence[Column], varying: int) -> Iterator[_Reading]:
    """Yield the possible readings that include the column of some index."""
    for start in range(varying + 1):
        for layout, fewest in LAYOUTS.items():
            fields, count = _fields(columns[start:], layout)
            if len(fields) >= fewest and start + count > varying:
                try:
                    yield _read(names, fields)
                except ValueError:  # its month lacks that day
                    continue


def _fields(columns: Sequence[Column], layout: str) -> tuple[Fields, int]:
    """Cut as many columns as possible into the fields of a layout, and count those columns."""
    fields: Fields = {}
    for count, column in enumerate(columns):
        rest, new = column, dict[str, Column]()
        for letter in layout[len(fields) :]:
            width = DIGITS.get(letter, MAX_FRACTION_DIGITS)
            is_whole = len(rest[0]) >= width and len(rest[0]) == len(rest[-1])
            if not (is_whole or letter == "f" or (not new and len(rest[-1]) <= width)):
                break
            if letter != "f" and not all(int(one[:width] or -1) in LIMITS[letter] for one in rest):
                break
            new[letter], rest = [one[:width] for one in rest], [one[width:] for one in rest]
            if not any(rest):
                break
        if not new or any(rest):
            return fields, count
        fields |= new
    return fields, len(columns)


def _read(names: list[str], fields: Fields) -> _Reading:
    fractions = fields.pop("f", None)
    letters, rows = "".join(fields), [*zip(*fields.values(), strict=True)]
    times = [
        _time(dict(zip(letters, map(int, row), strict=True)), name)
        for row, name in zip(rows, names, strict=True)
    ]
    digits = [int("".join(one.zfill(2) for one in row)) * SECOND for row in rows]
    if fractions and (added := _fractions(times, fractions)):
        times, digits = ([*map(sum, zip(own, added, strict=True))] for own in (times, digits))
    if letters.startswith("H") and max(b - a for a, b in pairwise(sorted(times))) > DAY // 2:
        times = [time + DAY * (time < DAY // 2) for time in times]  # they pass midnight
    is_date = {*"md"} <= {*letters} and ("Y" in letters or len(letters) >= MIN_SURE_FIELDS)
    # A short number behind one date may count the frames of that day.
    is_sure = is_date and ("S" in letters or len({time // DAY for time in times}) > 1)
    is_distinct = len({*times}) == len(times)
    evens_out = len(uneven_steps(sorted(times))) < len(uneven_steps(digits))
    return _Reading(letters, times, is_sure, is_distinct and evens_out)


def _fractions(times: list[int], column: Column) -> list[int] | None:
    """Read a column as fractions of a second; None if it is more likely a counter."""
    fractions = [int(one.ljust(MAX_FRACTION_DIGITS, "0")) for one in column]
    uneven = {*uneven_steps([*map(sum, zip(times, fractions, strict=True))])}
    ticks = {n for n, (before, after) in enumerate(pairwise(times)) if after - before == SECOND}
    is_padded = len({*map(len, column)}) == 1
    return fractions if is_padded and 2 * len(ticks & uneven) <= len(ticks) else None


def _time(values: dict[str, int], name: str) -> int:
    """Convert the fields of a name to a time. Without a year, it is one without a leap day."""
    year = values.get("Y") or 2000 + values.get("y", 1)
    day = date(year, values.get("m", 1), values.get("d", 1)).toordinal() + values.get("j", 1) - 1
    hour = values.get("H", 0)
    if half := AFTERNOON.search(name):
        hour = hour % 12 + 12 * (half[1].lower() == "p")
    seconds = 3600 * hour + 60 * values.get("M", 0) + values.get("S", 0)
    return day * DAY * bool(values.keys() & {"d", "j"}) + seconds * SECOND


def _text(time: int, letters: str) -> str:
    clock = f"{datetime.min + timedelta(seconds=time % DAY // SECOND):%H:%M:%S}"
    return f"{date.fromordinal(time // DAY)} {clock}" if "y" in letters.lower() else clock
