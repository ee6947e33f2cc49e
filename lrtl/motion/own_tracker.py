"""Build a user's tracker, and check its output."""

from pathlib import Path

import numpy as np

from lrtl.datasets.layout import Sequence
from lrtl.motion.placeholders import REMEDY, check_positions
from lrtl.motion.windows import Tracker
from lrtl.settings.custom import load_custom, read_options, unpinned
from lrtl.settings.stages import TracksConfig

MAX_MISS = 0.02  # of the frame's longer side, by which the median track may miss its query


class OwnTracker:
    """A user's tracker, whose tracks must meet their queries."""

    def __init__(self, source: Path, config: TracksConfig) -> None:
        self.name, options = unpinned(config.tracker), read_options(config.tracker_options)
        self.tracker: Tracker = load_custom(config.tracker)(source, config, **options)
        self.frames, self.size = self.tracker.frames, self.tracker.size
        self.made_by = getattr(self.tracker, "made_by", {})
        if (source / "sequence.json").exists():
            video = Sequence.open(source)
            if self.frames not in (len(video.frames), len(video.without_repeats().frames)):
                found = f"{self.name} has {self.frames} frames of {video.name}"
                raise ValueError(f"{found}; set its attribute frames to {len(video.frames)}")

    def track(
        self, points: np.ndarray, frame: int, first: int, last: int
    ) -> tuple[np.ndarray, np.ndarray]:
        """Track points; see `Tracker.track`.

        Raises:
            ValueError: the result has another shape, type or order of axes, or a placeholder.
        """
        positions, visible = map(np.asarray, self.tracker.track(points.copy(), frame, first, last))
        shape, said = (last - first + 1, *points.shape), f"{self.name}: track returned"
        if (positions.shape, visible.shape) != (shape, shape[::2]):
            remedy = f"return positions {shape} and visibility {shape[::2]}"
            raise ValueError(f"{said} {positions.shape} and {visible.shape}; {remedy}")
        if not np.isin(visible, (0, 1)).all():
            raise ValueError(f"{said} scores as visibility; return booleans, such as scores > 0.5")
        visible = visible.astype(bool)
        check_positions(positions, visible, self.size, said)
        if not np.isfinite(positions).all():
            raise ValueError(f"{said} positions that are not finite; {REMEDY}")
        miss = np.median(np.linalg.norm(positions[frame - first] - points, axis=0))
        if not miss <= max(MAX_MISS * max(self.size), 1):
            raise ValueError(
                f"{said} tracks that miss their queries by {miss:.0f} px in frame {frame}; return "
                f"(x, y) in pixels of a frame of {self.size[1]} x {self.size[0]}"
            )
        return positions, visible
