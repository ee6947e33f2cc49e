"""Optical flow and the bundled proposer's foreground, for frames that arrive one at a time."""

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import cache, cached_property, partial
from itertools import chain, islice, pairwise
from threading import local
from typing import Any, NamedTuple

import cv2
import numpy as np
from torch import nn

from lrtl.files.images import resize_frame, with_aspect
from lrtl.files.on_demand import OnDemand
from lrtl.models.inputs import input_size
from lrtl.motion.neighbours import MAX_REPEATS, MIN_MOTION, FlowStep, summarise_step
from lrtl.motion.points import Points, track_back
from lrtl.postprocess.window import NO_FOREGROUND, Correction, Runner, Window
from lrtl.proposer.inference import (
    REACH,
    Side,
    load_bundled_proposer,
    picture_of,
    propose_frame,
)
from lrtl.proposer.key_frames import propose_on_key_frames
from lrtl.settings.methods import ESTIMATORS
from lrtl.settings.stages import FlowConfig, NetworkConfig

FLOW_MULTIPLE = 8  # pixels, of the sides of the flow
MIN_FLOW_SIDE = 16  # pixels
QUICK_FLOW = FlowConfig("dis_fast", (160, 288), (-1, 1), 1, "float32")  # needs no weights


class Proposal(NamedTuple):
    """A frame before post-processing."""

    frame: np.ndarray
    flows: np.ndarray  # (2, 2, h, w) to the next frame and from the previous one
    propose: Callable[[], np.ndarray]  # runs the proposer once, for its probabilities (h, w)
    points: Points


class Pair(NamedTuple):
    """Two consecutive frames and the flow between them."""

    frames: tuple[np.ndarray, ...]
    pictures: tuple[np.ndarray, np.ndarray]  # the frames at the size that the proposer compares
    flows: np.ndarray  # (2, 2, H, W), forward and backward, at the estimator's size
    forward: FlowStep  # at the proposer's size
    backward: FlowStep


class Estimator(local):
    """One flow estimator for each thread, because OpenCV's keep intermediate results."""

    def __init__(
        self, config: FlowConfig, small: tuple[int, int], correct: Correction | None
    ) -> None:
        self.config, self.size, self.small, self.correct = config, config.size, small, correct
        self.built: Any = None

    @property
    def estimator(self) -> Any:
        """The estimator of this thread. A thread that estimates no flow builds none."""
        self.built = self.built or ESTIMATORS[self.config.estimator](self.config)
        return self.built

    def encode(self, frame: np.ndarray) -> tuple[np.ndarray, np.ndarray, Any]:
        """Return a frame, its picture, and its encoding, which the flow to and from it shares."""
        picture = picture_of(frame, self.small)
        reduced = picture if picture.shape[:2] == self.size else resize_frame(frame, self.size)
        return frame, picture, self.estimator.encode(reduced)

    def pair(self, encoded: tuple) -> Pair:
        """Estimate the flow in both directions between two results of `encode`."""
        frames, pictures, (a, b) = zip(*encoded, strict=True)
        flows = np.ascontiguousarray(self.estimator.flow([a, b], [b, a]))  # or `warp` copies them
        if self.correct:
            flows = np.stack([*map(self.correct, flows)])
        steps = (summarise_step(flows[way], flows[1 - way], self.small) for way in (0, 1))
        return Pair(frames, pictures, flows, *steps)


class FlowProposer:
    """A flow estimator and the bundled proposer.

    Args:
        flow: the estimator. Its size is an area, which takes the aspect ratio of the frames.
        gap: frames over which points are tracked back, for linking objects.
    """

    def __init__(self, flow: FlowConfig = QUICK_FLOW, gap: int = 0) -> None:
        self.flow, self.gap = flow, gap

    @cached_property
    def proposer(self) -> tuple[nn.Module, NetworkConfig]:
        """The network, which is loaded when it is first needed."""
        return load_bundled_proposer()

    def __call__(
        self, frames: Sequence[np.ndarray], runner: Runner, correct: Correction | None
    ) -> Window:
        """Return the window of a whole clip."""
        return as_window([], [*self.stream(iter(frames), runner, correct)], 0, 0, runner)

    def flows(self, frames: Sequence[np.ndarray], runner: Runner) -> tuple[list[np.ndarray], ...]:
        """Estimate only the forward and the backward flows of a clip's window, on the CPU."""
        estimator = self._estimator(frames[0].shape[:2], None)
        encoded = runner.map("flow", estimator.encode, frames)
        pairs = [*runner.map("flow", estimator.pair, pairwise(encoded))]
        return [one.forward.flow for one in pairs], [one.backward.flow for one in pairs]

    def at(self, runner: Runner, frames: Sequence[np.ndarray], t: int) -> np.ndarray:
        """Predict rough probabilities (h, w) of one frame for a background model, by two flows."""
        estimator = self._estimator(frames[t].shape[:2], None)
        ways = [_without_repeats(frames, t, way) for way in (1, -1)]

        def picture(index: int) -> np.ndarray:
            return picture_of(frames[index], estimator.small)

        def estimate(indices: list[int]) -> np.ndarray:
            own, *others = (estimator.encode(frames[n])[2] for n in (t, *indices))
            return estimator.estimator.flow([own] * len(others), others)

        def side(way: range) -> Side:
            if not way:
                return Side([], [])
            step = summarise_step(one := next(flows), -one, estimator.small)
            return Side([step._replace(same_scene=True)] * len(way), OnDemand(picture, way))

        run = runner.on_device(estimate) if ESTIMATORS[self.flow.estimator].weights else estimate
        flows = iter(run([way[0] for way in ways if way] or [t]))
        sides = side(ways[0]), side(ways[1])
        return propose_frame(self.proposer[0], runner, frames[t], picture(t), sides, averaged=False)

    def _estimator(self, size: tuple[int, int], correct: Correction | None) -> Estimator:
        height, width = with_aspect(self.flow.size, size, FLOW_MULTIPLE)
        flow = replace(self.flow, size=(max(height, MIN_FLOW_SIDE), max(width, MIN_FLOW_SIDE)))
        return Estimator(flow, input_size(self.proposer[1], size), correct)

    def stream(
        self,
        frames: Iterator[np.ndarray],
        runner: Runner,
        correct: Correction | None = None,
        skip: int = 0,
    ) -> Iterator[Proposal]:
        """Estimate the flow of frames as they arrive. `as_window` runs the proposer on some.

        The first `skip` frames only supply flow to the later ones.

        Raises:
            ValueError: there are fewer than two frames.
        """
        first = [*islice(frames, 2)]
        if len(first) < 2:
            raise ValueError("at least two frames are needed")
        size, frames = first[0].shape[:2], chain(iter(first), frames)
        del first  # large frames must not outlive their window
        model, estimator = self.proposer[0], self._estimator(size, correct)
        encode, pair, flow_size = estimator.encode, estimator.pair, estimator.size
        if ESTIMATORS[self.flow.estimator].weights:
            encode, pair = runner.on_device(encode), runner.on_device(pair)
        pairs = runner.map("flow", pair, pairwise(runner.map("flow", encode, frames)))

        def analyse(around: tuple[np.ndarray, list[Pair], list[Pair]]) -> Proposal:
            frame, earlier, later = around
            ahead = Side([one.forward for one in later], [one.pictures[1] for one in later])
            behind = Side([one.backward for one in earlier], [one.pictures[0] for one in earlier])
            picture = later[0].pictures[0] if later else earlier[0].pictures[1]
            sides = ahead, behind
            propose = cache(partial(propose_frame, model, runner, frame, picture, sides, correct))
            nearest = [one.flow for one in ahead.steps[:1]] + [
                -one.flow for one in behind.steps[:1]
            ]
            flows = ([pair.flows[way] for pair in earlier[: self.gap]] for way in (1, 0))
            points = track_back(*flows, flow_size, size)
            return Proposal(frame, np.stack((nearest * 2)[:2]), propose, points)

        around = islice(_around(pairs, max(self.gap, REACH)), skip, None)
        yield from runner.map("proposals", analyse, around)


def as_window(
    before: list[Proposal],
    held: list[Proposal],
    start: int,
    lookahead: int,
    runner: Runner,
    proposes: bool = True,
) -> Window:
    """Build the window of frames `held`, which begin at index `start`, after their context.

    Unless it `proposes`, its foreground is empty.
    """
    both = [*before, *held]
    forward = [one.flows[0] for one in both[:-1]]
    backward = [-one.flows[1] for one in both[1:]]
    soft = (one.propose() if proposes else NO_FOREGROUND for one in both)
    if forward and proposes:
        first = start - len(before)
        soft = propose_on_key_frames(lambda t: both[t].propose(), forward, backward, first, runner)
    return Window(
        frames=[one.frame for one in both],
        foreground=np.stack([*soft]),
        forward=forward,
        backward=backward,
        start=start - len(before),
        context=len(before),
        lookahead=lookahead,
    )


def _without_repeats(frames: Sequence[np.ndarray], t: int, way: int) -> range:
    """List up to `REACH` frames on one side of frame `t`, after any that are copies of it."""
    near = range(len(frames))[t::way][1 : REACH + 1]
    changes = [cv2.norm(frames[t][::4], frames[n][::4], cv2.NORM_L2) for n in near[:MAX_REPEATS]]
    moved = (n for n, change in enumerate(changes) if change >= MIN_MOTION * max(changes) / 2)
    return near[next(moved, 0) :]


def _around(
    pairs: Iterator[Pair], back: int
) -> Iterator[tuple[np.ndarray, list[Pair], list[Pair]]]:
    """Yield each frame with `back` earlier and `REACH` later pairs, the nearest first."""
    earlier: deque[Pair] = deque(maxlen=back)
    later = deque(islice(pairs, REACH))
    yield later[0].frames[0], [], [*later]
    while later:
        pair = later.popleft()
        earlier.appendleft(pair._replace(frames=()))
        later.extend(islice(pairs, 1))
        yield pair.frames[1], [*earlier], [*later]
