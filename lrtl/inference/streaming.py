"""The streaming driver: segment a surveyed shot of any length in bounded memory.

The active frames get their optical flow as they arrive. They are collected into overlapping
windows, which go through the bundled proposer and the post-processing chain. A long stretch of a
fixed camera gets flow only in key frames, and the frames on either side of it are separate runs.
Where key frames do not suffice, up to `MAX_SPAN` frames of such a stretch get flow after all.
An arena needs no key frames, and a shot of arenas alone does not import torch.
For `lrtl predict`, the chain takes its foreground from a trained network instead; see `applied`.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property, partial
from itertools import islice, repeat
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from lrtl.inference.survey import Survey
from lrtl.machine.runner import Runner
from lrtl.machine.system import release_memory
from lrtl.masks.regions import NEARBY_FRAMES
from lrtl.motion.points import NO_POINTS, POINTS, Points
from lrtl.postprocess.chain import Chain, Masks
from lrtl.postprocess.step import NeedsFlow
from lrtl.postprocess.window import NO_FOREGROUND, WORKING_AREA, Correction, Mask, Stretch, Window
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
    """The bundled proposer and a post-processing chain, which load networks at their first use.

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
        self.flow, self.merge, self.gap = flow, merge, gap
        self.chain = build(merge, self._propose_clip, keep_unrefined=True)
        self.run, self.done = Run(), 0  # the current run, and the active frames that are finished

    @cached_property
    def proposer(self) -> "FlowProposer":
        """The flow estimator and the proposer."""
        from lrtl.proposer.proposals import FlowProposer

        return FlowProposer(self.flow, self.gap)

    def needs_networks(self, survey: Survey) -> bool:
        """Tell whether any active frame of a shot needs the proposer."""
        spared = [
            one for one in survey.stretches if not (one.uses_motion or self.chain.needs_flow(one))
        ]
        return survey._replace(stretches=spared).fixed_fraction < 1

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
        if state:
            self.chain.restore(state["chain"])
        while self.done < len(survey.active):
            if self.done == self.run.end:
                self.run = self._next_run(survey)
            other_bytes = min(frame_bytes, 3 * WORKING_AREA)  # as the background model sees it
            if self.run.has_flow:
                other_bytes = 8 * POINTS * (self.gap + 1) + INPUT_BYTES
            most = max(MIN_STEP + LOOKAHEAD, WINDOW_BYTES // (frame_bytes + other_bytes))
            if self.run.has_flow:
                yield from self._with_flow(survey, read, min(most, self.chain.max_frames), runner)
            else:
                yield from self._without_flow(survey, read, min(most, MAX_FLOWLESS_WINDOW), runner)

    def state(self) -> dict[str, Any]:
        """Return what the next window needs, as lists, dicts, scalars and arrays."""
        return {"run": self.run, "done": self.done, "chain": self.chain.state()}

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
        is_long = frames >= MIN_FLOWLESS_FRAMES
        return (is_long or not stretch.uses_motion) and not self.chain.needs_flow(stretch)

    def _with_flow(
        self, survey: Survey, read: Read, most: int, runner: Runner
    ) -> Iterator[Iterator[FrameResult]]:
        """Segment the rest of the current run in windows of at most `most` frames and a context."""
        from lrtl.proposer.proposals import as_window

        run = self.run
        numbers, start = survey.active[run.first : run.end], self.done - run.first
        context, lookahead = self.chain.config.steady, min(LOOKAHEAD, self.chain.max_lookahead)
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
            )
            masks = _with_unrefined(self.chain.postprocess(window, runner))
            results = zip(numbers[start:done].tolist(), held[before:], masks, strict=False)
            self.done = run.first + done
            yield (
                FrameResult(index, one.frame, one.flows, mask, one.points, unrefined)
                for index, one, (mask, unrefined) in results
            )
            del window, masks, results  # frees the frames before more are read
            del held[: before + done - start - min(done, context)]
            release_memory()
            start = done

    def _without_flow(
        self, survey: Survey, read: Read, most: int, runner: Runner
    ) -> Iterator[Iterator[FrameResult]]:
        """Do the same for a run without flow, until the chain asks for flow."""
        run = self.run
        numbers, start = survey.active[run.first : run.end], self.done - run.first
        frames = read(numbers[start:])
        while start < len(numbers):
            end, _ = window_end(numbers, start, most, lookahead=0)
            indices = numbers[start:end].tolist()
            window = Window(
                frames=[*islice(frames, len(indices))],
                foreground=np.stack([NO_FOREGROUND] * len(indices)),
                forward=[],
                backward=[],
                start=start,
                numbers=indices,
                stretches=survey.stretches,
                propose_at=partial(self._propose_at, runner),
            )
            try:
                masks = _with_unrefined(self.chain.postprocess(window, runner))
            except NeedsFlow:
                self.run = Run(self.done, min(run.end, self.done + MAX_SPAN))
                return
            self.done = run.first + end
            yield (
                FrameResult(index, frame, None, mask, NO_POINTS, unrefined)
                for index, frame, (mask, unrefined) in zip(
                    indices, window.frames, masks, strict=False
                )
            )
            del window, masks
            release_memory()
            start = end

    def _propose(
        self, numbers: np.ndarray, read: Read, first: int, runner: Runner
    ) -> Iterator["Proposal"]:
        """Yield the proposals of a run from its frame `first` on, as if it were read whole."""
        from lrtl.proposer.inference import REACH

        lead = min(first, max(self.gap, REACH))  # frames whose flow `first` needs
        yield from self.proposer.stream(read(numbers[first - lead :]), runner, skip=lead)

    def _propose_clip(
        self, frames: Sequence[np.ndarray], runner: Runner, correct: Correction | None
    ) -> Window:
        return self.proposer(frames, runner, correct)

    def _propose_at(self, runner: Runner, frames: Sequence[np.ndarray], t: int) -> np.ndarray:
        return self.proposer.at(runner, frames, t)


def _with_unrefined(masks: Masks) -> Iterator[tuple[Mask, np.ndarray | None]]:
    """Pair each mask of a window with its unrefined one (H, W) bool, if there is any."""
    unrefined = (soft > 0.5 for soft in masks.unrefined) if masks.unrefined else repeat(None)
    return zip(masks.frames, unrefined, strict=False)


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
