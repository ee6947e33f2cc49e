"""Divide the pixels of a frame among its individuals."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple, Self

import numpy as np

from lrtl.objects.counting.appearance import colour_of
from lrtl.objects.counting.patches import Patch, Pixels

FITTED_POINTS = 60  # for each individual in a shared blob
ROUNDS, BALANCING_ROUNDS = 4, 3  # of expectation and maximisation, and of evening out the shares
# Grey levels by which a pixel may differ from its owner. Raising it lets position decide more.
COLOUR_SPREAD = 40
# The weight of a frame's step in the velocity. Raising it carries ellipses through each other.
VELOCITY_GAIN = 0.15
# Frames alone that replace an individual's shape. Raising it keeps the shape from before longer.
SHAPE_FRAMES = 8
# A region without a body belongs to one within these sides, or the second if it is faint.
# Raising them gives ids to more tails, and to more specks.
PART_REACH, FAINT_REACH = 1.0, 0.4
# A region is faint below this share of the body's contrast, and then a part only below this share
# of its area. Raising the second joins more reflections to their animals.
FAINT, MAX_FAINT_AREA = 0.5, 0.15
BODY_POINTS, PART_POINTS = 1000, 300  # that are compared, of each body and of all parts
FAR = 1e4  # pixels, which keep the points of different regions apart


class Approach(NamedTuple):
    """How close an individual came to another, and when."""

    distance: float
    frame: int


NO_APPROACH = Approach(np.inf, 0)


@dataclass(eq=False)
class Individual:
    """An ellipse that moves, with what is known of its appearance."""

    number: int
    at: complex
    velocity: complex
    variances: np.ndarray  # (2,) along and across its axis
    axis: complex
    area: float
    appearance: np.ndarray  # see `describe`
    last: int  # the frame of `at`
    alone: int  # the last frame in which it had a blob of its own
    seen: float = 0  # ticks that `appearance` comes from
    trust: float = 1  # in its position, which falls while others hide or crowd it
    closest: Approach = NO_APPROACH  # since `alone`

    @classmethod
    def within(cls, tracklet: Any, number: int, rank: int, count: int) -> Self:
        """Place one of `count` individuals along the first blob of a tracklet."""
        half_length = (3 * tracklet["variances"][0]) ** 0.5
        offset = ((2 * rank + 1) / count - 1) * half_length * tracklet["axis"]
        return cls(
            number=number,
            at=tracklet["start"] + offset,
            velocity=0,
            variances=tracklet["variances"] / count,
            axis=tracklet["axis"],
            area=tracklet["area"] / count,
            appearance=tracklet["appearance"],
            last=tracklet["first"],
            alone=tracklet["first"],
        )

    def observe(self, tracklet: Any) -> None:
        """Move it to the end of a tracklet that it had to itself."""
        frames = tracklet["last"] - tracklet["first"] + 1
        weight = min(1, frames / SHAPE_FRAMES * tracklet["evidence"].clip(0.1))
        self.at = tracklet["end"]
        self.velocity = tracklet["velocity"]
        self.axis = tracklet["axis"]
        self.variances = self.variances + weight * (tracklet["variances"] - self.variances)
        self.area += weight * (tracklet["area"] - self.area)
        self.trust += weight * (1 - self.trust)
        self.last = self.alone = tracklet["last"]
        self.closest = NO_APPROACH


def divide(points: np.ndarray, colours: np.ndarray, inside: Sequence[Individual]) -> np.ndarray:
    """Move K individuals to the points (N,) that they share, and return the index of each owner.

    This fits a mixture of Gaussians whose shapes and colours are known.
    """
    centres = np.array([one.at for one in inside])[:, None]
    axes = np.array([one.axis for one in inside])[:, None]
    along, across = np.array([one.variances for one in inside]).T[..., None]
    areas = np.array([one.area for one in inside])[:, None]
    known = colour_of(np.array([one.appearance for one in inside]))[:, None]
    by_colour = -2 * np.log1p(np.square(colours - known).mean(2) / COLOUR_SPREAD**2)  # (K, N)
    by_spread = -0.5 * np.log(along * across)

    def log_likelihoods(part: slice) -> np.ndarray:
        offsets = (points[part] - centres) * axes.conj()
        by_position = -0.5 * (offsets.real**2 / along + offsets.imag**2 / across)
        return by_position + by_spread + by_colour[:, part]

    some = slice(None, None, 1 + len(points) // (FITTED_POINTS * len(inside)))
    for _ in range(ROUNDS):
        weights = _balanced(log_likelihoods(some), areas)
        centres = (weights * points[some]).sum(1, keepdims=True)
        moments = (weights * np.square(points[some] - centres)).sum(1, keepdims=True)
        inertia = 0.5 * (along - across) * axes**2
        axes = np.exp(0.5j * np.angle(moments + inertia))

    distances = np.sort(np.abs(centres - centres.T))[:, 1].tolist()
    for index, one in enumerate(inside):
        centre = complex(centres[index, 0])
        one.closest = min(one.closest, Approach(distances[index], one.last))
        one.velocity += VELOCITY_GAIN * (centre - one.at)
        one.at = centre
        one.axis = complex(axes[index, 0])
    owners = log_likelihoods(slice(None)).argmax(0)
    owners[np.abs(points - centres).argmin(1)] = np.arange(len(inside))  # everybody has a pixel
    return owners


def _balanced(log_likelihoods: np.ndarray, areas: np.ndarray) -> np.ndarray:
    """Weigh N points for K owners (K, N), so that each has about its share of the areas (K, 1)."""
    weights = np.exp(log_likelihoods - log_likelihoods.max(0)) + 1e-12
    for _ in range(BALANCING_ROUNDS):
        weights /= weights.sum(0)
        weights *= np.sqrt(areas / weights.sum(1, keepdims=True))
    weights /= weights.sum(0)
    return weights / weights.sum(1, keepdims=True)


def complete(pixels: Pixels, owners: np.ndarray, patch: Patch) -> np.ndarray:
    """Extend the owners (N,) of bodies over their regions, and over parts that lie beside them."""
    owned = np.flatnonzero(owners)
    if len(owned) in (0, len(owners)):
        return owners
    regions = pixels.regions
    region_owners = np.zeros(len(patch.contrasts), owners.dtype)
    region_owners[regions[owned]] = owners[owned]
    has_other = region_owners[regions[owned]] != owners[owned]
    is_shared = (np.bincount(regions[owned], has_other, len(region_owners)) > 0)[regions]
    owners = np.where(is_shared, owners, region_owners[regions])

    owned = owned[:: 1 + len(owned) // BODY_POINTS // np.count_nonzero(region_owners)]
    limbs = np.flatnonzero((owners == 0) & is_shared)
    loose = np.flatnonzero((owners == 0) & ~is_shared)
    if len(limbs):
        bodies = owned[is_shared[owned]]
        owners[limbs] = owners[bodies[_nearest(pixels, bodies, limbs, apart=FAR)[1]]]
    if len(loose):
        parts, hosts = _parts(pixels, patch, owned, loose[:: 1 + len(loose) // PART_POINTS])
        region_owners[parts] = owners[hosts]
        owners[loose] = region_owners[regions[loose]]
    return owners


def _parts(
    pixels: Pixels, patch: Patch, owned: np.ndarray, loose: np.ndarray
) -> tuple[np.ndarray, np.ndarray]:
    """List the regions of some loose pixels that are parts of a body, and an owned pixel of it."""
    distances, nearest = _nearest(pixels, owned, loose)
    order = distances.argsort()
    parts, firsts = np.unique(pixels.regions[loose[order]], return_index=True)
    closest = order[firsts]
    hosts = owned[nearest[closest]]
    host_regions = pixels.regions[hosts]
    areas = np.bincount(pixels.regions)
    is_faint = patch.contrasts[parts] < FAINT * patch.contrasts[host_regions]
    is_small = areas[parts] / areas[host_regions] < MAX_FAINT_AREA
    reaches = np.where(is_faint, FAINT_REACH * is_small, PART_REACH)
    is_part = distances[closest] < reaches * np.sqrt(areas[host_regions])
    return parts[is_part], hosts[is_part]


def _nearest(
    pixels: Pixels, known: np.ndarray, wanted: np.ndarray, apart: float = 0
) -> tuple[np.ndarray, np.ndarray]:
    """Give for each of some pixels the distance and the index of the nearest known one.

    Different regions count as at least so far `apart`.
    """
    from scipy.spatial import KDTree  # a slow import, which a moving camera does not need

    def places(some: np.ndarray) -> np.ndarray:
        return np.array([pixels.columns[some], pixels.rows[some], apart * pixels.regions[some]]).T

    return KDTree(places(known), balanced_tree=False).query(places(wanted))
