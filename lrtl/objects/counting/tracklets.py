"""Follow each blob until it meets or loses another, and link the ends of these tracklets."""

from array import array
from typing import Any, NamedTuple

import numpy as np

from lrtl.objects.counting.appearance import FEATURES, Ellipses, colour_of, describe
from lrtl.objects.counting.bodies import SAMPLES, Blobs, Bodies
from lrtl.objects.counting.evidence import rate_blobs
from lrtl.objects.counting.graph import MIRRORING, NEAR, TOUCHING, TRACKLET, TRAIL, Graph, ranks_in
from lrtl.objects.counting.pace import Pace
from lrtl.objects.counting.reflections import mirroring

# The widest gap of a link. Raising it follows longer leaps, in more time.
REACH = 5.0
# Links to the start of a tracklet from the last frame, and as many from earlier ones; and those in
# addition within a gap of 1. More take more time.
MAX_LINKS, MAX_CLOSE_LINKS = 4, 4
MISSED_RANK = 0.1  # the gap that a missed frame counts as, when those links are chosen
# A tracklet ends if a blob's area differs from its mean by this factor.
# Raising it overlooks more small objects that merge with a large one.
MAX_GROWTH = 1.4
# The weight of earlier frames in a tracklet's ellipse. Raising it follows changes more slowly.
SHAPE_MEMORY = 0.7
# A blob shows how one individual varies if the logarithm of its size is within this.
MAX_SINGLE = 0.5
# Grey levels within which two colours are alike. Raising it hands more ids on to newcomers.
MAX_COLOUR_DISTANCE = 20
# A blob at the edge heads out if it goes outwards by these pixels plus this share of its speed.
# Raising them lets more objects return that have left.
MIN_OUTWARD, OUTWARD_SHARE = 0.3, 0.5
# It then has no link of a wider gap. Raising it hands more ids on to the opposite lane.
MAX_LEAVING_GAP = 0.5
# A blob at the edge may be leaving below this size. Raising it checks more colours there.
MAX_LEAVING = 0.6
# A link of a wider gap needs a blob that ends or starts. Raising it lets more ids change lanes.
MIN_LEAP = 1.0
# A link's costs for its gap, the gap's square, a missed tick and a change of colour.
# Raising them ends more ids, and starts new ones.
GAP_COST, LEAP_COST, MISSED_COST, COLOUR_COST = 1.5, 0.3, 0.4, 2
# Sides of a cell of the ground. Raising it joins the ground on both sides of thicker walls.
CELL = 0.5
CELLS_IN_ROW = 2**15

# A tracklet in progress also has its cell, some points of its last blob, and some of its colours.
OPEN: Any = np.dtype(
    [
        *TRACKLET.descr,
        ("cell", np.int32),
        ("points", np.complex64, SAMPLES // 2),
        ("palette", np.float32, (SAMPLES // 2, 3)),
    ]
)


class Pairs(NamedTuple):
    """Some pairs of an earlier tracklet and a blob, by their indices."""

    old: np.ndarray
    new: np.ndarray
    gaps: np.ndarray

    def where(self, kept: np.ndarray) -> Pairs:
        """Select some."""
        return Pairs(self.old[kept], self.new[kept], self.gaps[kept])


class GraphBuilder:
    """Take the blobs of a clip's frames in order. A link bridges fewer than `gap` missed frames."""

    def __init__(self, bodies: Bodies, pace: Pace, gap: int) -> None:
        self.bodies = bodies
        self.pace = pace
        self.gap = gap
        self.count = 0  # of tracklets
        self.durations = array("I")
        self.open = np.zeros(0, OPEN)  # the tracklets of the last frame
        self.lost = np.zeros(0, OPEN)  # those that ended shortly before it
        self.ended = bytearray()  # of the type `TRACKLET`
        self.trails = bytearray()  # of the type `TRAIL`
        self.links = array("d")  # the source, target and gap of each
        self.scatter = np.zeros((FEATURES, FEATURES))  # of the appearance within tracklets
        self.scattered = 1  # blobs in that sum

    def add(self, time: int, idle: int, blobs: Blobs) -> np.ndarray:
        """Add a frame whose `time` counts hidden frames, but not the `idle` ones that repeat it.

        Return the tracklet of each blob.
        """
        now = self._describe(time, blobs)
        now["evidence"], hosts = rate_blobs(blobs, now["size"], self.bodies)
        continued = self._match(now)
        now["drift"] = now["velocity"] - now["velocity"][hosts]
        now["mirroring"] = mirroring(now)
        has_moved = np.ones(len(now), bool)
        has_moved[continued.new] = now["cell"][continued.new] != self.open["cell"][continued.old]
        self._continue(continued, now)

        if len(continued.old) < len(self.open):
            self._lose(time, np.delete(self.open, continued.old))
        if len(continued.new) < len(now):
            starts = np.delete(np.arange(len(now)), continued.new)
            now["number"][starts] = self.count + np.arange(len(starts))
            self.count += len(starts)
            now[starts] = self._link(now[starts])
        self.trails += now[["number", "end", "cell"]].astype(TRAIL)[has_moved].tobytes()
        self.open = now
        self.lost["time"] -= idle
        self.durations.append(1 + idle)
        return now["number"].copy()

    def finish(self) -> Graph:
        """End the clip."""
        tracklets = np.append(np.frombuffer(self.ended, TRACKLET), _summaries(self.open))
        tracklets = tracklets[tracklets["number"].argsort()]
        sources, targets, gaps = np.array(self.links).reshape(-1, 3).T
        links = Pairs(sources.astype(int), targets.astype(int), gaps)
        links = links.where(~_are_detours(tracklets, links))
        return Graph(
            durations=np.array(self.durations),
            tracklets=tracklets,
            sources=links.old,
            targets=links.new,
            gaps=links.gaps,
            costs=_link_costs(tracklets, links, self.pace),
            within=self.scatter / self.scattered,
            trails=np.frombuffer(self.trails, TRAIL),
            is_upright=self.bodies.is_upright,
            pace=self.pace,
        )

    def _lose(self, time: int, ended: np.ndarray) -> None:
        self.ended += _summaries(ended).tobytes()
        recent = self.lost[self.lost["time"] >= time - self.gap]
        self.lost = np.frombuffer(bytearray(recent.tobytes() + ended.tobytes()), OPEN)

    def _describe(self, time: int, blobs: Blobs) -> np.ndarray:
        """Make a tracklet of each blob."""
        ellipses = Ellipses.of(blobs.points)
        now = np.zeros(len(blobs.areas), OPEN)
        now["first"] = now["last"] = len(self.durations)
        now["time"] = time
        now["start"] = now["end"] = blobs.points.mean(1)
        now["axis"] = ellipses.axes
        now["variances"] = ellipses.variances
        now["edge"] = blobs.edges
        now["area"] = blobs.areas
        now["size"] = blobs.areas / self.bodies.expected(blobs.points)
        now["contrast"] = blobs.contrasts / self.bodies.contrast
        now["appearance"] = describe(blobs, ellipses, self.bodies)
        now["shade"] = blobs.colours.mean(1) - blobs.floors
        cells = now["end"] / max(CELL * self.bodies.area**0.5, 1)
        now["cell"] = cells.imag.astype(int) * CELLS_IN_ROW + cells.real.astype(int)
        now["points"] = blobs.points[:, ::2]
        now["palette"] = blobs.colours[:, ::2]
        return now

    def _match(self, now: np.ndarray) -> Pairs:
        """Find the blobs that continue an open tracklet, and set the velocities of all."""
        pairs = _pairs_within(self.open, now, NEAR, self.pace)
        is_nearest = (ranks_in(pairs.old, pairs.gaps) == 0) | (ranks_in(pairs.new, pairs.gaps) == 0)
        pairs = pairs.where(is_nearest | (pairs.gaps < TOUCHING))
        before = self.open[pairs.old]
        after = now[pairs.new]
        is_sole = _occurs_once(pairs.old) & _occurs_once(pairs.new)
        is_sole &= after["time"] == before["time"] + 1
        goes_on = is_sole & (np.abs(np.log(after["area"] / before["area"])) < np.log(MAX_GROWTH))
        goes_on &= after["edge"] == before["edge"]
        at_edge = after["edge"] != 0
        checked = goes_on & at_edge  # a newcomer may have replaced it
        goes_on[checked] = _is_among(after["palette"][checked], before["palette"][checked])

        nearest_last = np.lexsort((-pairs.gaps, pairs.new))
        now["velocity"][pairs.new[nearest_last]] = before["velocity"][nearest_last]
        moved = goes_on | (is_sole & at_edge)  # elsewhere, growth shifts a centre
        steps = after["end"][moved] - before["end"][moved]
        now["velocity"][pairs.new[moved]] += (steps - before["velocity"][moved]) / 2
        return pairs.where(goes_on)

    def _continue(self, pairs: Pairs, now: np.ndarray) -> None:
        """Add the open tracklets to the blobs that continue them."""
        before = self.open[pairs.old]
        after = now[pairs.new]
        frames = after["last"] - before["first"] + 1
        at_edge = after["edge"] != 0
        is_single = (np.abs(np.log(after["size"])) < MAX_SINGLE) & ~at_edge
        offsets = (after["appearance"] - before["appearance"])[is_single]
        self.scatter += (offsets.T * (1 - 1 / frames[is_single])) @ offsets
        self.scattered += len(offsets)
        for name in ("number", "first", "start"):
            after[name] = before[name]
        for name in ("area", "size", "contrast", "evidence", "appearance"):
            after[name] = before[name] + ((after[name] - before[name]).T / frames).T
        after["travel"] = np.maximum(before["travel"], np.abs(after["end"] - after["start"]))
        after["drift"] += before["drift"]
        for name in MIRRORING.names:
            after["mirroring"][name] += before["mirroring"][name]
        after["variances"] += SHAPE_MEMORY * (before["variances"] - after["variances"])
        after["palette"][at_edge] = before["palette"][at_edge]
        now[pairs.new] = after

    def _link(self, starts: np.ndarray) -> np.ndarray:
        """Link new tracklets with the lost ones, unless those have left or look different.

        Return the new ones. One that is leaving keeps its colours, which a newcomer may not have.
        """
        is_recent = self.lost["time"] >= starts["time"][0] - self.gap
        recent = self.lost[is_recent | (self.lost["last"] == starts["first"][0] - 1)]
        pairs = _pairs_within(recent, starts, REACH, self.pace)
        before = recent[pairs.old]
        after = starts[pairs.new]
        steps = after["time"] - before["time"]
        is_next = steps == 1
        is_close = pairs.gaps < 1
        outward = (before["velocity"] * before["edge"].conj()).real
        heads_out = outward > MIN_OUTWARD + OUTWARD_SHARE * np.abs(before["velocity"])
        kept = ((is_next & (pairs.gaps < MAX_LEAVING_GAP)) | ~heads_out) & (
            steps < self.pace.long_pause
        )
        ranks = ranks_in(2 * pairs.new + is_next, pairs.gaps + MISSED_RANK * steps)
        kept &= ranks < MAX_LINKS + MAX_CLOSE_LINKS * is_close

        is_merger = np.bincount(pairs.new, is_close & is_next)[pairs.new] > 1
        is_leaving = (before["edge"] != 0) & (before["size"] < np.where(heads_out, 1, MAX_LEAVING))
        is_leaving &= ~is_merger
        checked = kept & ~is_merger & (is_leaving | ~is_next)
        shrinks = _is_among(after["palette"][checked], before["palette"][checked])
        grows = _is_among(before["palette"][checked], after["palette"][checked])
        kept[checked] = shrinks | (grows & ~is_next[checked])
        links = np.column_stack([before["number"], after["number"], pairs.gaps])[kept]
        self.links.frombytes(links.astype(float).tobytes())

        is_leaving &= kept & is_next & (pairs.gaps < TOUCHING) & (after["area"] < before["area"])
        starts["palette"][pairs.new[is_leaving]] = before["palette"][is_leaving]
        return starts


def _summaries(tracklets: np.ndarray) -> np.ndarray:
    return tracklets[[*TRACKLET.names]].astype(TRACKLET)


def _occurs_once(indices: np.ndarray) -> np.ndarray:
    return np.bincount(indices)[indices] == 1


def _is_among(palettes: np.ndarray, others: np.ndarray) -> np.ndarray:
    """Tell for each of some palettes (P, n, 3) whether most of its colours occur in another."""
    squares = np.square(palettes[:, :, None] - others[:, None]).sum(3).min(2)
    return np.mean(squares <= MAX_COLOUR_DISTANCE**2, 1) >= 0.5


def _pairs_within(old: np.ndarray, new: np.ndarray, reach: float, pace: Pace) -> Pairs:
    """List the pairs of tracklets and blobs of a later frame whose gap is below `reach`."""
    steps = new["time"][:1].sum() - old["time"]
    moves = old["velocity"] * steps.clip(max=pace.long_pause).astype(np.float32)
    radii = 2 * np.sqrt(old["variances"][:, :1]) + 2 * np.sqrt(new["variances"][:, 0])
    sides = np.sqrt(np.minimum(old["area"][:, None], new["area"])) + 1
    halfway = old["end"] + moves / 2
    away = np.abs(halfway[:, None] - new["end"]) - np.abs(moves / 2)[:, None]
    rows, columns = np.nonzero(away < radii + reach * pace.stride * sides)

    offsets = old["points"][rows, :, None] - new["points"][columns, None]
    spacing = np.sqrt(np.maximum(old["area"][rows], new["area"][columns]) / (2 * SAMPLES))
    if_moving = (_outside(offsets + moves[rows, None, None]) - spacing).clip(0)
    if_stopped = (_outside(offsets) - spacing).clip(0)
    sides = sides[rows, columns]
    gaps = np.minimum(if_moving / sides, if_stopped / sides + TOUCHING)
    gaps = np.minimum(gaps, TOUCHING + (gaps - TOUCHING) / pace.stride)
    return Pairs(rows, columns, gaps).where(gaps < reach)


def _outside(offsets: np.ndarray) -> np.ndarray:
    """Measure how far (P,) one set of points lies outside another, given all offsets (P, n, n)."""
    distances = np.abs(offsets)
    return np.minimum(distances.min(1).mean(1), distances.min(2).mean(1))


def _are_detours(tracklets: np.ndarray, links: Pairs) -> np.ndarray:
    """Tell which links skip or leap from a blob that goes on, to another such or to the edge."""
    before = tracklets[links.old]
    after = tracklets[links.new]
    skips = after["first"] > before["last"] + 1
    touches = ~skips & (links.gaps < TOUCHING)
    goes_on = np.bincount(links.old, touches & (2 * after["area"] > before["area"]))[links.old] > 0
    was_there = (
        np.bincount(links.new, touches & (2 * before["area"] > after["area"]))[links.new] > 0
    )
    needs_no_target = goes_on | (before["edge"] != 0)
    needs_no_source = was_there | (after["edge"] != 0)
    is_far = skips | (links.gaps > MIN_LEAP)
    return is_far & needs_no_target & needs_no_source & (goes_on | was_there)


def _link_costs(tracklets: np.ndarray, links: Pairs, pace: Pace) -> np.ndarray:
    before = tracklets[links.old]
    after = tracklets[links.new]
    steps = after["first"] - before["last"]
    costs = GAP_COST * links.gaps + LEAP_COST * links.gaps**2 / steps**0.5
    costs += MISSED_COST * (steps - 1) / pace.tick
    tints = np.abs(colour_of(before["appearance"]) - colour_of(after["appearance"])).max(1)
    excess = (tints / MAX_COLOUR_DISTANCE - 1).clip(0, 2)
    smaller = np.minimum(before["area"], after["area"])
    larger = np.maximum(before["area"], after["area"])
    return costs + COLOUR_COST * excess * smaller / larger  # a part has its own colour
