"""Group long tracks into bundles, which are small enough to lie on one object each.

Two tracks are close if they are near each other, move alike, look alike and share a region. This
is agglomerative clustering with average linkage, weighted by the frames that two tracks share.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from lrtl.motion.points import values_at
from lrtl.objects.long_tracks import Tracks
from lrtl.objects.necks import find_pieces

BUNDLES = 48
SMOOTHED_FRAMES = 5  # length of the moving average of velocities
VELOCITY_WEIGHT = 15  # frames, after which a difference in velocity counts as a distance
COLOUR_WEIGHT = 0.3  # cells for a unit of colour
REGION_DISTANCE = 60  # cells that count for lying in different regions
CHUNK = 32  # frames whose regions are compared at a time, which bounds memory in a crowd
UNSEEN = complex(np.nan, np.nan)


@dataclass
class Trajectories:
    """N tracks over F frames."""

    names: np.ndarray  # (N,) rising
    positions: np.ndarray  # (N, F) complex, x + iy in cells; NaN where a track is not seen
    regions: np.ndarray  # (N, F) labels within each frame
    areas: np.ndarray  # (N, F) cells for which a track stands
    colours: np.ndarray  # (N, 3)
    components: np.ndarray  # (N, K) summed over frames; K is 0 without a segmenter
    pieces: np.ndarray  # (N, f, D) see `find_pieces`

    @classmethod
    def of(
        cls,
        frames: Sequence[Tracks],
        regions: Sequence[np.ndarray],
        components: Sequence[np.ndarray],
        names: np.ndarray,
    ) -> Trajectories:
        """Collect the tracks with some rising names (N,) from frames with regions (h, w)."""
        shape = len(names), len(frames)
        positions, labels, areas = np.full(shape, UNSEEN), np.zeros(shape, int), np.zeros(shape)
        colours = np.zeros((len(names), 3))
        totals = np.zeros((len(names), len(components[0]) if components else 0))
        for t, (tracks, cells) in enumerate(zip(frames, regions, strict=True)):
            tracks = tracks.only(sampled := np.isin(tracks.names, names))
            rows, (x, y) = names.searchsorted(tracks.names), tracks.positions
            positions[rows, t] = x + 1j * y
            labels[rows, t] = at = values_at(cells, tracks.positions)
            areas[rows, t] = np.bincount(cells[cells > 0])[at] / np.bincount(at)[at]
            colours[rows] += tracks.colours.T
            if components:
                totals[rows] += components[t].T[sampled]
        colours /= np.isfinite(positions).sum(1, keepdims=True)
        return cls(
            names, positions, labels, areas, colours, totals, find_pieces(positions, regions)
        )

    def only(self, chosen: np.ndarray) -> Trajectories:
        """Select tracks by a mask (N,). They then stand for the whole area of their regions."""
        some = Trajectories(*(values[chosen] for values in vars(self).values()))
        places = self.regions * self.regions.shape[1] + np.arange(self.regions.shape[1])
        totals, places = np.bincount(places.ravel(), self.areas.ravel()), places[chosen]
        some.areas = totals[places] / np.bincount(places.ravel())[places]
        return some

    @property
    def velocities(self) -> np.ndarray:
        """(N, F) complex steps to the next frame; NaN unless a track is seen in both."""
        return np.diff(self.positions, append=UNSEEN)


@dataclass
class Linkage:
    """Sums over all pairs of tracks of K groups, and over the frames that a pair shares."""

    sums: np.ndarray  # (3, K, K) of 1, of the distance, and of lying in different regions
    masses: np.ndarray  # (K,) frames of all tracks of a group

    def costs(self) -> np.ndarray:
        """Rank the pairs (K, K). As in Ward's method, small groups come first."""
        shared, weights = self.sums[0], self.masses.clip(1) ** -0.5
        with np.errstate(divide="ignore", invalid="ignore"):
            costs = self.sums[1] * (shared + 2) / (shared**2 * (weights + weights[:, None]))
        costs[self.sums[2] >= shared] = np.inf  # they never meet
        np.fill_diagonal(costs, np.inf)
        return costs

    def merge(self, kept: np.ndarray, gone: np.ndarray) -> np.ndarray:
        """Add some groups to as many others, and return the new index of each group."""
        stays = np.ones(len(self.masses), bool)
        stays[gone] = False
        self.masses[kept] += self.masses[gone]
        self.masses = self.masses[stays]
        for _ in range(2):
            self.sums[:, kept] += self.sums[:, gone]
            self.sums = self.sums.compress(stays, 1).transpose(0, 2, 1).copy()
        indices = stays.cumsum() - 1
        indices[gone] = indices[kept]
        return indices


def find_bundles(tracks: Trajectories) -> tuple[np.ndarray, Linkage]:
    """Return the bundle (N,) of each track, from 0, and the linkage of the bundles."""
    linkage, bundles = _linkage(tracks), np.arange(len(tracks.names))
    while (count := len(linkage.masses)) > BUNDLES:
        costs, own = linkage.costs(), np.arange(count)
        partners = costs.argmin(1)
        lowest = costs[own, partners]
        if np.isinf(lowest).all():
            break
        # Many pairs that choose each other are merged in a round, which saves most rounds.
        limit = np.median(lowest[np.isfinite(lowest)])
        kept = own[(partners[partners] == own) & (own < partners) & (lowest <= limit)]
        if not len(kept):
            break
        bundles = linkage.merge(kept, partners[kept])[bundles]
    return bundles, linkage


def _linkage(tracks: Trajectories) -> Linkage:
    """Compare all pairs of tracks, by products of matrices."""
    velocities = tracks.velocities
    seen = (~np.isnan(velocities)).astype(np.float32)

    def smooth(values: np.ndarray) -> np.ndarray:
        return cv2.blur(np.nan_to_num(values).astype(np.float32), (SMOOTHED_FRAMES, 1))

    positions = np.nan_to_num(tracks.positions - np.nanmean(tracks.positions))
    scale = VELOCITY_WEIGHT / smooth(seen).clip(0.01)
    motion = [
        positions.real,
        positions.imag,
        scale * smooth(velocities.real),
        scale * smooth(velocities.imag),
    ]
    shared = seen @ seen.T
    squares = _squared_distances(np.stack(motion, 2), seen)
    colours = COLOUR_WEIGHT * (tracks.colours - tracks.colours.mean(0))
    squares += shared * _squared_distances(colours[:, None], np.ones((len(seen), 1), np.float32))
    apart = shared.copy()
    for start in range(0, seen.shape[1], CHUNK):
        rows, frames = np.nonzero(seen[:, start : start + CHUNK])
        places = tracks.regions[rows, start + frames] * CHUNK + frames
        columns = np.unique(places, return_inverse=True)[1]
        member = np.zeros((len(seen), columns.max(initial=0) + 1), np.float32)
        member[rows, columns] = 1
        apart -= member @ member.T
    distances = np.sqrt((squares + REGION_DISTANCE**2 * apart) * shared)
    return Linkage(np.stack([shared, distances, apart]), seen.sum(1))


def _squared_distances(values: np.ndarray, seen: np.ndarray) -> np.ndarray:
    """Sum the squared distances (N, N) of values (N, F, D) over the frames (N, F) of both."""
    values = values.astype(np.float32) * seen[..., None]
    own, flat = np.square(values).sum(2) @ seen.T, values.reshape(len(values), -1)
    return (own + own.T - 2 * (flat @ flat.T)).clip(0)
