"""Rate from -1 to 1 whether a blob or a tracklet shows an individual.

A pair of values is a ramp: the rating is lowest at the first, and highest at the second.
"""

from typing import NamedTuple

import numpy as np

from lrtl.objects.counting.bodies import Blobs, Bodies
from lrtl.objects.counting.graph import TOUCHING, Graph, largest_in, ranks_in
from lrtl.objects.counting.reflections import rate_reflections

# The evidence of a blob by its size: a speck has none, and a crowd may be something else.
SIZES, SIZE_EVIDENCE = [0, 0.45, 0.85, 2.5, 4], [-1, 0, 1, 1, 0]
# A blob counts in full from the inverse of this contrast. Raising it admits fainter blobs.
CONTRAST_GAIN = 1.4
# Grey levels of a ghost and of an object. Raising them drops more noise, and then pale animals.
MIN_CONTRASTS = 7, 17
# Below this share of the usual contrast, an object needs this size, and so many times the travel.
# Raising them drops more stirred bedding and glints, and then pale animals.
MAX_FAINT, MIN_FAINT_SIZE, FAINT_TRAVEL = 0.35, 0.5, 3
# Within these sides of a weightier blob, a blob with these shares of its weight is its part.
# Raising the reaches joins more tails to their bodies, and more young to their mothers.
PART_WEIGHTS, PART_REACHES = [0.1, 0.5], [1.3, 0.5]
HOST_REACH = 5  # sides from a centre, beyond which no part is looked for
# A smaller or weaker blob beside a weightier one is its part, however it moves.
MIN_COMPANION, MIN_COMPANION_STRENGTH = 0.08, 0.5
# Sides by which a blob drifts from its neighbour. Raising them takes more companions for parts.
DRIFT = 0.2, 0.6
# Deviations along its axis that a blob travels. Raising them drops more slow animals as still.
TRAVEL = 0.7, 2
# Minimum size of a still blob that counts in the last frame, and in the first.
# Raising them drops more animals that wait, and more ghosts of those that have left.
MIN_RESTING, MIN_WAITED = 0.15, 0.7
# A link joins a chain below this cost, to which a change of area by a factor of e adds the second.
MAX_CHAIN_COST, GROWTH_COST = 5, 2
# Contrasts of an extra object in a closed arena. Raising them takes more for shadows.
DULL = 0.45, 0.7
# From this size, it needs only contrast or motion. Raising it drops more of them.
MIN_LARGE = 0.5


class Rated(NamedTuple):
    """The B blobs of a frame."""

    evidence: np.ndarray
    hosts: np.ndarray  # the weightier neighbour from which each may drift, or else itself


class Chains(NamedTuple):
    """What is known of each of T tracklets from those that plainly continue it."""

    mobility: np.ndarray  # from 0 to 1, whether it moves
    lasting: np.ndarray  # the share of the clip in which it shows
    reality: np.ndarray  # see `rate_reflections`
    firsts: np.ndarray  # see `Graph.chains`
    is_scenery: np.ndarray  # see `_find_scenery`


def rate_blobs(blobs: Blobs, sizes: np.ndarray, bodies: Bodies) -> Rated:
    """Rate the blobs of a frame, given their sizes.

    A blob holds an individual if it has the usual size and contrast, or if it keeps away from all
    weightier blobs. Any other is a shadow or a part of its neighbour, unless it drifts from it.
    """
    strengths = (CONTRAST_GAIN * blobs.contrasts / bodies.contrast).clip(max=1) ** 2
    if len(bodies.coats):
        strengths[bodies.has_coat(np.median(blobs.colours, 1))] = 1
    evidence = np.interp(sizes * strengths, SIZES, SIZE_EVIDENCE)
    weights = blobs.areas * strengths
    points = blobs.points[:, ::2]
    centres = points.mean(1)
    sides = np.sqrt(blobs.areas)
    hosts = np.arange(len(sizes))
    for one in np.flatnonzero(evidence < 1):
        is_near = abs(centres - centres[one]) < HOST_REACH * sides
        near = np.flatnonzero(is_near & (weights > weights[one]))
        distances = np.abs(points[near, :, None] - points[one]).min((1, 2), initial=np.inf)
        reaches = sides[near] * np.interp(weights[one] / weights[near], PART_WEIGHTS, PART_REACHES)
        apart = (2 * distances / reaches - 1).min(initial=1).clip(0)
        evidence[one] += (1 - evidence[one]) * apart
        if len(near) and sizes[one] > MIN_COMPANION and strengths[one] > MIN_COMPANION_STRENGTH:
            hosts[one] = near[(distances / reaches).argmin()]
    distinct = np.interp(blobs.contrasts, MIN_CONTRASTS, [-1, 1])
    return Rated(np.minimum(evidence, distinct), hosts)


def rate_chains(graph: Graph) -> Chains:
    """Rate whether each tracklet shows something that moves, and how long that lasts.

    Captions, shadows and stirred bedding never move. What rests at the clip's ends may be waiting.
    """
    tracklets = graph.tracklets
    count = len(tracklets)
    growth = np.abs(np.log(tracklets["area"][graph.sources] / tracklets["area"][graph.targets]))
    costs = graph.costs + GROWTH_COST * growth
    is_best = (ranks_in(graph.sources, costs) == 0) & (ranks_in(graph.targets, costs) == 0)
    chains = graph.chains(is_best & (costs < MAX_CHAIN_COST))

    away = np.abs(tracklets["start"] - tracklets["start"][chains])
    travel = largest_in(chains, tracklets["travel"] + away, count)
    variances = tracklets["variances"][:, int(graph.is_upright)]  # what is upright walks sideways
    lengths = largest_in(chains, np.sqrt(variances / tracklets["size"].clip(0.1, 1)), count)
    frames = np.bincount(chains, graph.frames, count)
    is_faint = np.bincount(chains, graph.frames * tracklets["contrast"], count) < MAX_FAINT * frames
    is_small = (
        np.bincount(chains, graph.frames * tracklets["size"], count) < MIN_FAINT_SIZE * frames
    )
    lengths[is_faint] *= FAINT_TRAVEL
    mobility = np.interp(travel / lengths.clip(1e-9), TRAVEL, [0, 1]) * ~(is_faint & is_small)

    may_rest = (tracklets["size"] > MIN_RESTING) | (tracklets["edge"][chains] != 0)
    is_waiting = may_rest & (tracklets["last"] == graph.length - 1)
    is_waiting |= (tracklets["size"] > MIN_WAITED) & (tracklets["first"] == 0)
    is_scenery = _find_scenery(graph, mobility[chains] == 0, is_waiting)
    mobility[chains[is_waiting & ~is_faint[chains]]] = 1
    lasting = frames / graph.length
    reality = rate_reflections(graph, chains)
    is_scenery = np.isin(chains, chains[is_scenery])
    return Chains(mobility[chains], lasting[chains], reality, chains, is_scenery)


def _find_scenery(graph: Graph, is_still: np.ndarray, is_waiting: np.ndarray) -> np.ndarray:
    """Tell which tracklets (T,) at an end of the clip show a change of the scene.

    An animal that rests at only one end has walked to or from its place. A nudged wall or a heap
    of bedding appears or vanishes there, and only once. The mask of a huddling animal flickers.
    """
    tracklets = graph.tracklets
    count = len(tracklets)
    is_scenery = np.zeros(count, bool)
    has_pause = np.ptp(tracklets["time"] - tracklets["last"]) >= graph.pace.long_pause
    if has_pause or graph.is_upright:  # an animal may have moved unseen, and people use doors
        return is_scenery
    is_first = tracklets["first"] == 0
    is_last = tracklets["last"] == graph.length - 1
    appears = ~is_first & (np.bincount(graph.targets, graph.touches, count) == 0)
    vanishes = ~is_last & (np.bincount(graph.sources, graph.touches, count) == 0)
    own = tracklets[is_still & is_waiting]

    def count_at_place(is_chosen: np.ndarray) -> np.ndarray:
        distances = np.abs(own["start"][:, None] - tracklets["start"][is_still & is_chosen])
        return np.count_nonzero(distances < np.sqrt(own["area"][:, None]) / 2, axis=1)

    stays = (count_at_place(is_first) > 0) & (count_at_place(is_last) > 0)
    is_scenery[is_still & is_waiting] = (count_at_place(appears | vanishes) == 1) & ~stays
    return is_scenery


def rate_tracklets(graph: Graph, chains: Chains, keeps_still: bool) -> np.ndarray:
    """Rate each tracklet by its blobs, its drift and its chain."""
    tracklets = graph.tracklets
    drifts = np.interp(np.abs(tracklets["drift"]) / np.sqrt(tracklets["area"]), DRIFT, [-1, 1])
    evidence = np.minimum(np.maximum(tracklets["evidence"], drifts), chains.reality)
    may_be_still = keeps_still & (tracklets["contrast"] > MAX_FAINT)
    evidence = np.minimum(evidence, np.maximum(chains.mobility, may_be_still))
    evidence[_halves(tracklets)] = -1
    return evidence


def rate_extras(graph: Graph, chains: Chains) -> np.ndarray:
    """Rate what shows at times in a closed arena: it needs contrast and motion, or one if large."""
    by_contrast = np.interp(graph.tracklets["contrast"], DULL, [-1, 1])
    by_motion = 2 * chains.mobility - 1
    both = np.minimum(by_contrast, by_motion)
    either = np.maximum(by_contrast, by_motion)
    ratings = np.where(graph.tracklets["size"] < MIN_LARGE, both, either)
    return np.where(chains.lasting < 0.5, ratings, 1)


def _halves(tracklets: np.ndarray) -> np.ndarray:
    """List the tracklets that travel rigidly beside a larger one, from its start to its end."""
    order = np.lexsort((-tracklets["area"], tracklets["last"], tracklets["first"]))
    order = order[np.square(tracklets["travel"][order]) > tracklets["area"][order]]
    larger = tracklets[order[:-1]]
    smaller = tracklets[order[1:]]
    before = smaller["start"] - larger["start"]
    after = smaller["end"] - larger["end"]
    gaps = np.abs(after)
    for one in (larger, smaller):  # subtract its radius towards the other
        along = np.square(np.cos(np.angle(after / one["axis"])))
        gaps -= 2 * np.sqrt(along * one["variances"][:, 0] + (1 - along) * one["variances"][:, 1])
    is_rigid = np.maximum(gaps, 2 * np.abs(after - before)) < TOUCHING * np.sqrt(smaller["area"])
    is_simultaneous = larger[["first", "last"]] == smaller[["first", "last"]]
    return order[1:][is_rigid & is_simultaneous]
