"""Batches that are interrupted, cards at one path, and an output folder among the inputs."""

import shutil
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from lrtl.clips import writer
from lrtl.clips.set_aside import EARLIER
from lrtl.clips.survey import Surveys
from lrtl.commands.export import export
from lrtl.files.images import write_mask
from lrtl.media.bars import Bars
from tests.clips.export.outputs import frames
from tests.clips.fakes import clip_at
from tests.clips.helpers import OUT, segment, shots, stop, warnings
from tests.datasets.videos import scene, write_video


def exported(folder=OUT):
    """Count the rows of each clip in the CSV export of a folder."""
    export(folder, to="csv", out=(path := Path("table.csv")))
    counts = pd.read_csv(path).groupby("clip").size().to_dict()
    path.unlink()
    return counts


def files(folder):
    return {path.name: path.read_bytes() for path in folder.iterdir()}


def stop_at(monkeypatch, owner, name, last):
    """Interrupt a call when a function gets the shot or the clip called `last`."""
    function = getattr(owner, name)

    def call(*arguments):
        is_last = any(Path(getattr(one, "name", "")).stem == last for one in arguments)
        return stop() if is_last else function(*arguments)

    monkeypatch.setattr(owner, name, call)


@pytest.mark.long
@pytest.mark.parametrize("stage", [(writer, "write_shot"), (Surveys, "find_shots")])
def test_an_export_names_the_clips_of_an_interrupted_batch(segmented, monkeypatch, caplog, stage):
    segment(clip_at(Path("clips/east.mp4")))
    for name in ("north", "west"):
        clip_at(Path(f"clips/{name}.mp4"))
    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        stop_at(patch, *stage, "north")
        segment("clips")
    exported(OUT / "east")
    assert not warnings(caplog)
    assert exported() == {"east": 3}
    assert [name in warnings(caplog) for name in ("east", "north", "west")] == [False, True, True]
    caplog.clear()
    segment("clips")
    assert len(exported()) == 3 and not warnings(caplog) and not [*OUT.glob(".*")]


def test_an_export_of_nothing_finished_names_the_clips(segmented, monkeypatch):
    monkeypatch.setattr(writer, "write_shot", stop)
    with pytest.raises(KeyboardInterrupt):
        segment(clip_at(Path("west.mp4")))
    with pytest.raises(ValueError, match="west"):
        exported()


def test_an_export_names_a_clip_that_failed_until_it_is_removed(segmented, caplog):
    clip_at(Path("card/a.mp4"))
    Path("card/torn.mp4").write_bytes(b"torn")
    with pytest.raises(ValueError, match="torn"):
        segment("card")
    assert exported() == {"a": 3} and "torn.mp4" in warnings(caplog)
    Path("card/torn.mp4").unlink()
    caplog.clear()
    segment("card")
    assert exported() == {"a": 3} and not warnings(caplog)


@pytest.mark.long
def test_another_card_at_the_same_path_loses_nothing(segmented, caplog, capsys):
    clip, places = Path("card/IMAG1.mp4"), [OUT / EARLIER / number for number in "12"]
    segment(clip_at(clip, 8, cut=True).parent)
    first = files(OUT / "IMAG1_2")
    segment(clip_at(clip, 4, hue=1).parent)
    second = files(OUT / "IMAG1")
    segment(clip_at(clip, 8, hue=2, cut=True).parent)
    segment(clip_at(clip, 5).parent)
    assert files(places[0] / "IMAG1_2") == first and files(places[0] / "IMAG1") == second
    assert shots() == {"IMAG1"} and exported() == {"IMAG1": 5}
    assert exported(places[1]) == {"IMAG1": 16}
    told = capsys.readouterr().out
    for place in places:
        assert str(place) in warnings(caplog) and str(place) in told
        assert (place / "index.html").exists() and (place / "IMAG1_1.mp4").exists()
    export(OUT, to="coco", out=Path("coco"), with_frames=True)


def test_corrected_masks_stay_in_place_when_the_card_changes(segmented):
    segment(clip := clip_at(Path("a.mp4")))
    write_mask(OUT / "a/00001.png", np.ones((32, 48)))
    before = files(OUT / "a")
    with pytest.raises(ValueError, match=r"00001\.png"):
        segment(clip_at(clip, hue=1))
    assert files(OUT / "a") == before


def test_other_frames_set_the_masks_aside_unless_they_come_out_the_same(segmented):
    segment(clip := clip_at(Path("a.mp4"), 4))
    (OUT / "pipeline/shots.records/a.json").unlink()
    segment(clip)
    assert segmented == ["a", "a"] and not (OUT / EARLIER).exists()
    segment(shutil.move(clip, Path("a.mov")), frames="0:2")
    assert exported() == {"a": 2} and exported(OUT / EARLIER / "1") == {"a": 4}


def test_the_videos_beside_the_outputs_of_another_call_are_found(segmented):
    segment(clip_at(Path("a.mp4")))
    clip_at(OUT.rename("earlier") / "own.mp4", hue=1)
    segment(".")
    segment("earlier")
    assert shots() == {"a", "own"}


@pytest.mark.parametrize("has_frames", [False, True])
def test_the_output_folder_may_lie_in_the_folder_of_clips(segmented, has_frames):
    if has_frames:
        for path in frames(Path("f"), ["0.png", "1.png"]).iterdir():
            path.rename(path.name)
    else:
        clip_at(Path("a.mp4"))
    for _ in range(2):
        segment(".")
    assert len(segmented) == len(shots()) == 1


@pytest.mark.long
def test_black_bars_are_reported(segmented, caplog):
    write_video(Path("a.mp4"), [Bars(0, 0, 20, 12).put_back(scene(0, t)) for t in range(4)])
    segment("a.mp4")
    assert "20 px at the left, 12 px at the right" in caplog.text
