"""Follow each blob until it meets or loses another, and summarise these runs and their links."""

from array import array
from typing import Any, NamedTuple

import numpy as np

from lrtl.objects.counting.bodies import SAMPLES, Blobs, Bodies
from lrtl.objects.counting.looks import FEATURES, colour_of, describe, ellipses

LONG_PAUSE = 50  # hidden frames after which nothing is known about an object that was moving
# Distances are in sides, which are square roots of the smaller blob's area.
REACH, NEAR, TOUCHING = 5.0, 2.0, 0.25
MAX_GROWTH = 1.4  # of a blob's area over its mean in the run
MAX_LINKS = 4  # from earlier frames to the start of a run
MAX_COLOUR_DISTANCE = 20  # grey levels from a blob's typical colour to the nearest of another's
MIN_CONTRAST = 12  # grey levels; a blob with less is a ghost
MIN_COMPANION = 0.08  # of an individual; a smaller blob beside one is its part, however it moves
MAX_REFLECTION = 0.3  # of the usual contrast

RUN: Any = np.dtype(
    [
        *((name, np.int32) for name in ("number", "first", "last")),
        ("time", np.int64),
        *((name, np.complex64) for name in ("start", "end", "velocity", "axis", "edge")),
        # These are means over the run's frames. Size and contrast are relative to an individual's.
        *((name, np.float32) for name in ("area", "size", "contrast", "evidence")),
        ("drift", np.complex64),  # how far it has moved relative to a larger neighbour
        ("travel", np.float32),  # the largest distance from its start
        ("variances", np.float32, 2),
        ("look", np.float32, FEATURES),
    ]
)
OUTLINE: Any = np.dtype(
    [("points", np.complex64, SAMPLES // 2), ("palette", "f4", (SAMPLES // 2, 3))]
)


class Graph(NamedTuple):
    """The runs of a clip in the order of their starts, and the L links to them in that order."""

    durations: np.ndarray  # of the frames; one with idle frames after it lasts longer than 1
    runs: np.ndarray  # of the type `RUN`
    sources: np.ndarray  # (L,) the run from whose end a link leads
    targets: np.ndarray  # (L,) and the one to whose start
    gaps: np.ndarray  # (L,) their distance
    costs: np.ndarray  # (L,) by that distance, the missed frames and the colours
    within: np.ndarray  # the covariance of `look` within runs
    is_upright: bool

    @property
    def length(self) -> int:
        """The number of frames."""
        return len(self.durations)

    def chains(self, is_chosen: np.ndarray) -> np.ndarray:
        """Give each run the first of its chain, along some links (L,) that never branch."""
        chains = np.arange(len(self.runs))
        for source, target in zip(self.sources[is_chosen], self.targets[is_chosen], strict=True):
            chains[target] = chains[source]
        return chains


class Runs:
    """Take the blobs of a clip's frames in order. A link bridges fewer than `gap` missed frames."""

    def __init__(self, bodies: Bodies, gap: int) -> None:
        self.bodies, self.gap, self.count, self.durations = bodies, gap, 0, array("I")
        self.ended, self.links = bytearray(), array("d")
        self.scatter, self.scattered = np.zeros((FEATURES, FEATURES)), 1
        # The runs of the last frame, and those that ended shortly before it.
        self.open, self.outlines = np.zeros(0, RUN), np.zeros(0, OUTLINE)
        self.lost, self.lost_outlines = self.open, self.outlines

    def add(self, time: int, idle: int, blobs: Blobs) -> np.ndarray:
        """Add a frame whose `time` counts hidden frames, but not the `idle` ones that repeat it.

        Return the run of each blob.
        """
        now, outlines = self._describe(len(self.durations), time, blobs)
        now["evidence"], hosts = _evidence(blobs, now["size"], self.bodies.contrast)
        old, new, gaps, is_pair, goes_on = self._match(now, outlines)
        nearest = np.lexsort((-gaps, new))
        now["velocity"][new[nearest]] = self.open["velocity"][old[nearest]]
        moved = is_pair & (goes_on | (now["edge"][new] != 0))  # elsewhere, growth shifts a centre
        steps = now["end"][new[moved]] - self.open["end"][old[moved]]
        now["velocity"][new[moved]] += (steps - now["velocity"][new[moved]]) / 2
        now["drift"] = now["velocity"] - now["velocity"][hosts]
        self._continue(old[goes_on], new[goes_on], now, outlines)
        starts = np.setdiff1d(np.arange(len(now)), new[goes_on], assume_unique=True)
        ends = np.setdiff1d(np.arange(len(self.open)), old[goes_on], assume_unique=True)
        now["number"][starts] = self.count + np.arange(len(starts))
        self.count += len(starts)
        self.ended += self.open[ends].tobytes()
        recent = self.lost["time"] >= time - self.gap
        self.lost = np.append(self.lost[recent], self.open[ends])
        self.lost_outlines = np.append(self.lost_outlines[recent], self.outlines[ends])
        if len(starts) and len(self.lost):
            outlines[starts] = self._link(now[starts], outlines[starts])
        self.open, self.outlines = now, outlines
        self.lost["time"] -= idle
        self.durations.append(1 + idle)
        return now["number"].copy()

    def finish(self) -> Graph:
        """End the clip."""
        runs = np.append(np.frombuffer(self.ended, RUN), self.open)
        runs, links = runs[runs["number"].argsort()], np.array(self.links).reshape(-1, 3).T
        (sources, targets), gaps = links[:2].astype(int), links[2]
        kept = ~_are_leaps(runs, sources, targets, gaps)
        sources, targets, gaps = sources[kept], targets[kept], gaps[kept]
        steps = runs["first"][targets] - runs["last"][sources]
        areas = runs["area"][np.array([sources, targets])]
        colours = colour_of(runs["look"])
        tints = np.abs(colours[sources] - colours[targets]).max(1) / MAX_COLOUR_DISTANCE
        costs = 1.5 * gaps + 0.3 * gaps**2 / steps**0.5 + 0.4 * (steps - 1)
        costs += 2 * (tints - 1).clip(0, 2) * areas.min(0) / areas.max(0)
        about = self.scatter / self.scattered, self.bodies.is_upright
        return Graph(np.array(self.durations), runs, sources, targets, gaps, costs, *about)

    def _describe(self, index: int, time: int, blobs: Blobs) -> tuple[np.ndarray, np.ndarray]:
        now, outlines = np.zeros(len(blobs.areas), RUN), np.zeros(len(blobs.areas), OUTLINE)
        now["first"], now["last"], now["time"], now["edge"] = index, index, time, blobs.edges
        now["start"] = now["end"] = blobs.points.mean(1)
        now["area"], now["size"] = blobs.areas, blobs.areas / self.bodies.expected(blobs.points)
        now["variances"], now["axis"] = ellipses(blobs.points)
        now["look"] = describe(blobs, self.bodies)
        now["contrast"] = blobs.contrasts / self.bodies.contrast
        outlines["points"], outlines["palette"] = blobs.points[:, ::2], blobs.colours[:, ::2]
        return now, outlines

    def _match(self, now: np.ndarray, outlines: np.ndarray) -> tuple[np.ndarray, ...]:
        """List near pairs of an open run and a blob, with their gaps, if sole, and if one run."""
        old, new, gaps = _distances(self.open, self.outlines, now, outlines, NEAR)
        pairs = (gaps < TOUCHING) | (ranks_in(old, gaps) == 0) | (ranks_in(new, gaps) == 0)
        old, new, gaps = old[pairs], new[pairs], gaps[pairs]
        before, after = self.open[old], now[new]
        is_pair = (np.bincount(old)[old] == 1) & (np.bincount(new)[new] == 1)
        is_pair &= after["time"] == before["time"] + 1
        goes_on = is_pair & (np.abs(np.log(after["area"] / before["area"])) < np.log(MAX_GROWTH))
        goes_on &= after["edge"] == before["edge"]
        for pair in np.flatnonzero(goes_on & (after["edge"] != 0)):  # a newcomer may replace it
            goes_on[pair] = _is_among(outlines[new[pair]], self.outlines[old[pair]])
        return old, new, gaps, is_pair, goes_on

    def _continue(
        self, old: np.ndarray, new: np.ndarray, now: np.ndarray, outlines: np.ndarray
    ) -> None:
        """Replace the summaries of some blobs by those of the open runs that they continue."""
        before, after = self.open[old], now[new]
        frames = after["last"] - before["first"] + 1
        single = (np.abs(np.log(after["size"])) < 0.5) & (after["edge"] == 0)
        offsets = (after["look"] - before["look"])[single]
        self.scatter += (offsets.T * (1 - 1 / frames[single])) @ offsets
        self.scattered += len(offsets)
        for name in ("number", "first", "start"):
            after[name] = before[name]
        for name in ("area", "size", "contrast", "evidence", "look"):
            after[name] = before[name] + ((after[name] - before[name]).T / frames).T
        after["travel"] = np.maximum(before["travel"], np.abs(after["end"] - after["start"]))
        after["drift"] += before["drift"]
        after["variances"] += 0.7 * (before["variances"] - after["variances"])
        now[new], at_edge = after, after["edge"] != 0
        outlines["palette"][new[at_edge]] = self.outlines["palette"][old[at_edge]]

    def _link(self, starts: np.ndarray, outlines: np.ndarray) -> np.ndarray:
        """Link new runs with those that have ended, unless they have left or look different.

        Return their outlines. One that is leaving keeps its colours, which a newcomer may not have.
        """
        old, new, gaps = _distances(self.lost, self.lost_outlines, starts, outlines, REACH)
        before, steps = self.lost[old], starts["time"][new] - self.lost["time"][old]
        outward = (before["velocity"] * before["edge"].conj()).real
        heads_out = outward > 0.3 + 0.5 * np.abs(before["velocity"])
        kept = ((steps == 1) | ~heads_out) & (steps < LONG_PAUSE)
        kept &= ranks_in(new, gaps + 0.1 * steps) < MAX_LINKS + 4 * (gaps < 1)
        is_only = np.bincount(new, (gaps < 1) & (steps == 1))[new] < 2
        leaves = is_only & (before["edge"] != 0) & (before["size"] < 0.6 + 0.4 * heads_out)
        for pair in np.flatnonzero(kept & (leaves | is_only & (steps > 1))):
            one, other = self.lost_outlines[old[pair]], outlines[new[pair]]
            kept[pair] = _is_among(other, one) or (steps[pair] > 1 and _is_among(one, other))
        links = np.column_stack([before["number"], starts["number"][new], gaps])[kept]
        self.links.frombytes(links.astype(float).tobytes())
        leaves &= kept & (steps == 1) & (gaps < TOUCHING) & (starts["area"][new] < before["area"])
        outlines["palette"][new[leaves]] = self.lost_outlines["palette"][old[leaves]]
        return outlines


def _are_leaps(
    runs: np.ndarray, sources: np.ndarray, targets: np.ndarray, gaps: np.ndarray
) -> np.ndarray:
    """Tell which links skip frames from a blob that goes on, to another such or to the edge."""
    skips, goes_on = runs["first"][targets] > runs["last"][sources] + 1, []
    for own, other in (sources, targets), (targets, sources):
        is_next = ~skips & (gaps < TOUCHING) & (2 * runs["area"][other] > runs["area"][own])
        goes_on.append(np.bincount(own, is_next)[own] > 0)
    leaves, arrives = goes_on | (runs["edge"][np.array([sources, targets])] != 0)
    return skips & leaves & arrives & np.any(goes_on, 0)


def _distances(
    old: np.ndarray, before: np.ndarray, new: np.ndarray, after: np.ndarray, reach: float
) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """List pairs of runs and later blobs within reach, and how far one lies outside the other."""
    steps = new["time"][:1].sum() - old["time"]
    moves = old["velocity"] * steps.clip(max=LONG_PAUSE).astype(np.float32)
    radii = 2 * np.sqrt(old["variances"][:, :1]) + 2 * np.sqrt(new["variances"][:, 0])
    sides = np.sqrt(np.minimum(old["area"][:, None], new["area"])) + 1
    away = np.abs((old["end"] + moves / 2)[:, None] - new["end"]) - np.abs(moves / 2)[:, None]
    rows, columns = np.nonzero(away < radii + reach * sides)
    offsets = before["points"][rows, :, None] - after["points"][columns, None]
    gaps = []
    for apart in (np.abs(offsets + moves[rows, None, None]), np.abs(offsets)):  # or it has stopped
        gaps.append(np.minimum(apart.min(1).mean(1), apart.min(2).mean(1)))
    spacing = np.sqrt(np.maximum(old["area"][rows], new["area"][columns]) / (2 * SAMPLES))
    gaps = (np.array(gaps) - spacing).clip(0) / sides[rows, columns]
    gaps = np.minimum(gaps[0], gaps[1] + TOUCHING)
    return rows[gaps < reach], columns[gaps < reach], gaps[gaps < reach]


def ranks_in(groups: np.ndarray, values: np.ndarray) -> np.ndarray:
    """Rank values (n,) from 0 within their groups (n,)."""
    order, ranks = np.lexsort((values, groups)), np.zeros(len(groups), int)
    ranks[order] = np.arange(len(order)) - groups[order].searchsorted(groups[order])
    return ranks


def _is_among(one: np.ndarray, other: np.ndarray) -> bool:
    """Tell whether most colours of an outline occur in another."""
    squares = np.square(one["palette"][:, None] - other["palette"]).sum(2).min(1)
    return bool(np.mean(squares <= MAX_COLOUR_DISTANCE**2) >= 0.5)


def _evidence(blobs: Blobs, sizes: np.ndarray, contrast: float) -> tuple[np.ndarray, np.ndarray]:
    """Rate from -1 to 1 whether each blob holds an individual, given its size in individuals.

    It does if it has the usual size and contrast, or if it keeps away from all weightier blobs.
    Any other is a reflection or a part of its neighbour, unless it moves on its own. So also return
    the neighbour of each blob that is large enough for that, and else the blob itself.
    """
    strengths = (1.4 * blobs.contrasts / contrast).clip(max=1) ** 2
    evidence = np.interp(sizes * strengths, [0, 0.45, 0.85, 2.5, 4], [-1, 0, 1, 1, 0])
    weights, points = blobs.areas * strengths, blobs.points[:, ::2]
    centres, sides = points.mean(1), np.sqrt(blobs.areas)
    neighbours = np.arange(len(sizes))
    for one in np.flatnonzero(evidence < 1):
        hosts = np.flatnonzero((weights > weights[one]) & (abs(centres - centres[one]) < 5 * sides))
        gaps = np.abs(points[hosts, :, None] - points[one]).min((1, 2), initial=np.inf)
        reaches = sides[hosts] * np.interp(weights[one] / weights[hosts], [0.1, 0.5], [1.3, 0.5])
        evidence[one] += (1 - evidence[one]) * (2 * gaps / reaches - 1).min(initial=1).clip(0)
        if len(hosts) and sizes[one] > MIN_COMPANION and strengths[one] > 0.5:
            neighbours[one] = hosts[(gaps / reaches).argmin()]
    faint = max(MIN_CONTRAST, MAX_REFLECTION * contrast)
    distinct = np.interp(blobs.contrasts / faint, [0.6, 1, 1.4], [-1, 0, 1])
    return np.minimum(evidence, distinct), neighbours
