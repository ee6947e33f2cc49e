"""The points to track, in the pixels and frame numbers of their clip."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from lrtl.datasets.clips import Shot

MAX_POINTS = 100_000
MAX_POSITIONS = 20_000_000  # points times frames; the CSV file then has about 700 MB
MAX_FRACTION = 1.5  # of a frame's side; pose estimators also place points a little outside it
GRID_COLUMNS = 24  # of the default grid, along the longer side


class Queries(NamedTuple):
    """N points, each in a frame of its own."""

    frames: np.ndarray | None  # (N,) numbers in the clip; None means the first selected frame
    points: np.ndarray  # (N, 2) x and y, with pixel centres at integers
    origins: Sequence[str] = ()  # the place of each point in a file, for errors
    names: Sequence[str] = ()

    def refuse(self, is_wrong: np.ndarray, problem: str) -> None:
        """Raise a ValueError that names the first wrong point, if there is one."""
        if len(rows := np.flatnonzero(is_wrong)):
            row = int(rows[0])
            x, y = self.points[row]
            origin = self.origins[row] if self.origins else f"queries, row {row}"
            frame = "" if self.frames is None else f" in frame {self.frames[row]:g}"
            more = f" ({len(rows)} points have this fault)" * (len(rows) > 1)
            raise ValueError(f"{origin}: the point x={x:g}, y={y:g}{frame} {problem}{more}")

    def check_inside(self, size: tuple[int, ...]) -> None:
        """Refuse points outside frames of `size` = (H, W), and fractions of that size."""
        if 0 < np.abs(self.points).max() < MAX_FRACTION:
            self.refuse(
                np.ones(len(self.points), bool),
                "looks like a fraction of the frame, since all coordinates lie about between 0 and "
                f"1; give pixels: multiply x by {size[1]} and y by {size[0]}",
            )
        is_inside = (self.points >= -0.5) & (self.points <= size[::-1])
        remedy = "give pixels, counted from the top left corner"
        self.refuse(
            ~np.all(is_inside, axis=1), f"is outside the frame of {size[1]} x {size[0]}; {remedy}"
        )

    def indices(self, numbers: Sequence[int]) -> np.ndarray:
        """Find each point's frame (N,) among the selected ones, or refuse the point."""
        if self.frames is None:
            return np.zeros(len(self.points), int)
        has_gaps = numbers[-1] - numbers[0] >= len(numbers)
        used = f"{numbers[0]}, {numbers[1]}, ..." if has_gaps else f"{numbers[0]} to"
        remedy = "correct its frame number, which counts from 0, or select other frames"
        problem = f"is outside the tracked frames {used} {numbers[-1]}; {remedy}"
        self.refuse(~np.isin(self.frames, numbers), problem)
        return np.searchsorted(numbers, self.frames)


def grid_axes(size: tuple[int, ...], spacing: int | None) -> list[np.ndarray]:
    """Return the y and the x of a grid that is centred in a picture of `size` = (H, W)."""
    step = spacing or max(round(max(size) / GRID_COLUMNS), 1)
    counts = (max(side // step, 1) for side in size)
    return [
        (side - (n - 1) * step) // 2 + step * np.arange(n)
        for side, n in zip(size, counts, strict=True)
    ]


def grid_queries(shots: Sequence[Shot], spacing: int | None) -> Queries:
    """Lay a grid over the first frame of each shot, without its black bars."""
    frames, points = [], []
    for shot in shots:
        y, x = grid_axes(shot.picture_size, spacing)
        points.append(
            np.stack(np.meshgrid(x + shot.bars.left, y + shot.bars.top), 2).reshape(-1, 2)
        )
        frames.append(np.full(len(points[-1]), shot.numbers[0]))
    return Queries(np.concatenate(frames), np.concatenate(points).astype(float))


def check_amount(clip: object, points: int, frames: int) -> None:
    """Raise ValueError if there are more points, or points times frames, than the limits."""
    if points > MAX_POINTS or points * frames > MAX_POSITIONS:
        raise ValueError(
            f"{clip}: {points:,} points in {frames:,} frames exceed the limit of {MAX_POINTS:,} "
            f"points and {MAX_POSITIONS:,} points times frames; use fewer points, a larger "
            "--spacing, or a range of --frames"
        )
