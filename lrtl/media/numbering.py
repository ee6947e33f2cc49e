"""Read the numbers in the names of a folder's frames: as a counter, or as dates and times."""

import re
from collections import Counter
from collections.abc import Sequence
from functools import lru_cache
from itertools import accumulate, groupby
from statistics import median
from typing import NamedTuple

from lrtl.media.dated_names import HOUR, MINUTE, SECOND, Names, Reading, readings
from lrtl.media.series import MAX_JITTER, is_rising, mean_step, steps_of, uneven_steps, usual_step

AS_COUNTER = "its frames share the times in their names, so their counter spaces them"
AS_EVEN = "its frames share the times in their names, and are taken to be even"


class Numbering(NamedTuple):
    """What the names of some frames say about their spacing."""

    numbers: Sequence[int] = ()  # empty if the frames just follow each other
    period: float | None = None  # the usual seconds between frames, if they are surely dated
    note: str = ""  # how names with several meanings were read
    problem: str = ""  # why they give no times
    may_pause: bool = False  # whether the frames come in runs, unless they have that period


def read_numbering(names: list[str], fps: float | None = None) -> Numbering:
    """Read the names of frames, which are in order, by their times or else by their counter.

    The rate `fps` tells how far a counter runs that starts again with each second.

    >>> read_numbering(["a10", "a20", "a40"]).numbers
    [10, 20, 40]
    >>> read_numbering(["20260331_235958", "20260401_000000", "20260401_000002"]).period
    2.0
    >>> read_numbering(["20260331_235958_1", "20260331_235958_2", "20260331_235958_9"]).numbers
    [1, 2, 9]
    """
    return _read((*names,), fps)


@lru_cache(maxsize=2)  # each shot of a folder asks again
def _read(names: tuple[str, ...], fps: float | None) -> Numbering:
    if len(names) < 2 or not (cut := Names.cut(names)).varying:
        return Numbering()
    first = cut.varying[0]
    if len({(*re.split(r"\d+", name)[: first + 1],) for name in names}) > 1:
        return Numbering()  # their words order them
    numbers, found = cut.numbers(first), [*readings(cut)]
    is_distinct = len({*numbers}) == len(names)
    own = [one for one in found if one.first_column <= first]
    likely = [one for one in own if _is_likely(one, is_distinct)]
    dated = [one for one in found if one.is_sure]
    if likely or (dated and not is_distinct):
        return _as_times(names, min(likely or dated, key=_rank), fps)
    if dated:
        return _behind_counter(names, min(dated, key=_rank), numbers)
    for one in own:
        if one.is_date and one.is_plausible and _differ(one.times, numbers):
            both = f"{names[0]} to {names[-1]} may end in a counter or in a time of day"
            return Numbering(problem=f"{both}, whose gaps differ")
    is_counter = is_distinct and (
        len(cut.varying) == 1 or 2 * len(uneven_steps(numbers)) < len(names) - 1
    )
    has_gaps = any("HMS" in one.letters and uneven_steps(one.times) for one in own)
    note = "the names of its frames are read as numbers, and not as times of day"
    is_padded = cut.columns[first][-1].startswith("00")  # as most counters are
    return Numbering(numbers if is_counter else (), note=note * (has_gaps and not is_padded))


def gaps(names: list[str]) -> list[str]:
    """List the names of frames after which their numbers do not go on by the usual step."""
    return [names[index] for index in uneven_steps(read_numbering(names).numbers)]


def _is_likely(reading: Reading, has_counter: bool) -> bool:
    """Tell whether a reading is better than the first number that varies, taken as a counter."""
    if reading.is_sure or reading.rolls_over:
        return True
    has_fractions = any(time % SECOND for time in reading.times)
    if has_counter:
        return reading.is_plausible and reading.letters == "s" and has_fractions
    if has_fractions or "H" not in reading.letters:
        return reading.is_plausible
    # Trials and their frames look like minutes and seconds, but each begins at 0 or 1.
    minutes = groupby(reading.times, lambda time: time // MINUTE)
    firsts = [next(times) % MINUTE for _, times in minutes]
    may_be_trials = is_rising(reading.times) and max(firsts[1:], default=0) <= SECOND
    return reading.is_plausible and reading.times[0] >= HOUR and not may_be_trials


def _differ(times: list[int], numbers: list[int]) -> bool:
    """Tell whether two series have other proportions."""
    passed, counted = steps_of(times), steps_of(numbers)
    return any(a * counted[0] != b * passed[0] for a, b in zip(passed, counted, strict=True))


def _rank(reading: Reading) -> tuple[int, ...]:
    """Prefer a clear and full reading, then one that tells frames apart, is even, and is short."""
    times = sorted({*reading.times})
    is_clear = reading.is_sure and reading.is_plausible
    return (
        not is_clear,
        not (is_clear and "Y" in reading.letters),
        -len(reading.letters) * is_clear,
        not (reading.is_sure or reading.rolls_over),
        len(times) < len(reading.times),
        len(uneven_steps(times)),
        times != reading.times,
        times[-1] - times[0],
    )


def _as_times(names: Sequence[str], reading: Reading, fps: float | None = None) -> Numbering:
    times, counter = reading.times, reading.counter
    for n in (n for n in range(1, len(times)) if times[n] < times[n - 1]):
        order = f"{names[n]} is earlier than {names[n - 1]}, but its name comes later"
        return Numbering(problem=order)
    if is_rising(times):
        ends = f"the times from {reading.text(0)} to {reading.text(-1)}"
        note = f"the names of its frames are read as {'seconds' * (reading.letters == 's') or ends}"
        return Numbering(times, mean_step(times) / SECOND if reading.is_sure else None, note)
    if counter and is_rising(counter):
        return _by_counter(names, reading, counter)
    return _by_place(names, reading, fps)


def _behind_counter(names: Sequence[str], reading: Reading, counter: list[int]) -> Numbering:
    """Read names whose time follows their counter. Such times may be those of saving the files."""
    steps = steps_of(reading.times)
    if min(steps) < 0:
        return Numbering(counter)
    is_steady = MAX_JITTER * min(steps) >= usual_step(reading.times) > 0
    if is_steady and {*uneven_steps(reading.times)} - {*uneven_steps(counter)}:
        return _as_times(names, reading)
    return _by_counter(names, reading, counter)._replace(note="")


def _tick(reading: Reading) -> int:
    """Find the time for which frames share a name's time, as those of one file of a recorder do."""
    distinct = sorted({*reading.times})
    return max(min(steps_of(distinct)), reading.unit) if len(distinct) > 2 else reading.unit


def _paused(later: str) -> Numbering:
    paused = f"by the times in their names, the recording pauses before {later}"
    return Numbering(problem=f"{paused}, but not by the count of its frames")


def _by_counter(names: Sequence[str], reading: Reading, counter: list[int]) -> Numbering:
    """Space frames by a counter that runs through all of them, unless their times contradict it."""
    tick, passed, counted = _tick(reading), steps_of(reading.times), steps_of(counter)
    groups = groupby(zip(reading.times, counter, strict=True), lambda pair: pair[0])
    runs = [[number for _, number in group] for _, group in groups]
    if longest := max(run[-1] - run[0] for run in runs):
        most_per_count = tick / longest
    else:
        most_per_count = MAX_JITTER * median(a / b for a, b in zip(passed, counted, strict=True))
    for later, time, count in zip(names[1:], passed, counted, strict=True):
        if time > tick + count * most_per_count:
            return _paused(later)
    if not (longest and tick > reading.unit):
        return Numbering(counter, note=AS_COUNTER)
    period = tick / (longest / usual_step(counter) + 1) / SECOND
    return Numbering(counter, period, AS_COUNTER, may_pause=True)


def _by_place(names: Sequence[str], reading: Reading, fps: float | None) -> Numbering:
    """Space frames that share times, by any counter that starts again with each time."""
    times, places, tick = reading.times, reading.counter, _tick(reading)
    for later, passed in zip(names[1:], steps_of(times), strict=True):
        if passed > MAX_JITTER * tick:
            return _paused(later)
    counts = Counter(times)
    period = tick / max(counts.values()) / SECOND if len(counts) > 2 else None
    even = Numbering((), period, AS_EVEN, may_pause=tick > reading.unit)
    if usual_step(places) != 1:
        return even
    lowest, highest = min(*places, 1), max(places)
    seen, stated = highest - lowest + 1, (fps or 0.0) * tick / SECOND
    is_known = (
        stated.is_integer() and seen <= stated and (not period or stated <= MAX_JITTER * seen)
    )
    length, steps = int(stated) if is_known else seen, steps_of(places)
    ticks = [n for n, passed in enumerate(steps_of(times)) if passed]
    for n in ticks:
        steps[n] += length
    # At a rate such as 12.5, some seconds have one frame less.
    short = {n for n in ticks if steps[n] == 2 and places[n + 1] == lowest and not is_known}
    if places[0] == places[ticks[0] + 1] == lowest:  # the recording may begin within that time
        short.add(ticks[0])
    if min(steps) < 1 or all(step == 1 or n in short for n, step in enumerate(steps)):
        return even
    if fps and not is_known and any(steps[n] > 1 for n in ticks):
        lost = next(name for name, step in zip(names[1:], steps, strict=True) if step > 1)
        both = "frames are missing, or their counter starts again at an uneven rate"
        return Numbering(problem=f"frames share a time, and before {lost} {both}")
    return Numbering([*accumulate(steps, initial=0)], tick / length / SECOND, AS_COUNTER)
