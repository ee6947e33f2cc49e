"""After a kill at any moment the finished clips can be exported, and the same command continues."""

import os
import shutil
from pathlib import Path

import pytest

from lrtl.commands.repair import repair
from tests.clips.fakes import clip_at, contents
from tests.clips.helpers import OUT, segment, shots
from tests.clips.shot_data.helpers import exported, put_back, use_three_objects

pytestmark = pytest.mark.long
EVERY = 3  # of the states that a call passes through


@pytest.fixture(autouse=True)
def made(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    return use_three_objects(monkeypatch)


def states_of(call):
    """Copy the output folder before each change of a name in it, as a kill would leave it."""
    copies, seen, is_copying = [], [], False

    def copying(function):
        def wrapper(*arguments, **named):
            nonlocal is_copying
            if not is_copying and OUT.exists() and [sorted(OUT.rglob("*"))] != seen:
                is_copying, seen[:] = True, [sorted(OUT.rglob("*"))]
                copies.append(shutil.copytree(OUT, f"killed/{len(copies)}"))
                is_copying = False
            return function(*arguments, **named)

        return wrapper

    with pytest.MonkeyPatch.context() as patch:
        for name in ("rename", "replace", "mkdir", "unlink", "rmdir"):
            patch.setattr(os, name, copying(getattr(os, name)))
        call()
    return copies[::EVERY]


def rows_by_clip():
    try:
        rows = exported().splitlines()[1:]
    except ValueError as error:
        assert "has no" in str(error)
        return {}
    clips = {row.split(",")[0] for row in rows}
    return {clip: [row for row in rows if row.startswith(f"{clip},")] for clip in clips}


@pytest.mark.parametrize("no_masks", [True, False])
def test_a_first_call(no_masks):
    clips = [clip_at(Path(f"{name}.mp4"), 2, hue) for hue, name in enumerate("ab"[: 1 + no_masks])]
    states = states_of(lambda: segment(*clips, no_masks=no_masks))
    whole, rows, finished = contents(OUT), rows_by_clip(), set()
    for state in states:
        put_back(state)
        found = rows_by_clip()
        assert found.items() <= rows.items() and finished <= found.keys(), state
        finished = {*found}
        segment(*clips, no_masks=no_masks)
        assert contents(OUT) == whole, state
    assert finished


def test_a_call_that_replaces_a_shot():
    segment(clip := clip_at(Path("a.mp4"), 3))
    old = rows_by_clip()
    states = states_of(lambda: segment(clip, frames="0:2"))
    whole, new = contents(OUT), rows_by_clip()
    for state in states:
        put_back(state)
        assert rows_by_clip() in (old, {}, new), state
        segment(clip, frames="0:2")
        assert contents(OUT) == whole, state


@pytest.mark.parametrize("no_masks", [True, False])
def test_a_renamed_video_keeps_its_repairs_and_takes_its_outputs_along(made, no_masks):
    segment(clip := clip_at(Path("in/a.mp4"), 8, cut=True), no_masks=no_masks)
    repair(OUT / "a_2", remove=4)
    first = exported()
    clip.rename("in/mouse.mp4")
    segment("in", no_masks=no_masks)
    assert shots() == {"mouse_1", "mouse_2"} and made == ["a_1", "a_2"]
    assert exported().replace("mouse", "a") == first
    repair(OUT / "mouse", undo=True)
    assert not [path for path in OUT.rglob("a_*")]


def test_two_videos_may_swap_their_names(made):
    a, b = clip_at(Path("in/a.mp4"), 6), clip_at(Path("in/b.mp4"), 5, hue=1)
    segment("in")
    repair(OUT / "a", remove=1)
    counts = {clip: len(rows) for clip, rows in rows_by_clip().items()}
    other = a.rename("other.mp4")
    b.rename(a), other.rename(b)
    for state in [*states_of(lambda: segment("in"))[::3], shutil.copytree(OUT, "whole")]:
        put_back(state)
        segment("in")
        assert {c: len(rows) for c, rows in rows_by_clip().items()} == {"a": 10, "b": counts["a"]}
    assert made == ["a", "b"] and not (OUT / "earlier.results").exists()
