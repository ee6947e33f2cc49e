"""Correct timestamps that were taken on arrival, as by a recorder that gets frames in bursts."""

from collections.abc import Sequence

import numpy as np

PAUSE_SECONDS = 2.0  # an interval of this length is a pause of the recording, and no delay
MAX_BUNCHED_SECONDS = 0.015  # between two frames of a burst; 60 frames a second are further apart
MAX_BUNCHED_FRACTION = 1 / 3  # of the camera's period, likewise
MAX_BURST_FRAMES = 50  # more frames in quick succession were recorded at a high rate
MIN_BURSTS = 4  # from which on they may hold most frames, and so hide the camera's period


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
