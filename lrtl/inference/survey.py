"""The survey of a shot: the findings of a first pass over small frames, for the streaming driver.

- A frame is idle if neither it nor the 12 frames before it differ from the last frame that changed.
  The threshold is 10 to 18 grey levels in two pixels at 180 x 320, by the noise. An idle frame
  repeats the previous masks. So does a frame that repeats a picture; see `lrtl.media.repeats`.
- A stretch of at least 100 other frames gets flow and the proposer in every tenth frame only. It
  gets neither if its samples show that they add nothing: their masks with and without them have a
  mean IoU of 0.9. `--refine`, `sam` and `sam2` use the flow of every frame.
- A jump in the frames' times or numbers is a pause. Linking counts it as hidden frames.
- Frames above 460,800 pixels are reduced to 360 x 640 if the camera stands in 80 % of the shot,
  except with `sam` and `sam2`. The background model has that size anyway.
"""

from array import array
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from lrtl.activity.noise import differs
from lrtl.fixed_camera.stretches import StretchFinder
from lrtl.media.bursts import MIN_BURSTS, PAUSE_SECONDS
from lrtl.postprocess.window import Stretch

IDLE_AFTER = 12  # frames without a change that are still segmented; later ones repeat the masks
MIN_PAUSE = 4  # usual intervals between two frames; a variable rate has shorter ones
MAX_UNEVEN = 1.9  # ratio of the mean interval to the median, above which the median is no period


class Survey(NamedTuple):
    """The frames of a shot that need segmenting, and the stretches in which its camera stands."""

    length: int  # frames of the shot
    active: np.ndarray  # rising indices of frames; any other looks like the last of these before it
    stretches: Sequence[Stretch]
    pauses: Mapping[int, int] = {}  # the frames that were not recorded, by the index that follows
    repeats: Sequence[int] = ()  # indices of the frames that repeat a picture
    cuts: Sequence[int] = ()  # indices of the frames after a cut, if cuts do not end the shot

    @property
    def fixed_fraction(self) -> float:
        """The fraction of the active frames that lie in a stretch."""
        ends = np.searchsorted(self.active, [one[:2] for one in self.stretches]).reshape(-1, 2)
        return float(np.diff(ends).sum() / len(self.active))


class Surveyor:
    """Take the frames of a shot in order, and pass each stretch to `found` when it has ended."""

    def __init__(self, found: Callable[[Stretch], object]) -> None:
        self.finder, self.active = StretchFinder(found), array("i")
        self.count = self.changed = 0  # frames so far, and the index of the last that changed
        self.repeats, self.cuts = array("i"), list[int]()
        self.latest: np.ndarray | None = None  # the thumbnail of that frame

    def add(self, image: np.ndarray, thumbnail: np.ndarray, is_repeat: bool = False) -> None:
        """Add a frame, reduced to `WORKING_AREA` and to `ALIGN_AREA`."""
        if is_repeat and self.latest is not None:
            self.repeats.append(self.count)
            self.count += 1
            return
        if self.latest is None or differs(thumbnail, self.latest):
            self.latest, self.changed = thumbnail, self.count
        if self.count - self.changed <= IDLE_AFTER:
            self.active.append(self.count)
            self.finder.add(self.count, image, thumbnail)
        self.count += 1

    def cut(self) -> None:
        """Let the next frame begin another scene."""
        self.finder.close()
        self.finder, self.latest = StretchFinder(self.finder.found), None
        self.cuts.append(self.count)

    def close(self) -> np.ndarray:
        """End the shot, and return `Survey.active`."""
        self.finder.close()
        return np.array(self.active)


def find_pauses(times: Sequence[float]) -> dict[int, int]:
    """Find `Survey.pauses`, given the time of each frame.

    >>> find_pauses([0.0, 0.1, 0.2, 0.4, 60.4, 60.5])
    {4: 599}
    >>> find_pauses([0.0, 0.02, 0.04, 0.6, 0.62, 0.64, 1.2, 1.22, 1.24, 1.8, 1.82])
    {}
    """
    intervals = np.diff(times)
    if not (intervals > 0).any():
        return {}
    period = np.quantile(intervals[intervals > 0], 0.5, method="lower")
    shortest, running = (MIN_PAUSE - 0.5) * period, intervals[intervals < PAUSE_SECONDS]
    is_frequent = np.count_nonzero(running >= shortest) >= MIN_BURSTS - 1
    if is_frequent and running.mean() > MAX_UNEVEN * period:  # the frames come in bursts
        period, shortest = running.mean(), PAUSE_SECONDS
    pauses = np.flatnonzero(intervals >= shortest)
    return {int(t) + 1: round(intervals[t] / period) - 1 for t in pauses}
