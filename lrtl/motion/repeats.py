"""Fit imported motion and users' trackers to a sequence whose repeated frames are left out."""

from pathlib import Path

import numpy as np

from lrtl.datasets.layout import REPEATS, Sequence
from lrtl.motion.store import FlowStore
from lrtl.motion.windows import Tracker


def refuse_repeats(video: Sequence) -> Sequence:
    """Return a sequence for which motion can be imported.

    Raises:
        ValueError: it leaves out frames, which the imported files count.
    """
    if video.repeats:
        raise ValueError(
            f"{video.folder} skips {len(video.repeats)} repeated frames, but imported motion "
            "counts all frames; set `repeated_frames: keep` in config.yaml"
        )
    return video


def without_repeats(tracker: Tracker, source: Path) -> tuple[Tracker, dict[str, list[int]]]:
    """Make a tracker count distinct pictures, and return `Sequence.skipped` of its source too."""
    if (source / "zarr.json").exists():
        about = FlowStore.open(source).attributes
        return tracker, {"repeats": about["repeats"]} if "repeats" in about else {}
    if not (source / REPEATS).exists():
        return tracker, {}
    video = Sequence.distinct(source)
    counts_all = tracker.frames > len(video.frames)
    return _Skipping(tracker, video.numbers) if counts_all else tracker, video.skipped


class _Skipping:
    """A tracker that has read all frames, seen in the distinct ones alone."""

    def __init__(self, tracker: Tracker, numbers: np.ndarray) -> None:
        self.tracker, self.numbers, self.frames = tracker, numbers, len(numbers)
        self.size, self.made_by = tracker.size, getattr(tracker, "made_by", {})

    def track(
        self, points: np.ndarray, frame: int, first: int, last: int
    ) -> tuple[np.ndarray, np.ndarray]:
        positions, visible = self.tracker.track(
            points, *self.numbers[[frame, first, last]].tolist()
        )
        rows = self.numbers[first : last + 1] - self.numbers[first]
        return positions[rows], visible[rows]
