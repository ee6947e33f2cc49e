"""The paths that the viewer draws, and their gaps and jumps."""

import re

import numpy as np
import pytest
from scipy.spatial import KDTree

from lrtl.clips.shot_data.measures import ROW, SUBPIXELS
from lrtl.clips.shot_data.paths import GRID, MAX_MARKS, MAX_POINTS, is_fixed, trace_paths


def traced(*objects):
    """Trace objects of 10 x 10 pixels, each with its (x, y) by frame. A grid step is a pixel."""
    rows = [
        (t, number, SUBPIXELS * (x - 0.5), SUBPIXELS * (y - 0.5), 0, 0, 10, 10, 100)
        for number, places in enumerate(objects, 1)
        for t, (x, y) in places.items()
    ]
    return trace_paths(np.array(sorted(rows), ROW), GRID**2)


def lines_of(path):
    numbers = (re.findall(r"-?\d+", part) for part in path.split("M")[1:])
    return [np.array(line, int).reshape(-1, 2).cumsum(0) for line in numbers]


def test_a_path_is_interrupted_at_a_gap_and_at_a_jump():
    walker = {t: (2 * t, 50 + 100 * (t >= 20)) for t in range(30) if not 10 <= t < 14}
    paths = traced(walker, {3: (700, 9)})
    assert paths["gaps"] == [[1, 9, 18, 50, 14, 28, 50]]
    assert paths["jumps"] == [[1, 19, 38, 50, 20, 40, 150]]
    assert [line.tolist() for line in lines_of(paths["lines"]["1"])] == [
        [[0, 50], [18, 50]],
        [[28, 50], [38, 50]],
        [[40, 150], [58, 150]],
    ]
    assert paths["lines"]["2"] == "M700 9l0 0"


def test_a_fast_object_does_not_jump_but_a_brief_detour_does():
    detour = {t: (400 if t == 5 else 100, 100) for t in range(12)}
    paths = traced({t: (40 * t, 9) for t in range(12)}, detour)
    assert [jump[:2] for jump in paths["jumps"]] == [[2, 4], [2, 5]]


@pytest.mark.parametrize("laps", [1, 3])
def test_a_path_that_returns_to_its_start_keeps_its_extent(laps):
    places = [*range(100, 200, 4), *range(200, 100, -4)] * laps + [100]
    (line,) = lines_of(traced({t: (x, 50) for t, x in enumerate(places)})["lines"]["1"])
    assert (line[:, 0].min(), line[:, 0].max(), line[0, 0], line[-1, 0]) == (100, 200, 100, 100)


def test_a_long_path_stays_small_and_near_its_rows():
    rng = np.random.default_rng(0)
    places = 750 + rng.normal(0, 2, (20_000, 2)).cumsum(0)
    paths = traced({t: place for t, place in enumerate(places.tolist()) if t % 50 != 1})
    lines = lines_of(paths["lines"]["1"])
    assert sum(len(line) - 2 for line in lines) <= MAX_POINTS
    assert KDTree(np.vstack(lines)).query(places)[0].max() < 0.02 * GRID
    assert len(paths["gaps"]) == MAX_MARKS < paths["counts"]["gaps"] == 400


def test_a_shot_without_objects_has_no_paths():
    assert traced()["lines"] == {} and traced()["counts"] == {"gaps": 0, "jumps": 0}


def test_paths_need_a_camera_that_is_nearly_always_fixed():
    assert is_fixed([[0, 49], [55, 99]], 100) and not is_fixed([[0, 49]], 100)
