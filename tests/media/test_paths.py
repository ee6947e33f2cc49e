"""What folders of people hold: what is read of them, and what is named as left out or refused."""

import logging

import pytest
from PIL import Image

from lrtl.clips.finding import find_clips
from lrtl.clips.shots import find_shots
from lrtl.datasets.clips import prepare
from lrtl.datasets.layout import Sequence
from lrtl.files.images import natural
from lrtl.media.decoding import decode, frame_names
from lrtl.media.numbering import gaps
from lrtl.media.paths import check_length, frames_of, name_of
from tests.datasets.videos import scene, write_video


@pytest.fixture(autouse=True)
def _log_info(caplog):
    caplog.set_level(logging.INFO, "lrtl")


def frames(folder, names):
    """Images of some names, each of its own brightness."""
    folder.mkdir(exist_ok=True)
    for index, name in enumerate(names):
        Image.new("RGB", (20, 10), (index, 0, 0)).save(folder / name)
    return folder


@pytest.mark.parametrize("thumbnails", [["a.jpg"], ["a.jpg", "b.jpg"], ["a.jpg", "b.png"]])
def test_where_there_are_videos_images_are_left_out(tmp_path, thumbnails, caplog):
    frames(tmp_path, thumbnails)
    for name in ("a.mp4", "B.MKV"):
        write_video(tmp_path / name, [scene(0, t) for t in range(2)])
    assert find_clips(tmp_path) == [tmp_path / "B.MKV", tmp_path / "a.mp4"]
    printed = caplog.text
    assert f"(images beside videos): {', '.join(thumbnails)}" in printed


@pytest.mark.parametrize(
    "names",
    [
        ["0.jpg", "1.jpg", "0.png", "1.png"],  # masks beside their frames
        ["0.jpg", "0_mask.jpg", "1.jpg", "1_mask.jpg"],
        ["mask_00.png", "00.png", "mask_01.png", "01.png"],
        ["left1.png", "right1.png", "left2.png", "right2.png"],
        ["1.jpg", "1.JPEG", "2.jpg"],
        ["0.png", "1.png", "cover.jpg"],
    ],
)
def test_images_of_two_kinds_are_refused(tmp_path, names):
    frames(tmp_path, names)
    with pytest.raises(ValueError, match=r"holds .* and .*another folder"):
        find_clips(tmp_path)


@pytest.mark.parametrize(
    "names",
    [
        ["IMG_1.JPG", "IMG_2.jpg", "IMG_3.jpeg"],
        ["a.png", "b.png", "c.png"],
        ["take 1 a.png", "take 1 b.png", "take 1 c.png"],
        ["at 3.04.05 PM.png", "at 3.04.06 PM.png", "at 11.00.00 AM.png"],
        ["frame.png", "frame1.png", "frame2.png"],
        ["frame.png", "frame (1).png", "frame (2).png"],
    ],
)
def test_images_of_one_kind_are_frames_in_this_order(tmp_path, names):
    assert find_clips(frames(tmp_path, names)) == [tmp_path]
    assert [path.name for path in frames_of(tmp_path)] == names


def test_hidden_and_other_files_are_left_out_and_named(tmp_path, caplog):
    frames(tmp_path, ["0.png", "1.png"])
    others = ["._0.png", "._1.png", ".DS_Store", "0.png~", "Thumbs.db", "notes.txt"]
    for name in others:
        (tmp_path / name).write_bytes(b"\0\5\26\7 no image")
    (tmp_path / "masks").mkdir()
    assert find_clips(tmp_path) == [tmp_path]
    assert len(list(decode(tmp_path))) == 2
    printed = caplog.text
    assert all(name in printed for name in (*others, "masks/"))


def test_hidden_videos_are_left_out(tmp_path):
    write_video(tmp_path / "a.mp4", [scene(0, 0)] * 2)
    (tmp_path / "._a.mp4").write_bytes(b"\0\5\26\7 no video")
    assert find_clips(tmp_path) == [tmp_path / "a.mp4"]


def test_folders_in_a_folder_are_clips_or_named(tmp_path, caplog):
    frames(tmp_path / "one", ["0.png", "1.png"])
    (tmp_path / "two").mkdir()
    write_video(tmp_path / "two/b.mp4", [scene(0, 0)] * 2)
    (tmp_path / "empty").mkdir()
    assert find_clips(tmp_path) == [tmp_path / "one", tmp_path / "two/b.mp4"]
    assert "empty/" in caplog.text
    with pytest.raises(ValueError, match="/empty"):
        find_clips(tmp_path / "empty")


def test_files_of_several_pages_are_clips(tmp_path):
    pages = [Image.fromarray(scene(0, t)) for t in range(3)]
    for name in ("a.tif", "b.tif"):
        pages[0].save(tmp_path / name, save_all=True, append_images=pages[1:])
    frames(tmp_path, ["cover.png"])
    assert find_clips(tmp_path) == [tmp_path / "a.tif", tmp_path / "b.tif"]


def test_missing_frames_are_refused_by_name(tmp_path):
    frames(tmp_path, [f"{t}.png" for t in range(4)])
    (tmp_path / "2.png").unlink()
    (tmp_path / "2.png").symlink_to("annex/2.png")
    for read in (find_clips, find_shots):
        with pytest.raises(ValueError, match=r"2\.png .*annex/2\.png"):
            read(tmp_path)
    with pytest.raises(ValueError, match=r"there is no .*/typo\.mp4"):
        find_clips(tmp_path / "typo.mp4")
    (tmp_path / "2.png").unlink()
    (tmp_path / "2.png").write_bytes(b"")
    with pytest.raises(ValueError, match=r"2\.png .*empty"):
        find_shots(tmp_path)


def test_files_that_may_not_be_read_are_refused_by_name(tmp_path, monkeypatch):
    frames(tmp_path, ["0.png", "1.png"])
    monkeypatch.setattr("os.access", lambda path, mode: path.name != "1.png")
    with pytest.raises(ValueError, match=r"1\.png .*permissions"):
        find_clips(tmp_path)


WRONG = {
    b"version https://git-lfs.github.com/spec/v1\noid sha256:1\n": "git lfs pull",
    b"<!DOCTYPE html><html>no such file</html>": "it is a web page; download the file",
    b"../../annex/objects/SHA256E-s100--12.mp4": "git annex get",
    b"PK\3\4 and so on": "it is a zip archive; unpack it",
    bytes(500): "it is filled with zeros",
    b"": "it is empty; copy or download it again",
    b"\0\0\0\x18ftypisom"
    + bytes(12)
    + b"\0\0\0\x10mdat"
    + bytes(8): r"its index \(moov\) is missing",
}


@pytest.mark.parametrize("content", WRONG)
@pytest.mark.parametrize("name", ["clip.mp4", "photo.png"])
def test_what_is_called_as_it_is_not_is_told(tmp_path, content, name):
    (tmp_path / name).write_bytes(content)
    with pytest.raises(ValueError, match=rf"{name}.*; .*{WRONG[content]}"):
        list(decode(tmp_path / name))


def test_masks_are_called_as_their_frames(tmp_path, caplog):
    names = [f"birdfall2_{n:05d}" for n in (18, 19, 20, 24, 25, 26, 40, 41)]
    odd = tmp_path / "it's [odd] $HOME"
    for index, name in enumerate(names):
        Image.fromarray(scene(0, index)).save(frames(odd, []) / f"{name}.png")
    (shot,) = find_shots(odd)
    printed = caplog.text
    assert "gaps in the numbers of its frames: 2, the first behind birdfall2_00020" in printed
    shot.save(tmp_path)
    prepare(shot.name, tmp_path / f"{shot.name}.json", tmp_path / "out")
    assert Sequence.open(tmp_path / "out").frames == tuple(names)


def test_frames_may_have_any_name(tmp_path):
    names = ["1² b", "1²10 b", 'it\'s "one"', "$HOME `x`", "Grüße 散歩", "a.b.c", "%s {0}"]
    for index, name in enumerate(names):
        Image.fromarray(scene(0, index)).save(tmp_path / f"{name}.png")
    (shot,) = find_shots(tmp_path)
    shot.save(tmp_path)
    prepare(shot.name, tmp_path / f"{shot.name}.json", tmp_path / "out")
    assert set(Sequence.open(tmp_path / "out").frames) == set(names)
    assert list(frame_names(tmp_path)) == list(Sequence.open(tmp_path / "out").frames)
    Image.new("RGB", (98, 60)).save(tmp_path / "two\nlines.png")
    with pytest.raises(ValueError, match=r"two\\nlines\.png' has '\\n'"):
        find_shots(tmp_path)


def test_gaps_are_seen_at_any_step():
    def behind(numbers):
        return gaps([f"a{n:03d}b" for n in numbers])

    assert behind([0, 5, 10, 15]) == behind([1000, 1033, 1067, 1100]) == behind([3]) == []
    assert behind([0, 5, 10, 20, 25]) == ["a010b"]
    assert behind([18, 19, 20, 24, 25]) == ["a020b"]
    assert gaps(["a", "c", "k"]) == gaps(["1_2", "2_4", "7_5"]) == gaps([]) == []
    assert behind([0, 1, 30]) == ["a001b"] and behind([0, 33, 67, 133, 167]) == ["a067b"]
    assert behind([0, 2, 5, 7, 10]) == behind([120058, 120059, 120100, 120101]) == []
    assert behind([120058, 120059, 120100, 120105]) == ["a120100b"]
    assert gaps(["1_0.04", "2_0.08", "3_0.12", "9_0.36"]) == ["3_0.12"]


def test_names_sort_by_number_and_odd_digits_are_text():
    assert sorted(["10", "9", "1²3", "2", "b", "01", "1"], key=natural) == [
        *("01", "1", "1²3", "2", "9", "10", "b")
    ]


def test_names_of_clips(tmp_path, monkeypatch):
    """A folder has no suffix, a link is called as itself, and what is too long is refused."""
    (tmp_path / "v1.0").mkdir()
    (tmp_path / "link.mp4").symlink_to("v1.0")
    assert name_of(tmp_path / "v1.0") == "v1_0"
    monkeypatch.chdir(tmp_path / "v1.0")
    assert name_of(tmp_path / "v1.0" / ".") == "v1_0"
    with pytest.raises(ValueError, match=r"300 bytes.*228"):
        check_length("散" * 100, tmp_path)


def test_a_copy_of_a_clip_is_the_same_shot(tmp_path):
    """It keeps the date of its description, by which Snakemake knows what to make again."""
    frames(tmp_path / "a", [])
    for index in range(3):
        Image.fromarray(scene(0, index)).save(tmp_path / "a" / f"{index}.png")
    (shot,) = find_shots(tmp_path / "a")
    shot.save(tmp_path)
    before = (tmp_path / "a.json").stat().st_mtime_ns
    (tmp_path / "b").mkdir()
    (tmp_path / "a").rename(tmp_path / "b/a")
    (tmp_path / "b/a/1.png").touch()
    (tmp_path / "b/a/notes.txt").write_text("not a frame")
    (moved,) = find_shots(tmp_path / "b/a")
    assert moved.content == shot.content
    moved.save(tmp_path)
    assert (tmp_path / "a.json").stat().st_mtime_ns == before
    prepare("a", tmp_path / "a.json", tmp_path / "out")
    Image.fromarray(scene(1, 1)).save(tmp_path / "b/a/1.png")
    with pytest.raises(ValueError, match="b/a has changed"):
        prepare("a", tmp_path / "a.json", tmp_path / "again")
    (changed,) = find_shots(tmp_path / "b/a")
    changed.save(tmp_path)
    assert (tmp_path / "a.json").stat().st_mtime_ns != before
    assert shot.content != changed.content
