"""Tell where the individuals of a stated count may be, so that the count invents none."""

import numpy as np

from lrtl.objects.counting.appearance import are_alike
from lrtl.objects.counting.flow import Flow
from lrtl.objects.counting.graph import Graph, connected

# Size of each part when a pair parts. Raising it cuts fewer lone animals, and fewer pairs.
MIN_PARTNER = 0.3
# Ticks for which the kinds of a stated count must be in view together. More admit more kinds.
MIN_COMPLETE = 8
MAX_KINDS = 32  # that are told apart; the rarer ones are admitted
MAX_MARK_TRAVEL = 0.25  # sides; raising it takes animals that wriggle for marks on the floor
MIN_MARK_TIME = 0.8  # of the clip; in the rest, animals may cover a mark


def find_pairs(graph: Graph, evidence: np.ndarray) -> np.ndarray:
    """Tell which tracklets (T,) continue a blob that is ever seen to part or to merge.

    Only these may hold several individuals for their size. Any other is one large animal.
    """
    count = len(graph.tracklets)
    is_partner = (graph.tracklets["size"] > MIN_PARTNER) & (evidence > 0)
    touches = graph.touches
    parts = np.bincount(graph.sources, touches & is_partner[graph.targets], count)
    merged = np.bincount(graph.targets, touches & is_partner[graph.sources], count)
    families = connected(count, graph.sources[touches], graph.targets[touches])
    return np.bincount(families, (parts > 1) | (merged > 1))[families] > 0


def find_strangers(graph: Graph, flow: Flow, chains: np.ndarray, most: int) -> np.ndarray:
    """Tell which tracklets (T,) show something else than the `most` individuals, such as a ball.

    The things of a `flow` without a count are sorted into kinds by appearance. The kinds that are
    seen most, and are nearest the usual size, are admitted until they show so many at once.
    """
    tracklets = graph.tracklets
    kinds = _kinds(graph, flow.counts == 1, chains)
    has_kind = kinds >= 0
    typical = np.exp(-np.abs(np.log(tracklets["size"])))
    weights = np.bincount(kinds[has_kind], (graph.frames * typical)[has_kind])
    is_admitted = ~has_kind
    for kind in weights.argsort()[::-1]:
        is_admitted |= kinds == kind
        in_view = graph.in_view(flow.counts * is_admitted)
        if np.sum(in_view >= most) >= MIN_COMPLETE * graph.pace.tick:
            break

    # An individual can look different in the shade or half hidden. Then it continues a known one.
    is_used = (flow.links > 0) & has_kind[graph.sources] & has_kind[graph.targets]
    paths = connected(len(kinds), graph.sources[is_used], graph.targets[is_used])
    return np.bincount(paths, is_admitted)[paths] == 0


def find_marks(graph: Graph, counts: np.ndarray, most: int) -> np.ndarray:
    """Tell which tracklets (T,) never move, and must leave their id to one that does.

    The detector admits as many still things as its samples lack animals. An animal that those
    samples missed makes the `counts` (T,) of individuals exceed `most`.
    """
    tracklets = graph.tracklets
    sides = np.sqrt(tracklets["area"])
    is_resting = (counts == 1) & (tracklets["travel"] < MAX_MARK_TRAVEL * sides)
    marks = []
    for first in np.flatnonzero(is_resting & (tracklets["first"] == 0)):
        distances = np.abs(tracklets["start"] - tracklets["start"][first])
        own = is_resting & (distances < MAX_MARK_TRAVEL * sides[first])
        if graph.frames[own].sum() > MIN_MARK_TIME * graph.length:
            marks.append(own)
    marks.sort(key=lambda own: tracklets["evidence"][own].mean())
    fullest = np.sort(graph.in_view(counts))[-round(MIN_COMPLETE * graph.pace.tick) :]
    surplus = max(int(fullest.min()) - most, 0)
    return np.any([np.zeros(len(counts), bool), *marks[:surplus]], 0)


def _kinds(graph: Graph, is_single: np.ndarray, chains: np.ndarray) -> np.ndarray:
    """Number (T,) the kinds of some tracklets by their chains' appearance. The others get -1."""
    frames = graph.frames * is_single
    seen = np.bincount(chains, frames, len(chains))
    appearances = np.zeros(graph.tracklets["appearance"].shape)
    np.add.at(appearances, chains, frames[:, None] * graph.tracklets["appearance"])
    appearances /= seen[:, None].clip(1)
    kinds = np.full(len(chains), -1)
    for kind in range(MAX_KINDS):
        unsorted = seen * (kinds < 0)
        if not unsorted.any():
            break
        kinds[(unsorted > 0) & are_alike(appearances, appearances[unsorted.argmax()])] = kind
    return np.where(is_single, kinds[chains], -1)
