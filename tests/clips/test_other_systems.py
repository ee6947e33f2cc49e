"""Names and paths as macOS and Windows treat them; both are only simulated."""

import shutil
import sqlite3
from contextlib import closing
from pathlib import Path, PureWindowsPath

import pytest

from lrtl.clips import naming
from lrtl.commands.export import export
from lrtl.files.journal import file_uri
from lrtl.media.paths import folded, mask_file
from tests.clips.export.outputs import add_shot, frames
from tests.clips.fakes import clip_at
from tests.clips.helpers import OUT, segment, shots


@pytest.mark.long
@pytest.mark.parametrize("together", [True, False])
@pytest.mark.parametrize(
    "clips",
    [
        ["a/Dog.mp4", "b/dog.mp4"],
        ["A/dog.mp4", "a/dog.mp4", "b/a/dog.mp4"],
        ["dog.mp4", "DOG.mov", "Dog_Objects.mp4", "Pipeline.mp4"],
        ["a/caf\u00e9.mp4", "b/cafe\u0301.mp4", "c/CAFE\u0301.mp4"],
    ],
)
def test_no_two_outputs_differ_only_in_case_or_normalisation(segmented, clips, together):
    for hue, clip in enumerate(clips):
        clip_at(Path(clip), 2 + hue)
    for some in [clips] if together else [[clip] for clip in clips]:
        segment(*some)
    segment(*clips[::-1])
    names = [path.name for path in OUT.iterdir()]
    assert len({*map(folded, names)}) == len(names)
    assert len(shots()) == len(segmented) == len(clips)
    export(OUT, to="colmap", out=Path("colmap"))
    assert len({folded(path.name) for path in Path("colmap").iterdir()}) == len(clips)


def earlier_release(monkeypatch):
    clips = clip_at(Path("a/Dog.mp4"), 4), clip_at(Path("b/dog.mp4"), 2)
    with monkeypatch.context() as patch:
        patch.setattr(naming, "folded", str)
        segment(*clips)
    return clips


def test_outputs_that_a_release_told_apart_by_case_keep_their_names(segmented, monkeypatch):
    segment(*earlier_release(monkeypatch))
    assert shots() == {"Dog", "dog"} and len(segmented) == 2


def test_outputs_that_a_release_overwrote_are_made_again(segmented, monkeypatch):
    clips = earlier_release(monkeypatch)
    for path in OUT.glob("Dog*"):
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    exists = Path.exists
    monkeypatch.setattr(Path, "exists", lambda p: exists(p) or exists(p.parent / p.name.lower()))
    segment(*clips)
    assert shots() == {"a_Dog", "dog"} and segmented[2:] == ["a_Dog"]


def test_a_mask_does_not_replace_that_of_another_frame(tmp_path):
    mask_file(tmp_path, "a").touch()
    with pytest.raises(ValueError, match="rename"):
        mask_file(tmp_path, "a")


def test_sqlite_opens_a_path_that_begins_like_a_share(tmp_path):
    share = PureWindowsPath(f"/{tmp_path}/a?b#c%20é")
    assert share.drive
    with closing(sqlite3.connect(file_uri(share), uri=True)) as database:
        database.execute("CREATE TABLE t (a)")
    assert (tmp_path / share.name).exists()


def test_like_folders_are_exported_apart(tmp_path):
    for drive in "ce":
        source = frames(tmp_path / drive / "frames", ["0.png"])
        add_shot(tmp_path / "out", f"{drive}_frames", source, {"0": 0})
    export(tmp_path / "out", to="colmap", out=tmp_path / "colmap")
    assert {path.parent.name for path in tmp_path.glob("colmap/*/frames")} == {"c", "e"}
