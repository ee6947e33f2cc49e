"""Run the proposer on key frames, and interpolate its probabilities along the flow between them.

The flow carries the masks of two key frames to the frame halfway between. If they disagree there,
the object deforms or the flow has lost it, and that frame becomes a key frame too.
"""

from collections.abc import Callable, Iterator, Sequence
from itertools import chain, pairwise

import numpy as np

from lrtl.postprocess.temporal import Carried, carry, mix
from lrtl.postprocess.window import SERIAL, Runner, key_frames

KEY_STRIDE = 3  # frames from one key frame to the next, at most
MIN_AGREEMENT = 0.4  # soft IoU of two carried masks, below which the proposer runs between them

Key = tuple[int, np.ndarray]  # a frame's index and its probabilities (h, w)


def propose_on_key_frames(
    propose: Callable[[int], np.ndarray],
    forward: Sequence[np.ndarray],
    backward: Sequence[np.ndarray],
    start: int = 0,
    runner: Runner = SERIAL,
) -> Iterator[np.ndarray]:
    """Yield the foreground probabilities (h, w) of F consecutive frames.

    Args:
        propose: computes those of a frame, by its index from 0 to F - 1. It must be thread-safe.
        forward: F - 1 flows (2, h, w) in pixels, from each frame to the next.
        backward: F - 1 flows from the next frame to each frame.
        start: the first frame's index in its clip, so that overlapping windows share key frames.
        runner: executes the work.
    """

    def carried(t: int, *keys: Key) -> list[Carried]:
        return [carry(soft, key, t, forward, backward) for key, soft in keys]

    def up_to(keys: tuple[Key, Key]) -> list[np.ndarray]:
        return [*_between(*keys, propose, carried), keys[1][1]]

    indices = key_frames(len(forward) + 1, KEY_STRIDE, start)
    keys = zip(indices, runner.map("proposals", propose, indices), strict=True)
    first = next(keys)
    yield first[1]
    for block in runner.map("proposals", up_to, pairwise(chain([first], keys))):
        yield from block


def _between(
    first: Key,
    last: Key,
    propose: Callable[[int], np.ndarray],
    carried: Callable[[int, Key, Key], list[Carried]],
) -> list[np.ndarray]:
    """Fill in the frames between two key frames.

    As a closure that calls itself, this would keep a window's frames until a garbage collection.
    """
    frames, middle = range(first[0] + 1, last[0]), (first[0] + last[0]) // 2
    if not frames:
        return []
    halfway = carried(middle, first, last)
    if agreement(*(one.values for one in halfway)) < MIN_AGREEMENT:
        key = middle, propose(middle)
        before = _between(first, key, propose, carried)
        after = _between(key, last, propose, carried)
        return [*before, key[1], *after]
    return [_mean(halfway if t == middle else carried(t, first, last)) for t in frames]


def agreement(one: np.ndarray, other: np.ndarray) -> float:
    """Compute the soft IoU of two masks where either is foreground; 1 if neither has any."""
    larger = np.maximum(one, other)
    inside = larger > 0.5
    return float((np.minimum(one, other)[inside].sum() + 1) / (larger[inside].sum() + 1))


def _mean(masks: list[Carried]) -> np.ndarray:
    """Take the root mean square, for the reason that `smooth_along_flow` gives."""
    return np.sqrt(mix([one._replace(values=np.square(one.values)) for one in masks]))
