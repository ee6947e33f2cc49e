"""An output folder names no folder of its clips, finds them all the same, and tells of damage."""

import json
import os
import re
from pathlib import Path

import pytest

from lrtl.clips.clip_masks import MADE_OF
from lrtl.clips.references import GONE, locate, reference_to
from lrtl.commands.export import export
from lrtl.commands.segment import segment_clips
from tests.clips.fakes import clip_at, contents
from tests.recordings import CAR, RED, record, write_h264, yard

OUT = Path("out")


def named(word):
    files = contents(OUT).items()
    return [path for path, data in files if word in str(path) or word.encode() in data]


def viewer():
    return json.loads(re.search(r'id="data"[^>]*>(.*?)</', (OUT / "index.html").read_text())[1])


def test_no_folder_above_a_clip_is_named(segmented, tmp_path):
    clips = [clip_at(tmp_path / f"{name}/a.mp4") for name in ("alice/north", "bob/south")]
    (torn := tmp_path / "alice/torn.mp4").write_bytes(b"torn")
    for frames in (":", "0:2"):
        with pytest.raises(ValueError, match="torn"):
            segment_clips([*clips, torn], out=OUT, frames=frames, threads=1)
    assert segmented == ["north_a", "south_a"] * 2
    assert not named("alice") + named("bob") + named(tmp_path.name)
    assert [text.split(":")[0] for text in viewer()["damage"]] == ["torn.mp4"]


def test_an_export_finds_the_clip_from_elsewhere_or_says_how(segmented, monkeypatch, tmp_path):
    segment_clips([clip_at(Path("alice/study/a.mp4"))], out=OUT, threads=1)
    Path("far/away").mkdir(parents=True)
    out = OUT.rename(tmp_path / "far/away/masks")
    monkeypatch.chdir("far")
    export(out, to="coco", out=Path("found"), with_frames=True)
    (tmp_path / "alice").rename(tmp_path / "carol")
    with pytest.raises(ValueError, match=r"a\.mp4 .*--clip"):
        export(out, to="coco", out=Path("named"), with_frames=True)
    export(out, to="coco", out=Path("named"), with_frames=True, clip=[tmp_path / "carol"])
    assert len([*Path("found").rglob("*.jpg")]) == len([*Path("named").rglob("*.jpg")]) == 3


def test_a_later_call_drops_the_paths_of_an_earlier_release(segmented):
    segment_clips([clip := clip_at(Path("alice/a.mp4").absolute())], out=OUT, threads=1)
    index, shot = OUT / MADE_OF, OUT / "pipeline/shots.records/a.json"
    index.write_text(json.dumps({"a": [str(clip), json.loads(index.read_text())["a"][1]]}))
    shot.write_text(shot.read_text().replace('"a.mp4"', json.dumps(str(clip))))
    assert len(named("alice")) == 2
    segment_clips([clip], out=OUT, threads=1)
    assert segmented == ["a"] and not named("alice")


def test_a_folder_is_found_below_one_that_cannot_be_listed(tmp_path, monkeypatch):
    (clip := tmp_path / "study/a.mp4").parent.mkdir()
    listdir, references = os.listdir, [*map(reference_to, [clip, tmp_path / "gone/b.mp4"])]

    def list_own(folder):
        if folder in tmp_path.parents:
            raise PermissionError(folder)
        return listdir(folder)

    monkeypatch.setattr(os, "listdir", list_own)
    assert [*locate(references, tmp_path / "out").values()] == [clip, GONE / "b.mp4"]


@pytest.mark.long
def test_the_viewer_says_what_a_truncated_video_has_lost(segmented):
    frames, _ = record(40, lambda t: [(30 + 2 * t, 60, CAR, RED)], yard(160, 90))
    write_h264(clip := Path("cut.mkv"), frames)
    clip.write_bytes(clip.read_bytes()[:-700])
    segment_clips([clip], out=OUT, frames="0:4", skip_damaged=True, threads=1)
    assert not viewer()["damage"]
    with pytest.raises(ValueError, match="--skip-damaged"):
        segment_clips([clip], out=OUT, threads=1)
    assert len(viewer()["damage"]) == 1
    segment_clips([clip], out=OUT, skip_damaged=True, threads=1)
    segment_clips([clip_at(Path("whole.mp4"))], out=OUT, threads=1)
    (cut, whole), (damage,) = viewer()["shots"], viewer()["damage"]
    assert damage == f"cut.mkv: {cut['damage']}" and "damage" not in whole
    assert "are lost" in cut["remark"] and "of 1.60 s" in cut["remark"]
