"""What moves in a clip, at once: from its flow and its colours, without training on it.

A network that has learnt from drawn scenes alone says what moves on its own (`proposals`), and the
colours of that say where it ends and what it looks like when it rests (`lrtl.masks.appearance`).
Frames are taken as they come; as many are held as `HELD` bytes take, whatever a clip's length.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from itertools import chain, islice, pairwise, repeat
from threading import Lock, local
from typing import Any, NamedTuple, Self

import cv2
import numpy as np
import torch
from threadpoolctl import threadpool_limits

from lrtl.files.images import resize_frame, with_aspect
from lrtl.machine.clock import Clock
from lrtl.masks.appearance import RESTS, Appearance, most_near
from lrtl.masks.components import proposals
from lrtl.masks.parallax import without_parallax
from lrtl.masks.points import Points, as_pixels
from lrtl.masks.probe import EVERY, Encoder, Patches, probed
from lrtl.masks.steady import doubted, steady
from lrtl.media.bars import NO_BARS, Bars
from lrtl.models.flow_unet import input_size
from lrtl.motion.following import follow
from lrtl.motion.grids import query_grid
from lrtl.motion.reading import REPEATED, flow_either_way, smaller_flow
from lrtl.settings.methods import ESTIMATORS, SHIPPED
from lrtl.settings.stages import FlowConfig, MergeConfig
from lrtl.train.runs import WEIGHTS, load_run

HELD = 2**28  # bytes of frames and points
MULTIPLE = 8  # px, of the sides of a flow
STRIDE = 4  # px of a flow between points that objects are followed by, as those of `tracks`
FEWEST = 2 * RESTS  # frames that are held, however large
RUN = SHIPPED / "proposals/seed0"


class Moving(NamedTuple):
    """A frame and what moves in it."""

    frame: np.ndarray  # (H, W, 3) uint8
    flows: np.ndarray  # (2, 2, h, w) as `flow_input` wants them
    soft: np.ndarray  # the foreground: (h, w) by these, then (H, W) by colours, too
    points: Points  # as `Linking` wants them
    patches: Patches | None = None  # of a key frame, where a probe refines masks
    unrefined: np.ndarray | None = None  # (H, W) bool, the mask without that probe

    def behind(self, bars: Bars) -> Self:
        """The same in a frame with bars."""
        (pixels, visible), corner = self.points, np.array([[bars.left], [bars.top]])
        small = np.array(self.flows.shape[-2:]) / self.frame.shape[:2]
        scaled = Bars(*np.rint(np.array(bars) * np.repeat(small, 2)).astype(int).tolist())
        flows = [[scaled.put_back(axis) for axis in flow] for flow in self.flows]
        frame, soft = map(bars.put_back, (self.frame, self.soft))
        points = pixels + corner.astype(pixels.dtype), visible
        unrefined = None if self.unrefined is None else bars.put_back(self.unrefined)
        return type(self)(frame, np.array(flows), soft, points, self.patches, unrefined)


class Step(NamedTuple):
    """Two frames in a row and their flow (2, H, W) float32, both ways, in px of its own size."""

    frames: tuple[np.ndarray, ...]
    there: np.ndarray
    back: np.ndarray


class Estimator(local):
    """An estimator for each thread, as OpenCV's keeps in itself what it is working on."""

    def __init__(self, config: FlowConfig) -> None:
        self.size, self.own = config.size, ESTIMATORS[config.estimator](config)

    def encode(self, frame: np.ndarray) -> tuple[np.ndarray, Any]:
        """A frame, and what is computed of it once for the flow to and from it."""
        return frame, self.own.encode(resize_frame(frame, self.size))

    def step(self, pair: tuple) -> Step:
        """The flow between two frames, as `encode` returns them."""
        (first, a), (second, b) = pair
        return Step((first, second), *self.own.flow([a, b], [b, a]))


class Outlines:
    """Masks at the size of their frames, by a clip's colours, a block of frames at a time."""

    def __init__(self, run: Callable, clock: Clock) -> None:
        self.run, self.timed = run, partial(clock.timed, "outlines")
        self.looks = Appearance()
        self.learnt = 0  # frames that the next block shares with the last
        self.known = np.empty((0, 0, 0), np.float32)  # masks of the latest frames before it

    def of(self, held: list[Moving], soft: np.ndarray, done: int) -> Iterator[np.ndarray]:
        """The foreground (H, W) of the first `done` frames of a block with masks (F, h, w)."""
        new = slice(self.learnt, None)
        self.timed(self.looks.learn)((one.frame for one in held[new]), soft[new])
        near = most_near(np.stack([*self.known, *soft]))[len(self.known) :]
        self.learnt, self.known = len(held) - done, np.stack([*self.known, *soft[:done]])[-RESTS:]
        refine = self.timed(lambda t: self.looks.refine(held[t].frame, soft[t]))
        return map(self.timed(self.looks.keep), self.run(refine, range(done)), soft, near)


def find_foreground(
    frames: Iterable[np.ndarray],
    flow: FlowConfig,
    merge: MergeConfig,
    gap: int,
    cores: int,
    clock: Clock,
    bars: Bars = NO_BARS,
    encoder: Encoder | None = None,
) -> Iterator[Moving]:
    """Find what moves in frames (H, W, 3) uint8, two or more, as they come.

    Args:
        frames: of one shot.
        flow: the estimator, and the size at which it looks at them, turned to their aspect.
        merge: of which `steady` and `parallax` are read.
        gap: frames that points are followed back.
        cores: to use; whatever computes on several by itself is kept to one.
        clock: counts the time of `flow`, `proposals`, `refinement` and `outlines`.
        bars: what of the frames is none of their picture, and black in what is yielded.
        encoder: if given, a probe on its features refines the masks, see `lrtl.masks.probe`.

    Yields:
        Every frame, and its soft foreground (H, W), more than 0.5 where something moves.
    """
    frames = map(bars.cut_off, frames)
    if (first := next(frames, None)) is not None:
        flow = replace(flow, size=with_aspect(flow.size, first.shape[:2], MULTIPLE))
        frames = chain([first], frames)
    # The limit holds for the thread alone that sets it.
    pool_of = partial(ThreadPoolExecutor, initializer=threadpool_limits, initargs=(1,))
    with ONE_THREAD, pool_of(cores) as pool:
        run = partial(in_order, pool, 2 * cores)
        moving = _moving(frames, Estimator(flow), gap, run, clock)
        if encoder:
            moving = run(clock.timed("refinement", partial(_encoded, encoder)), enumerate(moving))
        plain, refined, before = Outlines(run, clock), Outlines(run, clock), []
        for held, done in _as_many_as_fit(moving):
            soft = _steadied([*before, *held], merge)[len(before) :]
            masks, unrefined = plain.of(held, soft, done), repeat(None)
            if encoder:
                unrefined = (mask > 0.5 for mask in masks)
                masks = refined.of(held, clock.timed("refinement", _probed)(held, soft), done)
            for one, mask, other in zip(held, masks, unrefined, strict=False):
                yield one._replace(soft=mask, unrefined=other).behind(bars)
            before = held[max(done - merge.steady, 0) : done]


def _steadied(held: list[Moving], merge: MergeConfig) -> np.ndarray:
    """The foreground (F, h, w) of some frames in a row, see `steady` and `without_parallax`."""
    soft, steps = torch.from_numpy(np.stack([one.soft for one in held])), _steps(held)
    soft = steady(doubted(soft, *steps), *steps, merge.steady)
    return (soft if merge.parallax == "kept" else without_parallax(soft, *steps)).numpy()


def _encoded(encoder: Encoder, numbered: tuple[int, Moving]) -> Moving:
    """A frame with its patches, if it is a key frame."""
    t, one = numbered
    return one if t % EVERY else one._replace(patches=encoder(one.frame))


def _probed(held: list[Moving], soft: np.ndarray) -> np.ndarray:
    """The foreground (F, h, w) of some frames in a row, refined; see `probed`."""
    patches = {t: one.patches for t, one in enumerate(held) if one.patches}
    return probed(torch.from_numpy(soft), patches, *_steps(held)).numpy()


def _steps(held: list[Moving]) -> tuple[list[torch.Tensor], list[torch.Tensor]]:
    """Flow (1, 2, h, w) from each of some frames to the next, and back."""
    there = [torch.from_numpy(one.flows[:1]) for one in held[:-1]]
    return there, [torch.from_numpy(-one.flows[1:]) for one in held[1:]]


def _moving(
    frames: Iterable[np.ndarray], estimator: Estimator, gap: int, run: Callable, clock: Clock
) -> Iterator[Moving]:
    """What the flow of every frame says moves in it, and its points."""
    model, network = load_run(RUN / WEIGHTS)
    propose = clock.timed("proposals", proposals)
    encoded = run(clock.timed("flow", estimator.encode), frames)
    steps = iter(run(clock.timed("flow", estimator.step), pairwise(encoded)))
    earlier: deque[Step] = deque(maxlen=gap)  # the latest first
    coming = deque(islice(steps, REPEATED))
    if not coming:
        raise ValueError("motion needs two frames or more")
    points = torch.from_numpy(query_grid(estimator.size, STRIDE, 0))
    frame, size = coming[0].frames[0], input_size(network, coming[0].frames[0].shape[:2])
    while frame is not None:
        ahead = [(step.there, step.back) for step in coming]  # of this frame and those behind it
        behind = [(step.back, step.there) for step in islice(earlier, REPEATED)]
        nearest = [flow for flow, _ in ahead[:1]] + [-flow for flow, _ in behind[:1]]
        flows = np.stack([smaller_flow(flow, size) for flow in (nearest * 2)[:2]])
        moving = flow_either_way(ahead, behind, size)
        soft = propose(model, [moving], [frame])[0, 1].numpy()
        yield Moving(
            frame, flows, soft, _follow_back(points, earlier, estimator.size, frame.shape[:2])
        )
        frame = coming[0].frames[1] if coming else None
        if coming:
            earlier.appendleft(coming.popleft()._replace(frames=()))
            coming.extend(islice(steps, 1))


def _follow_back(
    points: torch.Tensor, steps: Iterable[Step], seen: tuple[int, int], size: tuple[int, int]
) -> Points:
    """Where points (2, N) were over some steps back, as `read_points` says of stored tracks."""
    back, there = ([torch.from_numpy(step[way])[None] for step in steps] for way in (2, 1))
    track = [(points, torch.ones(points.shape[1], dtype=torch.bool)), *follow(points, back, there)]
    positions, visible = (torch.stack(parts).numpy() for parts in zip(*track, strict=True))
    return as_pixels(positions, visible, seen, size)


def _as_many_as_fit(moving: Iterable[Moving]) -> Iterator[tuple[list[Moving], int]]:
    """Frames in a row, up to `HELD` bytes of them and of their points, and how many are done with.

    Those whose masks need frames behind them come again, with these.
    """
    held: list[Moving] = []
    for one in moving:
        size = one.frame.nbytes + one.points[0].nbytes
        if len(held) >= max(FEWEST, HELD // size):
            yield held, len(held) - RESTS
            del held[:-RESTS]
        held.append(one)
    yield held, len(held)


def in_order(
    pool: ThreadPoolExecutor, ahead: int, function: Callable, arguments: Iterable
) -> Iterator:
    """A function's results in the order of its arguments, of which some are taken in advance."""
    running: deque = deque()
    for argument in arguments:
        running.append(pool.submit(function, argument))
        if len(running) > ahead:
            yield running.popleft().result()
    while running:
        yield running.popleft().result()


class OneThread:
    """Keeps libraries from computing on several cores by themselves, while any call is inside."""

    def __init__(self) -> None:
        self.lock, self.inside = Lock(), 0

    def __enter__(self) -> None:
        with self.lock:
            if not self.inside:
                self.before = torch.get_num_threads(), cv2.getNumThreads(), threadpool_limits(1)
                torch.set_num_threads(1)
                cv2.setNumThreads(1)
            self.inside += 1

    def __exit__(self, *_: object) -> None:
        with self.lock:
            self.inside -= 1
            if not self.inside:
                torch.set_num_threads(self.before[0])
                cv2.setNumThreads(self.before[1])
                self.before[2].restore_original_limits()


ONE_THREAD = OneThread()
