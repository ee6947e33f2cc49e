"""Find the stretches of a shot in which the camera stands and the scene keeps its appearance.

Each frame is compared with the first one of the current stretch. A turn, a zoom, other lighting or
a change to infrared ends the stretch. Objects, exposure and flashes do not.
"""

from collections import deque
from collections.abc import Callable, Sequence
from functools import partial
from itertools import takewhile
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.activity.camera import (
    ALIGN_AREA,
    FEW_FRAMES,
    MAX_SHAKE,
    Stabiliser,
    align,
    displacement,
    is_fixed,
    match_exposure,
    to_reference,
)
from lrtl.masks.pixels import difference, reduce
from lrtl.media.spans import spread_over
from lrtl.postprocess.window import WORKING_AREA, Pair, Stretch

SAMPLES = 24  # frames that a background is estimated from
MIN_FRAMES = 3  # of a shot; fewer have no median
MIN_STRETCH = 10  # frames of a stretch that is not the whole shot
PATIENCE = 8  # frames after which the old view may return, as after a flash or a jolt
MAX_JOLT = 2  # of `MAX_SHAKE`; the first frame of a stretch may lie at one end of a swing
# Once a stretch has lasted `END_FRAMES` / 2, only the last of so many frames is compared. After
# twice `END_FRAMES`, it is the last of `PATIENCE`.
STEP = 3
END_FRAMES = 64  # frames at either end of a stretch that may be trimmed
END_CHANGE = 0.1  # of the change that ends a stretch; frames with more are trimmed from its ends
MAX_DRIFT = 0.002  # of `MAX_SHAKE` a frame; a camera that drifts faster is panning
SWINGS = 6  # multiples of its jitter by which a camera may seem to drift in a long stretch
GRID, BLOCK = (16, 9), 10  # blocks in which frames are compared, and their side in pixels
MIN_TEXTURE = 3.0  # standard deviation in a block, in grey levels
MIN_CORRELATION = 0.7  # a block with a higher correlation shows the same things
MIN_CHANGE = 12  # grey levels
MIN_KEPT, MAX_CHANGED = 0.15, 0.3  # fractions of the textured blocks, and of all pixels
MAX_UNMEASURED = 0.03  # fraction of changed pixels up to which a frame is like the last measured
MAX_RELIT = 0.45  # fraction of the blocks that show the same things in other light
MIN_CHROMA, MIN_COLOURED = 0.03, 0.15  # relative to brightness, and the fraction of such blocks
MAX_FADE = 0.5  # fraction of their chroma that they may gain or lose


class Change(NamedTuple):
    """How a frame differs from a reference, as fractions of what ends a stretch."""

    shift: float = 0.0
    appearance: float = 0.0


class Reference:
    """A thumbnail (h, w, 3) uint8 of at most `ALIGN_AREA`, with which later ones are compared."""

    def __init__(self, thumbnail: np.ndarray) -> None:
        self.stabiliser, self.image = Stabiliser(thumbnail), _in_blocks(thumbnail)
        self.grey = cv2.cvtColor(self.image, cv2.COLOR_RGB2GRAY).astype(np.float32)
        self.means, self.chroma = _means(self.image), _chroma(self.image)
        self.contrast = _covariance(self.grey, self.grey).clip(0) ** 0.5
        self.latest = thumbnail, Change()  # the last frame that was measured, and its result

    def compare(self, thumbnail: np.ndarray) -> Change:
        """Measure how far the camera has moved, and how much the scene's appearance has changed."""
        changed = cv2.absdiff(thumbnail, self.latest[0]) > MIN_TEXTURE
        if np.count_nonzero(changed) > MAX_UNMEASURED * changed.size:
            self.latest = thumbnail, self._measure(thumbnail)
        return self.latest[1]

    def _measure(self, thumbnail: np.ndarray) -> Change:
        motion, size = self.stabiliser.motion(thumbnail), thumbnail.shape[:2]
        shift = 0.0 if motion is None else displacement(motion, size) / (MAX_SHAKE * max(size))
        was_leaving = motion is None and self.latest[1].shift > 0.5
        if was_leaving and not self.stabiliser.is_in_place(thumbnail):  # too far away to measure
            shift = MAX_JOLT
        if shift > 1:
            return Change(shift)
        given = _in_blocks(to_reference(thumbnail, motion))
        image = match_exposure(given, self.image)
        grey = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY).astype(np.float32)
        before, now = self.contrast, _covariance(grey, grey).clip(0) ** 0.5
        textured = before > MIN_TEXTURE
        kept = textured & (_covariance(self.grey, grey) > MIN_CORRELATION * before * now + 1)
        changed = np.mean(difference(image, self.image) > MIN_CHANGE)
        if kept.sum() < MIN_KEPT * textured.sum() and changed > MAX_CHANGED:
            return Change(shift, np.inf)
        uncovered = kept | ~textured & (now <= MIN_TEXTURE)  # objects change a block's texture
        relit = uncovered & (np.abs(_means(image) - self.means).max(2) > MIN_CHANGE)
        low, high = np.sort([_chroma(given)[uncovered], self.chroma[uncovered]], 0)
        coloured, fade = high > MIN_CHROMA, 0.0
        if coloured.sum() > MIN_COLOURED * uncovered.size:
            fade = 1 - np.median(low[coloured] / high[coloured])
        return Change(shift, float(max(relit.mean() / MAX_RELIT, fade / MAX_FADE)))


class _Frame(NamedTuple):
    number: int
    image: np.ndarray  # at `WORKING_AREA`
    thumbnail: np.ndarray


class _Candidate:
    """Consecutive frames that resemble the first of them. Memory does not grow with them."""

    def __init__(self, first: _Frame) -> None:
        self.reference, self.count, self.stride = Reference(first.thumbnail), 1, 1
        self.head = [(first.number, Change())]
        self.tail = deque(self.head, END_FRAMES)
        self.pairs: list[tuple[_Frame, _Frame]] = []  # one in `stride`
        self.latest = deque([first], 2)

    def add(self, frame: _Frame, change: Change) -> None:
        if self.count < END_FRAMES:
            self.head.append((frame.number, change))
        self.tail.append((frame.number, change))
        if (self.count - 1) % self.stride == 0:
            self.pairs.append((self.latest[-1], frame))
        if len(self.pairs) == 2 * SAMPLES:
            self.pairs, self.stride = self.pairs[::2], 2 * self.stride
        self.latest.append(frame)
        self.count += 1

    def stretch(self, after_change: bool, before_change: bool) -> Stretch | None:
        """Trim the ends that adjoin a change, and return the rest if the camera stands in it."""
        lead = _unsettled(self.head) if after_change else 0
        trail = _unsettled([*self.tail][::-1]) if before_change else 0
        count, is_part = self.count - lead - trail, after_change or before_change
        if count < (MIN_STRETCH if is_part else MIN_FRAMES):
            return None
        head, tail = self.head[lead:], [*self.tail][: len(self.tail) - trail]
        third = min(count // 3, len(head), len(tail))
        early, late = ([one.shift for _, one in part] for part in (head[:third], tail[-third:]))
        shake = np.median(np.abs(np.diff(late, 2))) if third > 2 else 0
        shake *= SWINGS if 2 * count >= END_FRAMES else 1
        drift = abs(np.median(late) - np.median(early)) - shake
        if is_part and drift > MAX_DRIFT * (count - third):
            return None
        if count < FEW_FRAMES and any(change.shift for _, change in head):
            return None
        first, last = head[0][0], tail[-1][0]
        pairs = [*self.pairs, (self.latest[0], self.latest[1])]
        by_number = {a.number: (a, b) for a, b in pairs if first <= a.number and b.number <= last}
        pairs = [*by_number.values()]
        frames = [pair[0] for pair in pairs] + [pairs[-1][1]]
        thumbnails = [frames[t].thumbnail for t in spread_over(len(frames), SAMPLES)]
        if not is_fixed(align(thumbnails).samples):
            return None
        chosen = [[one.image for one in pairs[t]] for t in spread_over(len(pairs), SAMPLES - 2)]
        return Stretch(first, last + 1, lambda: chosen)


class StretchFinder:
    """Take the frames of a shot in order, and pass each stretch to `found` when it has ended."""

    def __init__(self, found: Callable[[Stretch], object]) -> None:
        self.found, self.after_change = found, False
        self.current: _Candidate | None = None
        self.unlike: list[_Frame] = []  # the latest frames, which differ from the current stretch
        self.waiting: list[_Frame] = []  # frames after those, which are not compared yet

    def add(self, number: int, image: np.ndarray, thumbnail: np.ndarray) -> None:
        """Add a frame, reduced to `WORKING_AREA` and to `ALIGN_AREA`."""
        self.waiting.append(frame := _Frame(number, image, thumbnail))
        current = self.current
        if current and 2 * current.count >= END_FRAMES and not self.unlike:
            if len(self.waiting) < (STEP if current.count < 2 * END_FRAMES else PATIENCE):
                return
            if max(change := current.reference.compare(frame.thumbnail)) <= 1:
                self._accept(self.waiting, change)
                self.waiting = []
        self._compare_waiting()

    def _compare_waiting(self) -> None:
        waiting, self.waiting = self.waiting, []
        for frame in waiting:
            self._compare(frame)

    def _compare(self, frame: _Frame) -> None:
        if self.current is None:
            self.current = _Candidate(frame)
        elif max(change := self.current.reference.compare(frame.thumbnail)) <= 1:
            self._accept([*self.unlike, frame], change)
        else:
            self.unlike.append(frame)
            is_young = self.current.count < MIN_STRETCH and change.shift <= 1
            if change.shift > MAX_JOLT or len(self.unlike) > PATIENCE or is_young:
                self._end()

    def close(self) -> None:
        """End the shot."""
        self._compare_waiting()
        while self.current:
            self._end()

    def _accept(self, frames: list[_Frame], change: Change) -> None:
        assert self.current is not None
        for frame in frames:
            self.current.add(frame, change)
        self.unlike = []

    def _end(self) -> None:
        if self.current and (stretch := self.current.stretch(self.after_change, bool(self.unlike))):
            self.found(stretch)
        unlike, self.unlike, self.current, self.after_change = self.unlike, [], None, True
        for frame in unlike:
            self._compare(frame)


def find_stretches(frames: Sequence[np.ndarray]) -> list[Stretch]:
    """List the stretches of a shot. They hold no samples, but read them from the frames."""

    def read(first: int, end: int) -> list[Pair]:
        starts = (first + t for t in spread_over(end - first - 1, SAMPLES - 2))
        return [[reduce(frame, WORKING_AREA) for frame in frames[t : t + 2]] for t in starts]

    found: list[Stretch] = []
    finder = StretchFinder(lambda one: found.append(one._replace(samples=partial(read, *one[:2]))))
    for number, frame in enumerate(frames):
        finder.add(number, image := reduce(frame, WORKING_AREA), reduce(image, ALIGN_AREA))
    finder.close()
    return found


def _unsettled(frames: list[tuple[int, Change]]) -> int:
    """Count the first frames whose change differs from the typical one."""
    changes = np.array([change for _, change in frames])
    deviations = np.abs(changes - np.median(changes, 0))
    unusual = (deviations > END_CHANGE + 2 * np.median(deviations, 0)).any(1)
    return len([*takewhile(bool, unusual[:-1])])


def _in_blocks(thumbnail: np.ndarray) -> np.ndarray:
    size = GRID[0] * BLOCK, GRID[1] * BLOCK
    return cv2.resize(cv2.blur(thumbnail, (3, 3)), size)


def _means(image: np.ndarray) -> np.ndarray:
    """Average an image (h, w, ...) over each block, as float32."""
    rows = image.reshape(GRID[1], BLOCK, -1).sum(1, dtype=np.float32)
    blocks = rows.reshape(*GRID[::-1], BLOCK, *image.shape[2:])
    return np.einsum("ijk...->ij...", blocks) / BLOCK**2


def _covariance(one: np.ndarray, other: np.ndarray) -> np.ndarray:
    return _means(one * other) - _means(one) * _means(other)


def _chroma(image: np.ndarray) -> np.ndarray:
    means = _means(image)
    return np.ptp(means, axis=2) / (means.mean(2) + 10)
