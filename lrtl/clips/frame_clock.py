"""When the frames of a shot were recorded. The linker and all outputs read this one clock.

A slot is a tick of the camera. Frames are in successive slots, unless numbers are missing among the
files of a folder.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple, Self

import numpy as np

from lrtl.datasets.clips import Shot
from lrtl.inference.survey import find_pauses
from lrtl.media.bursts import corrected_times
from lrtl.media.decoding import Frame, frame_names, time_source
from lrtl.media.numbering import read_numbering
from lrtl.media.series import MAX_JITTER, mean_step

MIN_SINGLE_STEPS = 0.2  # fraction of a counter's steps in which no frame is missing
RATE_TOLERANCE = 0.05  # relative error of a rate that is measured on rounded times


class FrameClock(NamedTuple):
    """The times of a shot's frames, where they are not simply the frames' own timestamps."""

    times: list[float] | None = None  # seconds since the clip's first frame
    slots: list[int] | None = None  # counted from the clip's first frame, if any are empty

    @classmethod
    def of(cls, shot: Shot, fps: float | None) -> Self:
        """Find the clock of a shot, given `--fps`."""
        clip, slots = Path(shot.clip), None
        if not shot.clip:  # an array
            return cls()
        if time_source(clip) == "timestamps":
            corrected = corrected_times(clip)
            return cls(corrected and [corrected[number] for number in shot.numbers])
        if clip.is_dir():
            in_clip = frame_slots([*frame_names(clip)], fps)
            if in_clip[shot.last] != shot.last:
                slots = [in_clip[number] for number in shot.numbers]
        if not fps:
            return cls(None, slots)
        return cls([round(slot / fps, 6) for slot in slots or shot.numbers], slots)

    def pauses(self, every: int) -> dict[int, int] | None:
        """Give `Survey.pauses` for one in `every` frames; None if the timestamps tell them."""
        if self.slots:
            missing = np.rint(np.diff(self.slots) / every).astype(int) - 1
            return {int(t) + 1: int(missing[t]) for t in np.flatnonzero(missing > 0)}
        return find_pauses(self.times) if self.times else None


NO_CLOCK = FrameClock()


def at_rate(shots: list[Shot], fps: float | None) -> list[Shot]:
    """Give the shots of a clip without timestamps the frame rate that the user has stated."""
    return [replace(shot, rate=fps / shot.every) for shot in shots] if fps else shots


def stamped[F: Frame | np.ndarray](
    frames: Iterable[F], times: Sequence[float] | None
) -> Iterator[F | Frame]:
    """Give frames some times in place of their own. Arrays (H, W, 3) have none."""
    for t, frame in enumerate(frames):
        yield replace(frame, time=times[t]) if times and isinstance(frame, Frame) else frame


def frame_slots(names: list[str], fps: float | None = None) -> list[int]:
    """Find the slot of each frame of a folder, given their names and `--fps`.

    >>> frame_slots(["a10", "a20", "a30", "a70"]), frame_slots(["x", "y"])
    ([0, 1, 2, 6], [0, 1])
    """
    steps = np.diff(exact_slots(names, fps))
    return [0, *np.where(steps > MAX_JITTER, steps.round(), 1).astype(int).cumsum().tolist()]


def exact_slots(names: list[str], fps: float | None = None) -> np.ndarray:
    """Divide the numbers in the names of frames by their step, which may leave fractions."""
    numbers, period, *_ = read_numbering(names, fps)
    if not numbers:
        return np.arange(len(names), dtype=float)
    counted = np.array([number - numbers[0] for number in numbers], float)
    steps = np.diff(counted)
    least = max(steps.min(), 1)
    is_counter = not (steps % least).any() and np.mean(steps == least) >= MIN_SINGLE_STEPS
    if is_counter:
        return counted / least
    slots = counted / max(mean_step(numbers), 1)
    if period and fps and abs(fps * period - 1) < RATE_TOLERANCE:
        return slots * fps * period  # a long pause would multiply the error of the mean
    return slots
