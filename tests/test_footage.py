"""Real clips whose masks once depended on their length, and the guard that compares scores."""

import os
from pathlib import Path

import numpy as np
import pytest

from bench.guard import falls, score_clip


@pytest.mark.long
@pytest.mark.usefixtures("repeated_frames")
@pytest.mark.parametrize("variant", ["none", "trim"])
@pytest.mark.parametrize("name", ["fixed/CaVignal", "handheld/marple6", "handheld/tennis"])
def test_a_hard_clip_keeps_its_score(name, variant):
    if not (folder := os.environ.get("LRTL_FOOTAGE")):
        pytest.skip("LRTL_FOOTAGE names no folder of annotated clips")
    assert not falls([score_clip(Path(folder, f"{name}.mp4"), variant=variant, cores=1)])


def test_the_guard_lists_falls_and_unknown_clips(tmp_path):
    (table := tmp_path / "scores.csv").write_text(
        "method,group,clip,J,J per object\nm,g,a,80.0,\nm,g,b,80.0,60.0\nother,g,c,10.0,\n"
    )
    rows = [
        {"method": "m", "group": "g", "clip": clip, "J": whole, "J per object": each}
        for clip, whole, each in [("a", 74.0, np.nan), ("b", 76.0, 50.0), ("c", 99.0, np.nan)]
    ]
    assert falls(rows, table) == [
        "c: no earlier score",
        "a: J fell from 80.0 to 74.0",
        "b: J per object fell from 60.0 to 50.0",
    ]
