"""The streaming driver: segment a surveyed shot of any length in bounded memory.

The active frames get their optical flow as they arrive. They are collected into overlapping
windows, which go through the bundled proposer and the post-processing chain. A long stretch of a
fixed camera gets flow only in key frames, and the frames on either side of it are separate runs.
Where key frames do not suffice, up to `MAX_SPAN` frames of such a stretch get flow after all.
An arena gets neither flow nor a network, and a shot of arenas alone does not import torch.
For `lrtl predict`, the chain takes its foreground from a trained network instead; see `applied`.
"""

from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import cached_property, partial
from itertools import islice, repeat
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from lrtl.fixed_camera.arena.masks import ArenaMasks
from lrtl.inference.survey import Survey
from lrtl.machine.runner import Runner
from lrtl.machine.system import release_memory
from lrtl.masks.regions import NEARBY_FRAMES
from lrtl.motion.points import NO_POINTS, POINTS, Points
from lrtl.postprocess.chain import Chain
from lrtl.postprocess.step import NeedsFlow
from lrtl.postprocess.window import WORKING_AREA, Mask, Stretch
from lrtl.settings.stages import FlowConfig, MergeConfig

if TYPE_CHECKING:
    from lrtl.proposer.proposals import FlowProposer, Proposal

Read = Callable[[np.ndarray], Iterator[np.ndarray]]  # frames of a shot, by rising indices

WINDOW_BYTES = 2**28  # of the frames, points and proposer's inputs in a window
INPUT_BYTES = 2**19  # memory per frame for the proposer's pictures and flows
LOOKAHEAD = NEARBY_FRAMES  # frames at the end of a window that begin the next one
MIN_STEP = 32  # minimum number of frames output per window
MAX_SPAN = 1000  # frames of the shot, idle ones included, after which a window ends early
MIN_FLOWLESS_FRAMES = 100  # active frames of a stretch; in fewer, objects hide much of the scene
MAX_FLOWLESS_WINDOW = 160  # frames; such windows do not overlap, so longer ones only take memory
ARENA_WINDOW = 250  # frames that an interruption may cost; they are not held in memory


class FrameResult(NamedTuple):
    """An active frame and its segmentation."""

    index: int  # in the shot
    frame: np.ndarray  # (H, W, 3) uint8
    flows: np.ndarray | None  # (2, 2, h, w) to the next frame and from the previous one
    mask: Mask
    points: Points  # for `ObjectLinker.add`
    unrefined: np.ndarray | None = None  # (H, W) bool, the mask without the refinement step


class Run(NamedTuple):
    """Active frames `first` to `end - 1`, which the chain takes as one clip."""

    first: int = 0
    end: int = 0
    has_flow: bool = True


class StreamingSegmenter:
    """The bundled proposer and a post-processing chain, loaded when a shot first needs them.

    Args:
        flow: the estimator. Its size is an area, which takes the aspect ratio of the frames.
        merge: the post-processing settings, with the paths of any pretrained weights. Settings
            that select among components do not apply, because the proposer has one foreground.
        gap: frames over which points are tracked back, for linking objects.
        build: makes the chain, as `Chain` does.

    Raises:
        ValueError: a setting cannot be honoured on a stream.
    """

    def __init__(
        self, flow: FlowConfig, merge: MergeConfig, gap: int, build: Callable[..., Chain] = Chain
    ) -> None:
        if merge.steady > LOOKAHEAD:
            raise ValueError(
                f"merge.steady is {merge.steady}, but streaming looks {LOOKAHEAD} frames ahead; "
                "lower it, or use the workflow"
            )
        self.flow, self.merge, self.gap, self.build = flow, merge, gap, build
        self.arenas = ArenaMasks()
        self.run, self.done = Run(), 0  # the current run, and the active frames that are finished
        self.has_chained = False  # whether the chain has seen frames of the current shot

    @cached_property
    def proposer(self) -> "FlowProposer":
        """The flow estimator and the proposer."""
        from lrtl.proposer.proposals import FlowProposer

        return FlowProposer(self.flow, self.gap)

    @cached_property
    def chain(self) -> Chain:
        """The post-processing steps."""
        return self.build(self.merge, self.proposer, keep_unrefined=True)

    def needs_networks(self, survey: Survey) -> bool:
        """Tell whether any active frame of a shot goes through the chain."""
        arenas = [*filter(self._is_arena, survey.stretches)]
        return survey._replace(stretches=arenas).fixed_fraction < 1

    def segment(
        self,
        survey: Survey,
        read: Read,
        frame_bytes: int,
        runner: Runner,
        state: dict[str, Any] | None = None,
    ) -> Iterator[Iterator[FrameResult]]:
        """Segment one shot, and yield the results of each window. Use them up before the next.

        Args:
            survey: of the shot.
            read: yields RGB frames (H, W, 3) uint8, which are taken as they are needed.
            frame_bytes: the size of a frame, which decides how many a window has.
            runner: executes the work.
            state: the result of `state` after some window, to continue from there.

        Raises:
            ValueError: there are fewer than two frames, which the proposer needs.
        """
        if survey.length < 2 and self.chain.reads_proposals:
            raise ValueError("at least two frames are needed")
        self.run, self.done = (Run(*state["run"]), state["done"]) if state else (Run(), 0)
        self.arenas, self.has_chained = ArenaMasks(), bool(state and state["chain"])
        if state:
            self.arenas.restore(state["arenas"])
        if state and self.has_chained:
            self.chain.restore(state["chain"])
        while self.done < len(survey.active):
            if self.done == self.run.end:
                self.run = self._next_run(survey)
            if arena := self._arena_at(survey):
                yield self._arena_window(arena, survey, read, runner)
                continue
            self.has_chained = True
            other_bytes = min(frame_bytes, 3 * WORKING_AREA)  # as the background model sees it
            if self.run.has_flow:
                other_bytes = 8 * POINTS * (self.proposer.gap + 1) + INPUT_BYTES
            most = max(MIN_STEP + LOOKAHEAD, WINDOW_BYTES // (frame_bytes + other_bytes))
            most = min(most, self.chain.max_frames if self.run.has_flow else MAX_FLOWLESS_WINDOW)
            yield from self._windows(survey, read, most, runner)

    def state(self) -> dict[str, Any]:
        """Return what the next window needs, as lists, dicts, scalars and arrays."""
        chain = self.chain.state() if self.has_chained else None
        return {"run": self.run, "done": self.done, "chain": chain, "arenas": self.arenas.state()}

    def _is_arena(self, stretch: Stretch) -> bool:
        """Tell whether contrast alone segments a stretch. A tracking step needs flow there too."""
        return stretch.method == "arena" and self.merge.tracking == "none"

    def _arena_at(self, survey: Survey) -> Stretch | None:
        """Find the arena that holds the next frame, if any."""
        index = survey.active[self.done]
        arenas = filter(self._is_arena, survey.stretches)
        return next((one for one in arenas if one.first <= index < one.end), None)

    def _arena_window(
        self, arena: Stretch, survey: Survey, read: Read, runner: Runner
    ) -> Iterator[FrameResult]:
        """Segment the next frames of an arena."""
        numbers = survey.active[self.done : self.run.end][:ARENA_WINDOW]
        self.done += len(numbers)
        waiting = deque[np.ndarray]()  # the frames whose masks are not out yet

        def frames() -> Iterator[np.ndarray]:
            for frame in read(numbers):
                waiting.append(frame)
                yield frame

        masks = self.arenas.stream(arena, numbers.tolist(), frames(), runner)
        is_refined = self.merge.refinement != "none"
        return (
            FrameResult(
                index,
                waiting.popleft(),
                None,
                mask,
                NO_POINTS,
                mask.soft > 0.5 if is_refined else None,
            )
            for index, mask in zip(numbers.tolist(), masks, strict=True)
        )

    def _next_run(self, survey: Survey) -> Run:
        """Find the next stretch that needs no flow, or else the frames up to it or a cut."""
        ends = np.searchsorted(survey.active, [*survey.cuts, survey.length])
        end = int(ends[ends > self.done][0])
        for stretch in survey.stretches:
            first, after = np.searchsorted(survey.active, stretch[:2]).clip(self.done, end).tolist()
            if after > first and self._is_flowless(stretch, after - first):
                if first == self.done:
                    return Run(first, after, has_flow=False)
                end = first
                break
        return Run(self.done, end, has_flow=end - self.done > 1)

    def _is_flowless(self, stretch: Stretch, frames: int) -> bool:
        if self._is_arena(stretch):
            return True
        return frames >= MIN_FLOWLESS_FRAMES and not self.chain.needs_flow

    def _windows(
        self, survey: Survey, read: Read, most: int, runner: Runner
    ) -> Iterator[Iterator[FrameResult]]:
        """Segment the rest of the current run in windows of at most `most` frames and a context."""
        from lrtl.proposer.proposals import as_window

        run = self.run
        numbers, start = survey.active[run.first : run.end], self.done - run.first
        overlap = self.chain.config.steady, min(LOOKAHEAD, self.chain.max_lookahead)
        context, lookahead = overlap if run.has_flow else (0, 0)
        proposals = self._propose(numbers, read, max(start - context, 0), runner)
        held = [*islice(proposals, min(start, context))]
        while start < len(numbers):
            before, (done, end) = min(start, context), window_end(numbers, start, most, lookahead)
            held += islice(proposals, before + end - start - len(held))
            proposes = self.chain.reads_proposals
            window = replace(
                as_window(held[:before], held[before:], start, end - done, runner, proposes),
                numbers=numbers[start - before : end].tolist(),
                stretches=survey.stretches,
                propose_at=None if run.has_flow else partial(self.proposer.at, runner),
            )
            try:
                masks = self.chain.postprocess(window, runner)
            except NeedsFlow:
                self.run = Run(self.done, min(run.end, self.done + MAX_SPAN))
                return
            unrefined = (m > 0.5 for m in masks.unrefined) if masks.unrefined else repeat(None)
            indices = numbers[start:done].tolist()
            results = zip(indices, held[before:], masks.frames, unrefined, strict=False)
            self.done = run.first + done
            yield (
                FrameResult(index, one.frame, one.flows, mask, one.points, other)
                for index, one, mask, other in results
            )
            del window, masks, unrefined, results  # frees the frames before more are read
            del held[: before + done - start - min(done, context)]
            release_memory()
            start = done

    def _propose(
        self, numbers: np.ndarray, read: Read, first: int, runner: Runner
    ) -> Iterator["Proposal"]:
        """Yield the proposals of a run from its frame `first` on, as if it were read whole."""
        from lrtl.proposer.inference import REACH
        from lrtl.proposer.proposals import NO_FOREGROUND, Proposal

        if not self.run.has_flow:
            for frame in read(numbers[first:]):
                yield Proposal(frame, None, lambda: NO_FOREGROUND, NO_POINTS)
            return
        lead = min(first, max(self.proposer.gap, REACH))  # frames whose flow `first` needs
        yield from self.proposer.stream(read(numbers[first - lead :]), runner, skip=lead)


def window_end(numbers: np.ndarray, start: int, most: int, lookahead: int) -> tuple[int, int]:
    """Return the ends of the frames that a window finishes, and of all that it holds.

    Args:
        numbers: the indices in the shot of the frames of a run.
        start: the first of those frames that is not finished.
        most: frames that the window may hold from there on.
        lookahead: frames that it holds beyond the finished ones, unless it ends the run.
    """
    within_span = max(int(np.searchsorted(numbers, numbers[start] + MAX_SPAN)), start + MIN_STEP)
    end = min(start + most, within_span + lookahead)
    return (end - lookahead, end) if end < len(numbers) else (len(numbers), len(numbers))
