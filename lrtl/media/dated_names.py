"""Find the ways in which the names of a folder's frames can be read as dates and times."""

import re
from collections.abc import Iterator, Sequence
from datetime import date, datetime, timedelta
from typing import NamedTuple, Self

from lrtl.media.series import is_rising, steps_of, uneven_steps, usual_step

# The orders of fields, and how many of them a name must have. The letters are those of `strftime`,
# with `s` for a count of seconds. `f` is the next number: a fraction of a second, or a counter.
LAYOUTS = {
    **dict.fromkeys(("YmdHMSf", "dmYHMSf", "mdYHMSf", "ymdHMSf", "dmyHMSf", "mdyHMSf"), 3),
    **dict.fromkeys(("YjHMSf", "HMSf", "MSf", "sf"), 2),
    **dict.fromkeys(("mdHMSf", "dHMSf"), 4),
}
DIGITS = {"Y": 4, "j": 3} | dict.fromkeys("ymdHMS", 2)  # the other fields take all that are left
LIMITS = {"Y": range(1970, 2100), "m": range(1, 13), "d": range(1, 32), "j": range(1, 367)}
LIMITS |= {"y": range(100), "H": range(24), "M": range(60), "S": range(60)}
UNIX_TIMES = range(10**9, 4 * 10**9)  # from 2001 to 2096
MIN_SURE_FIELDS = 5  # that make a date with a short year no accident
MAX_FRACTION_DIGITS = 9
SECOND = 10**MAX_FRACTION_DIGITS  # in the units of `Reading.times`
MINUTE, HOUR, DAY = 60 * SECOND, 3600 * SECOND, 86_400 * SECOND
MAX_PERIOD = 360 * DAY  # between frames; with more, a counter is taken for the year
UNITS = {"s": SECOND, "S": SECOND, "M": MINUTE, "H": HOUR, "d": DAY}
MAX_RATE = 240  # frames per second; fractions that mean more must go on evenly into the next second
WORD = re.compile(r"(?!min)[a-z]{3}", re.IGNORECASE)  # which ends a time, as in `_cam2`
AFTERNOON = re.compile(r"(?<![a-z])([ap])m(?![a-z])", re.IGNORECASE)

type Column = Sequence[str]  # one run of digits of each name


class Names(NamedTuple):
    """Names, cut into their runs of digits."""

    whole: Sequence[str]
    columns: Sequence[Column]
    separators: list[str]  # the text before each column in the first name
    varying: list[int]  # the columns that differ between names

    @classmethod
    def cut(cls, names: Sequence[str]) -> Self:
        """Cut names, of which there is at least one."""
        parts = [*zip(*(re.split(r"(\d+)", name) for name in names), strict=False)]
        varying = [n for n, column in enumerate(parts[1::2]) if len({*column}) > 1]
        return cls(names, parts[1::2], [text[0] for text in parts[::2]], varying)

    def numbers(self, column: int) -> list[int]:
        """Read a column as numbers."""
        return [*map(int, self.columns[column])]


class _Field(NamedTuple):
    column: int
    digits: Column


class Reading(NamedTuple):
    """The names of some frames, read as times."""

    letters: str
    times: list[int]
    counter: list[int]  # the next number that varies, unless it is a fraction of the seconds
    first_column: int
    is_date: bool  # whether it has a full date, and seconds or several days
    is_plausible: bool  # whether people write times in this way
    may_count: bool  # whether it is one run of digits that looks like a counter too
    rolls_over: bool  # whether it evens out steps that the bare digits make uneven

    @property
    def is_sure(self) -> bool:
        """Whether the names can hardly be anything else."""
        return self.is_date and (self.rolls_over or (self.is_plausible and not self.may_count))

    @property
    def unit(self) -> int:
        """The duration of its last field."""
        return min(UNITS.get(letter, DAY) for letter in self.letters)

    def text(self, index: int) -> str:
        """Spell the time of a frame."""
        time = self.times[index]
        clock = f"{datetime.min + timedelta(seconds=time % DAY // SECOND):%H:%M:%S}"
        return f"{date.fromordinal(time // DAY)} {clock}" if "y" in self.letters.lower() else clock


def readings(names: Names) -> Iterator[Reading]:
    """Yield the possible readings in which time passes. A constant time is only a prefix."""
    end = _running_counter(names) or len(names.columns)
    for start in range(names.varying[-1] + 1):
        for layout, fewest in LAYOUTS.items():
            fields = _fields(names, range(start, end), layout)
            clock = (field.digits for letter, field in fields.items() if letter != "f")
            if len(fields) < fewest or all(len({*digits}) == 1 for digits in clock):
                continue
            try:
                reading = _read(names, fields)
            except ValueError:  # its month lacks that day
                continue
            if usual_step(reading.times) < MAX_PERIOD:
                yield reading


def _running_counter(names: Names) -> int | None:
    """Find a column that counts on by 1 where an earlier one changes, as no clock's field does."""
    changes = [n for n, step in enumerate(steps_of(names.numbers(names.varying[0]))) if step]
    for column in names.varying[1:]:
        steps = steps_of(names.numbers(column))
        is_counting = min(steps) > 0 and 2 * sum(steps[n] == 1 for n in changes) > len(changes)
        if is_counting and len(changes) < len(steps):
            return column
    return None


def _fields(names: Names, columns: range, layout: str) -> dict[str, _Field]:
    """Cut as many columns as possible into the fields of a layout."""
    fields: dict[str, _Field] = {}
    for column in columns:
        rest, new = names.columns[column], dict[str, _Field]()
        is_clock = layout[len(fields) :].startswith("H") and len(rest[0]) > 1
        if fields and WORD.search(names.separators[column]) and not is_clock:
            break
        for letter in layout[len(fields) :]:
            width = DIGITS.get(letter)
            digits = [one[:width] for one in rest]
            if width:
                is_whole = len(rest[0]) >= width and len(rest[0]) == len(rest[-1])
                is_unpadded = not new and len(rest[-1]) <= width
                is_valid = all(int(one or -1) in LIMITS[letter] for one in {*digits})
                if not (is_valid and (is_whole or is_unpadded)):
                    break
            new[letter] = _Field(column, digits)
            if not any(rest := [one[width:] if width else "" for one in rest]):
                break
        if not new or any(rest):
            break
        fields |= new
    return fields


def _read(names: Names, fields: dict[str, _Field]) -> Reading:
    tail = fields.pop("f", None)
    letters = "".join(fields)
    rows = [*zip(*(field.digits for field in fields.values()), strict=True)]
    times = [
        _time(dict(zip(letters, map(int, row), strict=True)), name)
        for row, name in zip(rows, names.whole, strict=True)
    ]
    digits = [int("".join(one.zfill(2) for one in row)) * SECOND for row in rows]
    columns = sorted({field.column for field in fields.values()})
    is_decimal = tail is not None and names.separators[tail.column] == "."
    fractions = _fractions(times, tail.digits, is_decimal) if tail else []
    if fractions:
        times, digits = ([*map(sum, zip(own, fractions, strict=True))] for own in (times, digits))
    if letters.startswith("H") and max(steps_of(sorted(times))) > DAY // 2:
        times = [time + DAY * (time < DAY // 2) for time in times]  # they pass midnight
    later = [tail.digits] if tail and not fractions else []
    later += [names.columns[n] for n in names.varying if n > (tail.column if tail else columns[-1])]
    has_date = {*"md"} <= {*letters} and ("Y" in letters or len(letters) >= MIN_SURE_FIELDS)
    has_days = len({time // DAY for time in times}) > 1
    is_stopwatch = letters == "MS" and len(columns) == 2  # as in 01_59_040
    has_point = bool(fractions) and (is_decimal or is_stopwatch)
    is_one_run = len(names.varying) == 1 and "S" in letters and not has_days
    evens_out = len(uneven_steps(sorted(times))) < len(uneven_steps(digits))
    return Reading(
        letters,
        times,
        counter=next(([*map(int, one)] for one in later if len({*one}) > 1), []),
        first_column=columns[0],
        # A short number behind one date may count the frames of that day.
        is_date=has_date and ("S" in letters or has_days),
        is_plausible=_is_plausible(names, fields, has_date, has_point),
        may_count=is_one_run and _may_count(names, fields),
        rolls_over=evens_out and len({*times}) == len(times),
    )


def _is_plausible(names: Names, fields: dict[str, _Field], has_date: bool, has_point: bool) -> bool:
    """Tell whether fields are a count of seconds, or are grouped as in dates and times."""
    if "s" in fields:
        return has_point or int(fields["s"].digits[0]) in UNIX_TIMES
    of_date = [field.column for letter, field in fields.items() if letter in "ymdj"]
    of_clock = [field.column for letter, field in fields.items() if letter in "HMS"]
    of_year = [fields["Y"].column] if "Y" in fields else []
    if len({*of_date}) not in (1, len(of_date)):
        return False
    if {*of_date, *of_year} & {*of_clock} and len({*of_date, *of_year}) > 1:
        return False
    if len(of_clock) < len("HMS"):
        return has_date or has_point
    return len({*of_clock}) != 2 or len(names.varying) > 1


def _may_count(names: Names, fields: dict[str, _Field]) -> bool:
    """Tell whether the run of digits that holds the seconds looks like a counter behind a time."""
    if "H" not in fields:
        return True
    hour, minute, second = (fields[letter] for letter in "HMS")
    if hour.column == second.column:
        return hour.digits[0] == "00"
    is_set_off = names.separators[second.column] not in (names.separators[minute.column], "m")
    return is_set_off or names.columns[second.column][0] != second.digits[0].zfill(2)


def _fractions(times: list[int], column: Column, is_decimal: bool) -> list[int]:
    """Read a column as fractions of a second; empty if it is more likely a counter."""
    numbers, widths = [*map(int, column)], {*map(len, column)}
    is_padded, step = len(widths) == 1, usual_step(numbers)
    is_stripped = is_decimal and step != 1 and not any(int(n) and n[-1] == "0" for n in column)
    if not (is_padded or is_stripped):  # milliseconds, microseconds or nanoseconds without zeros
        column = [one.zfill(-3 * (-max(widths) // 3)) for one in column]
    fractions = [int(one.ljust(MAX_FRACTION_DIGITS, "0")[:MAX_FRACTION_DIGITS]) for one in column]
    exact = [*map(sum, zip(times, fractions, strict=True))]
    if len({*numbers}) == 1 or (step == 1 and is_rising(numbers) and is_rising(times)):
        return []
    ticks = {n for n, passed in enumerate(steps_of(times)) if passed == SECOND}
    if ticks and 2 * len(ticks & {*uneven_steps(exact)}) <= len(ticks):
        return fractions
    if step == 1 or usual_step(sorted(exact)) < SECOND // MAX_RATE:
        return []
    # A counter in larger steps runs on through the seconds, or starts again early in each.
    is_counter = len(ticks) > 1 and (is_rising(numbers) or max(fractions) < SECOND // 2)
    return [] if is_counter and (is_padded or not is_stripped) else fractions


def _time(values: dict[str, int], name: str) -> int:
    """Convert the fields of a name to a time. Without a year, it is one without a leap day."""
    year = values.get("Y") or 2000 + values.get("y", 1)
    day = date(year, values.get("m", 1), values.get("d", 1)).toordinal() + values.get("j", 1) - 1
    hour = values.get("H", 0)
    if half := AFTERNOON.search(name):
        hour = hour % 12 + 12 * (half[1].lower() == "p")
    seconds = 3600 * hour + 60 * values.get("M", 0) + values.get("S", values.get("s", 0))
    return day * DAY * bool(values.keys() & {"d", "j"}) + seconds * SECOND
