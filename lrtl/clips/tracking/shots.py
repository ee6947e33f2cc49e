"""Track query points through the shots of a clip, from where an earlier call has stopped."""

import logging
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any, NamedTuple

import numpy as np
from tqdm import tqdm

from lrtl.clips.summary import describe_bars
from lrtl.datasets.clips import Shot
from lrtl.files.journal import Journal
from lrtl.machine.threads import PoolRunner
from lrtl.media.bars import NO_BARS
from lrtl.motion.grids import resized_points
from lrtl.tracker.decision import NO_EVIDENCE
from lrtl.tracker.detail import follow_in_detail
from lrtl.tracker.fields import is_inside
from lrtl.tracker.links import Links
from lrtl.tracker.sources import SIZE, LiveSource
from lrtl.tracker.sweep import DISTANCES, Sweep

MAX_IN_DETAIL = 1000  # points; each takes about a millisecond a frame
REVERSED_BYTES = 2**28  # of the frames that are held to pass them backward

logger = logging.getLogger(__name__)


class Tracks(NamedTuple):
    """N points in T frames, in the layout of CoTracker's predictor."""

    tracks: Any
    """(1, T, N, 2) float32 x and y in pixels, or NaN beyond the cuts around a point's frame."""
    visibility: Any
    """(1, T, N) bool. The place of a hidden point is an estimate."""


class ShotTracker(NamedTuple):
    """The means of tracking that all shots of a clip share."""

    pictures: Callable[[Shot, Iterable[int]], Iterator[np.ndarray]]  # by their numbers in the clip
    weights: list[Path]  # see `LiveSource`
    journal: Journal  # of finished work; it must be empty, or of the same clip and points
    runner: PoolRunner
    shows_progress: bool

    def track(self, shots: list[Shot], queries: np.ndarray, are_chosen: bool) -> Tracks:
        """Track queries (N, 3) of t, x and y, where t counts through the frames of all shots.

        Points that the user has chosen are also followed at full resolution.
        """
        in_detail = are_chosen and len(queries) <= MAX_IN_DETAIL
        if are_chosen and not in_detail:
            logger.warning(f"Over {MAX_IN_DETAIL:,} points are tracked only at a reduced size")
        indices, points = queries[:, 0].astype(int), queries[:, 1:]
        shape = sum(shot.length for shot in shots), len(points)
        places, start = np.full((*shape, 2), np.nan, np.float32), 0
        certainties = np.full(shape, NO_EVIDENCE, np.float32)
        own = indices, np.arange(len(points))
        places[own], certainties[own] = points, np.inf
        for shot in shots:
            rows = np.flatnonzero((start <= indices) & (indices < start + shot.length))
            pieces = self._shot(shot, indices[rows] - start, points[rows]) if len(rows) else ()
            for frame, some, *found in pieces:
                at = start + frame, rows[some]
                places[at], certainties[at] = found
            if in_detail and len(rows):
                span = slice(start, start + shot.length)
                self._in_detail(shot, indices - start, places[span], certainties[span])
            start += shot.length
        return Tracks(places[None], certainties[None] > 0)

    def _in_detail(
        self, shot: Shot, starts: np.ndarray, places: np.ndarray, certainties: np.ndarray
    ) -> None:
        """Correct a shot's tracks in place. `starts` (N,) count from its first frame."""
        own, numbers = starts[(starts >= 0) & (starts < shot.length)], shot.numbers
        scale = float(np.sqrt(np.prod(shot.picture_size) / np.prod(SIZE)))
        block = max(REVERSED_BYTES // (3 * shot.height * shot.width), 1)

        def read(indices: range) -> Iterator[tuple[int, np.ndarray]]:
            return zip(indices, self.pictures(shot, (numbers[t] for t in indices)), strict=True)

        def backward() -> Iterator[tuple[int, np.ndarray]]:
            for end in range(own.max() + 1, 0, -block):
                yield from reversed([*read(range(max(end - block, 0), end))])

        title, total = f"refining {shot.name}", int(shot.length + np.ptp(own) + 1)
        with tqdm(None, title, total, disable=not self.shows_progress, unit=" frames") as bar:
            for frames in (backward(), read(range(own.min(), shot.length))):
                for _ in follow_in_detail(frames, starts, places, certainties, scale):
                    bar.update()

    def _shot(self, shot: Shot, frames: np.ndarray, points: np.ndarray) -> Iterator[tuple]:
        """Yield the fields of each `Piece` of a shot, with places (n, 2) in the clip's pixels."""
        bars, size, numbers = shot.bars, shot.picture_size, shot.numbers
        if not is_inside(points[:, 0] - bars.left, points[:, 1] - bars.top, size).all():
            bars, size = NO_BARS, (shot.height, shot.width)
        if any(bars):
            logger.info(f"{shot.name}: {describe_bars(bars)}")

        def read(indices: range) -> Iterator[np.ndarray]:
            return map(bars.cut_off, self.pictures(shot, (numbers[t] for t in indices)))

        corner, runner = np.array([bars.left, bars.top]), self.runner
        source = LiveSource(
            read, (shot.length, *size), self.weights, runner.cores, runner.on_device
        )
        small = resized_points((points - corner).T, size, source.size)
        with TemporaryFile(buffering=0, dir=self.journal.path.parent) as spill:
            links = Links(source, DISTANCES, spill)
            for way, direction in ((-1, "backward"), (1, "forward")):
                sweep = Sweep(links, frames, small, way)
                for frame, rows, found, certainties in self._resumed(sweep, shot, direction):
                    places = resized_points(found, source.size, size).T + corner
                    yield frame, rows, places, certainties

    def _resumed(self, sweep: Sweep, shot: Shot, direction: str) -> Iterator[tuple]:
        """Yield the pieces that the journal has, and then commit and yield the others."""
        journal, kind, keys = self.journal, f"{direction} from {shot.first}", sweep.keys
        sweep.state = journal.get(kind) or sweep.state
        for index in range(sweep.state["done"]):
            yield from journal.get(kind, index + 1)
        done, total = (abs(keys[index] - keys[0]) for index in (sweep.state["done"], -1))
        if done:
            logger.info(f"{shot.name}: continuing {direction} after {done} of {total} frames")
        title, is_silent = f"tracking {shot.name} {direction}", not (self.shows_progress and total)
        with tqdm(None, title, total, disable=is_silent, unit=" frames", initial=done) as bar:
            for pieces in sweep.run(partial(self.runner.map, "tracks")):
                journal.put(kind, index := sweep.state["done"], pieces)
                journal.put(kind, 0, sweep.state)
                journal.commit()
                bar.update(abs(keys[index] - keys[index - 1]))
                yield from pieces
