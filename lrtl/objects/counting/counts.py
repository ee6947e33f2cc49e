"""Count the individuals in each run of blobs, by a minimum-cost flow over the clip.

Costs are in frames: an individual gains up to 1 in each frame in which it has a blob of its own.
"""

import numpy as np
from numpy.typing import ArrayLike

from lrtl.objects.counting.runs import NEAR, TOUCHING, Graph, ranks_in

# The costs of appearing or vanishing: in the first or last frame, at the frame's edge in an open
# and in a closed arena, anywhere else, and in addition out of or into another blob.
OUTER, OPEN_DOOR, CLOSED_DOOR, NOWHERE, SPLIT = 0.4, 4, 15, 25, 30
MAX_UNSTEADY = 0.12  # mean deviation of the count in a closed arena, as a fraction of its median
TRAVEL = 0.7, 2  # that shows no and sure motion, in standard deviations along a blob's axis
DRIFT = 0.2, 0.6  # of a part and of a separate object, in square roots of its area
PASSENGER, CROWDING = 0.25, 1.2  # costs of a small object in another's blob, and of one too many
DULL = 0.45, 0.7  # contrasts of a reflection and of an object, relative to an individual's
MIN_RESTING, MIN_WAITED = 0.15, 0.7  # size of an object that rests at the end, and at the start
MIN_SEEN = 0.9  # of a stated count; with fewer in view, the footage contradicts it
GROWTHS = 1, 1.15, 1.3, 1.45  # factors on the sizes, which are tried until a count is reached
MAX_SLOTS = 12  # individuals in a blob whose costs differ
WINDOW = 6000  # runs that are solved together; the first two thirds keep their result


def count_individuals(
    graph: Graph, shortest: int, most: int, keeps_still: bool
) -> tuple[np.ndarray, ...]:
    """Return the number of individuals in each run, and on each link.

    Lasting individuals are found first. Unless there are at `most` that many, an object among the
    other runs needs only `shortest` frames, and size alone never makes a blob several individuals:
    it may be a lorry or a hand.
    """
    runs, sources, targets = graph.runs, graph.sources, graph.targets
    mobility, lasting = _chain_ratings(graph)
    drifts = np.interp(np.abs(runs["drift"]) / np.sqrt(runs["area"]), DRIFT, [-1, 1])
    evidence = np.minimum(np.maximum(runs["evidence"], drifts), 1 if keeps_still else mobility)
    evidence[_halves(runs)] = -1
    is_next = runs["first"][targets] == runs["last"][sources] + 1
    nearness, splits = (1 - graph.gaps / NEAR).clip(0) * is_next, np.zeros((2, len(runs)))
    is_outer = [runs["first"] == 0, runs["last"] == graph.length - 1]
    for row, own in zip(splits, (targets, sources), strict=True):
        np.maximum.at(row, own, SPLIT * nearness)

    def solve(
        at_edge: ArrayLike, inside: float, taken: ArrayLike = 0, sizes: np.ndarray = runs["size"]
    ) -> tuple[np.ndarray, ...]:
        doors = np.where(is_outer, OUTER, np.where(runs["edge"], at_edge, inside + splits))
        gains, limits = np.where(taken, -PASSENGER, evidence), np.where(taken, PASSENGER, CROWDING)
        return _flow(graph, gains, sizes, limits + np.zeros(len(runs)), doors, most)

    brief = max(shortest / 2 - 0.25, OUTER)
    if most:  # a few that never show alone are most likely in the largest blobs
        for growth in GROWTHS:
            counts, flows = solve(brief, brief, sizes=growth * runs["size"])
            if not MIN_SEEN * most <= in_view_of(graph, counts).max() < most:
                break
        return counts, flows
    at_edge = np.interp(runs["size"], [0.3, 1], [OPEN_DOOR, CLOSED_DOOR])  # a leaver shrinks first
    counts, flows = solve(at_edge, NOWHERE)
    if population := population_of(graph, counts):
        # What else shows at times needs contrast and motion, or one of them if it is large.
        signs = np.sort([np.interp(runs["contrast"], DULL, [-1, 1]), 2 * mobility - 1], 0)
        is_real = np.where(runs["size"] < 0.5, *signs)
        np.minimum(evidence, is_real, out=evidence, where=lasting < 0.5)
        # A single individual may be replaced at the edge.
        counts, flows = solve(CLOSED_DOOR if population > 1 else at_edge, NOWHERE)
    more = solve(brief, brief, counts)
    return counts + more[0], flows + more[1]


def in_view_of(graph: Graph, counts: np.ndarray) -> np.ndarray:
    """Sum the counts of the runs in each frame, idle ones included."""
    ends = graph.runs["first"], graph.runs["last"] + 1
    come, go = (np.bincount(frames, counts, graph.length + 1) for frames in ends)
    return (come - go).cumsum()[:-1].repeat(graph.durations)


def population_of(graph: Graph, counts: np.ndarray) -> int:
    """Give the number of individuals in a closed arena, or 0 if they come and go."""
    usual = int(np.median(in_view := in_view_of(graph, counts)))
    return usual if np.abs(in_view - usual).mean() < MAX_UNSTEADY * usual else 0


def _chain_ratings(graph: Graph) -> tuple[np.ndarray, np.ndarray]:
    """Rate from 0 to 1 whether each run shows something that moves, and how long that lasts.

    Captions, shadows and stirred bedding never move. What rests at the clip's ends may be waiting.
    """
    runs, sources, targets = graph.runs, graph.sources, graph.targets
    costs = graph.costs + 2 * np.abs(np.log(runs["area"][sources] / runs["area"][targets]))
    is_best = (ranks_in(sources, costs) == 0) & (ranks_in(targets, costs) == 0)
    chains, (travel, lengths, waits) = graph.chains(is_best & (costs < 5)), np.zeros((3, len(runs)))
    np.maximum.at(travel, chains, runs["travel"] + np.abs(runs["start"] - runs["start"][chains]))
    variances = runs["variances"][:, int(graph.is_upright)]  # what is upright walks sideways
    np.maximum.at(lengths, chains, np.sqrt(variances / runs["size"].clip(0.1, 1)))
    may_wait = (runs["size"] > MIN_RESTING) | (runs["edge"][chains] != 0)
    waits[chains[may_wait & (runs["last"] == graph.length - 1)]] = 1
    waits[chains[(runs["size"] > MIN_WAITED) & (runs["first"] == 0)]] = 1
    mobility = np.maximum(waits, np.interp(travel / lengths.clip(1e-9), TRAVEL, [0, 1]))
    frames = np.bincount(chains, runs["last"] - runs["first"] + 1)
    return mobility[chains], frames[chains] / graph.length


def _halves(runs: np.ndarray) -> np.ndarray:
    """List the runs that travel rigidly beside a larger one, from their start to their end."""
    order = np.lexsort((-runs["area"], runs["last"], runs["first"]))
    order = order[np.square(runs["travel"][order]) > runs["area"][order]]
    one, other = runs[order[:-1]], runs[order[1:]]
    before, after = other["start"] - one["start"], other["end"] - one["end"]
    gaps = np.abs(after)
    for run in (one, other):
        turn = np.square(np.cos(np.angle(after / run["axis"])))
        gaps -= 2 * np.sqrt(turn * run["variances"][:, 0] + (1 - turn) * run["variances"][:, 1])
    is_rigid = np.maximum(gaps, 2 * np.abs(after - before)) < TOUCHING * np.sqrt(other["area"])
    return order[1:][is_rigid & (one[["first", "last"]] == other[["first", "last"]])]


def _flow(
    graph: Graph,
    evidence: np.ndarray,
    sizes: np.ndarray,
    limits: np.ndarray,
    doors: np.ndarray,
    most: int,
) -> tuple[np.ndarray, np.ndarray]:
    """Count, given the runs' highest costs of crowding, and those (2, n) of coming and going."""
    runs, count = graph.runs, len(graph.runs)
    first, last = runs["first"], runs["last"]
    slots = np.repeat(np.arange(count), (sizes + 2.5).clip(max=MAX_SLOTS).astype(int))
    ranks = np.arange(len(slots)) - slots.searchsorted(slots)
    crowding = (2.5 * (ranks + 0.55 - 0.9 * sizes[slots])).clip(
        -0.5 if most else 0.02, limits[slots]
    )
    holding = (
        np.where(ranks, crowding + 0.001 * ranks, -evidence[slots]) * (last - first + 1)[slots]
    )

    # A run has a node for its start and one for its end. Absent individuals pass through a chain.
    times, (starts, ends) = np.union1d(first, last + 1), np.arange(2 * count).reshape(2, -1)
    chain = 2 * count + np.arange(len(times) + 1)
    kinds = [  # of arcs: their tails, heads, costs and capacities
        (starts[slots], ends[slots], holding, np.where(np.roll(ranks, -1), 1, np.inf)),
        (ends[graph.sources], starts[graph.targets], graph.costs, np.inf),
        (chain[times.searchsorted(first)], starts, doors[0], np.inf),
        (ends, chain[times.searchsorted(last + 1)], doors[1], np.inf),
        (chain[:-1], chain[1:], 0, np.inf),
    ]
    arcs = np.hstack([np.broadcast_arrays(*kind) for kind in kinds])
    supplies = np.bincount(chain[:1], [most or count], chain[-1] + 1)
    flows = _solve(arcs, supplies, np.concatenate([first, last, times]), first)
    held, linked = np.split(flows, len(slots) + np.array([0, len(graph.sources)]))[:2]
    return np.bincount(slots, held).astype(int), linked


def _solve(
    arcs: np.ndarray, supplies: np.ndarray, times: np.ndarray, starts: np.ndarray
) -> np.ndarray:
    """Send the nodes' supplies forwards in time at the least cost, in windows of runs' `starts`."""
    from scipy.optimize import linprog  # a slow import, which a moving camera does not need
    from scipy.sparse import coo_array

    (tails, heads), (costs, limits) = arcs[:2].astype(int), arcs[2:]
    order, flows, done = times[tails].argsort(kind="stable"), np.zeros(len(tails), int), 0
    leaves, step = times[tails[order]], WINDOW * 2 // 3
    for run in range(0, len(starts), step):
        keep = end = len(order)
        if run + WINDOW < len(starts):
            keep, end = leaves.searchsorted(starts[[run + step, run + WINDOW]], "right")
        if keep == done:
            continue
        own = order[done:end]
        nodes, columns = np.unique(tails[own]), np.arange(len(own))
        inside = np.isin(heads[own], nodes)  # the other arcs leave the window
        rows = nodes.searchsorted(np.append(tails[own], heads[own][inside]))
        signs = np.repeat([1, -1], [len(own), inside.sum()])
        balance = coo_array((signs, (rows, np.append(columns, columns[inside]))))
        bounds = np.column_stack([np.zeros(len(own)), limits[own]])
        solved = linprog(costs[own], None, None, balance, supplies[nodes], bounds, "highs-ds").x
        kept, done = own[: keep - done], keep
        flows[kept] = solved[: len(kept)].round()  # the optimum of a flow is whole
        np.add.at(supplies, heads[kept], flows[kept])
    return flows
