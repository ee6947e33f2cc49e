"""Pool the appearance of tracklets that surely show one individual."""

from typing import NamedTuple, Self

import numpy as np

from lrtl.objects.counting.appearance import Metric
from lrtl.objects.counting.flow import Flow
from lrtl.objects.counting.graph import Graph, largest_in

# The weight of a frame in an appearance: at the edge, and at least.
# Raising them lets partial views count for more.
EDGE_WEIGHT, MIN_WEIGHT = 0.2, 0.05
# By which another link must be dearer for a link to be sure. Raising it makes shorter chains.
RIVAL_COST = 1


class Gallery(NamedTuple):
    """The appearance of each of T tracklets, over the chain of those that surely continue it."""

    chains: np.ndarray  # (T,) the first tracklet of each one's chain
    seen: np.ndarray  # (T,) the ticks of the chain that starts there
    appearances: np.ndarray  # (T, FEATURES) likewise
    within: np.ndarray  # their covariance from frame to frame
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

        weights = (
            graph.frames / graph.pace.tick * is_single * tracklets["evidence"].clip(MIN_WEIGHT)
        )
        weights *= np.where(tracklets["edge"], EDGE_WEIGHT, 1)
        seen = np.bincount(chains, weights, count)
        sums = np.zeros(tracklets["appearance"].shape)
        np.add.at(sums, chains, weights[:, None] * tracklets["appearance"])
        appearances = sums / seen[:, None].clip(1e-9)
        offsets = tracklets["appearance"] - appearances[chains]
        within = graph.within + (weights * offsets.T) @ offsets / (weights.sum() + 1)
        return cls(chains, seen, appearances, within, Metric.fit(within, appearances, seen))
