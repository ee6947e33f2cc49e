"""Place the frames of a video among rows that are evenly spaced in time."""

from typing import NamedTuple

import numpy as np

from lrtl.clips.export.videos import Video
from lrtl.figures.videos import MAX_TIME_ERROR

MAX_BRIDGED_SECONDS = 1.0  # between two frames; a longer interval may be a pause
MAX_BRIDGED_INTERVALS = 4  # it is one, if it is also longer than so many of its neighbours
USUAL_SPREAD = 0.2  # intervals within this fraction of the median count towards the rate
MAX_PAUSED_ROWS = 100_000  # of one video; beyond that, its longest pauses begin new tables


class Spacing(NamedTuple):
    """The rows of a video with F frames."""

    rate: float | None  # rows per second; None if the video has no times
    every: int  # frames of the source from one used frame to the next
    places: np.ndarray  # (F,) the row of each frame, which is fractional if it lies between two
    is_bridged: np.ndarray  # (F,) whether the rows between a frame and the next are interpolated
    parts: list[range]  # the rows of each table

    @property
    def fps(self) -> str:
        """The rate as Python code."""
        if self.rate is None:
            return "FPS" if self.every == 1 else f"FPS / {self.every}"
        return f"{self.rate:.7g}"

    @property
    def is_resampled(self) -> bool:
        """Whether any row is interpolated."""
        is_skipping = self.is_bridged[:-1] & (np.diff(self.places) > 1)
        return bool(is_skipping.any() or (self.places % 1).any())


def space_rows(video: Video) -> Spacing:
    """Choose the rate of a video's rows, which is that of most of its frames."""
    steps = np.diff([frame.position for frame in video.frames])
    every = max(int(steps.min()), 1) if len(steps) else 1
    is_bridged = np.append(steps == every, False)  # else a mask was deleted, or a frame is damaged
    positions = np.array([slot for shot in video.shots for slot in video.slots(shot)])
    places, rate = positions / every, None
    is_bridged[:-1] &= np.diff(places) < 2  # else files are missing, for an unknown time
    times = np.array([time for shot in video.shots for time in video.times(shot)], float)
    if not np.isnan(times).any() and times[-1] > 0 and positions[-1]:
        period = times[-1] / positions[-1]
        rate = 1 / (period * every)
        intervals = np.diff(times)
        if np.abs(times - period * positions).max() > MAX_TIME_ERROR and intervals.any():
            rate = _usual_rate(intervals)
            places = np.maximum.accumulate(times * rate)
            is_on_row = np.abs(places - places.round()) < min(MAX_TIME_ERROR * rate, USUAL_SPREAD)
            places = np.where(is_on_row, places.round(), places)
            is_bridged[:-1] &= ~_is_pause(intervals)
    parts = _parts(places, np.array([frame.position for frame in video.frames]) / every, is_bridged)
    return Spacing(rate, every, places, is_bridged, parts)


def _usual_rate(intervals: np.ndarray) -> float:
    """Find the frames per second of most intervals, to four digits."""
    median = np.quantile(intervals[intervals > 0], 0.5, method="lower")
    usual = intervals[np.abs(intervals - median) <= USUAL_SPREAD * median]
    return float(f"{1 / usual.mean():.4g}")


def _is_pause(intervals: np.ndarray) -> np.ndarray:
    padded = np.pad(intervals, 1, mode="edge")
    shorter_neighbour = np.minimum(padded[:-2], padded[2:])
    return intervals > np.maximum(MAX_BRIDGED_SECONDS, MAX_BRIDGED_INTERVALS * shorter_neighbour)


def _parts(places: np.ndarray, counted: np.ndarray, is_bridged: np.ndarray) -> list[range]:
    """Divide rows at their longest pauses, given the places that frames would have without any."""
    paused = np.diff(places - counted, prepend=0).clip(0)  # rows of pause before each frame
    paused[1:][is_bridged[:-1]] = 0
    order = np.argsort(paused)
    breaks = np.sort(order[paused[order].cumsum() > MAX_PAUSED_ROWS])
    starts = [0, *np.floor(places[breaks]).astype(int).tolist()]
    ends = [*(int(places[t - 1]) + 1 if t else 0 for t in breaks), int(places[-1]) + 1]
    return [rows for rows in map(range, starts, ends, strict=True) if rows]
