"""Count the individuals in each tracklet, by a minimum-cost flow over the clip.

Costs are in frames: an individual gains up to 1 in each frame in which it has a blob of its own.
"""

import numpy as np
from numpy.typing import ArrayLike

from lrtl.objects.counting.evidence import rate_chains, rate_extras, rate_tracklets
from lrtl.objects.counting.flow import Flow, Prices, cheapest_flow
from lrtl.objects.counting.graph import NEAR, Graph, largest_in

# The costs of an entry or an exit. Raising one keeps more individuals hidden in others' blobs.
AT_CLIP_END = 0.4
AT_OPEN_EDGE = 4
AT_CLOSED_EDGE = 15
ELSEWHERE = 25
AT_SPLIT = 30  # in addition, out of or into another blob
# An object shrinks as it leaves, so the edge is open to the first size and closed to the second.
LEAVING_SIZES = 0.3, 1

# Each further individual in a blob costs this for each individual's area that the blob lacks.
# Raising it lets fewer overlap.
OVERLAP_COST = 2.5
# The area that it needs, and the share of the blob's area that counts. Raising the need does too.
NEEDED, USABLE = 0.55, 0.9
# The least and the most that it costs. Raising the least splits fewer blobs for their size alone.
MIN_CROWDING, MIN_STATED_CROWDING, MAX_CROWDING = 0.02, -0.5, 1.2
RANK_COST = 0.001  # for each one before it, which spreads individuals evenly over blobs
# The cost of a brief object in a lasting one's blob. Raising it gives it a new id afterwards.
PASSENGER = 0.25
SPARE_SLOTS, MAX_SLOTS = 2.5, 12  # places in a blob whose costs differ: beyond its size, and in all

# Mean deviation of the count in a closed arena, as a share of its median.
# Raising it lets more newcomers inherit the ids of leavers.
MAX_UNSTEADY = 0.12
# Share of a stated count that must be in view. Raising it warns of more clips.
MIN_SEEN = 0.9
GROWTHS = 1, 1.15, 1.3, 1.45  # factors on the sizes, which are tried until a count is reached


def count_individuals(graph: Graph, shortest: int, most: int, keeps_still: bool) -> Flow:
    """Count the individuals in each tracklet and on each link.

    Lasting individuals are found first. Unless there are at `most` that many, an object among the
    other tracklets needs only `shortest` frames, and size alone never makes a blob several
    individuals: it may be a lorry or a hand.
    """
    sizes = graph.tracklets["size"]
    chains = rate_chains(graph)
    evidence = rate_tracklets(graph, 1 if keeps_still else chains.mobility)
    brief = max(shortest / 2 - 0.25, AT_CLIP_END)  # an entry and an exit cost just under `shortest`
    if most:  # a few that never show alone are most likely in the largest blobs
        for growth in GROWTHS:
            prices = _prices(graph, evidence, growth * sizes, brief, brief, is_stated=True)
            flow = cheapest_flow(graph, prices, most)
            if not MIN_SEEN * most <= graph.in_view(flow.counts).max() < most:
                break
        return flow

    at_edge = np.interp(sizes, LEAVING_SIZES, [AT_OPEN_EDGE, AT_CLOSED_EDGE])
    lasting = cheapest_flow(graph, _prices(graph, evidence, sizes, at_edge, ELSEWHERE), 0)
    if population := population_of(graph, lasting.counts):
        evidence = np.minimum(evidence, rate_extras(graph, chains))
        if population > 1:  # a single individual may be replaced at the edge
            at_edge = AT_CLOSED_EDGE
        lasting = cheapest_flow(graph, _prices(graph, evidence, sizes, at_edge, ELSEWHERE), 0)
    prices = _prices(graph, evidence, sizes, brief, brief, is_taken=lasting.counts > 0)
    others = cheapest_flow(graph, prices, 0)
    return Flow(lasting.counts + others.counts, lasting.links + others.links)


def population_of(graph: Graph, counts: np.ndarray) -> int:
    """Give the number of individuals in a closed arena, or 0 if they come and go."""
    in_view = graph.in_view(counts)
    usual = int(np.median(in_view))
    return usual if np.abs(in_view - usual).mean() < MAX_UNSTEADY * usual else 0


def _prices(
    graph: Graph,
    evidence: np.ndarray,
    sizes: np.ndarray,
    at_edge: ArrayLike,
    elsewhere: float,
    is_taken: ArrayLike = False,
    is_stated: bool = False,
) -> Prices:
    """Price the tracklets, given the costs of entries and exits, and which have an individual."""
    tracklets = graph.tracklets
    count = len(tracklets)
    slots = np.repeat(np.arange(count), (sizes + SPARE_SLOTS).clip(max=MAX_SLOTS).astype(int))
    ranks = np.arange(len(slots)) - slots.searchsorted(slots)
    least = MIN_STATED_CROWDING if is_stated else MIN_CROWDING
    limits = np.where(is_taken, PASSENGER, np.full(count, MAX_CROWDING))
    crowding = (OVERLAP_COST * (ranks + NEEDED - USABLE * sizes[slots])).clip(least, limits[slots])
    alone = np.where(is_taken, PASSENGER, -evidence)
    holding = np.where(ranks, crowding + RANK_COST * ranks, alone[slots]) * graph.frames[slots]

    is_next = tracklets["first"][graph.targets] == tracklets["last"][graph.sources] + 1
    splits = AT_SPLIT * (1 - graph.gaps / NEAR).clip(0) * is_next
    is_at_edge = tracklets["edge"] != 0
    entries = np.where(is_at_edge, at_edge, elsewhere + largest_in(graph.targets, splits, count))
    exits = np.where(is_at_edge, at_edge, elsewhere + largest_in(graph.sources, splits, count))
    entries[tracklets["first"] == 0] = AT_CLIP_END
    exits[tracklets["last"] == graph.length - 1] = AT_CLIP_END
    return Prices(slots, holding, entries, exits)
