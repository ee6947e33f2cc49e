"""Measure how much moves in each frame of a video, in one pass over thumbnails.

1. Distinct pictures a fifth of a second apart are aligned, matched in exposure and compared.
2. A cell moves if it differs from both the earlier and the later frame. The tick of a clock, a
   cut and a switch of the light change it only once. A flash is too brief for two such steps.
3. A cell counts for less the more often it moves in its shot, down to a hundredth. It also counts
   for little if its colours were nearby in the last seconds, as among leaves.
4. A frame of a moving camera counts in full only if the camera moves throughout the video.
5. The moving cells are also sorted into kinds, which are measured without the first discount.
"""

import itertools
import json
from array import array
from bisect import bisect
from collections import abc, deque
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.activity.camera import (
    ALIGN_AREA,
    MIN_CORNERS,
    Stabiliser,
    displacement,
    in_view,
    match_exposure,
    to_reference,
    without_shading,
)
from lrtl.activity.cuts import find_cuts
from lrtl.activity.kinds import Kinds
from lrtl.activity.noise import MIN_CHANGE, MIN_PIXELS, noise_limit, novelty
from lrtl.datasets.layout import Sequence
from lrtl.datasets.sparse import CONDENSED_NOTE
from lrtl.masks.pixels import (
    difference,
    edge_strength,
    largest_channel,
    reduce,
    reduced_size,
    resize_by_halving,
)

STEP_SECONDS, MAX_STEP = 0.2, 24  # between compared frames; the second is in frames
USUAL_RATE = 20.0  # frames per second, if a video states none
CELL = 4  # px of a thumbnail
MAX_LOCAL = 0.01  # fraction of changed pixels up to which frames need no alignment
MIN_TRAVEL = 1.0  # px of a thumbnail in one step, from which the camera moves
SETTLING_STEPS = 4  # for which the camera must stand before places tell kinds apart
MISALIGNMENT = 0.5  # px by which the edges of aligned frames may be off
PASSING_STEPS = 6  # a cell that moves this often in a shot counts half
STEADY_STEPS = 60  # a cell that moves more often counts no less, so that length does not matter
SURROUNDINGS = (5, 5)  # cells around such a cell, which are discounted like it
MEMORY_STEPS, SWAY = 15, 3  # within which a colour was nearby; the second is in px of a thumbnail
SWAY_WEIGHT = 0.05  # of a cell without a new colour
CLEAR_AREA = 0.01  # fraction of the frame whose motion has an activity of one half
MAX_HELD = 4096  # steps whose cells are held; later steps do not lower their activity


class Activity(NamedTuple):
    """The motion in a video of F frames."""

    levels: np.ndarray  # (F,) from 0, where nothing moves, to 1
    cuts: list[int]  # the first frames of all shots but the first
    # The levels (F,) of each kind of motion alone, however often it moves; the weightiest first.
    kinds: abc.Sequence[np.ndarray] = ()


def sequence_activity(video: Sequence) -> Activity:
    """Measure a prepared sequence. Most frames of a quiet one are never decoded.

    A condensed sequence has the activity that was measured in its whole recording.
    """
    if (video.folder / CONDENSED_NOTE).exists():
        note = json.loads((video.folder / CONDENSED_NOTE).read_bytes())
        return Activity(np.array(note["levels"]), note["cuts"], [*map(np.array, note["kinds"])])
    size, count = reduced_size(video.size, ALIGN_AREA), len(video.frames)

    def read(t: int) -> np.ndarray:
        return resize_by_halving(video.draft(t, size), size)

    compared = [t for t, _ in _spaced(((int(n), None) for n in video.numbers), video.rate)]
    return _measure(((t, read(t)) for t in compared), lambda: count, find_cuts(read, count))


def stream_activity(
    frames: Iterable[tuple[int, np.ndarray]], rate: float | None, cuts: list[int] | None = None
) -> Activity:
    """Measure a video, given its distinct pictures (H, W, 3) uint8 with their indices in it.

    Its `cuts` may be appended while the frames pass.
    """
    counter = itertools.count()
    counted = (one for one, _ in zip(frames, counter, strict=False))
    return _measure(_spaced(counted, rate), lambda: next(counter), [] if cuts is None else cuts)


def _step(rate: float | None) -> int:
    return int(np.clip(STEP_SECONDS * (rate or USUAL_RATE), 1, MAX_STEP))


def _spaced[Item](
    items: Iterable[tuple[int, Item]], rate: float | None
) -> Iterator[tuple[int, Item]]:
    """Choose items a step apart by their indices in the video, and yield them with their rank."""
    due = 0
    for rank, (number, item) in enumerate(items):
        if number >= due:
            due = number + _step(rate)
            yield rank, item


def _measure(
    compared: Iterable[tuple[int, np.ndarray]], count: Callable[[], int], cuts: list[int]
) -> Activity:
    """Compare some frames, given with their indices. `count` is called after the last one."""
    areas, kinds, times, travels = _Areas(), Kinds(), array("i"), array("b")
    frames = ((t, cv2.GaussianBlur(reduce(one, ALIGN_AREA), (3, 3), 0.7)) for t, one in compared)
    before, first = next(frames)
    recent = deque([first], MEMORY_STEPS)  # of the current shot
    for (t, frame), (_, later) in itertools.pairwise(frames):
        cells, pixels, camera_moves = _moving_cells(recent[-1], frame, later)
        if bisect(cuts, t) > bisect(cuts, before):
            areas.end_shot()
            recent.clear()
        new = cells & _new_colours([*recent] or [later], frame) if cells.any() else cells
        areas.add(cells, new)
        times.append(before := t)
        travels.append(camera_moves)
        kinds.add(frame, pixels, _weights(cells, new) / cells.size, any(travels[-SETTLING_STEPS:]))
        recent.append(frame)
    if not times:
        return Activity(np.zeros(count()), cuts)
    areas.end_shot()
    trust = np.where(travels, np.mean(travels) ** 2, 1)

    def lasting(area: np.ndarray) -> np.ndarray:
        levels = area / (area + CLEAR_AREA) * trust
        return np.minimum(np.r_[levels[0], levels], np.r_[levels, levels[-1]])

    levels, between = lasting(np.array(areas.values)), np.searchsorted(times, np.arange(count()))
    ranked = kinds.rank(lasting, levels)
    return Activity(levels[between], cuts, [one.astype(np.float32)[between] for one in ranked])


class _Areas:
    """The fraction of the frame that moves in each step, with restless cells discounted."""

    def __init__(self) -> None:
        self.values, self.held = array("d"), list[np.ndarray | None]()
        self.counts = np.zeros((1, 1), np.float32)  # of the steps in which each cell has moved

    def add(self, cells: np.ndarray, new: np.ndarray) -> None:
        self.counts = self.counts + cells
        self.held.append(np.packbits([cells, new]) if cells.any() else None)
        if len(self.held) == MAX_HELD:
            self._weigh()

    def end_shot(self) -> None:
        self._weigh()
        self.counts = np.zeros((1, 1), np.float32)

    def _weigh(self) -> None:
        counts = cv2.dilate(self.counts, np.ones(SURROUNDINGS, np.uint8)).clip(max=STEADY_STEPS)
        weights = 1 / (1 + np.square(counts / PASSING_STEPS))
        for packed in self.held:
            if packed is None:
                self.values.append(0)
                continue
            moving, new = np.unpackbits(packed, count=2 * counts.size).reshape(2, *counts.shape)
            self.values.append(np.mean(_weights(moving, new) * weights))
        self.held = []


def _weights(moving: np.ndarray, new: np.ndarray) -> np.ndarray:
    """Weigh the moving cells (h, w). Specks, and cells without a new colour, count for less."""
    return np.maximum(new, SWAY_WEIGHT * moving) * cv2.blur(moving.astype(np.float32), (3, 3))


def _moving_cells(
    earlier: np.ndarray, frame: np.ndarray, later: np.ndarray
) -> tuple[np.ndarray, np.ndarray, bool]:
    """Find the cells (h, w) and pixels of a thumbnail that move, and whether the camera does."""
    changes, stabiliser, travels = [], None, True
    for other in (earlier, later):
        changed, travel = np.count_nonzero(difference(frame, other) > MIN_CHANGE), 0.0
        if changed < MIN_PIXELS:
            return _cells(none := np.zeros(frame.shape[:2], bool)), none, False
        if changed > MAX_LOCAL * frame[..., 0].size:
            stabiliser = stabiliser or Stabiliser(frame)
            other, travel = _aligned(other, stabiliser)
        limit = noise_limit(change := _change(frame, other))
        changes.append(change > limit + (travel and MISALIGNMENT * edge_strength(frame)))
        travels &= travel >= MIN_TRAVEL
    return _cells(changes[0]) & _cells(changes[1]), changes[0] & changes[1], travels


def _new_colours(recent: list[np.ndarray], frame: np.ndarray) -> np.ndarray:
    """Find the cells (h, w) of a thumbnail near a colour that recent ones lack there."""
    a, b, c = (recent[n * len(recent) // 3] for n in range(3))
    median = cv2.max(cv2.min(a, b), cv2.min(cv2.max(a, b), c))  # it lacks an earlier visitor
    earlier, near = match_exposure(median, frame), np.ones((2 * SWAY + 1,) * 2, np.uint8)
    new = novelty(frame, cv2.erode(earlier, near), cv2.dilate(earlier, near)) > 2 * MIN_CHANGE
    return cv2.dilate(_cells(new).view(np.uint8), np.ones((3, 3), np.uint8)).view(bool)


def _cells(pixels: np.ndarray) -> np.ndarray:
    """Find the cells that have `MIN_PIXELS` of a mask (h, w) bool."""
    sums = cv2.boxFilter(pixels.view(np.uint8), -1, (CELL, CELL), anchor=(0, 0), normalize=False)
    return sums[::CELL, ::CELL] >= MIN_PIXELS


def _aligned(frame: np.ndarray, stabiliser: Stabiliser) -> tuple[np.ndarray, float]:
    """Give a frame the viewpoint and exposure of a reference, and return the camera's travel."""
    reference, motion = stabiliser.reference, stabiliser.motion(frame)
    aligned = match_exposure(to_reference(frame, motion), reference)
    if motion is None:
        has_corners = stabiliser.corners is not None and len(stabiliser.corners) >= MIN_CORNERS
        return aligned, np.inf if has_corners and not stabiliser.is_in_place(frame) else 0.0
    cv2.copyTo(reference, (~in_view(stabiliser.size, motion)).view(np.uint8), aligned)
    return aligned, displacement(motion, stabiliser.size)


def _change(frame: np.ndarray, other: np.ndarray) -> np.ndarray:
    """Compute the difference (h, w) of two thumbnails that a smooth change of light leaves."""
    details = cv2.convertScaleAbs(without_shading(cv2.subtract(frame, other, dtype=cv2.CV_16S)))
    return largest_channel(cv2.min(details, cv2.absdiff(frame, other)))
