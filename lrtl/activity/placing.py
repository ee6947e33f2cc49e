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


class Event(NamedTuple):
    """The possible first frames of excerpts, and the activity that each excerpt would show."""

    starts: np.ndarray
    levels: np.ndarray


def place_excerpts(activity: Activity, excerpts: Excerpts) -> list[int]:
    """Choose the first frames of excerpts that do not overlap, and span no cut.

    The clearest events get one excerpt each, and long events share the rest. There are fewer
    excerpts if the events have no room for more. If nothing moves, they are spread evenly.

    >>> two = Excerpts(2, tuple(range(50)))
    >>> place_excerpts(Activity(np.ones(200), []), two)
    [25, 125]
    >>> place_excerpts(Activity(1.0 * (np.arange(900) // 50 == 7), []), two)
    [350]
    """
    span, events = excerpts.span, sorted(_events(activity, excerpts), key=lambda e: -e.levels.max())
    counts = [1] * min(len(events), excerpts.number)
    while sum(counts) < excerpts.number:
        roomy = [n for n, count in enumerate(counts) if count * span <= np.ptp(events[n].starts)]
        if not roomy:
            break
        counts[max(roomy, key=lambda n: events[n].levels.sum() / (counts[n] + 1))] += 1
    starts: list[int] = []
    for event, count in zip(events, counts, strict=False):
        starts += _spread(event, count, span, starts)
    return sorted(starts)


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
