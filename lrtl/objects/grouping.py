"""Merge bundles of long tracks into objects. Things that move differently over time stay apart.

The closest pair of groups is merged first, unless the evidence says that they are two objects. The
evidence is the time that they spend in different regions, a narrow neck, the shear between them,
their colours, and the components of a trained segmenter. Shear is measured against each
group's own deformation, so a slight difference separates two cars, while a swinging leg stays with
its walker. Groups that were ever clearly apart are never merged, however alike they move and look.
"""

from collections.abc import Callable, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.motion.points import values_at
from lrtl.objects.bundles import Trajectories, find_bundles
from lrtl.objects.necks import narrowing
from lrtl.settings.stages import ObjectsConfig

# Log-odds of two objects: for each e-fold of the frames apart and of the shear, for disjoint
# colours, for disjoint components, and without any of these. They are tuned on real clips.
APART_ODDS, SHEAR_ODDS, COLOUR_ODDS, COMPONENT_ODDS, PRIOR_ODDS = 2.0, 1.3, 2.9, 10.0, -6.6
NECK_ODDS = 4.2  # for the thinnest neck between two groups
NECK_CONTRAST = 0.45  # of their colours; below it, a neck may be a notch that an occluder leaves
JOINT_NECK = 0.25  # the narrowing at a limb's joint, which is ignored if the mask never breaks
CLEAR_GAP = 0.5  # between two objects, in square roots of the larger area; a pole leaves less
CLEAR_FRAMES = 3  # two groups with that gap in this many frames are never merged
CLEAR_RATIO = 0.1  # of their areas, at least; a smaller group may be a detached part
STRIDE_FRAMES = 15  # shear is averaged over this many frames, so a limb's swing cancels out
MIN_SHEAR = 0.2  # less is no further evidence of one object
FLOW_NOISE = 0.05  # cells a frame, and as a fraction of the speed
STIFFNESS = 50  # square cells, which keep the rotation and scaling of a tiny group small
MIN_SHOWN = 0.3  # a frame counts less if it shows under this fraction of a group's tracks
COLOUR_BINS = (16, 8, 8)  # widths, in the units of `Tracks.colours`
END_FRAMES = 6  # frames that give the velocity of a group that appears or disappears
MAX_OVERLAP = 10  # frames in which an object shows well on both sides of an occluder
MAX_DETOUR = 1.0  # an occluded object's deviation from its course, in square roots of its area
MIN_LIKENESS = 0.4  # Bhattacharyya coefficient of its colours before and after
# Groups that are visible in the same frame may be an object's rear and front, on the two sides of a
# pole. They may have a longer detour if their colours are more alike.
SPLIT_DETOUR, SPLIT_LIKENESS = 2.0, 0.7
COURSE_OVERLAP = 0.1  # up to this `objects.overlap`, a matching course needs no overlap


class End(NamedTuple):
    """Where a group first or last shows well."""

    time: int
    position: complex
    velocity: complex


class Groups:
    """K groups of tracks, with sums over their tracks from which all comparisons are made.

    Args:
        tracks: they start as bundles.
        known: (N,) the object that a track is known to be on, or 0. Two objects are never merged.
        images: (h, w) the regions of each frame.
    """

    def __init__(
        self, tracks: Trajectories, known: np.ndarray, images: Sequence[np.ndarray]
    ) -> None:
        self.of_track, self.linkage = find_bundles(tracks)
        self.regions, self.pieces, self.images = tracks.regions, tracks.pieces, images
        member = self.of_track == np.arange(len(self.linkage.masses))[:, None]
        steps = tracks.velocities
        seen = ~np.isnan(steps)
        p, v = np.where(seen, tracks.positions, 0), np.where(seen, steps, 0)
        terms = seen, p, v, abs(p) ** 2, p.conj() * v, abs(v) ** 2
        self.moments = np.stack([member @ term.astype(complex) for term in terms], 1)  # (K, 6, F)
        self.areas, lives = member @ tracks.areas, seen.sum(1)
        bins = np.unique(tracks.colours // COLOUR_BINS, axis=0, return_inverse=True)[1]
        self.palettes = tally(self.of_track, bins, lives)
        self.components = member @ tracks.components
        self.known = tally(
            self.of_track, np.unique([0, *known], return_inverse=True)[1][1:], known > 0
        )

    def __len__(self) -> int:
        return len(self.areas)

    def merge_while(
        self, costs: Callable[[], np.ndarray], agree: Callable[[int, int], bool]
    ) -> None:
        """Merge the pair of the lowest finite cost (K, K) that agrees, until there is none."""
        refused, table = np.eye(len(self), dtype=bool), costs()
        while np.isfinite(table := np.where(refused, np.inf, table)).any():
            kept, gone = sorted(divmod(int(table.argmin()), len(self)))
            first, second = self.known[[kept, gone]].argmax(1)
            are_known = first and second and first != second
            if are_known or not agree(kept, gone) or self.were_apart(kept, gone):
                refused[kept, gone] = refused[gone, kept] = True
                continue
            self.of_track = self.linkage.merge(np.array([kept]), np.array([gone]))[self.of_track]
            for name in ("moments", "areas", "palettes", "components", "known"):
                sums = getattr(self, name)
                sums[kept] += sums[gone]
                setattr(self, name, np.delete(sums, gone, 0))
            refused[kept] = refused[:, kept] = np.arange(len(refused)) == kept
            refused, table = np.delete(np.delete(refused, gone, 0), gone, 1), costs()

    def odds(self, one: int, other: int) -> float:
        """Estimate the log-odds that two groups which meet are two objects."""
        count, p, v, pp, pv, vv = self.moments[[one, other]].transpose(1, 0, 2)  # each (2, F)
        count = count.real
        weights = self._shown(one, other)
        p, v = p / count.clip(1), v / count.clip(1)
        spread = (pp.real - count * abs(p) ** 2).clip(0)
        pv, vv = (pv - count * p.conj() * v).sum(0), (vv.real - count * abs(v) ** 2).sum(0)
        # Each group may turn and grow about its centre, and at the same rate if they are one.
        rate = pv / (spread.sum(0) + STIFFNESS)
        slip = v[0] - v[1] - rate * (p[0] - p[1])
        slip = abs(_nearby_sum(slip * weights)) / _nearby_sum(weights).clip(1e-9)
        deformation = np.sqrt((vv - (rate * pv.conj()).real).clip(0) / count.sum(0).clip(1))
        noise = deformation + FLOW_NOISE * (1 + abs(v.mean(0)))
        lever = abs(p[0] - p[1]) / (np.sqrt(spread / count.clip(1)).sum(0) + 1) + 0.2
        slip, noise, lever = np.average([slip, noise, lever], 1, weights)
        first, second = self._places(one, other)
        apart = (first.sum(1) * second.sum(1) - (first * second).sum(1)) @ weights
        contrast = 1 - self.likeness(one, other)
        own, others = (self.pieces[self.of_track == group] for group in (one, other))
        joint = JOINT_NECK * max(1 - apart, 0)
        neck = max(narrowing(own, others, weights) - joint, 0) / (1 - joint)
        return float(
            APART_ODDS * np.log1p(apart)
            + SHEAR_ODDS * np.log1p(slip / (noise * lever * MIN_SHEAR))
            + NECK_ODDS * neck * min(contrast / NECK_CONTRAST, 1)
            + COLOUR_ODDS * contrast
            + COMPONENT_ODDS * (1 - _overlap(*self.components[[one, other]]))
            + PRIOR_ODDS
        )

    def were_apart(self, one: int, other: int) -> bool:
        """Tell whether two sizeable groups lay in regions with a wide gap, in several frames."""
        if not self.linkage.sums[2, one, other]:
            return False
        small, large = sorted(map(self._usual_area, (one, other)))
        is_usual = (self._shown(one, other) == 1) & (small >= CLEAR_RATIO * large)
        # Objects that come closer grow, so their sizes at the time count too, with twice the gap.
        areas, (first, second), frames = self.areas[[one, other]], self._places(one, other), 0
        nearby = cv2.dilate(areas, np.ones((1, STRIDE_FRAMES), np.uint8)).max(0)
        is_sizeable = is_usual | (areas.min(0) > CLEAR_RATIO * nearby)
        for t in np.flatnonzero(is_sizeable & ((first * second).sum(1) < 0.1)).tolist():
            here, there = (self.images[t] == place[t].argmax() for place in (first, second))
            area = 4 * max(nearby[t], here.sum(), there.sum())
            gap = cv2.distanceTransform((~here).view(np.uint8), cv2.DIST_L2, 3)[there].min()
            frames += gap > CLEAR_GAP * (min(large, area) if is_usual[t] else area) ** 0.5
            if frames == CLEAR_FRAMES:
                return True
        return False

    def _shown(self, one: int, other: int) -> np.ndarray:
        """Weight the frames (F,) from 0 to 1 by how well they show both of two groups."""
        count = self.moments[[one, other], 0].real
        return (count / (MIN_SHOWN * count.max(1, keepdims=True) + 1)).clip(max=1).min(0)

    def _places(self, *groups: int) -> list[np.ndarray]:
        """Find the fraction (F, R + 1) of each group's tracks in each region of each frame."""
        places, shape = [], (self.regions.shape[1], int(self.regions.max()) + 1)
        for group in groups:
            labels = self.regions[self.of_track == group]
            codes = (labels + shape[1] * np.arange(shape[0]))[labels > 0]
            counts = np.bincount(codes, minlength=shape[0] * shape[1]).reshape(shape)
            places.append(counts / counts.sum(1, keepdims=True).clip(1))
        return places

    def _usual_area(self, group: int) -> float:
        """Average a group's area, so that frames with a few stray tracks hardly lower it."""
        return self.areas[group] @ self.areas[group] / max(self.areas[group].sum(), 1)

    def likeness(self, one: int, other: int) -> float:
        """Compare the colours of two groups, from 0 for disjoint to 1 for equal histograms."""
        return _overlap(*self.palettes[[one, other]])

    def cells(self, group: int, time: int) -> np.ndarray:
        """List the cells (n,), as x + iy, of the regions in which a group lies in one frame."""
        labels = self.regions[self.of_track == group, time]
        y, x = np.nonzero(np.isin(self.images[time], labels[labels > 0]))
        return x + 1j * y

    def ends(self, group: int) -> tuple[End, End, float]:
        """Return a group's first and last end, and the square root of its usual area."""
        areas, (count, p, v) = self.areas[group], self.moments[group, :3]
        shown, usual = count.real > 0, self._usual_area(group)
        times = np.flatnonzero(shown & (areas >= usual / 2))
        if not len(times):
            return End(0, 0, 0), End(len(areas), 0, 0), 0
        first, last = (
            End(int(some[0]), p[some[0]] / count[some[0]], v[some].sum() / count[some].sum())
            for some in (times[:END_FRAMES], times[::-1][:END_FRAMES])
        )
        return first, last, usual**0.5


def group_tracks(
    tracks: Trajectories, known: np.ndarray, regions: Sequence[np.ndarray], config: ObjectsConfig
) -> np.ndarray:
    """Return the object (N,) of each track, from 0, given the regions (h, w) of its frames."""
    if not len(tracks.names):
        return np.zeros(0, int)
    groups = Groups(tracks, known, regions)

    def either_is_brief(one: int, other: int) -> bool:
        frames = np.count_nonzero(groups.areas[[one, other]], 1)
        return bool(frames.min() < min(config.shortest, len(regions)))

    groups.merge_while(groups.linkage.costs, lambda *pair: groups.odds(*pair) < 0)
    groups.merge_while(lambda: _detours(groups, regions, config), lambda *_: True)
    groups.merge_while(groups.linkage.costs, either_is_brief)
    return groups.of_track


def _detours(groups: Groups, regions: Sequence[np.ndarray], config: ObjectsConfig) -> np.ndarray:
    """Measure (K, K) how far a group appears from the course of one that disappeared before.

    The detour is infinite if it is too long, if the two look different, if the course leaves the
    frame, or if it is not covered by other foreground in `gap` or more frames. It is also infinite
    if the earlier shape, moved along the course, has less than `overlap` with the later one.
    """
    firsts, lasts, sides = zip(*map(groups.ends, range(len(groups))), strict=True)
    t0, p0, v0 = (np.array(values)[:, None] for values in zip(*lasts, strict=True))
    t1, p1, v1 = (np.array(values) for values in zip(*firsts, strict=True))
    frames, (height, width) = (t1 - t0).clip(0), regions[0].shape
    detours = abs(p1 - p0 - (t1 - t0) * (v0 + v1) / 2)
    detours /= np.maximum.outer(sides, sides).clip(1)
    limits = np.where(groups.areas @ groups.areas.T > 0, SPLIT_DETOUR, MAX_DETOUR)
    possible = (detours < limits) & (t1 - t0 > -MAX_OVERLAP) & (t1 > t1[:, None])
    for end in (p0 + frames * v0, p1 - frames * v1):
        possible &= (end.real > 0) & (end.real < width) & (end.imag > 0) & (end.imag < height)
    for one, other in np.argwhere(possible):
        times = np.arange(t0[one, 0] + 1, t1[other])
        course = np.linspace(p0[one, 0], p1[other], len(times) + 2)[1:-1]
        missed = sum(
            not (groups.areas[[one, other], t].any() or values_at(regions[t], at))
            for t, at in zip(times, np.column_stack([course.real, course.imag]), strict=True)
        )
        needed = MIN_LIKENESS if detours[one, other] < MAX_DETOUR else SPLIT_LIKENESS
        fits = missed < config.gap and groups.likeness(int(one), int(other)) > needed
        if fits and config.overlap > COURSE_OVERLAP:
            start, end = t0[one, 0], t1[other]
            moved = groups.cells(int(one), start) + (end - start) * (v0[one] + v1[other]) / 2
            shape = groups.cells(int(other), end)
            shared = np.isin(moved.round(), shape).sum()
            fits = shared >= config.overlap * min(len(moved), len(shape))
        possible[one, other] = fits
    return np.where(possible, detours, np.inf)


def _overlap(first: np.ndarray, second: np.ndarray) -> float:
    """Compute the Bhattacharyya coefficient of two histograms (B,); 1 if they have no bins."""
    total = max(first.sum() * second.sum(), 1)
    return float(np.sqrt(first * second / total).sum()) if len(first) else 1.0


def _nearby_sum(values: np.ndarray) -> np.ndarray:
    """Sum values (F,) over the `STRIDE_FRAMES` around each frame."""
    return np.convolve(values, np.ones(STRIDE_FRAMES))[STRIDE_FRAMES // 2 :][: len(values)]


def tally(rows: np.ndarray, columns: np.ndarray, weights: np.ndarray | float = 1) -> np.ndarray:
    """Add up weights (N,) in a table, by their rows and columns (N,)."""
    table = np.zeros((rows.max(initial=0) + 1, columns.max(initial=0) + 1))
    np.add.at(table, (rows, columns), weights)
    return table
