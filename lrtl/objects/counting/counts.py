"""Count the individuals in each tracklet, by a minimum-cost flow over the clip.

Costs are in ticks: an individual gains up to 1 in each tick in which it has a blob of its own.
"""

from typing import NamedTuple

import numpy as np
from numpy.typing import ArrayLike

from lrtl.objects.counting.cast import find_marks, find_pairs, find_strangers
from lrtl.objects.counting.compartments import Compartments, confined, find_compartments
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

# The evidence of something unlike all individuals of a stated count, such as a hand or a ball.
STRANGER = -0.1


class Census(NamedTuple):
    """The individuals of a clip."""

    graph: Graph  # with the links that its compartments allow
    flow: Flow
    compartments: Compartments
    is_reflection: np.ndarray  # (T,)
    in_view: np.ndarray  # of each frame, whatever count is stated


def count_individuals(graph: Graph, shortest: int, most: int, keeps_still: bool) -> Census:
    """Count the individuals in each tracklet and on each link.

    An object needs `shortest` frames. Unless there are at `most` so many, size alone never makes a
    blob several individuals: it may be a lorry or a hand.
    """
    chains = rate_chains(graph)
    evidence = rate_tracklets(graph, chains, keeps_still)
    # An entry and an exit cost just under what `shortest` frames gain.
    brief = max(shortest / 2 - 0.25, AT_CLIP_END) / graph.pace.tick
    at_edge = np.interp(graph.tracklets["size"], LEAVING_SIZES, [AT_OPEN_EDGE, AT_CLOSED_EDGE])
    flow = _lasting_then_brief(graph, evidence, at_edge, brief)
    compartments = find_compartments(graph, flow, most)
    is_closed = compartments.is_closed
    if is_closed.any():
        evidence = np.where(is_closed & chains.is_scenery, np.minimum(evidence, 0), evidence)
        judged = np.where(is_closed, np.minimum(evidence, rate_extras(graph, chains)), evidence)
        graph = confined(graph, compartments, judged >= 0)
        flow = _lasting_then_brief(
            graph, judged, np.where(is_closed, AT_CLOSED_EDGE, at_edge), brief
        )
    in_view = graph.in_view(flow.counts)
    if most:
        is_stranger = find_strangers(graph, flow, chains.firsts, most)
        is_stranger |= find_marks(graph, flow.counts * ~is_stranger, most)
        evidence = np.where(is_stranger, STRANGER, evidence)
        least = np.where(find_pairs(graph, evidence), MIN_STATED_CROWDING, MIN_CROWDING)
        flow = cheapest_flow(graph, _prices(graph, evidence, brief, brief, least=least), most)
    return Census(graph, flow, compartments, chains.reality < 0, in_view)


def _lasting_then_brief(
    graph: Graph, evidence: np.ndarray, at_edge: np.ndarray, brief: float
) -> Flow:
    """Find the lasting individuals, and then the brief ones among the other tracklets."""
    lasting = cheapest_flow(graph, _prices(graph, evidence, at_edge, ELSEWHERE), 0)
    prices = _prices(graph, evidence, brief, brief, is_taken=lasting.counts > 0)
    others = cheapest_flow(graph, prices, 0)
    return Flow(lasting.counts + others.counts, lasting.links + others.links)


def _prices(
    graph: Graph,
    evidence: np.ndarray,
    at_edge: ArrayLike,
    elsewhere: float,
    is_taken: ArrayLike = False,
    least: ArrayLike = MIN_CROWDING,
) -> Prices:
    """Price the tracklets, given the costs of entries and exits, and which have an individual."""
    tracklets = graph.tracklets
    count = len(tracklets)
    sizes = tracklets["size"]
    slots = np.repeat(np.arange(count), (sizes + SPARE_SLOTS).clip(max=MAX_SLOTS).astype(int))
    ranks = np.arange(len(slots)) - slots.searchsorted(slots)
    lowest = np.broadcast_to(least, count)[slots]
    limits = np.where(is_taken, PASSENGER, np.full(count, MAX_CROWDING))
    crowding = (OVERLAP_COST * (ranks + NEEDED - USABLE * sizes[slots])).clip(lowest, limits[slots])
    alone = np.where(is_taken, PASSENGER, -evidence)
    holding = np.where(ranks, crowding + RANK_COST * ranks, alone[slots])
    holding *= graph.frames[slots] / graph.pace.tick

    splits = AT_SPLIT * (1 - graph.gaps / NEAR).clip(0) * graph.is_next
    is_at_edge = tracklets["edge"] != 0
    entries = np.where(is_at_edge, at_edge, elsewhere + largest_in(graph.targets, splits, count))
    exits = np.where(is_at_edge, at_edge, elsewhere + largest_in(graph.sources, splits, count))
    entries[tracklets["first"] == 0] = AT_CLIP_END / graph.pace.tick
    exits[tracklets["last"] == graph.length - 1] = AT_CLIP_END / graph.pace.tick
    return Prices(slots, holding, entries, exits)
