"""Real clips whose masks once depended on their length, and the guard that compares scores."""

import os
from pathlib import Path

import numpy as np
import pytest

from bench.guard import DEFAULT, REFINED, below_default, falls, mean_falls, score_clip


def find_clip(name):
    folders = filter(None, os.environ.get("LRTL_FOOTAGE", "").split(os.pathsep))
    found = [path for folder in folders if (path := Path(folder, f"{name}.mp4")).exists()]
    return found[0] if found else pytest.skip(f"no folder of LRTL_FOOTAGE has {name}.mp4")


@pytest.mark.long
@pytest.mark.usefixtures("repeated_frames")
@pytest.mark.parametrize("variant", ["none", "trim"])
@pytest.mark.parametrize("name", ["fixed/CaVignal", "handheld/marple6", "handheld/tennis"])
def test_a_hard_clip_keeps_its_score(name, variant):
    assert not falls([score_clip(find_clip(name), variant=variant, cores=1)])


@pytest.mark.long
def test_refining_keeps_a_shopper_who_stops(dinov2_weights):
    clip, mirror = find_clip("fixed/CAVIAR2"), str(dinov2_weights.parent)
    rows = [score_clip(clip, refine=True, cores=1, mirror=mirror)]
    assert not falls(rows) + below_default(rows)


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


def test_the_guard_lists_small_falls_of_many_clips_and_harm_by_refining(tmp_path):
    lines = [f"{method},g,{clip},80.0,60.0\n" for method in (DEFAULT, REFINED) for clip in "ab"]
    (table := tmp_path / "scores.csv").write_text(
        "method,group,clip,J,J per object\n" + "".join(lines)
    )
    rows = [
        {"method": REFINED, "group": "g", "clip": clip, "J": whole, "J per object": 57.0}
        for clip, whole in [("a", 76.5), ("b", 84.0)]
    ]
    assert not falls(rows, table)
    assert mean_falls(rows, table) == ["the mean J per object fell by 3.0"]
    assert below_default(rows, table) == ["a: J is 76.5 with --refine, and 80.0 without"]
