"""Judge the contacts and gaps of a clip by all that is seen before and after them."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

import numpy as np

from lrtl.objects.counting.appearance import MAX_SEEN, Metric
from lrtl.objects.counting.gallery import Gallery

# The weights of position and appearance in the log odds against a swap. Raising them lists fewer.
POSITION_WEIGHT, APPEARANCE_WEIGHT = 0.5, 0.3
# Position counts against an outcome down to this margin. Lowering it lists more contacts.
MIN_MARGIN = -2
MIN_RISK = 0.1  # raising it lists fewer harmless contacts, and fewer swaps
# Ticks within which two choices between the same individuals belong to one contact.
SAME_CONTACT = 12


class Choice(NamedTuple):
    """A contact after which two individuals may have been confused, or a gap of one or two."""

    kind: str
    first: int  # frame
    last: int
    swap_from: int  # the frame from which a wrong outcome would hold
    numbers: tuple[int, ...]
    margin: float  # the log odds of the outcome by position


class Doubt(NamedTuple):
    """A choice that may be wrong."""

    choice: Choice
    risk: float  # an estimate of its probability
    frames: int  # that would have a wrong id: those before it or after it, whichever are fewer


class Sighting(NamedTuple):
    """A chain of tracklets that an individual had to itself."""

    frame: int  # the first
    chain: int


class Biography(NamedTuple):
    """The n sightings of an individual, with running sums from which any span's mean follows."""

    frames: np.ndarray  # (n,)
    seen: np.ndarray  # (n + 1,)
    sums: np.ndarray  # (n + 1, FEATURES)

    @classmethod
    def of(cls, sightings: Sequence[Sighting], gallery: Gallery) -> Biography:
        """Sum up some sightings in their order."""
        frames, chains = np.array(sightings, int).reshape(-1, 2).T
        seen = np.append(0, gallery.seen[chains].cumsum())
        sums = (gallery.seen[chains, None] * gallery.appearances[chains]).cumsum(0)
        return cls(frames, seen, np.pad(sums, ((1, 0), (0, 0))))

    def around(self, choice: Choice) -> tuple[View, View]:
        """Give the appearance before a choice, and after it."""
        end = self.frames.searchsorted(choice.first, "right")
        start = self.frames.searchsorted(choice.last)
        earliest = max(self.seen.searchsorted(self.seen[end] - MAX_SEEN) - 1, 0)
        latest = min(self.seen.searchsorted(self.seen[start] + MAX_SEEN), len(self.frames))
        return self.view(earliest, end), self.view(start, latest)

    def view(self, start: int | np.intp, stop: int | np.intp) -> View:
        """Average some sightings."""
        seen = self.seen[stop] - self.seen[start]
        return View((self.sums[stop] - self.sums[start]) / max(seen, 1e-9), seen)


class View(NamedTuple):
    """A mean appearance."""

    appearance: np.ndarray
    seen: float  # ticks


def rank_doubts(
    choices: Sequence[Choice],
    sightings: Mapping[int, Sequence[Sighting]],
    lives: Mapping[int, Sequence[int]],
    gallery: Gallery,
    tick: float,
) -> list[Doubt]:
    """List the risky choices, by the number of frames that they are expected to spoil.

    The `sightings` and the first and last frame in `lives` are by the individuals' numbers.
    """
    biographies = {number: Biography.of(sightings[number], gallery) for number in lives}
    doubts = []
    for choice in _joined(choices, SAME_CONTACT * tick):
        views = [biographies[number].around(choice) for number in choice.numbers]
        evidence = _evidence(views, gallery.metric)
        log_odds = POSITION_WEIGHT * max(choice.margin, MIN_MARGIN) + APPEARANCE_WEIGHT * evidence
        risk = 0.5 - 0.5 * np.tanh(log_odds / 2)
        before = choice.first - min(lives[number][0] for number in choice.numbers)
        after = max(lives[number][1] for number in choice.numbers) - choice.last
        if risk >= MIN_RISK and min(before, after) > 0:
            doubts.append(Doubt(choice, float(risk), min(before, after) + 1))
    return sorted(doubts, key=lambda doubt: -doubt.risk * doubt.frames)


def _joined(choices: Sequence[Choice], pause: float) -> list[Choice]:
    """Join the choices between the same individuals that follow each other within some frames."""
    joined: list[Choice] = []
    for choice in sorted(choices, key=lambda one: (one.numbers, one.first)):
        if (
            joined
            and joined[-1].numbers == choice.numbers
            and choice.first <= joined[-1].last + pause
        ):
            earlier = joined.pop()
            weakest = min(choice, earlier, key=lambda one: one.margin)
            choice = weakest._replace(first=earlier.first, last=max(earlier.last, choice.last))
        joined.append(choice)
    return joined


def _evidence(views: Sequence[tuple[View, View]], metric: Metric) -> float:
    """Give the log odds by appearance that one or two individuals are the same after as before."""

    def cost(before: View, after: View) -> float:
        if not before.seen or not after.seen:
            return 0
        return metric.cost(before.appearance - after.appearance, before.seen, after.seen)

    kept = sum(cost(*pair) for pair in views)
    if len(views) == 1:
        return -kept
    return cost(views[0][0], views[1][1]) + cost(views[1][0], views[0][1]) - kept
