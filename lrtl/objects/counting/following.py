"""Follow the counted individuals from run to run, and note where the outcome is uncertain."""

from collections import defaultdict
from itertools import product
from typing import NamedTuple

import numpy as np

from lrtl.objects.counting.bodies import Patch, Pixels
from lrtl.objects.counting.contact import Individual, complete, divide
from lrtl.objects.counting.counts import population_of
from lrtl.objects.counting.looks import Metric, colour_of
from lrtl.objects.counting.runs import Graph

# Costs are negative log odds, and distances are in square roots of an individual's area.
POSITION, MAX_DISTANCE = 3.0, 1.5
LOOK = 6.0  # weight of appearance
MARGIN = 10.0  # a choice is uncertain if another costs less than this much more
MIN_TRUST = 0.2  # in a position after a long contact
MAX_SEEN = 400  # frames that an individual's look remembers
MAX_TINT, MAX_GROWTH = 40, 2.5  # grey levels and factor by which one that returns may differ
MAX_RETURN = 4  # distance from where it left the frame
MAX_LINGERING = 0.15  # speed of one that rests
MAX_LOST = 200  # individuals that are remembered out of view
NEWCOMER, NEVER = 1e3, 1e6


class Doubt(NamedTuple):
    """A contact or a gap after which individuals may have been confused."""

    kind: str
    frames: list[int]  # the first, the last, and the one from which a wrong outcome would hold
    numbers: list[int]


class Follower:
    """Take the frames of a clip in order, and tell which individual each pixel belongs to.

    The `counts` and `flows` are those of `count_individuals`, for at `most` so many, or any for 0.
    """

    def __init__(self, graph: Graph, counts: np.ndarray, flows: np.ndarray, most: int) -> None:
        self.runs, self.counts, self.most, self.paused = graph.runs, counts, most, 0
        self.onward = defaultdict[int, list[tuple[int, int, float]]](list)
        for link in np.flatnonzero(counts[graph.sources] * counts[graph.targets]):
            self.onward[graph.sources[link]].append(
                (graph.targets[link], flows[link], graph.costs[link])
            )
        self._learn_looks(graph, flows > 0)
        self.population = population_of(graph, counts)
        self.inside = defaultdict[int, list[Individual]](list)
        self.lost: dict[Individual, int] = {}  # with the run in which each was last
        self.made, self.doubts = 0, list[Doubt]()
        self.inner_starts = self.inner_ends = 0  # of ids, away from the ends and edges of the clip
        self.is_inner_end = (self.runs["edge"] == 0) & (self.runs["last"] < graph.length - 1)

    def _learn_looks(self, graph: Graph, is_used: np.ndarray) -> None:
        """Join the runs of one individual into chains where no other is near, and fit a metric."""
        runs, is_single, ends = self.runs, self.counts == 1, (graph.sources, graph.targets)
        is_rival, is_sure = np.ones((2, len(is_used)), bool)
        for own in ends:
            np.maximum.at(costs := np.zeros(len(runs)), own[is_used], graph.costs[is_used])
            is_rival &= (self.counts[own] > 0) & (graph.costs < costs[own] + 1)
        for own in ends:
            is_sure &= is_used & is_single[own] & (np.bincount(own, is_rival)[own] == 1)
        self.chains = graph.chains(is_sure)
        weights = (runs["last"] - runs["first"] + 1) * is_single * runs["evidence"].clip(0.05)
        weights *= np.where(runs["edge"], 0.2, 1)
        self.seen = np.bincount(self.chains, weights, len(runs))
        sums = [np.bincount(self.chains, weights * one, len(runs)) for one in runs["look"].T]
        self.looks = np.stack(sums, 1) / self.seen[:, None].clip(1e-9)
        offsets = runs["look"] - self.looks[self.chains]
        within = graph.within + (weights * offsets.T) @ offsets / (weights.sum() + 1)
        self.metric = Metric.fit(within, self.looks, self.seen)

    def pause(self, index: int, is_cut: bool) -> None:
        """Note that much time has passed before a frame, or that another scene begins."""
        self.paused, self.lost = index, {} if is_cut and not self.most else self.lost

    def restarts(self) -> int:
        """Count the pairs of one id that ends and one that starts away from the frame's edge."""
        return int(min(self.inner_starts, self.inner_ends))

    def label(
        self, index: int, patch: Patch, level: int, blobs: np.ndarray, runs: np.ndarray
    ) -> tuple[np.ndarray, np.ndarray]:
        """Return the points (N,) of a frame and their individuals, given the runs of its blobs."""
        pixels, is_held = patch.pixels(level), self.counts[runs] > 0
        blobs, runs = blobs[is_held], runs[is_held]
        self._admit(index, runs[self.runs["first"][runs] == index].tolist())
        table = np.zeros(pixels.blobs.max(initial=0) + 1, np.int32)
        table[blobs] = [self.inside[run][0].number for run in runs.tolist()]
        owners, is_shared = table[pixels.blobs], self.counts[runs] > 1
        for blob, run in zip(blobs[is_shared].tolist(), runs[is_shared].tolist(), strict=True):
            own, inside = np.flatnonzero(pixels.blobs == blob), self.inside[run]
            hidden = max(1 - self.runs["area"][run] / sum(one.area for one in inside), 0)
            for one in inside:
                one.trust = max(one.trust * (0.99 - hidden / 2), MIN_TRUST)
                one.at, one.last = one.at + one.velocity * (index - one.last), index
            chosen = divide(pixels.points[own], patch.colours_at(own, len(owners)), inside)
            owners[own] = np.array([one.number for one in inside])[chosen]
        self._claim_on_the_way(index, pixels, owners)
        if ending := runs[self.runs["last"][runs] == index].tolist():
            self._pass_on(index, ending)
        return pixels.points, complete(pixels, owners, patch)

    def _claim_on_the_way(self, index: int, pixels: Pixels, owners: np.ndarray) -> None:
        """Give an individual between two runs the free pieces on its way, which are too small."""
        for number, inside in self.inside.items():
            run = self.runs[number]
            for one in inside if run["first"] > index else ():
                progress = (index - one.last) / (run["first"] - one.last)
                at = one.at + progress * (run["start"] - one.at)
                is_near = np.square(np.abs(pixels.points - at)) < one.area / 4
                owners[is_near & (owners == 0) & (pixels.blobs > 0)] = one.number

    def _admit(self, index: int, starting: list[int]) -> None:
        """Fill the runs that start in a frame with lost individuals, or else with new ones."""
        places = [r for r in starting for _ in range(self.counts[r] - len(self.inside[r]))]
        if places and (lost := [*self.lost]):
            new = min(self.most - self.made, len(places)) if self.most else len(places)
            costs = [[self._return_cost(one, run) for run in places] for one in lost]
            costs = np.array(costs + [[NEWCOMER] * len(places)] * new)
            for row, column, rivals in _assign(costs):
                if row < len(lost):
                    one, others = lost[row], [lost[n] for n in rivals if n < len(lost)]
                    if others or costs[row, column] > MARGIN:
                        self._doubt("gap", [one.last, index, index], [one, *others])
                    self.inner_ends -= self.is_inner_end[self.lost.pop(one)]
                    one.at, one.last, one.velocity = self.runs["start"][places[column]], index, 0
                    self.inside[places[column]].append(one)
        for number in starting:
            run, inside = self.runs[number], self.inside[number]
            while len(inside) < (count := self.counts[number]):
                self.made += 1
                self.inner_starts += index > self.paused and not run["edge"]
                inside.append(Individual.within(run, self.made, len(inside), count))
            if count == 1 and self.chains[number] == number:
                one, seen = inside[0], self.seen[number]
                one.look = (one.look * one.seen + self.looks[number] * seen) / (one.seen + seen)
                one.seen = min(one.seen + seen, MAX_SEEN)

    def _return_cost(self, one: Individual, number: int) -> float:
        """Rate a lost individual for a run that nobody else enters."""
        run, earlier, side = self.runs[number], self.runs[self.lost[one]], one.area**0.5
        look = self.looks[self.chains[number]] if self.counts[number] == 1 else one.look
        is_alike = np.abs(colour_of(look - one.look)).max() < MAX_TINT
        is_alike &= abs(look[0] - one.look[0]) < np.log(MAX_GROWTH)
        distance, is_inner = abs(run["start"] - one.at) / side, not (run["edge"] or earlier["edge"])
        rested = abs(one.velocity) < MAX_LINGERING * side and earlier["area"] > 0.4 * one.area
        may_return = rested and distance < 1 and (is_inner or earlier["size"] > 0.7)
        if self.population and one.last >= self.paused:
            may_return |= is_inner or (distance < MAX_RETURN and self.population > 1)
        cost = 2 * np.log1p(distance) + self._look_cost(one, number)
        return cost + (0 if is_alike and may_return else 2 * NEWCOMER)

    def _look_cost(self, one: Individual, run: int) -> float:
        if not one.seen or self.counts[run] > 1:
            return 0.0
        chain = self.chains[run]
        return LOOK * self.metric.cost(one.look - self.looks[chain], one.seen, self.seen[chain])

    def _pass_on(self, index: int, ending: list[int]) -> None:
        """Send the individuals of the runs that end in a frame to later runs, or out of view."""
        rows, places, links = list[tuple[Individual, int]](), list[tuple[int, int]](), {}
        for number in ending:
            inside, onward = self.inside.pop(number), self.onward.pop(number, ())
            if len(inside) == 1:
                inside[0].observe(self.runs[number])
            targets = [target for target, flow, _ in onward for _ in range(flow)]
            places += [(number, target) for target in targets + [-1] * (len(inside) - len(targets))]
            links |= {(number, target): cost for target, _, cost in onward}
            rows += [(one, number) for one in inside]
        costs = np.full((len(rows), len(places)), NEVER)
        for row, column in product(range(len(rows)), repeat=2):
            (one, source), (origin, target) = rows[row], places[column]
            if (source, target) in links:
                costs[row, column] = links[source, target] + self._cost(one, index, target)
            elif (source, -1) == (origin, target):
                costs[row, column] = POSITION * one.trust * MAX_DISTANCE / 2
        for row, column, rivals in _assign(costs):
            (one, source), target = rows[row], places[column][1]
            if rivals:
                involved = [one, *(rows[n][0] for n in rivals)]
                last = self.runs["first"][target] if target >= 0 else index
                first, start = min(other.alone for other in involved), self.runs["start"][target]
                # Ids that followed the bodies changed where those were closest. Others jump now.
                has_followed = min(involved, key=lambda other: abs(other.at - start)) is one
                distance, closest = min(other.closest for other in involved)
                change = closest if has_followed and target >= 0 and distance < np.inf else last
                self._doubt("contact", [first, last, max(change, first)], involved)
            if target >= 0:
                self.inside[target].append(one)
            else:
                self.lost[one] = source
                self.inner_ends += self.is_inner_end[source]
        self.lost = dict([*self.lost.items()][-max(MAX_LOST, self.most) :])

    def _cost(self, one: Individual, index: int, number: int) -> float:
        """Rate an individual for a run that follows its own."""
        run = self.runs[number]
        offset = abs(one.at + one.velocity * (run["first"] - index) - run["start"])
        longer = max(run["variances"][0] ** 0.5 - one.variances[0] ** 0.5, 0)
        room = longer if self.counts[number] > 1 else 0
        distance = np.clip((offset - 1.5 * room) / one.area**0.5, 0, MAX_DISTANCE)
        return POSITION * one.trust * distance + self._look_cost(one, number)

    def _doubt(self, kind: str, frames: list[int], involved: list[Individual]) -> None:
        """Note a doubt, or extend a recent one about the same individuals."""
        numbers = sorted(one.number for one in involved)
        frames = [*map(int, frames)]
        for doubt in self.doubts[-MAX_LOST:]:
            if doubt.numbers == numbers and doubt.frames[1] + 1 >= frames[0]:
                ends = min(doubt.frames[0], frames[0]), max(doubt.frames[1], frames[1])
                doubt.frames[:] = *ends, frames[2]
                return
        self.doubts.append(Doubt(kind, frames, numbers))


def _assign(costs: np.ndarray) -> list[tuple[int, int, list[int]]]:
    """Match rows with columns, and list for each pair the rows that could nearly take its place."""
    from scipy.optimize import linear_sum_assignment

    (rows, columns), found = linear_sum_assignment(costs), []
    for row, column in zip(rows.tolist(), columns.tolist(), strict=True):
        extra = costs[:, column] - costs[row, column]
        extra[rows] += costs[row, columns] - costs[rows, columns]
        extra[rows[(costs[:, columns] == costs[:, [column]]).all(0)]] = np.inf  # the same place
        found.append((row, column, np.flatnonzero(extra < MARGIN).tolist()))
    return found
