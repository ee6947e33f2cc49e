"""Score `lrtl track` on real pictures with exact tracks.

python -m bench.exact_tracks DAVIS-data.zip FIRST_SEED END_SEED

`bench/track_scenes.py` draws a video from each seed. The tracker was tuned on seeds below 100.
A position is one point in one frame. Errors are in pixels of the video.
"""

import sys
from pathlib import Path
from unittest import mock

import numpy as np
import pandas as pd

import lrtl
from bench.lucas_kanade import lucas_kanade
from bench.track_scenes import Scene, draw_scene
from lrtl.clips.tracking.shots import ShotTracker

RIGHT, WRONG = 2, 8  # px

Result = tuple[np.ndarray, np.ndarray]  # places (T, N, 2) and visibility (T, N)


def both_passes(frames: list[np.ndarray], queries: np.ndarray) -> dict[str, Result]:
    """Call `lrtl.track` once, and keep the tracks that its second pass starts from."""
    results, in_detail = {}, ShotTracker._in_detail

    def recording(tracker, shot, starts, places, certainties):
        results["first pass"] = places.copy(), certainties > 0
        in_detail(tracker, shot, starts, places, certainties)

    with mock.patch.object(ShotTracker, "_in_detail", recording):
        (places,), (visible,) = lrtl.track(frames, queries, no_cuts=True)
    return results | {"lrtl track": (places, visible)}


def count(scene: Scene, result: Result, first_pass: Result) -> dict[str, int]:
    """Count positions of several kinds, after the first frame."""
    error, first_error = (
        np.linalg.norm(one[0] - scene.tracks, axis=2)[1:] for one in (result, first_pass)
    )
    visible, seen = scene.visible[1:], result[1][1:]
    kinds = {
        "visible": visible,
        "right": visible & (error < RIGHT),
        "right and called visible": visible & seen & (error < RIGHT),
        "wrong and called visible": seen & (error > WRONG),
        "hidden and called visible": seen & ~visible,
        "ruined": visible & (first_error < RIGHT) & (error > WRONG),
    }
    return {name: int(positions.sum()) for name, positions in kinds.items()}


def main(archive: Path, seeds: range) -> None:
    rows = {}
    for seed in seeds:
        scene = draw_scene(archive, seed)
        results = both_passes(scene.frames, np.insert(scene.tracks[0], 0, 0, 1))
        results["Lucas-Kanade"] = lucas_kanade(scene.frames, scene.tracks[0])
        for name, result in results.items():
            rows[name, scene.kind, seed] = count(scene, result, results["first pass"])
    table = pd.DataFrame(rows).T.sort_index()
    print(table.to_string(), table.groupby(level=0).sum().to_string(), sep="\n\n")


if __name__ == "__main__":
    main(Path(sys.argv[1]), range(int(sys.argv[2]), int(sys.argv[3])))
