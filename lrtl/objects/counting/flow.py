"""Send individuals through the tracklets at the least cost (Zhang, Li and Nevatia 2008)."""

from typing import NamedTuple

import numpy as np
from numpy.typing import ArrayLike

from lrtl.objects.counting.graph import Graph

# Tracklets that are solved together; the first two thirds keep their result.
# Raising it looks further ahead, in more time.
WINDOW = 6000


class Prices(NamedTuple):
    """What it costs to hold individuals in T tracklets, and to let them come and go."""

    slots: np.ndarray  # (S,) the tracklet of each place; its last place holds any number
    holding: np.ndarray  # (S,) the cost of filling it
    entries: np.ndarray  # (T,)
    exits: np.ndarray  # (T,)


class Flow(NamedTuple):
    """Numbers of individuals."""

    counts: np.ndarray  # (T,) in each tracklet
    links: np.ndarray  # (L,) on each link


class Arcs(NamedTuple):
    """The A arcs of a network."""

    tails: np.ndarray
    heads: np.ndarray
    costs: np.ndarray
    capacities: np.ndarray


def cheapest_flow(graph: Graph, prices: Prices, most: int) -> Flow:
    """Find the flow of at `most` so many individuals at a time, or of any number for 0."""
    first = graph.tracklets["first"]
    last = graph.tracklets["last"]
    count = len(first)
    # A tracklet has a node for its start and one for its end. Absent individuals pass through a
    # line of nodes, one for each time at which they can come or go.
    starts = np.arange(count)
    ends = count + starts
    times = np.union1d(first, last + 1)
    absent = 2 * count + np.arange(len(times) + 1)
    is_last_slot = np.diff(prices.slots, append=count) > 0
    capacities = np.where(is_last_slot, np.inf, 1)
    kinds = [
        _arcs(starts[prices.slots], ends[prices.slots], prices.holding, capacities),
        _arcs(ends[graph.sources], starts[graph.targets], graph.costs),
        _arcs(absent[times.searchsorted(first)], starts, prices.entries),
        _arcs(ends, absent[times.searchsorted(last + 1)], prices.exits),
        _arcs(absent[:-1], absent[1:], 0),
    ]
    arcs = Arcs(*map(np.concatenate, zip(*kinds, strict=True)))
    supplies = np.zeros(absent[-1] + 1)
    supplies[absent[0]] = most or count
    flows = _solve(arcs, supplies, np.concatenate([first, last, times]), first)
    held, others = np.split(flows, [len(prices.slots)])
    return Flow(np.bincount(prices.slots, held).astype(int), others[: len(graph.sources)])


def _arcs(
    tails: np.ndarray, heads: np.ndarray, costs: ArrayLike, capacities: ArrayLike = np.inf
) -> Arcs:
    return Arcs(*np.broadcast_arrays(tails, heads, costs, capacities))


def _solve(arcs: Arcs, supplies: np.ndarray, times: np.ndarray, starts: np.ndarray) -> np.ndarray:
    """Send the nodes' supplies forwards in their `times`, in windows of the tracklets' `starts`."""
    order = times[arcs.tails].argsort(kind="stable")
    departures = times[arcs.tails[order]]
    flows = np.zeros(len(order), int)
    step = WINDOW * 2 // 3
    done = 0
    for tracklet in range(0, len(starts), step):
        keep = end = len(order)
        if tracklet + WINDOW < len(starts):
            keep = departures.searchsorted(starts[tracklet + step], "right")
            end = departures.searchsorted(starts[tracklet + WINDOW], "right")
        if keep == done:
            continue
        window = Arcs(*(field[order[done:end]] for field in arcs))
        kept = order[done:keep]
        flows[kept] = _solve_window(window, supplies)[: len(kept)]
        np.add.at(supplies, arcs.heads[kept], flows[kept])
        done = keep
    return flows


def _solve_window(arcs: Arcs, supplies: np.ndarray) -> np.ndarray:
    """Solve a flow as a linear program. An arc to a node without arcs leaves the network."""
    from scipy.optimize import linprog  # a slow import, which a moving camera does not need
    from scipy.sparse import coo_array

    nodes = np.unique(arcs.tails)
    every = np.arange(len(arcs.tails))
    inner = np.flatnonzero(np.isin(arcs.heads, nodes))
    rows = nodes.searchsorted(np.append(arcs.tails, arcs.heads[inner]))
    signs = np.repeat([1, -1], [len(every), len(inner)])
    balance = coo_array((signs, (rows, np.append(every, inner))))
    bounds = np.column_stack([np.zeros(len(every)), arcs.capacities])
    result = linprog(
        arcs.costs, A_eq=balance, b_eq=supplies[nodes], bounds=bounds, method="highs-ds"
    )
    return result.x.round()  # the optimum of a flow is whole
