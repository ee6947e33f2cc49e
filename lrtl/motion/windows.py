"""Windows of frames around a query frame, and tracking points through them."""

from typing import Protocol

import numpy as np

from lrtl.settings.stages import TracksConfig, reach_from_end

Window = tuple[np.ndarray, int]  # the frames (T,) of a window, and the query frame's index there


class Tracker(Protocol):
    """What every point tracker of a video offers."""

    frames: int
    size: tuple[int, int]  # (H, W) of the frames in whose px the points are
    made_by: dict  # what the tracks depend on beside the config

    def track(
        self, points: np.ndarray, frame: int, first: int, last: int
    ) -> tuple[np.ndarray, np.ndarray]:
        """Track `points` (2, N), in px at `frame`, through the frames `first` to `last` inclusive.

        Returns:
            positions (frames, 2, N) float32 in px and visibility (frames, N) bool.
        """


class LearnedTracker(Tracker, Protocol):
    """A tracker whose `Method` declares several precisions."""

    def use_precision(self, precision: str) -> None:
        """Compute in another precision from now on."""


def reflected_window(frame: int, radius: int, frames: int) -> Window:
    """Frames (T,) around `frame`, reflected at the video's ends, and its index (`paper`)."""
    return _reflect(np.arange(frame - radius, frame + radius + 1), frames), radius


def shifted_window(frame: int, radius: int, frames: int) -> Window:
    """Frames (T,) around `frame`, shifted into the video, and its index there (`released`).

    A video shorter than the window is reflected at both ends.
    """
    length = 2 * radius + 1
    if frames < length:
        start = -((length - frames) // 2)
        return _reflect(np.arange(start, start + length), frames), frame - start
    start = min(max(frame - radius, 0), frames - length)
    return np.arange(start, start + length), frame - start


def tracked_window(frame: int, config: TracksConfig, frames: int) -> Window:
    """Choose the frames (T,) through which a frame's points are tracked, and its index there.

    Shifted windows hold all frames of reflected ones, so their tracks serve either boundary.
    """
    radius = config.radius
    shift = min(reach_from_end(radius, config.windows) - radius, frames // 2)
    centre = shift if frame < shift else min(frame, frames - 1 - shift)
    return reflected_window(centre, radius, frames)[0], radius + frame - centre


def _reflect(index: np.ndarray, frames: int) -> np.ndarray:
    period = 2 * (frames - 1)
    index = np.abs(index) % period
    return np.minimum(index, period - index)


def rows_of(window: np.ndarray, frames: np.ndarray) -> np.ndarray:
    """The row (n,) of a window (T,) that shows each of some frames (n,).

    A reflected window shows frames twice; all rows of a frame hold the same positions.

    Raises:
        ValueError: the window does not show one of the frames.
    """
    shown = window == np.asarray(frames)[:, None]  # (n, T)
    if not shown.any(1).all():
        asked, reach = (f"{min(f)} to {max(f)}" for f in (frames, window))
        raise ValueError(f"frames {asked} are needed, but the tracks cover frames {reach}")
    return shown.argmax(1)


BOUNDARIES = {"paper": reflected_window, "released": shifted_window}


def track_window(
    tracker: Tracker, points: np.ndarray, frame: int, window: np.ndarray
) -> tuple[np.ndarray, np.ndarray]:
    """Track points (2, N) from `frame` through a window: positions (T, 2, N) and visibility."""
    first, last = int(window.min()), int(window.max())
    positions, visibility = tracker.track(points, frame, first, last)
    shape = last - first + 1, *points.shape
    if (np.shape(positions), np.shape(visibility)) != (shape, shape[::2]):
        raise ValueError(
            f"{type(tracker).__name__}.track returned {np.shape(positions)} and "
            f"{np.shape(visibility)}; return positions {shape} and visibility {shape[::2]}"
        )
    rows = window - first
    return positions[rows], visibility[rows]
