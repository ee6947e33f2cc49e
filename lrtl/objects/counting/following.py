"""Follow the counted individuals from tracklet to tracklet, and note where that is uncertain.

Costs are negative log odds, and distances are in sides of an individual.
"""

from collections import defaultdict
from typing import Any, NamedTuple

import numpy as np

from lrtl.masks.regions import runs_of
from lrtl.objects.counting.appearance import MAX_SEEN, are_alike
from lrtl.objects.counting.bodies import MIN_PIECE
from lrtl.objects.counting.contact import Individual, complete, divide
from lrtl.objects.counting.counts import Census
from lrtl.objects.counting.doubts import Choice, Doubt, Sighting, rank_doubts
from lrtl.objects.counting.gallery import Gallery
from lrtl.objects.counting.patches import Patch, Pixels

# The cost of each side from the expected position, and the distance at which it stops rising.
# Raising them lets position overrule appearance.
POSITION_COST, MAX_DISTANCE = 3.0, 1.5
APPEARANCE_WEIGHT = 5.0  # raising it does the opposite
# An individual may lie off a shared blob's centre by this many times the excess of its deviation.
# Raising it lets position say less about who joins a crowd.
ROOM = 1.5
# The trust in a position is multiplied by the first in each tick of contact, down to the second.
# Raising them lets position decide after longer contacts.
TRUST_DECAY, MIN_TRUST = 0.99, 0.2
# Others are rivals if an exchange would cost less than this much more by position.
# Raising it judges more contacts, in more time.
MARGIN = 10.0

# Raising the next three gives more ids back, and more of them to newcomers.
MAX_RETURN = 4  # distance from where it left the frame
MAX_LINGERING = 0.15  # distance in a tick of one that rests
MAX_LOST = 200  # individuals that are remembered out of view
# One that rested kept this share of its area, and at the edge had this size; else it was leaving.
MIN_RESTING_AREA, MIN_RESTING_SIZE = 0.4, 0.7
MAX_DETOUR = 1.1  # of a straight pass; raising it takes more returns for the next on a conveyor
RETURN_COST = 2  # for e times the distance
NEWCOMER, NEVER = 1e3, 1e6  # costs that only rank the kinds of choice
OUT_OF_VIEW = -1  # in place of a tracklet
NO_BODY, TOO_SMALL = -1, -2  # in place of a pixel's tracklet


class Link(NamedTuple):
    """A way from one tracklet to a later one."""

    target: int
    flow: int
    cost: float


class Match(NamedTuple):
    """A pair of an assignment."""

    row: int
    column: int
    rivals: dict[int, float]  # the rows that could take its place, and what more that would cost


class Follower:
    """Take the frames of a clip in order, and tell which individual each pixel belongs to.

    The `census` is for at `most` so many, or any number for 0.
    """

    def __init__(self, census: Census, most: int) -> None:
        graph = census.graph
        flow = census.flow
        self.pace = graph.pace
        self.compartments = census.compartments
        self.tracklets = graph.tracklets
        self.counts = flow.counts
        self.most = most
        self.gallery = Gallery.learn(graph, flow)
        self.onward = defaultdict[int, list[Link]](list)
        for n in np.flatnonzero(flow.counts[graph.sources] * flow.counts[graph.targets]):
            link = Link(graph.targets[n], flow.links[n], graph.costs[n])
            self.onward[graph.sources[n]].append(link)
        self.inside = defaultdict[int, list[Individual]](list)  # of present and coming tracklets
        self.lost: dict[Individual, int] = {}  # with the last tracklet of each
        # The first individual of each tracklet, and 0 at `TOO_SMALL` and `NO_BODY`.
        self.firsts = np.zeros(len(self.tracklets) - TOO_SMALL, np.int32)
        # A reflection keeps its pixels from the animal, as if it were another.
        self.firsts[np.flatnonzero(census.is_reflection)] = -1
        self.made = 0  # individuals
        self.resumed = 0  # the frame after the last pause
        self.choices: list[Choice] = []
        self.sightings = defaultdict[int, list[Sighting]](list)  # by the individuals' numbers
        self.lives: dict[int, list[int]] = {}  # likewise, the first and the last frame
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

    def doubts(self) -> list[Doubt]:
        """List the contacts and gaps that may have confused individuals, the worst first."""
        return rank_doubts(self.choices, self.sightings, self.lives, self.gallery, self.pace.tick)

    def label(self, index: int, patch: Patch, pixels: Pixels, tracklets: np.ndarray) -> np.ndarray:
        """Return the individuals (N,) of a frame's pixels, given their tracklets (N,)."""
        numbers = np.unique(runs_of(tracklets)[0]) if len(tracklets) else tracklets
        numbers = numbers[numbers >= 0]
        numbers = numbers[self.counts[numbers] > 0]
        self._admit(index, numbers[self.tracklets["first"][numbers] == index].tolist())
        self.firsts[numbers] = [self.inside[number][0].number for number in numbers.tolist()]
        owners = self.firsts[tracklets]
        for number in numbers[self.counts[numbers] > 1].tolist():
            own = np.flatnonzero(self._with_pieces(number, pixels, tracklets))
            colours = patch.colours_at(own, len(owners))
            owners[own] = self._share(index, number, pixels.points(own), colours)
        self._claim_on_the_way(index, pixels, owners, tracklets != NO_BODY)
        if ending := numbers[self.tracklets["last"][numbers] == index].tolist():
            self._pass_on(index, ending)
        return complete(pixels, owners, patch).clip(0)

    def _with_pieces(self, number: int, pixels: Pixels, tracklets: np.ndarray) -> np.ndarray:
        """Find the pixels (N,) of a shared blob. A small individual may be a piece beside it."""
        is_own = tracklets == number
        areas = [one.area for one in self.inside[number]]
        if min(areas) < MIN_PIECE * max(areas):
            is_own |= (tracklets == TOO_SMALL) & (pixels.regions == pixels.regions[is_own.argmax()])
        return is_own

    def _share(
        self, index: int, number: int, points: np.ndarray, colours: np.ndarray
    ) -> np.ndarray:
        """Divide the points (N,) of a blob among the individuals of its tracklet."""
        inside = self.inside[number]
        hidden = max(1 - self.tracklets["area"][number] / sum(one.area for one in inside), 0)
        decay = (TRUST_DECAY - hidden / 2) ** (1 / self.pace.tick)
        for one in inside:
            one.trust = max(one.trust * decay, MIN_TRUST)
            one.at += one.velocity * (index - one.last)
            one.last = index
        return np.array([one.number for one in inside])[divide(points, colours, inside)]

    def _claim_on_the_way(
        self, index: int, pixels: Pixels, owners: np.ndarray, is_body: np.ndarray
    ) -> None:
        """Give an individual between two tracklets the free pieces on its way."""
        for number, inside in self.inside.items():
            tracklet = self.tracklets[number]
            if tracklet["first"] <= index:
                continue
            for one in inside:
                progress = (index - one.last) / (tracklet["first"] - one.last)
                at = one.at + progress * (tracklet["start"] - one.at)
                free = np.flatnonzero(is_body & (owners == 0))
                is_near = np.square(np.abs(pixels.points(free) - at)) < one.area / 4
                owners[free[is_near]] = one.number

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
                self.lives[self.made] = [index, index]
                self.inner_starts += index > self.resumed and not tracklet["edge"]
                inside.append(Individual.within(tracklet, self.made, len(inside), count))
            if count == 1 and self.gallery.chains[number] == number:
                one = inside[0]
                self.sightings[one.number].append(Sighting(index, number))
                seen = self.gallery.seen[number]
                total = one.appearance * one.seen + self.gallery.appearances[number] * seen
                one.appearance = total / (one.seen + seen)
                one.seen = min(one.seen + seen, MAX_SEEN)

    def _bring_back(self, index: int, places: list[int]) -> None:
        """Give the free places in some tracklets to the lost individuals that fit them."""
        lost = [*self.lost]
        newcomers = min(self.most - self.made, len(places)) if self.most else len(places)
        by_position = np.full((len(lost) + newcomers, len(places)), NEWCOMER)
        by_appearance = np.zeros(by_position.shape)
        for row, one in enumerate(lost):
            for column, place in enumerate(places):
                by_position[row, column] = self._return_cost(one, place)
                if by_position[row, column] < NEVER:
                    by_appearance[row, column] = self._appearance_cost(one, place)
        for row, column, rivals in _assign(by_position, by_appearance):
            if row >= len(lost):
                continue
            one = lost[row]
            for rival, margin in rivals.items():
                if rival < len(lost):
                    numbers = tuple(sorted((one.number, lost[rival].number)))
                    self.choices.append(Choice("gap", one.last, index, index, numbers, margin))
            if by_position[row, column] > NEWCOMER:  # only the stated count speaks for it
                self.choices.append(Choice("gap", one.last, index, index, (one.number,), 0))
            self.inner_ends -= self.is_inner_end[self.lost.pop(one)]
            one.at = self.tracklets["start"][places[column]]
            one.last = index
            one.velocity = 0
            self.inside[places[column]].append(one)

    def _return_cost(self, one: Individual, number: int) -> float:
        """Rate a lost individual for a tracklet that nobody else enters."""
        tracklet = self.tracklets[number]
        earlier = self.tracklets[self.lost[one]]
        distance = abs(tracklet["start"] - one.at) / one.area**0.5
        is_inner = not (tracklet["edge"] or earlier["edge"])
        is_home = self.compartments.numbers[number] == self.compartments.numbers[self.lost[one]]
        is_closed = is_home and self.compartments.is_closed[number] and one.last >= self.resumed
        is_near = distance < MAX_RETURN * self.pace.stride
        may_return = is_closed and (is_near or (is_inner and not _follows(tracklet, earlier)))
        if distance < 1 and self._has_rested(one, self.lost[one]):
            may_return |= is_inner or earlier["size"] > MIN_RESTING_SIZE
        if may_return and self.counts[number] == 1:
            appearance = self.gallery.appearances[self.gallery.chains[number]]
            may_return = are_alike(appearance, one.appearance, is_likely=is_closed)
        if not may_return and not self.most:
            return NEVER
        cost = RETURN_COST * np.log1p(distance)
        return cost if may_return else cost + (2 if is_home else 3) * NEWCOMER

    def _has_rested(self, one: Individual, number: int) -> bool:
        """Tell whether an individual faded at rest at the end of a tracklet."""
        is_slow = abs(one.velocity) * self.pace.tick < MAX_LINGERING * one.area**0.5
        return is_slow and self.tracklets["area"][number] > MIN_RESTING_AREA * one.area

    def _lose(self, one: Individual, number: int) -> None:
        """Remember an individual that goes out of view from a tracklet, if it can return."""
        self.inner_ends += self.is_inner_end[number]
        if self.most or self.compartments.is_closed[number] or self._has_rested(one, number):
            self.lost[one] = number
        if len(self.lost) > max(MAX_LOST, self.most):
            del self.lost[next(iter(self.lost))]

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

        by_position = np.full((len(leaving), len(targets)), NEVER)
        by_appearance = np.zeros(by_position.shape)
        for row, (one, source) in enumerate(zip(leaving, sources, strict=True)):
            for column, target in enumerate(targets):
                if (source, target) in link_costs:
                    by_position[row, column] = link_costs[source, target]
                    by_position[row, column] += self._position_cost(one, index, target)
                    by_appearance[row, column] = self._appearance_cost(one, target)
                elif target == OUT_OF_VIEW and sources[column] == source:
                    by_position[row, column] = POSITION_COST * one.trust * MAX_DISTANCE / 2
        for row, column, rivals in _assign(by_position, by_appearance):
            one = leaving[row]
            target = targets[column]
            self.lives[one.number][1] = index
            for rival, margin in rivals.items():
                self._note_contact(index, target, one, leaving[rival], margin)
            if target == OUT_OF_VIEW:
                self._lose(one, sources[row])
            else:
                self.inside[target].append(one)

    def _position_cost(self, one: Individual, index: int, number: int) -> float:
        """Rate an individual for a tracklet that follows its own."""
        tracklet = self.tracklets[number]
        offset = abs(one.at + one.velocity * (tracklet["first"] - index) - tracklet["start"])
        if self.counts[number] > 1:
            offset -= ROOM * max(tracklet["variances"][0] ** 0.5 - one.variances[0] ** 0.5, 0)
        distance = np.clip(offset / one.area**0.5 / self.pace.stride, 0, MAX_DISTANCE)
        return POSITION_COST * one.trust * distance

    def _note_contact(
        self, index: int, target: int, one: Individual, rival: Individual, margin: float
    ) -> None:
        """Note that a rival could have gone to the target of an individual."""
        first = int(min(one.alone, rival.alone))
        last = change = index
        if target != OUT_OF_VIEW:
            last = change = int(self.tracklets["first"][target])
            start = self.tracklets["start"][target]
            # Ids that followed the bodies changed where those were closest. Others jump now.
            closest = min(one.closest, rival.closest)
            if abs(one.at - start) <= abs(rival.at - start) and closest.distance < np.inf:
                change = int(closest.frame)
        numbers = tuple(sorted((one.number, rival.number)))
        self.choices.append(Choice("contact", first, last, max(change, first), numbers, margin))


def _follows(tracklet: Any, earlier: Any) -> bool:
    """Tell whether a tracklet starts where an earlier one began a straight pass, too soon after."""
    if tracklet["first"] - earlier["last"] >= earlier["last"] - earlier["first"]:
        return False
    is_straight = earlier["mirroring"]["path"] < MAX_DETOUR * earlier["travel"]
    return is_straight and abs(tracklet["start"] - earlier["start"]) < earlier["area"] ** 0.5


def _assign(costs: np.ndarray, by_appearance: np.ndarray) -> list[Match]:
    """Match rows with columns at the least sum of two costs. The first alone decides on rivals."""
    from scipy.optimize import linear_sum_assignment  # slow, and a moving camera does not need it

    rows, columns = linear_sum_assignment(costs + by_appearance)
    matches = []
    for row, column in zip(rows.tolist(), columns.tolist(), strict=True):
        extra = costs[:, column] - costs[row, column]  # if each row took its place
        extra[rows] += costs[row, columns] - costs[rows, columns]  # and gave it its own
        is_same_place = (costs[:, columns] == costs[:, [column]]).all(0)
        extra[rows[is_same_place]] = np.inf
        rivals = np.flatnonzero(extra < MARGIN).tolist()
        matches.append(Match(row, column, {rival: float(extra[rival]) for rival in rivals}))
    return matches
