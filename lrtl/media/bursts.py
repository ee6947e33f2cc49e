"""Correct timestamps that were taken on arrival, as by a recorder that gets frames in bursts.

A fast camera that records short runs gives the same timestamps, and those are right. So timestamps
are corrected only if the pictures, or else the stream's rate, contradict them.
"""

from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.media.decoding import frame_times, read_frames, time_source
from lrtl.media.index import MILLISECOND, index_of
from lrtl.media.pictures import is_picture
from lrtl.media.spans import spread_over
from lrtl.media.streams import open_video, shown_stream

PAUSE_SECONDS = 2.0  # an interval of this length is a pause of the recording, and no delay
MAX_BUNCHED_SECONDS = 0.015  # between two frames of a burst; 60 frames a second are further apart
MAX_BUNCHED_FRACTION = 1 / 3  # of the camera's period, likewise
MAX_BURST_FRAMES = 50  # more frames in quick succession were recorded at a high rate
MIN_BURSTS = 4  # from which on they may hold most frames, and so hide the camera's period
RATE_TOLERANCE = 0.02  # fraction by which two rates that agree may differ
MAX_SAMPLES = 12  # ends of bursts at which the pictures are compared
SAMPLE_SIZE = (240, 320)  # of those pictures
NOISE_LEVELS = 10  # of 255, by which a pixel may change without any motion
MIN_CHANGE = 200  # the sum of the changes above that, from which on something has moved
MIN_LEAP = 2.0  # ratio of the changes in a long and a short interval, if the long one is real
MIN_GROWTH = 1.4  # ratio of the changes in two intervals and in either, if both are equally long


class Bursts(NamedTuple):
    """The finding on a video whose timestamps are bunched."""

    times: list[float] | None  # the corrected times of all frames; None if the stated ones hold
    rate: float  # frames per second, if they were evenly spaced


def find_bursts(clip: Path) -> Bursts | None:
    """Judge the timestamps of a clip; None if they are not bunched."""
    if time_source(clip) != "timestamps" or is_picture(clip):
        return None
    starts = np.sort(index_of(clip).starts)
    starts = starts[~np.isnan(starts)].tolist()
    if spread_bursts(starts) == starts:
        return None
    status = clip.stat()
    return _judge(clip, (status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns))


def corrected_times(clip: Path) -> list[float] | None:
    """List the times of all frames of a video whose timestamps are wrong; None for other clips."""
    return bursts.times if (bursts := find_bursts(clip)) else None


@lru_cache(maxsize=4)
def _judge(clip: Path, version: tuple[int, ...]) -> Bursts | None:
    stamps = frame_times(clip) or []
    if (spread := spread_bursts(stamps)) == stamps:
        return None
    period, intervals = float(np.median(np.diff(spread))), np.diff(stamps)
    pairs = np.stack([intervals[:-1], intervals[1:]])
    is_end = pairs.min(0) < np.minimum(MAX_BUNCHED_SECONDS, MAX_BUNCHED_FRACTION * pairs.max(0))
    is_end &= (pairs.max(0) < PAUSE_SECONDS) & ~np.isclose(
        np.diff(spread)[:-1], pairs[0], atol=1e-5
    )
    if not len(ends := np.flatnonzero(is_end)) or period <= 0:
        return None
    with open_video(clip) as container:
        rate = float(shown_stream(container, clip).guessed_rate or 0)
    bunched = np.median(pairs.min(0)[ends])
    is_wrong = False
    if not (rate and abs(bunched - 1 / rate) < min(MILLISECOND, bunched / 2)):
        samples = ends[spread_over(len(ends), MAX_SAMPLES)].tolist()
        votes = Counter(_moves_evenly(clip, t, intervals[t] > intervals[t + 1]) for t in samples)
        fits_rate = abs(period * rate - 1) < RATE_TOLERANCE
        is_wrong = votes[True] > 2 * votes[False] if votes[True] or votes[False] else fits_rate
    return Bursts(spread if is_wrong else None, 1 / period)


def _moves_evenly(clip: Path, first: int, begins_long: bool) -> bool | None:
    """Tell whether things move as far in a long interval as in a short one; None if unclear."""
    with suppress(ValueError):  # one is damaged
        frames = (frame.resized(SAMPLE_SIZE) for frame in read_frames(clip, first, first + 3))
        a, b, c = [cv2.blur(frame, (3, 3)) for frame in frames][:: -1 if begins_long else 1]
        short, long, both = _change(a, b), _change(b, c), _change(a, c)
        if long >= max(MIN_LEAP * short, MIN_CHANGE):
            return False
        if both >= max(MIN_GROWTH * max(short, long), MIN_CHANGE):
            return True
    return None


def _change(one: np.ndarray, other: np.ndarray) -> int:
    differences = cv2.absdiff(one, other).max(-1)
    return int(differences[differences > NOISE_LEVELS].sum())


def spread_bursts(stamps: Sequence[float]) -> list[float]:
    """Spread the frames of each burst over the time that they cover. Other times stay as they are.

    >>> spread_bursts([0.0, 0.1, 0.2, 0.3, 0.6, 0.6, 0.6, 0.7, 0.8])
    [0.0, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8]
    """
    if not (np.diff(times := np.array(stamps, float)) < MAX_BUNCHED_SECONDS).any():
        return [*stamps]
    runs = np.split(times, np.flatnonzero(np.diff(times) >= PAUSE_SECONDS) + 1)
    spread = np.concatenate([_spread(run) for run in runs])
    if np.array_equal(spread, times):
        return [*stamps]
    return np.maximum.accumulate(spread).round(6).tolist()


def _spread(times: np.ndarray) -> np.ndarray:
    """Correct the times of frames between two pauses. The first keeps its time."""
    if len(times) < 3:
        return times
    intervals = np.diff(times)
    is_bunched = _bunched(intervals, max(np.median(intervals), intervals.mean()))
    if np.count_nonzero(is_bunched[:-1] & ~is_bunched[1:]) < MIN_BURSTS - 1:
        is_bunched = _bunched(intervals, np.median(intervals))
    breaks = np.flatnonzero(~is_bunched)
    if not is_bunched.any() or not len(breaks):
        return times
    # A recorder stamps either the first frame of a burst on time, or the last.
    firsts, lasts = np.r_[0, breaks + 1], np.r_[breaks, len(times) - 1]
    choices = (_through(times, anchors) for anchors in (firsts, lasts))
    best = min(choices, key=lambda choice: np.abs(np.diff(choice, 2)).sum().round(6))
    return best + (times[0] - best[0])


def _bunched(intervals: np.ndarray, period: float) -> np.ndarray:
    """Tell which intervals lie within a burst."""
    is_short = intervals < min(MAX_BUNCHED_SECONDS, MAX_BUNCHED_FRACTION * period)
    run = np.cumsum(~is_short)
    return is_short & (np.bincount(run, is_short)[run] < MAX_BURST_FRAMES)


def _through(times: np.ndarray, anchors: np.ndarray) -> np.ndarray:
    """Interpolate between the times of some frames, and go on at their mean rate."""
    if len(anchors) >= MIN_BURSTS:  # the recording may begin or end within a burst
        anchors = anchors[int(anchors[1] > 1) : len(anchors) - int(anchors[-2] < len(times) - 2)]
    first, last, frames = anchors[0], anchors[-1], np.arange(len(times))
    period = (times[last] - times[first]) / (last - first)
    return np.interp(frames, anchors, times[anchors]) + period * (frames - frames.clip(first, last))
