"""The tracklets of a clip, and the links along which individuals may pass between them."""

from typing import Any, NamedTuple

import numpy as np

from lrtl.objects.counting.appearance import FEATURES

# A gap is how far one blob lies outside another, in sides of the smaller.
# Blobs of consecutive frames touch below this gap. Raising it ends tracklets at looser contacts.
TOUCHING = 0.25
# A blob may continue the nearest one within this gap. Raising it follows longer leaps unchecked.
NEAR = 2.0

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
    is_upright: bool

    @property
    def length(self) -> int:
        """The number of frames."""
        return len(self.durations)

    @property
    def frames(self) -> np.ndarray:
        """The number of frames (T,) of each tracklet."""
        return self.tracklets["last"] - self.tracklets["first"] + 1

    def chains(self, is_chosen: np.ndarray) -> np.ndarray:
        """Give each tracklet the first of its chain, along some links (L,) that never branch."""
        chains = np.arange(len(self.tracklets))
        for source, target in zip(self.sources[is_chosen], self.targets[is_chosen], strict=True):
            chains[target] = chains[source]
        return chains

    def in_view(self, counts: np.ndarray) -> np.ndarray:
        """Sum the counts (T,) of the tracklets in each frame, idle ones included."""
        come = np.bincount(self.tracklets["first"], counts, self.length + 1)
        go = np.bincount(self.tracklets["last"] + 1, counts, self.length + 1)
        return (come - go).cumsum()[:-1].repeat(self.durations)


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
