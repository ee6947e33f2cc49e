"""Store the foreground of a clip's frames, and link those of a fixed camera when it has ended."""

from collections.abc import Iterator
from typing import Any, NamedTuple

import numpy as np

from lrtl.files.journal import Entries
from lrtl.masks.regions import runs_of
from lrtl.media.spans import spans, spread_over
from lrtl.objects.counting.bodies import Blobs, Bodies
from lrtl.objects.counting.counts import count_individuals
from lrtl.objects.counting.doubts import Doubt
from lrtl.objects.counting.fitting import fit_bodies
from lrtl.objects.counting.following import NO_BODY, TOO_SMALL, Follower
from lrtl.objects.counting.graph import Graph
from lrtl.objects.counting.pace import Pace, usual_stride
from lrtl.objects.counting.patches import Patch, compress, decompress
from lrtl.objects.counting.tracklets import GraphBuilder
from lrtl.objects.labels import Labels
from lrtl.settings.stages import ObjectsConfig

SMALLEST = 0.1  # factor on `objects.smallest`; a background model has fewer specks
SAMPLES = 48  # frames that show what an individual looks like
SEARCHED = SAMPLES * 8 ** np.arange(4)  # frames among which they are sought, if many are empty
CUT = 10**6  # hidden frames that stand for a cut


class Stored(NamedTuple):
    """A frame in the store."""

    frame: int
    patch: Patch
    hidden: int  # frames before it
    is_fixed: bool  # whether the camera stands


class Counted(NamedTuple):
    """The individuals of a frame."""

    frame: int
    is_fixed: bool
    is_resumed: bool  # whether a pause or a cut precedes it
    individuals: Labels  # from 1 in the order of their appearance


class Counter:
    """Keep the frames of a clip in a store, and find their individuals in two passes over it.

    The `gap` frames around a fixed camera's stretch or a pause are linked too, so that ids can last
    while the camera stops or starts. With `keep_all`, an object may be brief or still.
    The `rate` is in frames a second.
    """

    def __init__(
        self, config: ObjectsConfig, keep_all: bool, store: Entries, rate: float | None
    ) -> None:
        self.pace = Pace.at(rate)
        self.gap = int(config.gap * self.pace.tick)
        self.config = config
        self.keep_all = keep_all
        self.store = store
        self.count = 0  # frames so far
        self.hidden = 0  # frames since the last one
        self.wanted: list[list[int]] = []  # spans of the frames that are to be linked
        self.doubts: list[Doubt] = []
        self.in_view = np.zeros(1, int)  # see `Census`
        self.is_closed = False  # whether nobody enters or leaves
        self.restarts = 0  # see `Follower.restarts`

    def add(self, foreground: np.ndarray, frame: np.ndarray | None, is_fixed: bool) -> None:
        """Add the next mask (H, W) bool, with its frame (H, W, 3) uint8."""
        self.store.put("patch", self.count, [Patch.of(foreground, frame), self.hidden, is_fixed])
        if is_fixed:
            self.wanted = spans([self.count], self.wanted)
        self.count += 1
        self.hidden = 0

    def wait(self, frames: int, idle: int) -> None:
        """Let `idle` frames repeat the last, and then `frames` pass unseen, as in a pause."""
        if idle:
            self.store.put("idle", self.count - 1, idle)
        self.hidden += frames
        if self.pace.long_pause <= frames < CUT:
            self.wanted = spans([self.count - 1], self.wanted)

    def state(self) -> list[Any]:
        """Return what the next frame needs, apart from the store."""
        return [self.count, self.hidden, self.wanted]

    def restore(self, state: list[Any]) -> None:
        """Continue from a result of `state`."""
        self.count, self.hidden, self.wanted = state

    def link(self, most: int) -> Iterator[Counted]:
        """Yield the frames that are linked, with at `most` so many individuals, or any for 0."""
        is_linked = np.zeros(self.count, bool)
        for first, last in self.wanted:
            is_linked[max(first - self.config.gap, 0) : last + self.config.gap + 1] = True
        indices = np.flatnonzero(is_linked)
        if not len(indices):
            return
        graph = self._graph(indices, most)
        follower = None
        if len(graph.tracklets):
            shortest = 1 if self.keep_all else self.config.shortest
            census = count_individuals(graph, shortest, most, self.keep_all)
            self.in_view = census.in_view
            is_closed = census.compartments.is_closed[census.flow.counts > 0]
            self.is_closed = bool(is_closed.size and is_closed.all())
            follower = Follower(census, most)
        for n, (index, patch, hidden, is_fixed) in enumerate(self._frames(indices)):
            is_resumed = hidden >= self.pace.long_pause
            pixels = patch.pixels()
            owners = np.zeros(len(pixels.rows), np.int32)
            if follower:
                if is_resumed:
                    follower.pause(n, is_cut=hidden >= CUT)
                numbers, lengths = decompress(self.store.get("blobs", index), np.int32).reshape(
                    2, -1
                )
                owners = follower.label(n, patch, pixels, numbers.repeat(lengths))
            labels = Labels.of_pixels(patch.size, pixels.rows, pixels.columns, owners)
            yield Counted(index, is_fixed, is_resumed, labels)
        if follower:
            self.doubts = [_in_clip(doubt, indices) for doubt in follower.doubts()]
            self.restarts = follower.restarts()

    def _graph(self, indices: np.ndarray, most: int) -> Graph:
        """Find the tracklets of some frames, and store the tracklet of each pixel."""
        samples = self._samples(indices)
        bodies = fit_bodies([one.patch for one in samples], most)
        pace = self.pace._replace(stride=usual_stride(self._steps(samples, bodies), bodies))
        builder = GraphBuilder(bodies, pace, self.gap)
        time = 0
        for index, patch, hidden, _ in self._frames(indices):
            time += 1 + hidden
            pixels = patch.pixels()
            cut = bodies.cut(patch, pixels)
            blobs = bodies.blobs(patch, pixels, cut, SMALLEST * self.config.smallest)
            tracklets = np.full(cut.max(initial=0) + 1, TOO_SMALL)
            tracklets[0] = NO_BODY
            tracklets[blobs.numbers] = builder.add(time, self.store.get("idle", index) or 0, blobs)
            runs = runs_of(tracklets[cut]) if len(cut) else ()
            self.store.put("blobs", index, compress(np.array(runs, np.int32)))
        return builder.finish()

    def _samples(self, indices: np.ndarray) -> list[Stored]:
        """Read some frames with a foreground, from as many more as it takes to find them."""
        for most in SEARCHED:
            frames = self._frames(indices[spread_over(len(indices), int(most))])
            found = [one for one in frames if len(one.patch.colours)]
            if 2 * len(found) >= SAMPLES or most >= len(indices):
                break
        return found and [found[n] for n in spread_over(len(found), SAMPLES)]

    def _steps(self, samples: list[Stored], bodies: Bodies) -> Iterator[tuple[Blobs, Blobs]]:
        """Pair the blobs of some frames with those of the frames that follow them at once."""
        for one in samples:
            if one.frame + 1 < self.count:
                patch, hidden, _ = self.store.get("patch", one.frame + 1)
                if not hidden:
                    yield bodies.find(one.patch), bodies.find(Patch(*patch))

    def _frames(self, indices: np.ndarray) -> Iterator[Stored]:
        """Read some frames. Those that are left out between them count as a cut."""
        previous = -1
        for index in indices.tolist():
            patch, hidden, is_fixed = self.store.get("patch", index)
            if index > previous + 1:
                hidden += CUT
            yield Stored(index, Patch(*patch), hidden, is_fixed)
            previous = index


def _in_clip(doubt: Doubt, indices: np.ndarray) -> Doubt:
    """Number the frames of a doubt as in the clip, given those that were linked."""
    choice = doubt.choice
    first, last, swap_from = indices[[choice.first, choice.last, choice.swap_from]].tolist()
    return doubt._replace(choice=choice._replace(first=first, last=last, swap_from=swap_from))
