"""Divide the view into compartments, and tell which of them nobody enters or leaves.

Tracklets that cover the same ground form a territory. Two territories are one compartment if fewer
individuals can fill both together than each alone. That joins the sides of a shelter, whose animal
is on one of them at a time, and no two wells. A user-specified count limits such joins.
"""

from typing import NamedTuple

import numpy as np

from lrtl.objects.counting.flow import Flow
from lrtl.objects.counting.graph import NEAR, Graph, connected, ranks_in

# A blob with this much more size than individuals is no animal, and may be a hand above the walls.
MAX_EXCESS = 2
# Sides that an individual may get unseen, and from one frame to the next.
# Raising them joins the ground around larger shelters, and more wells with seldom seen animals.
MAX_HIDDEN, MAX_LEAP = 10, 25
RECENT = 64  # ends of tracklets that are compared with each start
# Ticks for which a count must last to be the highest. Raising it overlooks more false blobs.
MIN_HELD = 8
# An arena that the frame cuts is closed if its animals travel this many times its extent for each
# crossing of the edge. Traffic makes at most 0.5. Raising it gives new ids to more that return.
MIN_ROAMING = 1.5
# And if the mean deviation of their count is below this share of its median.
# Raising it lets more newcomers inherit the ids of leavers.
MAX_UNSTEADY = 0.12
# A blob is crossing the edge below this size, or above this speed in sides a tick. Else it faded.
MAX_CROSSING_SIZE, MIN_CROSSING_SPEED = 0.7, 0.15
# The cost of a leap within a closed compartment, to which e times the distance adds 1.
# Raising it leaves more brief stops between two darts without an id.
LEAP_COST = 3
MAX_LEAP_FRAMES = 2  # a dart may blur an animal away for one
MAX_LEAP_GROWTH = 2  # the factor on its area
MAX_LEAPS = 3  # to each tracklet


class Compartments(NamedTuple):
    """The compartments of T tracklets."""

    numbers: np.ndarray  # (T,)
    is_closed: np.ndarray  # (T,) bool


class Traffic(NamedTuple):
    """The individuals that come and go in each of T tracklets."""

    crossings: np.ndarray  # of the frame's edge, in either direction
    entries: np.ndarray  # elsewhere, after the first frame
    exits: np.ndarray  # elsewhere, before the last


def find_compartments(graph: Graph, flow: Flow, most: int) -> Compartments:
    """Find the compartments from a flow that knows of no walls, for `most` individuals or 0."""
    tracklets = graph.tracklets
    is_animal = (flow.counts > 0) & (tracklets["size"] < flow.counts + MAX_EXCESS)
    if not is_animal.any():
        return Compartments(np.zeros(len(tracklets), int), np.zeros(len(tracklets), bool))
    counts = flow.counts * is_animal
    traffic = _traffic(graph, flow)
    is_used = (flow.links > 0) & is_animal[graph.sources] & is_animal[graph.targets]
    numbers = _territories(graph, is_animal, is_used, traffic)
    numbers = _joined(graph, counts, numbers, _handovers(graph, is_animal, is_used), most)
    animals = np.flatnonzero(is_animal)
    closed = np.unique(numbers[animals]).tolist()
    if not _is_closed(graph, counts, traffic, animals):
        members = {number: animals[numbers[animals] == number] for number in closed}
        closed = [n for n in closed if _is_closed(graph, counts, traffic, members[n])]

    from scipy.spatial import KDTree  # a slow import, which a moving camera does not need

    trails = graph.trails[is_animal[graph.trails["number"]]]
    nearest = KDTree(_xy(trails["point"])).query(_xy(tracklets["start"][~is_animal]))[1]
    numbers[~is_animal] = numbers[trails["number"][nearest]]
    return Compartments(numbers, np.isin(numbers, closed))


def confined(graph: Graph, compartments: Compartments, is_plausible: np.ndarray) -> Graph:
    """Drop the links through walls, and link the loose ends of some tracklets (T,) within them.

    Nobody vanishes from a closed compartment, so what ends there has leapt to what starts.
    """
    numbers = compartments.numbers
    is_inside = numbers[graph.sources] == numbers[graph.targets]
    kept = is_inside | graph.touches
    is_open_end, is_open_start = _loose(graph, graph.touches)
    is_free = is_plausible & compartments.is_closed
    ends, starts = _successions(graph, is_free & is_open_end, is_free & is_open_start)
    before = graph.tracklets[ends]
    after = graph.tracklets[starts]
    distances = _distances(before, after)
    may_leap = (numbers[ends] == numbers[starts]) & (distances < MAX_LEAP * graph.pace.stride)
    start_times = after["time"] - (after["last"] - after["first"])
    may_leap &= start_times - before["time"] <= MAX_LEAP_FRAMES
    may_leap &= np.abs(np.log(after["area"] / before["area"])) < np.log(MAX_LEAP_GROWTH)
    may_leap &= ranks_in(starts, np.where(may_leap, distances, np.inf)) < MAX_LEAPS

    sources = np.append(graph.sources[kept], ends[may_leap])
    targets = np.append(graph.targets[kept], starts[may_leap])
    gaps = np.append(graph.gaps[kept], np.full(may_leap.sum(), NEAR))
    costs = np.append(graph.costs[kept], LEAP_COST + np.log1p(distances[may_leap]))
    pairs = targets * len(numbers) + sources
    cheapest = np.flatnonzero(ranks_in(pairs, costs) == 0)
    order = cheapest[pairs[cheapest].argsort()]
    return graph._replace(
        sources=sources[order], targets=targets[order], gaps=gaps[order], costs=costs[order]
    )


def _traffic(graph: Graph, flow: Flow) -> Traffic:
    """Count who comes and goes. What stays at the edge, such as a hand, has not come in."""
    tracklets = graph.tracklets
    count = len(tracklets)
    entries = flow.counts - np.bincount(graph.targets, flow.links, count)
    exits = flow.counts - np.bincount(graph.sources, flow.links, count)
    entries[tracklets["first"] == 0] = 0
    exits[tracklets["last"] == graph.length - 1] = 0
    at_edge = tracklets["edge"] != 0
    speeds = np.abs(tracklets["velocity"]) * graph.pace.tick / np.sqrt(tracklets["area"])
    is_crossing = (tracklets["size"] < MAX_CROSSING_SIZE) | (speeds > MIN_CROSSING_SPEED)
    is_crossing |= graph.frames == 1  # its speed is unknown

    # A visit to the edge is a set of tracklets there that are linked.
    from_edge = at_edge[graph.sources]
    to_edge = at_edge[graph.targets]
    is_along = (flow.links > 0) & from_edge & to_edge
    visits = connected(count, graph.sources[is_along], graph.targets[is_along])
    inward = np.bincount(visits[graph.sources], flow.links * (from_edge & ~to_edge), count)
    inward -= np.bincount(visits[graph.targets], flow.links * (to_edge & ~from_edge), count)
    come = entries * (inward[visits] > 0)
    go = exits * (inward[visits] < 0)
    return Traffic((come + go) * (at_edge & is_crossing), entries * ~at_edge, exits * ~at_edge)


def _territories(
    graph: Graph, is_animal: np.ndarray, is_used: np.ndarray, traffic: Traffic
) -> np.ndarray:
    """Number the sets of tracklets (T,) that share ground or continue each other."""
    count = len(is_animal)
    trails = graph.trails[is_animal[graph.trails["number"]]]
    cells, visited = np.unique(trails["cell"], return_inverse=True)
    # Traffic that passes behind a pole has no fixed count by which its two sides could be joined.
    is_smooth = is_used & (graph.gaps < 1)
    paths = connected(count, graph.sources[is_smooth], graph.targets[is_smooth])
    is_passing = np.bincount(paths, traffic.crossings)[paths] > 0
    joins = (is_used & graph.touches) | (is_smooth & is_passing[graph.sources])
    ones = np.append(graph.sources[joins], trails["number"])
    others = np.append(graph.targets[joins], count + visited)
    return connected(count + len(cells), ones, others)[:count]


def _handovers(graph: Graph, is_animal: np.ndarray, is_used: np.ndarray) -> np.ndarray:
    """List pairs (n, 2) of tracklets that one individual may fill in turn, the likeliest first."""
    is_open_end, is_open_start = _loose(graph, is_used & graph.touches)
    ends, starts = _successions(graph, is_animal & is_open_end, is_animal & is_open_start)
    before = graph.tracklets[ends]
    after = graph.tracklets[starts]
    distances = _distances(before, after) / graph.pace.stride
    steps = after["first"] - before["last"]
    near = np.flatnonzero(distances < np.where(steps <= MAX_LEAP_FRAMES, MAX_LEAP, MAX_HIDDEN))
    links = np.flatnonzero(is_used & ~graph.touches)
    skipped = graph.tracklets["first"][graph.targets] - graph.tracklets["last"][graph.sources]
    ends = np.append(graph.sources[links], ends[near])
    starts = np.append(graph.targets[links], starts[near])
    by_link = (1 + graph.gaps[links]) * skipped[links]
    order = np.append(by_link, (1 + distances[near]) * steps[near]).argsort(kind="stable")
    return np.column_stack([ends, starts])[order]


def _joined(
    graph: Graph, counts: np.ndarray, territories: np.ndarray, handovers: np.ndarray, most: int
) -> np.ndarray:
    """Join the territories (T,) at both ends of some handovers, if that takes fewer individuals.

    Fewer than `most` are no gain: two cages may have one mouse each, and those be out in turn.
    """

    def lasting(own: np.ndarray) -> int:
        return int(np.sum(_frames_at_least(graph, counts, own) >= MIN_HELD * graph.pace.tick))

    inhabited = np.unique(territories[counts > 0]) if most else ()
    spare = sum(lasting(np.flatnonzero(territories == n)) for n in inhabited) - most
    pairs = territories[handovers]
    pairs = pairs[pairs[:, 0] != pairs[:, 1]]
    roots = np.arange(territories.max() + 1)
    members = {n: np.flatnonzero(territories == n) for n in np.unique(pairs).tolist()}
    refused = set()
    for pair in pairs.tolist():
        one, other = sorted(roots[pair].tolist())
        if one == other or (one, other) in refused:
            continue
        apart = [_frames_at_least(graph, counts, members[n]) for n in (one, other)]
        both = np.append(members[one], members[other])
        held = min(MIN_HELD * graph.pace.tick, apart[0][0], apart[1][0])
        needed = sum(np.sum(frames >= held) for frames in apart)
        saved = lasting(members[one]) + lasting(members[other]) - lasting(both) if most else 0
        is_needed = 0 <= spare < saved
        if np.sum(_frames_at_least(graph, counts, both) >= held) < needed and not is_needed:
            spare -= saved
            members[one] = both
            roots[roots == other] = one
        else:
            refused.add((one, other))
    return roots[territories]


def _frames_at_least(graph: Graph, counts: np.ndarray, members: np.ndarray) -> np.ndarray:
    """Count the frames in which some tracklets hold at least 1, 2 and so on individuals."""
    return np.bincount(graph.in_view(counts, members))[:0:-1].cumsum()[::-1]


def _is_closed(graph: Graph, counts: np.ndarray, traffic: Traffic, members: np.ndarray) -> bool:
    """Tell whether the same individuals stay in some tracklets, if at times unseen."""
    tracklets = graph.tracklets[members]
    in_view = graph.in_view(counts, members)
    usual = np.median(in_view)
    is_steady = np.abs(in_view - usual).mean() < MAX_UNSTEADY * usual
    crossings = traffic.crossings[members].sum()
    if graph.is_upright and (crossings or not is_steady):  # people come and go, also by doors
        return False
    entered = tracklets[traffic.entries[members] > 0]
    left = tracklets[traffic.exits[members] > 0]
    if len(entered) > in_view.max() and len(left):  # they may stream from one door to another
        some = entered[:: 1 + len(entered) // RECENT]
        if np.median(_distances(left, some[:, None]).min(1)) > MAX_HIDDEN * graph.pace.stride:
            return False
    places = np.append(tracklets["start"], tracklets["end"])
    extent = max(np.hypot(*np.ptp(_xy(places), axis=0)), tracklets["travel"].max())
    travelled = tracklets["mirroring"]["path"] @ counts[members]
    return not crossings or bool(is_steady and travelled > MIN_ROAMING * extent * crossings)


def _loose(graph: Graph, is_chosen: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Tell which tracklets (T,) have none of some links (L,) at their end, and at their start."""
    count = len(graph.tracklets)
    onward = np.bincount(graph.sources, is_chosen, count)
    backward = np.bincount(graph.targets, is_chosen, count)
    return onward == 0, backward == 0


def _successions(
    graph: Graph, is_end: np.ndarray, is_start: np.ndarray
) -> tuple[np.ndarray, np.ndarray]:
    """Pair each of some tracklets that start with the `RECENT` of some that ended before."""
    ends = np.flatnonzero(is_end)
    ends = ends[graph.tracklets["last"][ends].argsort(kind="stable")]
    starts = np.flatnonzero(is_start)
    earlier = graph.tracklets["last"][ends].searchsorted(graph.tracklets["first"][starts])
    rows, back = np.nonzero(np.arange(RECENT) < earlier[:, None])
    return ends[earlier[rows] - 1 - back], starts[rows]


def _distances(before: np.ndarray, after: np.ndarray) -> np.ndarray:
    """Measure from the ends of some tracklets to the starts of others, in usual sides."""
    return np.abs(after["start"] - before["end"]) / np.sqrt(after["area"] / after["size"])


def _xy(points: np.ndarray) -> np.ndarray:
    return np.column_stack([points.real, points.imag])
