"""`--times` and `--fps`: a range of a clip in seconds, and times for clips without timestamps."""

import logging
import math
import re
from collections.abc import Iterable
from contextlib import suppress
from fractions import Fraction
from numbers import Real
from pathlib import Path
from typing import NamedTuple, Self

import numpy as np

from lrtl.clips.frame_clock import at_rate, exact_slots, frame_slots
from lrtl.clips.survey import Selection, Surveys, parse_range
from lrtl.datasets.clips import Shot
from lrtl.media.bursts import corrected_times, find_bursts
from lrtl.media.decoding import frame_names, time_source, times_of
from lrtl.media.numbering import read_numbering
from lrtl.media.pictures import is_picture
from lrtl.media.series import MAX_JITTER, uneven_steps

Times = str | tuple[float | None, float | None]
Frames = str | slice | range | tuple[int, int | None]

TIME = r"(?:\d+(?::[0-5]?\d){0,2}(?:\.\d*)?|\.\d+)s?"  # 90, 1:30 or 0:01:30.5
LIKE_A_TIME = r"0\d:[0-5]\d|[1-9]\d?:0\d"  # as a range of frames; 0:10 is an ordinary one
RENAME = "Name the files by their frame numbers, or by date and time with the year first."
TOLERANCE = 1e-6  # seconds; times are rounded to that

logger = logging.getLogger(__name__)


class Timing(NamedTuple):
    """The times that a call selects in each clip, and the rate of clips without timestamps."""

    start: float = 0.0  # in seconds since the clip's first frame
    end: float = math.inf  # before which to stop
    fps: float | None = None

    @classmethod
    def parse(cls, times: Times | None, fps: float | str | None, prefix: str = "--") -> Self:
        """Read the two arguments, whose names have a prefix in errors.

        >>> Timing.parse("1:30-1:02:03.5", None)[:2], Timing.parse((4, None), 10)
        ((90.0, 3723.5), Timing(start=4.0, end=inf, fps=10.0))
        """
        with suppress(ValueError, ZeroDivisionError):
            fps = float(Fraction(fps.replace(",", "."))) if isinstance(fps, str) else fps
        if fps is not None and not (isinstance(fps, Real) and 0 < float(fps) < math.inf):
            raise ValueError(f"{prefix}fps is {fps!r}, expected frames per second above 0")
        ends = (None, None) if times is None else times
        if isinstance(times, str) and (found := re.fullmatch(f"({TIME})? *- *({TIME})?", times)):
            ends = [*map(_seconds, found.groups())]
        is_pair = isinstance(ends, tuple | list) and len(ends) == 2
        if is_pair and all(one is None or isinstance(one, Real) for one in ends):
            start, end = float(ends[0] or 0), math.inf if ends[1] is None else float(ends[1])
            if 0 <= start < end:
                return cls(start, end, float(fps) if fps else None)
        expected = (
            "START-END with the end after the start, for example 10-25.5, 1:30-2:00 or 1:00:00-"
        )
        raise ValueError(f"{prefix}times is {times!r}, expected {expected}")

    @property
    def selects(self) -> bool:
        """Whether it leaves any time out."""
        return self[:2] != (0, math.inf)

    @property
    def range(self) -> str:
        """The selected times as `--times` takes them."""
        return "-".join(_text(time) if time < math.inf else "" for time in (self.start, self.end))

    def find_shots(self, clip: Path, surveys: Surveys) -> list[Shot]:
        """Cut the selected part of a clip into shots, and say how its frames are timed."""
        selection, fps = self.select_in(clip, surveys.selection), self.rate_of(clip)
        shots = Surveys(selection, surveys.folder, fps).find_shots(clip)
        if self.fps and not fps:
            logger.warning(f"{clip} has timestamps, so --fps does not apply to it")
        elif (
            not self.fps and not (clip.is_dir() or is_picture(clip)) and time_source(clip) == "none"
        ):
            logger.warning(f"{clip} states no frame rate, so it has no times; give it with --fps")
        if clip.is_dir():
            _explain_names(clip, fps)
        else:
            _explain_bursts(clip)
        return at_rate(shots, fps)

    def select_in(self, clip: Path, selection: Selection) -> Selection:
        """Narrow a selection to the frames of a file or folder that lie in the range.

        Raises:
            ValueError: as for `select`, or `fps` would give wrong times to the frames of a folder.
        """
        times = None
        if self.selects and not self.rate_of(clip):
            times = corrected_times(clip) or times_of(clip)
        elif self.selects and self.fps and clip.is_dir():
            times = [slot / self.fps for slot in frame_slots([*frame_names(clip)], self.fps)]
        selection = self.select(selection, clip, times)
        if self.fps and clip.is_dir():
            check_steps([*frame_names(clip)], selection.end, self.fps, clip)
        return selection

    def select(
        self, selection: Selection, clip: object, times: Iterable[float] | None
    ) -> Selection:
        """Narrow a selection to the frames in the range, given their times or None for `fps`.

        Raises:
            ValueError: the clip has no times, or ends before the range.
        """
        if not self.selects:
            return selection
        if times is None and self.fps:
            ends = ((time - TOLERANCE) * self.fps for time in (self.start, self.end))
            first, end = (math.ceil(n) if n < math.inf else None for n in ends)
        else:
            first, end = self._search(clip, times or ())
        last = "the end" if end is None else end - 1
        logger.info(f"{clip}: the times {self.range} s are the frames from {first} to {last}")
        return selection._replace(first=first or 0, end=end)

    def rate_of(self, clip: Path) -> float | None:
        """Return `fps` if it applies to a clip."""
        return self.fps if self.fps and time_source(clip) != "timestamps" else None

    def _search(self, clip: object, times: Iterable[float]) -> tuple[int, int | None]:
        first = time = None
        for number, time in enumerate(times):
            if first is None and time >= self.start - TOLERANCE:
                first = number
            if first is not None and (time >= self.end - TOLERANCE or self.end == math.inf):
                return first, number if self.end < math.inf else None
        if time is None:
            remedy = "give its frame rate with --fps, or select frames with --frames"
            raise ValueError(f"{clip} has no times; {remedy}")
        if first is None:
            late = f"its last frame is at {_text(time)} s, before the times {self.range} s"
            raise ValueError(f"{clip}: {late}; choose an earlier range")
        return first, None


NO_TIMING = Timing()


def parse_frames(frames: Frames, timing: Timing, name: str = "--frames") -> tuple[int, int | None]:
    """Read a range of frames as `parse_range` does, and point out one that is meant as times."""
    hint = "for a range of times, use --times START-END, such as 0:10-0:25"
    try:
        first, end = parse_range(frames, name)
    except ValueError as error:
        raise ValueError(f"{error}; {hint}") from None
    if timing.selects and (first, end) != (0, None):
        raise ValueError(f"{name} and a range of times are both given; leave one of them out")
    if isinstance(frames, str) and re.fullmatch(LIKE_A_TIME, frames):
        logger.warning(f"{name} {frames} counts frames, from {first} to before {end}; {hint}")
    return first, end


def check_steps(names: list[str], end: int | None, fps: float, folder: Path) -> None:
    """Raise ValueError if a folder's numbers do not tell the time of its frames before `end`."""
    numbers, period, _, problem, may_pause = read_numbering(names, fps)
    if problem:
        raise ValueError(f"{folder}: {problem}, so --fps would give wrong times. {RENAME}")
    if period and _contradicts(fps, period) and (may_pause or uneven_steps(numbers[:end])):
        raise ValueError(
            f"{folder}: its frames are dated {period:g} s apart, so --fps {fps:g} would give wrong "
            f"times at their gaps. If the names hold the frames' times, give --fps {1 / period:.6g}"
            ". If they end in a counter, name the files by their frame numbers alone."
        )
    for after in np.flatnonzero(np.diff(exact_slots(names, fps)[:end]) < 1 / MAX_JITTER)[:1] + 1:
        raise ValueError(
            f"{folder}: the numbers of its frames have an uneven step between {names[after - 1]} "
            f"and {names[after]}, so --fps would give wrong times. Number the files by their "
            "frames, put each even run in its own folder, or leave out --fps."
        )


def _contradicts(fps: float, period: float) -> bool:
    return not 1 / MAX_JITTER <= fps * period <= MAX_JITTER


def _explain_names(folder: Path, fps: float | None) -> None:
    """Say how the names of a folder's frames are read, unless they simply count them."""
    _, period, note, problem, _ = read_numbering([*frame_names(folder)], fps)
    if problem:
        logger.warning(f"{folder}: {problem}. {RENAME}")
    if note:
        logger.info(f"{folder}: {note}")
    if period and not fps:
        logger.info(f"{folder}: for times in the table, give --fps {1 / period:.6g}")
    elif period and fps and _contradicts(fps, period):
        dated = f"although the frames are dated as for --fps {1 / period:.6g}"
        logger.warning(f"{folder}: the times follow --fps {fps:g}, {dated}")


def _explain_bursts(clip: Path) -> None:
    if not (bursts := find_bursts(clip)):
        return
    rate = f"{bursts.rate:.4g}"
    if bursts.times:
        logger.warning(
            f"{clip} is stamped in bursts, which its pictures or its rate contradict. "
            f"Its frames are spread evenly, at {rate} a second."
        )
    else:
        logger.warning(
            f"{clip} has short runs of frames at a high rate, and keeps these timestamps. If its "
            f"camera ran evenly, convert it with ffmpeg -r {rate} -i INPUT OUTPUT."
        )


def _seconds(text: str | None) -> float | None:
    parts = text.removesuffix("s").split(":")[::-1] if text else ()
    return sum(float(part) * 60**place for place, part in enumerate(parts)) if parts else None


def _text(seconds: float) -> str:
    return f"{seconds:.6f}".rstrip("0").rstrip(".")
