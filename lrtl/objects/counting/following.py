"""Follow the counted individuals from tracklet to tracklet, and note where that is uncertain.

Costs are negative log odds, and distances are in sides of an individual.
"""

from collections import defaultdict
from typing import NamedTuple, Self

import numpy as np

from lrtl.objects.counting.appearance import Metric, colour_of
from lrtl.objects.counting.contact import Individual, complete, divide
from lrtl.objects.counting.counts import population_of
from lrtl.objects.counting.flow import Flow
from lrtl.objects.counting.graph import Graph, largest_in
from lrtl.objects.counting.patches import Patch, Pixels

# The cost of each side from the expected position, and the distance at which it stops rising.
# Raising them lets position overrule appearance.
POSITION_COST, MAX_DISTANCE = 3.0, 1.5
APPEARANCE_WEIGHT = 6.0  # raising it does the opposite
# An individual may lie off a shared blob's centre by this many times the excess of its deviation.
# Raising it lets position say less about who joins a crowd.
ROOM = 1.5
# The trust in a position is multiplied by the first in each frame of contact, down to the second.
# Raising them lets position decide after longer contacts.
TRUST_DECAY, MIN_TRUST = 0.99, 0.2
# Frames that an individual's appearance remembers. Raising it follows changes of light more slowly.
MAX_SEEN = 400
# The weight of a frame in an appearance: at the edge, and at least.
EDGE_WEIGHT, MIN_WEIGHT = 0.2, 0.05
RIVAL_COST = 1  # by which another link must be dearer for a link to be sure
# A choice is uncertain if another costs less than this much more. Raising it lists more.
MARGIN = 10.0

# Raising the next five gives more ids back, and more of them to newcomers.
MAX_TINT = 40  # grey levels by which one that returns may differ
MAX_GROWTH = 2.5  # and the factor on its area
MAX_RETURN = 4  # distance from where it left the frame
MAX_LINGERING = 0.15  # speed of one that rests
MAX_LOST = 200  # individuals that are remembered out of view
# One that rested kept this share of its area, and at the edge had this size; else it was leaving.
MIN_RESTING_AREA, MIN_RESTING_SIZE = 0.4, 0.7
RETURN_COST = 2  # for e times the distance
NEWCOMER, NEVER = 1e3, 1e6  # costs that only rank the kinds of choice
OUT_OF_VIEW = -1  # in place of a tracklet


class Doubt(NamedTuple):
    """A contact or a gap after which individuals may have been confused."""

    kind: str
    frames: list[int]  # the first, the last, and the one from which a wrong outcome would hold
    numbers: list[int]


class Link(NamedTuple):
    """A way from one tracklet to a later one."""

    target: int
    flow: int
    cost: float


class Choice(NamedTuple):
    """A pair of an assignment."""

    row: int
    column: int
    rivals: list[int]  # the rows that could nearly take its place


class Gallery(NamedTuple):
    """The appearance of each of T tracklets, over the chain of those that surely continue it."""

    chains: np.ndarray  # (T,) the first tracklet of each one's chain
    seen: np.ndarray  # (T,) the frames of the chain that starts there
    appearances: np.ndarray  # (T, FEATURES) likewise
    metric: Metric

    @classmethod
    def learn(cls, graph: Graph, flow: Flow) -> Self:
        """Join the tracklets of one individual where no other is near, and fit a metric."""
        tracklets = graph.tracklets
        count = len(tracklets)
        is_used = flow.links > 0
        is_single = flow.counts == 1
        is_rival = np.ones(len(is_used), bool)
        for ends in (graph.sources, graph.targets):
            paid = largest_in(ends[is_used], graph.costs[is_used], count)
            is_rival &= (flow.counts[ends] > 0) & (graph.costs < paid[ends] + RIVAL_COST)
        is_sure = is_used.copy()
        for ends in (graph.sources, graph.targets):
            is_sure &= is_single[ends] & (np.bincount(ends, is_rival)[ends] == 1)
        chains = graph.chains(is_sure)

        weights = graph.frames * is_single * tracklets["evidence"].clip(MIN_WEIGHT)
        weights *= np.where(tracklets["edge"], EDGE_WEIGHT, 1)
        seen = np.bincount(chains, weights, count)
        sums = np.zeros(tracklets["appearance"].shape)
        np.add.at(sums, chains, weights[:, None] * tracklets["appearance"])
        appearances = sums / seen[:, None].clip(1e-9)
        offsets = tracklets["appearance"] - appearances[chains]
        within = graph.within + (weights * offsets.T) @ offsets / (weights.sum() + 1)
        return cls(chains, seen, appearances, Metric.fit(within, appearances, seen))


class Follower:
    """Take the frames of a clip in order, and tell which individual each pixel belongs to.

    The `flow` is that of `count_individuals`, for at `most` so many, or any number for 0.
    """

    def __init__(self, graph: Graph, flow: Flow, most: int) -> None:
        self.tracklets = graph.tracklets
        self.counts = flow.counts
        self.most = most
        self.gallery = Gallery.learn(graph, flow)
        self.population = population_of(graph, flow.counts)
        self.onward = defaultdict[int, list[Link]](list)
        for n in np.flatnonzero(flow.counts[graph.sources] * flow.counts[graph.targets]):
            link = Link(graph.targets[n], flow.links[n], graph.costs[n])
            self.onward[graph.sources[n]].append(link)
        self.inside = defaultdict[int, list[Individual]](list)  # of present and coming tracklets
        self.lost: dict[Individual, int] = {}  # with the last tracklet of each
        self.made = 0  # individuals
        self.resumed = 0  # the frame after the last pause
        self.doubts: list[Doubt] = []
        self.inner_starts = self.inner_ends = 0  # of ids, away from the ends and edges of the clip
        is_early = self.tracklets["last"] < graph.length - 1
        self.is_inner_end = is_early & (self.tracklets["edge"] == 0)

    def pause(self, index: int, is_cut: bool) -> None:
        """Note that much time has passed before a frame, or that another scene begins."""
        self.resumed = index
        if is_cut and not self.most:
            self.lost = {}

    def restarts(self) -> int:
        """Count the pairs of one id that ends and one that starts away from the frame's edge."""
        return int(min(self.inner_starts, self.inner_ends))

    def label(
        self, index: int, patch: Patch, pixels: Pixels, blobs: np.ndarray, numbers: np.ndarray
    ) -> np.ndarray:
        """Return the individuals (N,) of a frame's pixels, given the tracklets of its blobs."""
        is_held = self.counts[numbers] > 0
        blobs = blobs[is_held]
        numbers = numbers[is_held]
        self._admit(index, numbers[self.tracklets["first"][numbers] == index].tolist())
        table = np.zeros(pixels.blobs.max(initial=0) + 1, np.int32)
        table[blobs] = [self.inside[number][0].number for number in numbers.tolist()]
        owners = table[pixels.blobs]
        for n in np.flatnonzero(self.counts[numbers] > 1):
            own = np.flatnonzero(pixels.blobs == blobs[n])
            colours = patch.colours_at(own, len(owners))
            owners[own] = self._share(index, int(numbers[n]), pixels.points[own], colours)
        self._claim_on_the_way(index, pixels, owners)
        if ending := numbers[self.tracklets["last"][numbers] == index].tolist():
            self._pass_on(index, ending)
        return complete(pixels, owners, patch)

    def _share(
        self, index: int, number: int, points: np.ndarray, colours: np.ndarray
    ) -> np.ndarray:
        """Divide the points (N,) of a blob among the individuals of its tracklet."""
        inside = self.inside[number]
        hidden = max(1 - self.tracklets["area"][number] / sum(one.area for one in inside), 0)
        for one in inside:
            one.trust = max(one.trust * (TRUST_DECAY - hidden / 2), MIN_TRUST)
            one.at += one.velocity * (index - one.last)
            one.last = index
        return np.array([one.number for one in inside])[divide(points, colours, inside)]

    def _claim_on_the_way(self, index: int, pixels: Pixels, owners: np.ndarray) -> None:
        """Give an individual between two tracklets the free pieces on its way."""
        for number, inside in self.inside.items():
            tracklet = self.tracklets[number]
            if tracklet["first"] <= index:
                continue
            for one in inside:
                progress = (index - one.last) / (tracklet["first"] - one.last)
                at = one.at + progress * (tracklet["start"] - one.at)
                is_near = np.square(np.abs(pixels.points - at)) < one.area / 4
                owners[is_near & (owners == 0) & (pixels.blobs > 0)] = one.number

    def _admit(self, index: int, starting: list[int]) -> None:
        """Fill the tracklets that start in a frame with lost individuals, or else with new ones."""
        places = [n for n in starting for _ in range(self.counts[n] - len(self.inside[n]))]
        if places and self.lost:
            self._bring_back(index, places)
        for number in starting:
            tracklet = self.tracklets[number]
            inside = self.inside[number]
            count = self.counts[number]
            while len(inside) < count:
                self.made += 1
                self.inner_starts += index > self.resumed and not tracklet["edge"]
                inside.append(Individual.within(tracklet, self.made, len(inside), count))
            if count == 1 and self.gallery.chains[number] == number:
                one = inside[0]
                seen = self.gallery.seen[number]
                total = one.appearance * one.seen + self.gallery.appearances[number] * seen
                one.appearance = total / (one.seen + seen)
                one.seen = min(one.seen + seen, MAX_SEEN)

    def _bring_back(self, index: int, places: list[int]) -> None:
        """Give the free places in some tracklets to the lost individuals that fit them."""
        lost = [*self.lost]
        newcomers = min(self.most - self.made, len(places)) if self.most else len(places)
        costs = np.full((len(lost) + newcomers, len(places)), NEWCOMER)
        costs[: len(lost)] = [[self._return_cost(one, place) for place in places] for one in lost]
        for row, column, rivals in _assign(costs):
            if row >= len(lost):
                continue
            one = lost[row]
            others = [lost[n] for n in rivals if n < len(lost)]
            if others or costs[row, column] > MARGIN:
                self._doubt("gap", [one.last, index, index], [one, *others])
            self.inner_ends -= self.is_inner_end[self.lost.pop(one)]
            one.at = self.tracklets["start"][places[column]]
            one.last = index
            one.velocity = 0
            self.inside[places[column]].append(one)

    def _return_cost(self, one: Individual, number: int) -> float:
        """Rate a lost individual for a tracklet that nobody else enters."""
        tracklet = self.tracklets[number]
        earlier = self.tracklets[self.lost[one]]
        is_alike = True
        if self.counts[number] == 1:
            change = self.gallery.appearances[self.gallery.chains[number]] - one.appearance
            is_alike = np.abs(colour_of(change)).max() < MAX_TINT
            is_alike &= abs(change[0]) < np.log(MAX_GROWTH)
        side = one.area**0.5
        distance = abs(tracklet["start"] - one.at) / side
        is_inner = not (tracklet["edge"] or earlier["edge"])
        rested = abs(one.velocity) < MAX_LINGERING * side
        rested &= earlier["area"] > MIN_RESTING_AREA * one.area
        may_return = rested and distance < 1 and (is_inner or earlier["size"] > MIN_RESTING_SIZE)
        if self.population and one.last >= self.resumed:
            may_return |= is_inner or (distance < MAX_RETURN and self.population > 1)
        cost = RETURN_COST * np.log1p(distance) + self._appearance_cost(one, number)
        return cost + (0 if is_alike and may_return else 2 * NEWCOMER)

    def _appearance_cost(self, one: Individual, number: int) -> float:
        if not one.seen or self.counts[number] > 1:
            return 0.0
        chain = self.gallery.chains[number]
        change = one.appearance - self.gallery.appearances[chain]
        cost = self.gallery.metric.cost(change, one.seen, self.gallery.seen[chain])
        return APPEARANCE_WEIGHT * cost

    def _pass_on(self, index: int, ending: list[int]) -> None:
        """Send the individuals of the tracklets that end in a frame on, or out of view."""
        leaving: list[Individual] = []
        sources: list[int] = []  # of each individual, and of each place
        targets: list[int] = []  # of each place
        link_costs: dict[tuple[int, int], float] = {}
        for number in ending:
            inside = self.inside.pop(number)
            if len(inside) == 1:
                inside[0].observe(self.tracklets[number])
            leaving += inside
            sources += [number] * len(inside)
            for link in self.onward.pop(number, ()):
                targets += [link.target] * link.flow
                link_costs[number, link.target] = link.cost
            targets += [OUT_OF_VIEW] * (len(sources) - len(targets))

        costs = np.full((len(leaving), len(targets)), NEVER)
        for row, (one, source) in enumerate(zip(leaving, sources, strict=True)):
            for column, target in enumerate(targets):
                if (source, target) in link_costs:
                    costs[row, column] = link_costs[source, target] + self._cost(one, index, target)
                elif target == OUT_OF_VIEW and sources[column] == source:
                    costs[row, column] = POSITION_COST * one.trust * MAX_DISTANCE / 2
        for row, column, rivals in _assign(costs):
            one = leaving[row]
            target = targets[column]
            if rivals:
                self._doubt_contact(index, target, [one, *(leaving[n] for n in rivals)])
            if target == OUT_OF_VIEW:
                self.lost[one] = sources[row]
                self.inner_ends += self.is_inner_end[sources[row]]
            else:
                self.inside[target].append(one)
        self.lost = dict([*self.lost.items()][-max(MAX_LOST, self.most) :])

    def _cost(self, one: Individual, index: int, number: int) -> float:
        """Rate an individual for a tracklet that follows its own."""
        tracklet = self.tracklets[number]
        offset = abs(one.at + one.velocity * (tracklet["first"] - index) - tracklet["start"])
        if self.counts[number] > 1:
            offset -= ROOM * max(tracklet["variances"][0] ** 0.5 - one.variances[0] ** 0.5, 0)
        distance = np.clip(offset / one.area**0.5, 0, MAX_DISTANCE)
        return POSITION_COST * one.trust * distance + self._appearance_cost(one, number)

    def _doubt_contact(self, index: int, target: int, involved: list[Individual]) -> None:
        """Note that others could have gone to the target of the first of some individuals."""
        first = min(one.alone for one in involved)
        last = change = index
        if target != OUT_OF_VIEW:
            last = change = self.tracklets["first"][target]
            start = self.tracklets["start"][target]
            # Ids that followed the bodies changed where those were closest. Others jump now.
            has_followed = min(involved, key=lambda one: abs(one.at - start)) is involved[0]
            closest = min(one.closest for one in involved)
            if has_followed and closest.distance < np.inf:
                change = closest.frame
        self._doubt("contact", [first, last, max(change, first)], involved)

    def _doubt(self, kind: str, frames: list[int], involved: list[Individual]) -> None:
        """Note a doubt, or extend a recent one about the same individuals."""
        numbers = sorted(one.number for one in involved)
        first, last, change = map(int, frames)
        for doubt in self.doubts[-MAX_LOST:]:
            if doubt.numbers == numbers and doubt.frames[1] + 1 >= first:
                doubt.frames[:] = min(doubt.frames[0], first), max(doubt.frames[1], last), change
                return
        self.doubts.append(Doubt(kind, [first, last, change], numbers))


def _assign(costs: np.ndarray) -> list[Choice]:
    """Match rows with columns at the least cost."""
    from scipy.optimize import linear_sum_assignment  # slow, and a moving camera does not need it

    rows, columns = linear_sum_assignment(costs)
    choices = []
    for row, column in zip(rows.tolist(), columns.tolist(), strict=True):
        extra = costs[:, column] - costs[row, column]  # if each row took its place
        extra[rows] += costs[row, columns] - costs[rows, columns]  # and gave it its own
        is_same_place = (costs[:, columns] == costs[:, [column]]).all(0)
        extra[rows[is_same_place]] = np.inf
        choices.append(Choice(row, column, np.flatnonzero(extra < MARGIN).tolist()))
    return choices
