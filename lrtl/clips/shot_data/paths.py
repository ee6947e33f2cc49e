"""The paths of a shot's objects with their gaps and jumps, small enough for the viewer's page."""

from collections.abc import Iterable, Sequence
from typing import Any

import cv2
import numpy as np

from lrtl.clips.shot_data.measures import SUBPIXELS

GRID = 1500  # steps along the side of a square frame, in which positions are given
MAX_POINTS = 4000  # of all lines of a shot, besides the two ends of each
MAX_MARKS = 200  # gaps of a shot that are listed, and likewise jumps
MIN_FIXED = 0.9  # fraction of a shot's frames in which the camera must be fixed
TOLERANCE_GROWTH = 1.5  # by which lines are simplified further while they have too many points
# A step between two frames is a jump if it is longer than both of these.
JUMP_LENGTHS = 1.5  # in median lengths of its object
JUMP_STEPS = 3.0  # in median steps of its object around it
NEIGHBOURS = 3  # steps on either side that count for that median


def is_fixed(spans: Iterable[Sequence[int]], length: int) -> bool:
    """Tell whether paths can be drawn on one frame, given the spans with a fixed camera."""
    return sum(last - first + 1 for first, last in spans) >= MIN_FIXED * length


def trace_paths(rows: np.ndarray, pixels: int) -> dict[str, Any]:
    """Describe the path of each object as JSON.

    Args:
        rows: `Measures.rows`.
        pixels: of one frame.

    Returns:
        `unit` is the size of a step of the grid in pixels. `lines` has an SVG path for each id,
        which is interrupted at its gaps and jumps. `gaps` and `jumps` list the longest of those as
        [id, frame, x, y, next frame, next x, next y], and `counts` has the number of all.
    """
    unit = pixels**0.5 / GRID
    rows = rows[np.argsort(rows["id"], kind="stable")]
    centres = np.stack([rows["x"], rows["y"]], 1) / SUBPIXELS + 0.5
    points = (centres / unit).round().astype(np.int32)
    is_same = np.diff(rows["id"]) == 0  # this and the following are for steps between two rows
    durations = np.diff(rows["frame"])
    distances = np.linalg.norm(np.diff(centres, axis=0), axis=1)
    is_gap = is_same & (durations > 1)
    is_jump = _find_jumps(rows, distances) & ~is_gap

    def marks(is_marked: np.ndarray, weights: np.ndarray) -> list[list[int]]:
        steps = np.flatnonzero(is_marked)
        steps = np.sort(steps[np.argsort(-weights[steps], kind="stable")[:MAX_MARKS]])
        frames = rows["frame"]
        ends = frames[steps], points[steps], frames[steps + 1], points[steps + 1]
        return np.column_stack([rows["id"][steps], *ends]).tolist()

    starts = np.flatnonzero(~is_same | is_gap | is_jump) + 1
    lines: dict[str, str] = {}
    if len(rows):
        ids = rows["id"][np.r_[0, starts]].tolist()
        for number, line in zip(ids, _simplify(np.split(points, starts)), strict=True):
            lines[str(number)] = lines.get(str(number), "") + _as_svg(line)
    return {
        "unit": unit,
        "lines": lines,
        "gaps": marks(is_gap, durations),
        "jumps": marks(is_jump, distances),
        "counts": {"gaps": int(is_gap.sum()), "jumps": int(is_jump.sum())},
    }


def _find_jumps(rows: np.ndarray, distances: np.ndarray) -> np.ndarray:
    """Tell for each step between rows, which are ordered by id, whether it is a jump."""
    is_jump = np.zeros(len(distances), bool)
    lengths = np.maximum(rows["width"], rows["height"])
    _, starts, counts = np.unique(rows["id"], return_index=True, return_counts=True)
    for start, count in zip(starts.tolist(), counts.tolist(), strict=True):
        own = distances[start : start + count - 1]
        far = np.flatnonzero(own > JUMP_LENGTHS * np.median(lengths[start : start + count]))
        if len(far):
            padded = np.pad(own, NEIGHBOURS, mode="reflect")
            around = np.lib.stride_tricks.sliding_window_view(padded, 2 * NEIGHBOURS + 1)[far]
            is_jump[start + far] = own[far] > JUMP_STEPS * np.median(around, 1)
    return is_jump


def _simplify(lines: list[np.ndarray]) -> list[np.ndarray]:
    """Leave out points of some lines (n, 2) int32, as few as `MAX_POINTS` allows."""
    tolerance = 1.0
    while True:
        lines = [_approximate(line, tolerance) for line in lines]
        if sum(max(len(line) - 2, 0) for line in lines) <= MAX_POINTS:
            return lines
        tolerance *= TOLERANCE_GROWTH


def _approximate(line: np.ndarray, tolerance: float) -> np.ndarray:
    if (line[0] != line[-1]).any():
        return cv2.approxPolyDP(line, tolerance, closed=False)[:, 0]
    # OpenCV would take this line for a polygon, and move its ends.
    offsets = np.linalg.norm(line - line[0], axis=1)
    if offsets.max() <= tolerance:
        return line[:1]
    far = offsets.argmax()
    out, back = (_approximate(part, tolerance) for part in (line[: far + 1], line[far:]))
    return np.vstack([out, back[1:]])


def _as_svg(line: np.ndarray) -> str:
    """Encode a line (n, 2). A single point gets a step of no length, which is drawn as a dot."""
    steps = " ".join(map(str, np.diff(line, axis=0).ravel().tolist())).replace(" -", "-")
    return f"M{line[0, 0]} {line[0, 1]}l{steps or '0 0'}"
