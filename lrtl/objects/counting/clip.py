"""Store the foreground of a clip's frames, and link those of a fixed camera when it has ended."""

from collections.abc import Iterator
from typing import Any, NamedTuple

import numpy as np

from lrtl.files.journal import Entries
from lrtl.media.spans import spans, spread_over
from lrtl.objects.counting.bodies import Bodies
from lrtl.objects.counting.counts import count_individuals
from lrtl.objects.counting.following import Doubt, Follower
from lrtl.objects.counting.graph import Graph
from lrtl.objects.counting.patches import Patch
from lrtl.objects.counting.tracklets import LONG_PAUSE, GraphBuilder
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
    individuals: np.ndarray  # (H, W) int32, from 1 in the order of their appearance


class Counter:
    """Keep the frames of a clip in a store, and find their individuals in two passes over it.

    The `gap` frames around a fixed camera's stretch or a pause are linked too, so that ids can last
    while the camera stops or starts. With `keep_all`, an object may be brief or still.
    """

    def __init__(self, config: ObjectsConfig, keep_all: bool, store: Entries) -> None:
        self.config = config
        self.keep_all = keep_all
        self.store = store
        self.count = 0  # frames so far
        self.hidden = 0  # frames since the last one
        self.wanted: list[list[int]] = []  # spans of the frames that are to be linked
        self.doubts: list[Doubt] = []
        self.findings: dict[str, int] = {}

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
        if LONG_PAUSE <= frames < CUT:
            self.wanted = spans([self.count - 1], self.wanted)

    def state(self) -> list[Any]:
        """Return what the next frame needs, apart from the store."""
        return [self.count, self.hidden, self.wanted]

    def restore(self, state: list[Any]) -> None:
        """Continue from a result of `state`."""
        self.count, self.hidden, self.wanted = state

    def link(self) -> Iterator[Counted]:
        """Yield the frames that are linked."""
        is_linked = np.zeros(self.count, bool)
        for first, last in self.wanted:
            is_linked[max(first - self.config.gap, 0) : last + self.config.gap + 1] = True
        indices = np.flatnonzero(is_linked)
        if not len(indices):
            return
        bodies = Bodies.fit(self._samples(indices), self.config.count)
        graph = self._graph(indices, bodies)
        if not len(graph.tracklets):
            return
        follower = self._follower(graph)
        for n, (index, patch, hidden, is_fixed) in enumerate(self._frames(indices)):
            if hidden >= LONG_PAUSE:
                follower.pause(n, is_cut=hidden >= CUT)
            pixels = patch.pixels(bodies.level)
            owners = follower.label(n, patch, pixels, *self.store.get("blobs", index))
            image = np.zeros(patch.size, np.int32)
            image[pixels.points.imag.astype(np.intp), pixels.points.real.astype(np.intp)] = owners
            yield Counted(index, is_fixed, hidden >= LONG_PAUSE, image)
        self.doubts = [one._replace(frames=indices[one.frames].tolist()) for one in follower.doubts]
        if restarts := follower.restarts():
            self.findings["restarts"] = restarts

    def _graph(self, indices: np.ndarray, bodies: Bodies) -> Graph:
        """Find the tracklets of some frames, and store the tracklet of each blob."""
        builder = GraphBuilder(bodies, self.config.gap)
        time = 0
        for index, patch, hidden, _ in self._frames(indices):
            time += 1 + hidden
            blobs = bodies.blobs(patch, SMALLEST * self.config.smallest)
            numbers = builder.add(time, self.store.get("idle", index) or 0, blobs)
            self.store.put("blobs", index, [blobs.numbers, numbers])
        return builder.finish()

    def _follower(self, graph: Graph) -> Follower:
        """Count the individuals. Beside a stated count, note how many the footage shows."""
        shortest = 1 if self.keep_all else self.config.shortest
        flow = count_individuals(graph, shortest, 0, self.keep_all)
        if self.config.count:
            in_view = graph.in_view(flow.counts)
            self.findings = {"usual": int(np.median(in_view)), "most": int(in_view.max())}
            flow = count_individuals(graph, shortest, self.config.count, self.keep_all)
        return Follower(graph, flow, self.config.count)

    def _samples(self, indices: np.ndarray) -> list[Patch]:
        """Read some frames with a foreground, from as many more as it takes to find them."""
        for most in SEARCHED:
            frames = self._frames(indices[spread_over(len(indices), most)])
            found = [one.patch for one in frames if len(one.patch.colours)]
            if 2 * len(found) >= SAMPLES or most >= len(indices):
                break
        return found and [found[n] for n in spread_over(len(found), SAMPLES)]

    def _frames(self, indices: np.ndarray) -> Iterator[Stored]:
        """Read some frames. Those that are left out between them count as a cut."""
        previous = -1
        for index in indices.tolist():
            patch, hidden, is_fixed = self.store.get("patch", index)
            if index > previous + 1:
                hidden += CUT
            yield Stored(index, Patch(*patch), hidden, is_fixed)
            previous = index
