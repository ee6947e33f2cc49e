"""Store the foreground of a clip's frames, and link those of a fixed camera when it has ended."""

from collections.abc import Iterator
from typing import Any, NamedTuple

import numpy as np

from lrtl.files.journal import Entries
from lrtl.media.spans import spans, spread_over
from lrtl.objects.counting.bodies import Bodies, Patch
from lrtl.objects.counting.counts import count_individuals, in_view_of
from lrtl.objects.counting.following import Doubt, Follower
from lrtl.objects.counting.runs import LONG_PAUSE, Runs
from lrtl.settings.stages import ObjectsConfig

SMALLEST = 0.1  # factor on `objects.smallest`; a background model has fewer specks
SAMPLES = 48  # frames that show what an individual looks like
CUT = 10**6  # hidden frames that stand for a cut


class Counted(NamedTuple):
    """The individuals of a frame."""

    frame: int
    is_fixed: bool  # whether the camera stands
    is_resumed: bool  # whether a pause or a cut precedes it
    individuals: np.ndarray  # (H, W) int32, from 1 in the order of their appearance


class Counter:
    """Keep the frames of a clip in a store, and find their individuals in two passes over it.

    The `gap` frames around a fixed camera's stretch or a pause are linked too, so that ids can last
    while the camera stops or starts. With `keep_all`, an object may be brief or still.
    """

    def __init__(self, config: ObjectsConfig, keep_all: bool, store: Entries) -> None:
        self.config, self.keep_all, self.store = config, keep_all, store
        self.count, self.hidden, self.wanted = 0, 0, list[list[int]]()
        self.doubts, self.findings = list[Doubt](), dict[str, int]()

    def add(self, foreground: np.ndarray, frame: np.ndarray | None, is_fixed: bool) -> None:
        """Add the next mask (H, W) bool, with its frame (H, W, 3) uint8."""
        self.store.put("patch", self.count, [Patch.of(foreground, frame), self.hidden, is_fixed])
        self.wanted = spans([self.count], self.wanted) if is_fixed else self.wanted
        self.count, self.hidden = self.count + 1, 0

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
        config, is_linked = self.config, np.zeros(self.count, bool)
        for first, last in self.wanted:
            is_linked[max(first - config.gap, 0) : last + config.gap + 1] = True
        indices = np.flatnonzero(is_linked)
        if not len(indices):
            return
        bodies = Bodies.fit(self._samples(indices), config.count)
        runs, time = Runs(bodies, config.gap), 0
        for index, patch, hidden, _ in self._frames(indices):
            blobs, time = bodies.blobs(patch, SMALLEST * config.smallest), time + 1 + hidden
            numbers = runs.add(time, self.store.get("idle", index) or 0, blobs)
            self.store.put("blobs", index, [blobs.numbers, numbers])
        if not runs.count:
            return
        graph, shortest = runs.finish(), 1 if self.keep_all else config.shortest
        counted = count_individuals(graph, shortest, 0, self.keep_all)
        if config.count:
            in_view = in_view_of(graph, counted[0])
            self.findings = {"usual": int(np.median(in_view)), "most": int(in_view.max())}
            counted = count_individuals(graph, shortest, config.count, self.keep_all)
        follower = Follower(graph, *counted, config.count)
        for n, (index, patch, hidden, is_fixed) in enumerate(self._frames(indices)):
            if hidden >= LONG_PAUSE:
                follower.pause(n, is_cut=hidden >= CUT)
            points, owners = follower.label(n, patch, bodies.level, *self.store.get("blobs", index))
            image = np.zeros(patch.size, np.int32)
            image[points.imag.astype(np.intp), points.real.astype(np.intp)] = owners
            yield Counted(index, is_fixed, hidden >= LONG_PAUSE, image)
        self.doubts = [d._replace(frames=indices[d.frames].tolist()) for d in follower.doubts]
        self.findings |= {"restarts": restarts} if (restarts := follower.restarts()) else {}

    def _samples(self, indices: np.ndarray) -> list[Patch]:
        """Read some frames with a foreground, from as many more as it takes to find them."""
        for most in SAMPLES * 8 ** np.arange(4):
            frames = self._frames(indices[spread_over(len(indices), most)])
            found = [patch for _, patch, *_ in frames if len(patch.colours)]
            if 2 * len(found) >= SAMPLES or most >= len(indices):
                break
        return found and [found[n] for n in spread_over(len(found), SAMPLES)]

    def _frames(self, indices: np.ndarray) -> Iterator[tuple[int, Patch, int, bool]]:
        """Read frames, each with the number of frames that were hidden or skipped before it."""
        for index, step in zip(
            indices.tolist(), np.diff(indices, prepend=-1).tolist(), strict=True
        ):
            patch, hidden, is_fixed = self.store.get("patch", index)
            yield index, Patch(*patch), hidden + (step > 1) * CUT, is_fixed
