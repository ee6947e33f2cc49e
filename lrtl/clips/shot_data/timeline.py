"""When each object of a shot is present, and which frames are doubtful."""

from collections.abc import Container, Iterator
from statistics import median_low
from typing import Any

import numpy as np

from lrtl.clips.shot_data.measures import Measures
from lrtl.clips.shot_data.paths import trace_paths
from lrtl.media.spans import spans
from lrtl.objects.description import describe_object

NEIGHBOURS = 10  # frames on either side with which the foreground's area is compared
AREA_JUMP = 1.5  # a foreground this many times larger or smaller than usual is doubtful
MIN_AREA = 0.0002  # fraction of the frame below which changes of area are ignored
MAX_POINTS = 400  # of the curve of the foreground's area
CHUNK_FRAMES = 4096  # whose running median is computed at once
BORDER_LENGTHS = 0.5  # of an object, within which it may leave the view in one step
BRIEF_HINT = (
    "To keep briefer objects, lower objects.shortest in config.yaml, for example to 3; for smaller "
    "ones lower objects.smallest."
)


def timeline_of(
    measures: Measures, names: list[str], times: list[float] | None, pixels: int
) -> dict[str, Any]:
    """Summarise a shot as JSON for messages and the viewer; spans are [first, last].

    Args:
        measures: of its frames.
        names, times: of those frames; None if its clip has no times.
        pixels: of one frame.
    """
    foreground = measures.foreground / pixels
    count = min(MAX_POINTS, len(names))
    peaks = np.maximum.reduceat(foreground, np.arange(count) * len(names) // count)
    in_view = np.bincount(measures.rows["frame"])
    return {
        "frames": names,
        "times": times or None,
        "foreground_frames": int(np.count_nonzero(foreground)),
        "unlabelled_frames": measures.count_unlabelled(),
        "in_view": median_low(in_view[in_view > 0].tolist() or [0]),
        "area": [round(peak, 5) for peak in peaks.tolist()],
        "doubtful": spans(_doubtful(foreground).tolist()),
        "objects": [*_objects(measures.rows, names, times, pixels)],
        "paths": trace_paths(measures.rows, pixels),
    }


def listed_objects(timeline: dict[str, Any]) -> dict[str, Any]:
    """Give the keys of `objects.json` that describe the objects of a timeline."""
    found = {
        str(one["id"]): {key: value for key, value in one.items() if key not in ("id", "spans")}
        for one in timeline["objects"]
    }
    return {"objects": len(found), "found": found}


def missing_fraction(
    objects: list[dict[str, Any]], length: int, inside: Container[tuple[int, int]]
) -> float:
    """Estimate the fraction of its rows that a shot lacks; see `count_rows` for the arguments."""
    present, expected = count_rows(objects, length, inside)
    return round(float(1 - present.sum() / expected.sum()), 5) if objects else 0.0


def count_rows(
    objects: list[dict[str, Any]], length: int, inside: Container[tuple[int, int]]
) -> tuple[np.ndarray, np.ndarray]:
    """Count the rows (F,) that each frame of a shot has, and those (F,) that it should have.

    Args:
        objects: as in its timeline.
        length: its frames.
        inside: the ids and frames at which an object cannot have entered or left the view.
    """
    present, expected = np.zeros((2, length + 1), int)  # their changes in each frame
    for one in objects:
        starts, ends = np.array(one["spans"]).T
        present[starts] += 1
        present[ends + 1] -= 1
        expected[0 if (one["id"], starts[0]) in inside else starts[0]] += 1
        expected[length if (one["id"], ends[-1]) in inside else ends[-1] + 1] -= 1
    present = present.cumsum()
    expected = expected.cumsum().clip(max=present.max())  # a new id may continue a lost one
    return present[:length], expected[:length]


def ends_inside(rows: np.ndarray, size: tuple[int, int]) -> set[tuple[int, int]]:
    """List the id and frame of each object's first and last row, unless it is near the border."""
    firsts, lasts = (np.unique(ids, return_index=True)[1] for ids in (rows["id"], rows["id"][::-1]))
    ends = rows[np.r_[firsts, len(rows) - 1 - lasts]]
    right, bottom = size[1] - ends["left"] - ends["width"], size[0] - ends["top"] - ends["height"]
    margins = np.min([ends["left"], ends["top"], right, bottom], 0)
    ends = ends[margins > BORDER_LENGTHS * np.maximum(ends["width"], ends["height"])]
    return {*zip(ends["id"].tolist(), ends["frame"].tolist(), strict=True)}


def has_removals(about: dict[str, Any]) -> bool:
    """Tell from `objects.json` whether the user has taken the id from some foreground."""
    return any(repair["kind"] == "remove" for repair in about.get("repairs", ()))


def _objects(
    rows: np.ndarray, names: list[str], times: list[float] | None, pixels: int
) -> Iterator[dict[str, Any]]:
    by_id = rows[np.argsort(rows["id"], kind="stable")]
    for own in np.split(by_id, np.flatnonzero(np.diff(by_id["id"])) + 1) if len(rows) else ():
        frames = own["frame"]
        is_gap = np.diff(frames) > 1
        present = np.stack([frames[np.r_[True, is_gap]], frames[np.r_[is_gap, True]]], 1)
        first, last = int(frames[0]), int(frames[-1])
        yield {
            "id": int(own["id"][0]),
            "spans": present.tolist(),
            **describe_object(frames, own["area"], names, pixels),
            "first_time": times[first] if times else None,
            "last_time": times[last] if times else None,
        }


def _doubtful(foreground: np.ndarray) -> np.ndarray:
    """List the frames in which the foreground's area differs sharply from nearby frames."""
    area = np.maximum(foreground, MIN_AREA)
    padded = np.pad(area, NEIGHBOURS, mode="reflect")
    windows = np.lib.stride_tricks.sliding_window_view(padded, 2 * NEIGHBOURS + 1)
    chunks = np.split(windows, range(CHUNK_FRAMES, len(windows), CHUNK_FRAMES))
    usual = np.concatenate([np.median(chunk, 1) for chunk in chunks])
    return np.flatnonzero(np.maximum(area / usual, usual / area) > AREA_JUMP)
