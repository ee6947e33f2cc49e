"""The streaming driver: segment a clip of any length in bounded memory, without training.

Frames pass through optical flow and the bundled proposer as they arrive. They are collected into
overlapping windows of at most `WINDOW_BYTES`, which go through the post-processing chain.
"""

from collections.abc import Iterable, Iterator
from itertools import repeat
from typing import NamedTuple, Self

import numpy as np

from lrtl.inference.proposals import FlowProposer, Proposal, as_window
from lrtl.inference.threads import PoolRunner, open_pool
from lrtl.machine.clock import Clock
from lrtl.media.bars import NO_BARS, Bars
from lrtl.postprocess.chain import Chain
from lrtl.postprocess.points import Points
from lrtl.postprocess.regions import NEARBY_FRAMES
from lrtl.postprocess.window import Mask, Window
from lrtl.settings.stages import FlowConfig, MergeConfig

WINDOW_BYTES = 2**28  # of the frames and points in a window
LOOKAHEAD = NEARBY_FRAMES  # frames at the end of a window that begin the next one


class FrameResult(NamedTuple):
    """A frame and its segmentation."""

    frame: np.ndarray  # (H, W, 3) uint8
    flows: np.ndarray  # (2, 2, h, w) to the next frame and from the previous one
    mask: Mask
    points: Points  # for `ObjectLinker.add`
    unrefined: np.ndarray | None = None  # (H, W) bool, the mask without the refinement step

    def with_letterbox(self, bars: Bars) -> Self:
        """Pad everything with the black bars that were cropped from the frame."""
        if not any(bars):
            return self
        (pixels, visible), corner = self.points, np.array([[bars.left], [bars.top]])
        scale = np.array(self.flows.shape[-2:]) / self.frame.shape[:2]
        scaled = Bars(*np.rint(np.array(bars) * np.repeat(scale, 2)).astype(int).tolist())
        flows = np.array([[scaled.put_back(axis) for axis in flow] for flow in self.flows])
        frame, soft = map(bars.put_back, (self.frame, self.mask.soft))
        tracked = None if self.mask.tracked is None else bars.put_back(self.mask.tracked)
        given = None if self.mask.given is None else scaled.put_back(self.mask.given)
        points = pixels + corner.astype(pixels.dtype), visible
        unrefined = None if self.unrefined is None else bars.put_back(self.unrefined)
        return type(self)(
            frame,
            flows,
            self.mask._replace(soft=soft, tracked=tracked, given=given),
            points,
            unrefined,
        )


class StreamingSegmenter:
    """The bundled proposer and a post-processing chain, loaded once for any number of shots.

    Args:
        flow: the estimator. Its size is an area, which takes the aspect ratio of the frames.
        merge: the post-processing settings, with the paths of any pretrained weights. Settings
            that select among components do not apply, because the proposer has one foreground.
        gap: frames over which points are tracked back, for linking objects.

    Raises:
        ValueError: a setting cannot be honoured on a stream.
    """

    def __init__(self, flow: FlowConfig, merge: MergeConfig, gap: int) -> None:
        if merge.still:
            raise ValueError(
                f"merge.still is {merge.still}, but the static-scene check needs a whole sequence; "
                "set it to 0, or use the workflow"
            )
        if merge.steady > LOOKAHEAD:
            raise ValueError(
                f"merge.steady is {merge.steady}, but streaming looks {LOOKAHEAD} frames ahead; "
                "lower it, or use the workflow"
            )
        self.proposer = FlowProposer(flow, gap)
        self.chain = Chain(merge, self.proposer, keep_unrefined=True)

    def segment(
        self, frames: Iterable[np.ndarray], cores: int, clock: Clock, bars: Bars = NO_BARS
    ) -> Iterator[FrameResult]:
        """Segment one shot, and yield a result for every frame.

        Args:
            frames: two or more RGB frames (H, W, 3) uint8, which are read as they are needed.
            cores: the number of threads.
            clock: counts the CPU time of each stage.
            bars: the letterbox, which is ignored in the input and black in the results.

        Raises:
            ValueError: there are fewer than two frames.
        """
        with open_pool(cores, clock) as runner:
            proposals = self._propose(map(bars.cut_off, frames), runner)
            for held, window in windows(proposals, self.chain.config.steady):
                masks = self.chain.postprocess(window, runner)
                unrefined = (m > 0.5 for m in masks.unrefined) if masks.unrefined else repeat(None)
                for one, mask, other in zip(held, masks.frames, unrefined, strict=False):
                    result = FrameResult(one.frame, one.flows, mask, one.points, other)
                    yield result.with_letterbox(bars)
                del window, masks, unrefined  # frees the frames before the next window is read

    def _propose(self, frames: Iterator[np.ndarray], runner: PoolRunner) -> Iterator[Proposal]:
        """Run the proposer and the refinement step's encoder on each frame."""
        for index, one in enumerate(self.proposer.stream(frames, runner)):
            if self.chain.config.refinement != "none":  # not awaited, so that no core is idle
                encode = self.chain.refinement.encode
                one = one._replace(features=runner.submit("refinement", encode, index, one.frame))
            yield one


def windows(proposals: Iterable[Proposal], context: int) -> Iterator[tuple[list[Proposal], Window]]:
    """Collect frames into overlapping windows, each with up to `context` finished frames first.

    Yields:
        The frames that follow the context, valid until the next item is requested, and the window.
    """
    held: list[Proposal] = []
    before: list[Proposal] = []
    start = 0
    for one in proposals:
        if len(held) >= max(
            2 * LOOKAHEAD, WINDOW_BYTES // (one.frame.nbytes + one.points[0].nbytes)
        ):
            yield held, as_window(before, held, start, LOOKAHEAD)
            done = len(held) - LOOKAHEAD
            before, start = held[done - context : done], start + done
            del held[:done]
        held.append(one)
    yield held, as_window(before, held, start, 0)
