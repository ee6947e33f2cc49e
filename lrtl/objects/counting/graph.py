"""The tracklets of a clip, and the links along which individuals may pass between them."""

from typing import Any, NamedTuple

import numpy as np

from lrtl.objects.counting.appearance import FEATURES
from lrtl.objects.counting.pace import Pace

# A gap is how far one blob lies outside another, in sides of the smaller. Beyond
# `TOUCHING`, it is in strides; see `Pace`.
# Blobs of consecutive frames touch below this gap. Raising it ends tracklets at looser contacts.
TOUCHING = 0.25
# A blob may continue the nearest one within this gap. Raising it follows longer leaps unchecked.
NEAR = 2.0

MIRRORING: Any = np.dtype(  # distances that a blob has moved
    [
        ("path", np.float32),
        ("mirrored", np.float32),  # as the mirror image of a more distinct blob
        ("across", np.float32),  # the part of that towards the mirror or away from it
        ("dimmed", np.float32),  # `mirrored`, times its share of that blob's contrast
    ]
)
# A point at which a tracklet entered a cell of the ground.
TRAIL: Any = np.dtype([("number", np.int32), ("point", np.complex64), ("cell", np.int32)])
TRACKLET: Any = np.dtype(
    [
        ("number", np.int32),
        ("first", np.int32),  # frame
        ("last", np.int32),
        ("time", np.int64),  # of the last frame, with hidden frames counted
        ("start", np.complex64),  # the centre in the first frame
        ("end", np.complex64),
        ("velocity", np.complex64),  # at the end, per frame
        ("axis", np.complex64),  # of the last ellipse
        ("variances", np.float32, 2),  # along and across the last few ellipses
        ("edge", np.complex64),  # see `Blobs.edges`
        ("drift", np.complex64),  # how far it has moved relative to a larger neighbour
        ("travel", np.float32),  # the largest distance from its start
        ("mirroring", MIRRORING),
        ("shade", np.float32, 3),  # the colour of its last blob, less that of the floor
        # The others are means over its frames.
        ("area", np.float32),
        ("size", np.float32),
        ("contrast", np.float32),  # relative to an individual's
        ("evidence", np.float32),  # see `rate_blobs`
        ("appearance", np.float32, FEATURES),  # see `describe`
    ]
)


class Graph(NamedTuple):
    """The T tracklets of a clip in the order of their starts, and the L links to them likewise."""

    durations: np.ndarray  # of the frames; one with idle frames after it lasts longer than 1
    tracklets: np.ndarray  # (T,) of the type `TRACKLET`
    sources: np.ndarray  # (L,) the tracklet from whose end a link leads
    targets: np.ndarray  # (L,) and the one to whose start
    gaps: np.ndarray  # (L,)
    costs: np.ndarray  # (L,) by the gap, the missed frames and the colours
    within: np.ndarray  # the covariance of the appearance within tracklets
    trails: np.ndarray  # of the type `TRAIL`
    is_upright: bool
    pace: Pace

    @property
    def length(self) -> int:
        """The number of frames."""
        return len(self.durations)

    @property
    def frames(self) -> np.ndarray:
        """The number of frames (T,) of each tracklet."""
        return self.tracklets["last"] - self.tracklets["first"] + 1

    @property
    def is_next(self) -> np.ndarray:
        """Whether each link (L,) misses no frame."""
        return self.tracklets["first"][self.targets] == self.tracklets["last"][self.sources] + 1

    @property
    def touches(self) -> np.ndarray:
        """Whether each link (L,) joins blobs of consecutive frames that touch."""
        return self.is_next & (self.gaps < TOUCHING)

    def chains(self, is_chosen: np.ndarray) -> np.ndarray:
        """Give each tracklet the first of its chain, along some links (L,) that never branch."""
        chains = np.arange(len(self.tracklets))
        for source, target in zip(self.sources[is_chosen], self.targets[is_chosen], strict=True):
            chains[target] = chains[source]
        return chains

    def in_view(self, counts: np.ndarray, chosen: np.ndarray | slice = np.s_[:]) -> np.ndarray:
        """Sum the counts (T,) of all or some tracklets in each frame, idle ones included."""
        come = np.bincount(self.tracklets["first"][chosen], counts[chosen], self.length + 1)
        go = np.bincount(self.tracklets["last"][chosen] + 1, counts[chosen], self.length + 1)
        return (come - go).cumsum()[:-1].astype(int).repeat(self.durations)


def connected(count: int, ones: np.ndarray, others: np.ndarray) -> np.ndarray:
    """Number the connected sets of `count` nodes, given both ends (n,) of their edges."""
    from scipy.sparse import coo_array  # a slow import, which a moving camera does not need
    from scipy.sparse.csgraph import connected_components

    edges = coo_array((np.ones(len(ones)), (ones, others)), (count, count))
    return connected_components(edges, directed=False)[1]


def ranks_in(groups: np.ndarray, values: np.ndarray) -> np.ndarray:
    """Rank values (n,) from 0 within their groups (n,).

    >>> ranks_in(np.array([7, 7, 3]), np.array([0.5, 0.1, 0.9])).tolist()
    [1, 0, 0]
    """
    order = np.lexsort((values, groups))
    ranks = np.zeros(len(groups), int)
    ranks[order] = np.arange(len(order)) - groups[order].searchsorted(groups[order])
    return ranks


def largest_in(groups: np.ndarray, values: np.ndarray, count: int) -> np.ndarray:
    """Give the largest of the values (n,) in each of `count` groups, and at least 0."""
    largest = np.zeros(count)
    np.maximum.at(largest, groups, values)
    return largest
