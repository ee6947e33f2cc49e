"""The second pass: correct tracks with local evidence at the video's full resolution.

The first pass sees reduced frames. It follows deforming surfaces and camera motion, and it finds
points again after an occlusion. It is only as exact as its pixels, and it leaves a point on a small
object behind. So each point is also sought by its own look, and `decide` weighs those matches
against the first pass's chain.
"""

from collections.abc import Callable, Iterable, Iterator

import numpy as np

from lrtl.tracker.decision import Claims
from lrtl.tracker.follower import Follower, Source

LIGHT_SAMPLES = 24  # along a frame's height, for its brightness


def follow_in_detail(
    frames: Iterable[tuple[int, np.ndarray]],
    starts: np.ndarray,
    places: np.ndarray,
    certainties: np.ndarray,
    scale: float,
) -> Iterator[int]:
    """Correct tracks in place, each from its own frame on, and yield each finished frame's index.

    Args:
        frames: consecutive indices with their frames (H, W, 3) uint8, forward or backward.
        starts: (N,) the index of each point's own frame.
        places: (T, N, 2) the tracks of the first pass, in pixels of these frames.
        certainties: (T, N) of those places.
        scale: pixels of these frames per pixel of the first pass.
    """
    followers, rows, scale = list[Follower](), list[int](), max(scale, 1.0)
    previous, previous_light, begun = np.empty(0), np.ones(3), list[int]()

    def when_both_began(pair: list[int]) -> np.ndarray:
        return places[int(starts[rows[max(pair)]]), [rows[one] for one in pair]] / scale

    for t, frame in frames:
        for row in begun:
            rows.append(row)
            followers.append(Follower(previous, places[int(starts[row]), row].astype(float), scale))
        frame, stride = np.ascontiguousarray(frame), max(len(frame) // LIGHT_SAMPLES, 1)
        light = frame[::stride, ::stride].mean((0, 1)) + 1
        chains = map(Source, places[t, rows].astype(float), certainties[t, rows].tolist())
        sources = [
            follower.sources((previous, frame), light / previous_light, chain)
            for follower, chain in zip(followers, chains, strict=True)
        ]
        for n, free in enumerate(_untaken(sources, scale, when_both_began) if rows else ()):
            places[t, rows[n]], certainties[t, rows[n]] = followers[n].settle(frame, free)
        previous, previous_light, begun = frame, light, np.flatnonzero(starts == t).tolist()
        yield t


def _untaken(
    sources: list[list[Source]], scale: float, earlier: Callable[[list[int]], np.ndarray]
) -> Iterator[list[Source]]:
    """Remove from each point's sources the matches to which another point has a better claim."""
    wanted = [max(own, key=lambda one: one.certainty) for own in sources]
    places, certainties, _ = zip(*wanted, strict=True)
    claims = Claims(np.array(places) / scale, np.array(certainties), earlier)
    for n, (chain, *matches) in enumerate(sources):
        free = (one for one in matches if not claims.is_taken(n, one.place / scale, one.certainty))
        yield [chain, *free]
