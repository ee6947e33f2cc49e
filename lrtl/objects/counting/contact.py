"""Divide the pixels of a frame among its individuals."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Self

import numpy as np

from lrtl.objects.counting.bodies import Patch, Pixels
from lrtl.objects.counting.looks import colour_of

FITTED_POINTS = 60  # for each individual in a shared blob
ROUNDS = 4  # of expectation and maximisation
COLOUR_SPREAD = 40  # grey levels
PART_REACH, FAINT_REACH = 1.0, 0.4  # gap of a part, in square roots of its owner's area
MAX_FAINT = 0.15  # of that area; a larger faint region is a reflection


@dataclass(eq=False)
class Individual:
    """An ellipse that moves, with what is known of its appearance."""

    number: int
    at: complex
    velocity: complex
    variances: np.ndarray  # (2,) along and across its axis
    axis: complex
    area: float
    look: np.ndarray  # see `describe`
    last: int  # the frame of `at`
    alone: int  # the last frame in which it had a blob of its own
    seen: float = 0  # frames that `look` comes from
    trust: float = 1  # in its position, which falls while others hide or crowd it
    closest: tuple[float, int] = np.inf, 0  # its least distance to another since `alone`, and when

    @classmethod
    def within(cls, run: Any, number: int, rank: int, count: int) -> Self:
        """Place one of `count` individuals along the first blob of a run."""
        offset = ((2 * rank + 1) / count - 1) * (3 * run["variances"][0]) ** 0.5 * run["axis"]
        shape = run["variances"] / count, run["axis"], run["area"] / count
        return cls(
            number, run["start"] + offset, 0, *shape, run["look"], run["first"], run["first"]
        )

    def observe(self, run: Any) -> None:
        """Move it to the end of a run that it had to itself."""
        weight = min(1, (run["last"] - run["first"] + 1) / 8 * run["evidence"].clip(0.1))
        self.at, self.velocity, self.axis = run["end"], run["velocity"], run["axis"]
        self.variances = self.variances + weight * (run["variances"] - self.variances)
        self.area += weight * (run["area"] - self.area)
        self.trust += weight * (1 - self.trust)
        self.last = self.alone = run["last"]
        self.closest = np.inf, 0


def divide(points: np.ndarray, colours: np.ndarray, inside: Sequence[Individual]) -> np.ndarray:
    """Move individuals to the points (N,) that they share, and return the index of each owner."""
    at = np.array([one.at for one in inside])[:, None]
    axes = np.array([one.axis for one in inside])[:, None]
    along, across = np.array([one.variances for one in inside]).T[..., None]
    shares = np.array([one.area for one in inside])[:, None]
    known = colour_of(np.array([one.look for one in inside]))[:, None]

    def logits(part: slice) -> np.ndarray:
        offsets = (points[part] - at) * axes.conj()
        return -0.5 * (offsets.real**2 / along + offsets.imag**2 / across) + weights

    some = slice(None, None, 1 + len(points) // (FITTED_POINTS * len(inside)))
    unlike = -np.log1p(np.square(colours - known).mean(2) / COLOUR_SPREAD**2) * 2
    weights = -0.5 * np.log(along * across)
    for _ in range(ROUNDS):
        owned = logits(some) + unlike[:, some]
        owned = np.exp(owned - owned.max(0)) + 1e-12
        for _ in range(3):  # each keeps about its share of the area
            owned /= owned.sum(0)
            owned *= np.sqrt(shares / owned.sum(1, keepdims=True))
        owned /= owned.sum(0)
        owned /= owned.sum(1, keepdims=True)
        at = (owned * points[some]).sum(1, keepdims=True)
        moments = (owned * np.square(points[some] - at)).sum(1, keepdims=True)
        axes = np.exp(0.5j * np.angle(moments + 0.5 * (along - across) * axes**2))
    gaps = np.sort(np.abs(at - at.T))[:, 1].tolist()
    for one, centre, axis, gap in zip(inside, at.ravel(), axes.ravel(), gaps, strict=True):
        one.closest = min(one.closest, (gap, one.last))
        one.velocity += 0.15 * (complex(centre) - one.at)
        one.at, one.axis = complex(centre), complex(axis)
    owners = (logits(slice(None)) + unlike).argmax(0)
    owners[np.abs(points - at).argmin(1)] = np.arange(len(inside))  # nobody is left without pixels
    return owners


def complete(pixels: Pixels, owners: np.ndarray, patch: Patch) -> np.ndarray:
    """Extend the owners (N,) of bodies over their regions, and over parts that lie beside them."""
    from scipy.spatial import KDTree

    points, regions, _ = pixels
    if not len(owned := np.flatnonzero(owners)) or len(owned) == len(owners):
        return owners
    only, sizes = np.zeros(len(patch.contrasts), owners.dtype), np.bincount(regions)
    only[regions[owned]] = owners[owned]
    is_shared = np.bincount(regions[owned], only[regions[owned]] != owners[owned], len(only)) > 0
    owners = np.where(is_shared[regions], owners, only[regions])
    if not len(rest := np.flatnonzero(owners == 0)):
        return owners
    owned = owned[:: 1 + len(owned) // 1000 // np.count_nonzero(only)]
    far = 1e4 * regions * is_shared[regions]  # keeps a pixel of a shared region within it
    places = np.column_stack([points.real, points.imag, far])
    shared, loose = rest[is_shared[regions[rest]]], rest[~is_shared[regions[rest]]]
    if len(shared):
        near = owned[is_shared[regions[owned]]]
        owners[shared] = owners[near[KDTree(places[near]).query(places[shared])[1]]]
    if len(loose):
        some = loose[:: 1 + len(loose) // 300]
        gaps, nearest = KDTree(places[owned, :2]).query(places[some, :2])
        closest = gaps.argsort()[np.unique(regions[some[gaps.argsort()]], return_index=True)[1]]
        parts, hosts = regions[some[closest]], owned[nearest[closest]]
        sides, shares = np.sqrt(sizes[regions[hosts]]), sizes[parts] / sizes[regions[hosts]]
        is_faint = 2 * patch.contrasts[parts] < patch.contrasts[regions[hosts]]
        reaches = np.where(is_faint, FAINT_REACH * (shares < MAX_FAINT), PART_REACH)
        only[parts] = owners[hosts] * (gaps[closest] < reaches * sides)
        owners[loose] = only[regions[loose]]
    return owners
