"""Place excerpts on the events of a video, which are the spans in which something moves."""

from collections.abc import Iterator
from itertools import pairwise
from typing import NamedTuple

import numpy as np

from lrtl.activity.measure import Activity
from lrtl.settings.excerpts import Excerpts

MIN_LEVEL = 0.1  # of the clearest motion in a video; less is no event
MAX_PAUSE = 12  # frames within an event
# Fractions of the clearest motion in an event. Excerpts are spread evenly over the parts above the
# first, and each moves a little to reach the second.
FAIR_LEVEL, CLEAR_LEVEL = 0.2, 0.7
SHOWN_LEVEL = 0.5  # of the usual level of a kind of motion, from which an excerpt shows it


class Event(NamedTuple):
    """The possible first frames of excerpts, and the activity that each excerpt would show."""

    starts: np.ndarray
    levels: np.ndarray


def place_excerpts(activity: Activity, excerpts: Excerpts) -> list[int]:
    """Choose the first frames of excerpts that do not overlap, and span no cut.

    The clearest events get one excerpt each, and long events share the rest. A kind of motion that
    no excerpt would show, or too few for its share, counts as an event and comes first. There are
    fewer excerpts only if the motion has no room for more. If nothing moves, they lie evenly.

    >>> two = Excerpts(2, tuple(range(50)))
    >>> place_excerpts(Activity(np.ones(200), []), two)
    [25, 125]
    >>> place_excerpts(Activity(1.0 * (np.arange(900) // 50 == 7), []), two)
    [350]
    """
    events = sorted(_events(activity, excerpts), key=lambda e: -e.levels.max())
    if not events:
        return []
    kinds = [_event_of(levels, activity.cuts, excerpts) for levels in activity.kinds]
    required = [_peak_of(events[0]), *(one for one in kinds if len(one.starts))]
    totals = np.array([one.levels.sum() for one in required])
    quotas = (excerpts.number * totals / totals.sum()).astype(int).clip(1)
    quotas[0] = 1
    promoted: list[int] = []  # of the required events, those that get excerpts first
    while True:
        starts = _share([*(required[n] for n in sorted(promoted)), *events], excerpts)
        below_quota = [
            n
            for n, event in enumerate(required)
            if n not in promoted and _count_showing(starts, event) < quotas[n]
        ]
        if not below_quota:
            return sorted(_fill(starts, activity, excerpts))
        promoted.append(below_quota[0])


def _peak_of(event: Event) -> Event:
    """Keep the clearest part of an event, such as a visitor's passage through a crowd."""
    is_peak = event.levels >= SHOWN_LEVEL * event.levels.max()
    return Event(event.starts[is_peak], event.levels[is_peak])


def _share(events: list[Event], excerpts: Excerpts) -> list[int]:
    """Give the first events one excerpt each, and share the rest by the events' activity."""
    span, counts = excerpts.span, [1] * min(len(events), excerpts.number)
    while sum(counts) < excerpts.number:
        roomy = [n for n, count in enumerate(counts) if count * span < len(events[n].starts)]
        if not roomy:
            break
        counts[max(roomy, key=lambda n: events[n].levels.sum() / (counts[n] + 1))] += 1
    starts: list[int] = []
    for event, count in zip(events, counts, strict=False):
        starts += _spread(event, count, span, starts)
    return starts


def _count_showing(starts: list[int], event: Event) -> int:
    """Count the excerpts that show an event nearly as clearly as the event usually is."""
    shown = event.levels[np.isin(event.starts, starts)]
    return int(np.sum(shown >= SHOWN_LEVEL * np.median(event.levels)))


def _fill(starts: list[int], activity: Activity, excerpts: Excerpts) -> list[int]:
    """Add excerpts on fainter motion, far from the others, until there are enough."""
    event = _event_of(1.0 * (activity.levels > 0), activity.cuts, excerpts)
    free = event.starts[event.levels == len(excerpts.frames)]
    while len(starts) < excerpts.number:
        distances = abs(free[:, None] - starts).min(1)
        if not (distances >= excerpts.span).any():
            break
        starts = [*starts, int(free[distances.argmax()])]
    return starts


def _event_of(levels: np.ndarray, cuts: list[int], excerpts: Excerpts) -> Event:
    """Collect all the excerpts that show some motion and span no cut, as one event."""
    starts = np.arange(len(levels) - excerpts.span + 1)
    shown = sum(levels[starts + t].astype(float) for t in excerpts.frames)
    shots = np.searchsorted(cuts, [starts, starts + excerpts.span - 1], "right")
    kept = (shown > 0) & (shots[0] == shots[1])
    return Event(starts[kept], np.asarray(shown)[kept])


def place_in_quiet(activity: Activity, excerpts: Excerpts) -> list[int]:
    """Spread excerpts over the spans in which nothing moves. There may be fewer, or none."""
    span = np.ones(excerpts.span)
    moves = activity.levels > MIN_LEVEL * activity.levels.max()
    # No excerpt of an event reaches further than this.
    is_quiet = np.convolve(moves, np.r_[span, span, span], "same")[: len(moves)] == 0
    if not (excerpts.number and moves.any() and is_quiet.any()):
        return []
    return place_excerpts(Activity(is_quiet.astype(float), activity.cuts), excerpts)


def _events(activity: Activity, excerpts: Excerpts) -> Iterator[Event]:
    """Find the events in all shots that are long enough for an excerpt."""
    span, bounds = excerpts.span, [0, *activity.cuts, len(activity.levels)]
    shots = {
        first: activity.levels[first:end] for first, end in pairwise(bounds) if end - first >= span
    }
    highest, frames = max(map(np.max, shots.values()), default=0), np.zeros(span)
    frames[[*excerpts.frames]] = 1
    for first, levels in shots.items():
        shown = np.correlate(levels if highest else levels + 1, frames)  # by an excerpt's start
        active = np.flatnonzero(levels >= MIN_LEVEL * highest)
        for run in filter(len, np.split(active, np.flatnonzero(np.diff(active) > MAX_PAUSE) + 1)):
            # An excerpt may reach a little beyond its event. A briefer event lies in its middle.
            slack = max(span // 4, (span - np.ptp(run)) // 2)
            low, high = np.clip([run[0] - slack, run[-1] + 1 + slack - span], 0, len(shown) - 1)
            starts = np.arange(low, high + 1)
            yield Event(first + starts, shown[starts] + 1e-12)


def _spread(event: Event, count: int, span: int, taken: list[int]) -> list[int]:
    """Spread excerpts evenly over an event, each at the nearest place with clear motion."""
    weights = (event.levels / (FAIR_LEVEL * event.levels.max())).clip(max=1)
    clarity = (event.levels / (CLEAR_LEVEL * event.levels.max())).clip(max=1)
    covered = len(weights) + span - 1  # frames, of which each excerpt takes the middle of a part
    ranks = ((np.arange(count) + 0.5) * covered / count - span / 2 + 0.5) / len(weights)
    middles = np.searchsorted(weights.cumsum(), weights.sum() * ranks).clip(max=len(weights) - 1)
    chosen: list[int] = []
    for wanted in event.starts[middles]:
        is_free = (abs(event.starts[:, None] - [*taken, *chosen]) >= span).all(1)
        if is_free.any():
            scores = clarity - abs(event.starts - wanted) * count / covered
            chosen.append(int(event.starts[np.where(is_free, scores, -np.inf).argmax()]))
    return chosen
