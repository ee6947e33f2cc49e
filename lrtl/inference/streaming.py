"""The streaming driver: segment a clip of any length in bounded memory, without training.

Frames pass through optical flow and the bundled proposer as they arrive. They are collected into
overlapping windows of at most `WINDOW_BYTES`, which go through the post-processing chain.
"""

import math
from collections import deque
from collections.abc import Iterable, Iterator
from concurrent.futures import Future
from dataclasses import replace
from itertools import chain, islice, pairwise, repeat
from threading import local
from typing import Any, NamedTuple, Self

import numpy as np

from lrtl.files.images import resize_frame, with_aspect
from lrtl.inference.proposer import load_bundled_proposer, propose
from lrtl.inference.threads import PoolRunner, open_pool
from lrtl.machine.clock import Clock
from lrtl.media.bars import NO_BARS, Bars
from lrtl.models.flow_unet import input_size
from lrtl.motion.chaining import chain_flow, pixel_grid
from lrtl.motion.neighbours import MAX_REPEATS, FlowStep, flow_either_way, summarise_step
from lrtl.postprocess.chain import Chain
from lrtl.postprocess.points import Points, as_pixels
from lrtl.postprocess.regions import NEARBY_FRAMES
from lrtl.postprocess.window import Window
from lrtl.settings.methods import ESTIMATORS
from lrtl.settings.stages import FlowConfig, MergeConfig

WINDOW_BYTES = 2**28  # of the frames and points in a window
LOOKAHEAD = NEARBY_FRAMES  # frames at the end of a window that begin the next one
FLOW_MULTIPLE = 8  # pixels, of the sides of the flow
POINTS = 6000  # approximate number of points of a frame that are tracked for linking objects


class FrameResult(NamedTuple):
    """A frame and its segmentation."""

    frame: np.ndarray  # (H, W, 3) uint8
    flows: np.ndarray  # (2, 2, h, w) to the next frame and from the previous one
    soft: np.ndarray  # (H, W) float32, above 0.5 on the foreground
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
        frame, soft = map(bars.put_back, (self.frame, self.soft))
        points = pixels + corner.astype(pixels.dtype), visible
        unrefined = None if self.unrefined is None else bars.put_back(self.unrefined)
        return type(self)(frame, flows, soft, points, unrefined)


class Proposal(NamedTuple):
    """A frame before post-processing."""

    frame: np.ndarray
    flows: np.ndarray
    soft: np.ndarray  # (h, w) the proposer's foreground probabilities
    points: Points
    features: Future | None  # for the refinement step


class Pair(NamedTuple):
    """Two consecutive frames and the flow between them."""

    frames: tuple[np.ndarray, ...]
    flows: np.ndarray  # (2, 2, H, W), forward and backward, at the estimator's size
    forward: FlowStep  # at the proposer's size
    backward: FlowStep


class Estimator(local):
    """One flow estimator for each thread, because OpenCV's keep intermediate results."""

    def __init__(self, config: FlowConfig, small: tuple[int, int]) -> None:
        self.size, self.small = config.size, small
        self.estimator = ESTIMATORS[config.estimator](config)

    def encode(self, frame: np.ndarray) -> tuple[np.ndarray, Any]:
        """Pair a frame with its encoding, which the flow to and from it shares."""
        return frame, self.estimator.encode(resize_frame(frame, self.size))

    def pair(self, encoded: tuple) -> Pair:
        """Estimate the flow in both directions between two results of `encode`."""
        (first, a), (second, b) = encoded
        flows = self.estimator.flow([a, b], [b, a])
        steps = (summarise_step(flows[way], flows[1 - way], self.small) for way in (0, 1))
        return Pair((first, second), flows, *steps)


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
        self.flow, self.gap, self.chain = flow, gap, Chain(merge, keep_unrefined=True)
        self.model, self.network = load_bundled_proposer()

    def segment(
        self, frames: Iterable[np.ndarray], cores: int, clock: Clock, bars: Bars = NO_BARS
    ) -> Iterator[FrameResult]:
        """Segment one shot, and yield a result for every frame.

        Args:
            frames: two or more RGB frames (H, W, 3) uint8, which are read as they are needed.
            cores: the number of threads.
            clock: counts the CPU time of `flow`, `proposals`, `refinement`, `outlines` and `sam`.
            bars: the letterbox, which is ignored in the input and black in the results.

        Raises:
            ValueError: there are fewer than two frames.
        """
        with open_pool(cores, clock) as runner:
            proposals = self._propose(map(bars.cut_off, frames), runner)
            for held, window in windows(proposals, self.chain.config.steady):
                masks = self.chain.postprocess(window, runner)
                unrefined = (m > 0.5 for m in masks.unrefined) if masks.unrefined else repeat(None)
                for one, soft, other in zip(held, masks.soft, unrefined, strict=False):
                    result = FrameResult(one.frame, one.flows, soft, one.points, other)
                    yield result.with_letterbox(bars)
                del window, masks, unrefined  # frees the frames before the next window is read

    def _propose(self, frames: Iterator[np.ndarray], runner: PoolRunner) -> Iterator[Proposal]:
        """Run the flow estimator, the proposer and the refinement step's encoder on each frame."""
        first = [*islice(frames, 2)]
        if len(first) < 2:
            raise ValueError("at least two frames are needed")
        size, frames = first[0].shape[:2], chain(iter(first), frames)
        del first  # large frames must not outlive their window
        flow_size = with_aspect(self.flow.size, size, FLOW_MULTIPLE)
        small = input_size(self.network, size)
        estimator = Estimator(replace(self.flow, size=flow_size), small)
        encoded = runner.map("flow", estimator.encode, frames)
        pairs = runner.map("flow", estimator.pair, pairwise(encoded))

        def analyse(around: tuple[np.ndarray, list[Pair], list[Pair]]) -> Proposal:
            frame, earlier, later = around
            ahead = [pair.forward for pair in later]
            behind = [pair.backward for pair in earlier[:MAX_REPEATS]]
            nearest = [step.flow for step in ahead[:1]] + [-step.flow for step in behind[:1]]
            soft = propose(self.model, [flow_either_way(ahead, behind, small)], [frame])[0, 1]
            points = _track_back(earlier[: self.gap], flow_size, size)
            return Proposal(frame, np.stack((nearest * 2)[:2]), soft.numpy(), points, None)

        around = _around(pairs, max(self.gap, MAX_REPEATS))
        for index, one in enumerate(runner.map("proposals", analyse, around)):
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
            yield held, _window(before, held, start, LOOKAHEAD)
            done = len(held) - LOOKAHEAD
            before, start = held[done - context : done], start + done
            del held[:done]
        held.append(one)
    yield held, _window(before, held, start, 0)


def _window(before: list[Proposal], held: list[Proposal], start: int, lookahead: int) -> Window:
    """Build the window of frames `held`, which begin at index `start`, after their context."""
    both = [*before, *held]
    return Window(
        frames=[one.frame for one in both],
        foreground=np.stack([one.soft for one in both]),
        forward=[one.flows[0] for one in both[:-1]],
        backward=[-one.flows[1] for one in both[1:]],
        start=start - len(before),
        context=len(before),
        lookahead=lookahead,
        features=[one.features and one.features.result() for one in both],
    )


def _around(
    pairs: Iterator[Pair], back: int
) -> Iterator[tuple[np.ndarray, list[Pair], list[Pair]]]:
    """Yield each frame with `back` earlier and `MAX_REPEATS` later pairs, the nearest first."""
    earlier: deque[Pair] = deque(maxlen=back)
    later = deque(islice(pairs, MAX_REPEATS))
    yield later[0].frames[0], [], [*later]
    while later:
        pair = later.popleft()
        earlier.appendleft(pair._replace(frames=()))
        later.extend(islice(pairs, 1))
        yield pair.frames[1], [*earlier], [*later]


def _track_back(earlier: list[Pair], flow_size: tuple[int, int], size: tuple[int, int]) -> Points:
    """Track a grid of points from a frame of `size` back through earlier pairs."""
    stride = max(1, round(math.sqrt(math.prod(flow_size) / POINTS)))
    grid = pixel_grid(flow_size, stride)
    flows = ([pair.flows[way] for pair in earlier] for way in (1, 0))
    track = [(grid, np.ones(grid.shape[1:], bool)), *chain_flow(grid, *flows)]
    positions, visible = (np.stack(parts) for parts in zip(*track, strict=True))
    count = len(track)
    return as_pixels(positions.reshape(count, 2, -1), visible.reshape(count, -1), flow_size, size)
