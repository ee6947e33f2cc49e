"""Clips of every kind a person has: what is read is what was written, or an error says why not."""

import gc
import json
import os
import struct
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest
from PIL import Image

from lrtl.clips.failures import Failures
from lrtl.clips.finding import find_clips
from lrtl.clips.shots import ShotReader, find_shots
from lrtl.datasets.clips import Shot, prepare
from lrtl.datasets.layout import Sequence
from lrtl.media.bars import Bars
from lrtl.media.decoding import aspect_of, decode, frame_rate, read_frames
from lrtl.media.paths import held_in, name_of
from tests.datasets.videos import find_cuts, scene, write_video


@pytest.mark.parametrize("pixels", ["yuv420p", "yuv420p10le", "gray", "yuv444p"])
def test_video_of_any_pixel_format_is_read_as_rgb(tmp_path, pixels):
    frames = [scene(0, t) for t in range(5)]
    write_video(tmp_path / "clip.mp4", frames, pixels)
    read = list(decode(tmp_path / "clip.mp4"))
    assert [frame.shape for frame in read] == [(60, 98, 3)] * 5
    assert {frame.dtype for frame in read} == {np.dtype(np.uint8)}
    for frame, original in zip(read, frames, strict=True):
        if pixels == "gray":
            assert np.ptp(frame, axis=-1).max() == 0
            original = original @ np.array([0.299, 0.587, 0.114])
            original = np.repeat(original[..., None], 3, -1)
        assert np.abs(frame - original.astype(float)).mean() < 6


def test_frames_of_a_variable_rate_are_read_once_each(tmp_path):
    frames = [scene(0, t) for t in range(6)]
    write_video(tmp_path / "clip.mkv", frames, times=[0, 1, 5, 6, 20, 21])
    assert len(list(decode(tmp_path / "clip.mkv"))) == 6


def test_one_frame_in_so_many_is_used(tmp_path):
    """From the first that is used on; the scenes are found among those that are."""
    frames = [scene(0, t // 3) for t in range(30)] + [scene(2, t // 3) for t in range(30)]
    write_video(tmp_path / "clip.mp4", frames)
    shots = find_shots(tmp_path / "clip.mp4", 1, 58, every=3)
    assert [(s.first, s.last, s.length) for s in shots] == [(1, 28, 10), (31, 55, 9)]
    assert shots[0].rate == pytest.approx(25 / 3)
    assert [len([*ShotReader().frames(shot)]) for shot in shots] == [10, 9]
    shots[1].save(tmp_path)
    prepare(shots[1].name, tmp_path / f"{shots[1].name}.json", tmp_path / "out")
    sequence = Sequence.open(tmp_path / "out")
    assert list(sequence.frames) == [f"{t:05d}" for t in range(31, 58, 3)]
    assert np.abs(sequence.frame(1) - frames[34].astype(float)).mean() < 6
    with pytest.raises(ValueError, match="0:, one in 60: 1,"):
        find_shots(tmp_path / "clip.mp4", every=60)


@pytest.mark.parametrize("rate", [25, Fraction(30000, 1001), 50])
def test_the_rate_of_a_video_is_that_of_its_shots(tmp_path, rate):
    write_video(tmp_path / "clip.mp4", [scene(0, t) for t in range(4)], rate=rate)
    (shot,) = find_shots(tmp_path / "clip.mp4")
    assert Fraction(shot.rate).limit_denominator(1001) == rate
    shot.save(tmp_path)
    prepare("clip", tmp_path / "clip.json", tmp_path / "out")
    assert Sequence.open(tmp_path / "out").rate == shot.rate


def test_matroska_has_the_mean_of_a_variable_rate(tmp_path):
    """Which it states nowhere: ten frames of 40 ms, then five of 200."""
    times = [*range(10), *range(10, 35, 5)]
    write_video(tmp_path / "clip.mkv", [scene(0, t) for t in range(15)], times=times)
    assert frame_rate(tmp_path / "clip.mkv") == pytest.approx(14 / (30 * 0.04), rel=0.01)
    write_video(tmp_path / "even.mkv", [scene(0, t) for t in range(9)], rate=Fraction(30000, 1001))
    assert Fraction(frame_rate(tmp_path / "even.mkv")).limit_denominator(1001) * 1001 == 30000


@pytest.mark.parametrize(("lasting", "shots"), [(1, 1), (3, 1), (20, 3)])
def test_a_flash_is_no_cut(lasting, shots):
    clip = [scene(0, t) for t in range(60)]
    clip[30 : 30 + lasting] = [np.zeros_like(clip[0])] * lasting
    assert len(find_cuts(clip)) == shots + 1


@pytest.mark.parametrize("times", range(1, 7))
def test_a_cut_is_one_and_a_repeated_frame_is_none(times):
    """However often every frame is shown, in noise, and with a blended frame between."""
    noise = np.random.default_rng(times).normal(0, 6, (50, 60, 98, 3))
    clip = np.array([scene(0, 3 * t) for t in range(25)] + [scene(2, 3 * t) for t in range(25)])
    noisy = (clip + noise).clip(0, 255).astype(np.uint8)
    for frames in (clip, noisy):
        assert find_cuts(frames.repeat(times, 0)) == [0, 25 * times, 50 * times]
    between = clip[24:25] // 2 + clip[25:26] // 2
    (_, cut, _) = find_cuts(np.concatenate([clip[:25], between, clip[25:]]))
    assert cut in (25, 26)


def test_folders_of_frames_and_unbelievable_rates_say_nothing(tmp_path):
    Image.new("RGB", (20, 10)).save(tmp_path / "0.png")
    write_video(tmp_path / "clip.mkv", [scene(0, 0)] * 2, rate=1000)
    (tmp_path / "clip.mkv").rename(tmp_path.parent / "clip.mkv")
    clips = tmp_path, tmp_path.parent / "clip.mkv"
    assert [(frame_rate(clip), aspect_of(clip)) for clip in clips] == [(None, 1.0)] * 2


@pytest.mark.parametrize("turns", [1, 2, 3])
def test_rotated_video_is_upright(tmp_path, turns):
    """The display matrix of the track is set as a phone held in another way sets it."""
    path = tmp_path / "clip.mp4"
    write_video(path, [scene(0, t) for t in range(3)])
    plain = next(decode(path))
    cosine, sine = [(0, 1), (-1, 0), (0, -1)][turns - 1]  # clockwise
    matrix = struct.pack(
        ">9i", *(65536 * v for v in (cosine, sine, 0, -sine, cosine, 0)), 0, 0, 2**30
    )
    data = bytearray(path.read_bytes())
    at = data.index(b"tkhd") + 44
    data[at : at + 36] = matrix
    path.write_bytes(data)
    np.testing.assert_array_equal(next(decode(path)), np.rot90(plain, -turns))


def test_folders_sort_numbers_as_numbers(tmp_path):
    for number in (1, 2, 10):
        Image.new("RGB", (20, 10), (number, 0, 0)).save(tmp_path / f"frame{number}.png")
    (tmp_path / "notes.txt").write_text("not a frame")
    assert [int(frame[0, 0, 0]) for frame in decode(tmp_path)] == [1, 2, 10]


def test_images_of_sixteen_bits_and_with_alpha_are_read(tmp_path):
    grey = np.linspace(0, 65535, 200).reshape(10, 20).astype(np.uint16)
    Image.fromarray(grey).save(tmp_path / "0.png")
    Image.new("RGBA", (20, 10), (9, 8, 7, 255)).save(tmp_path / "1.png")
    first, second = decode(tmp_path)
    np.testing.assert_array_equal(first[..., 0], grey // 257)
    assert second[0, 0].tolist() == [9, 8, 7]


def test_a_cut_makes_two_shots(tmp_path):
    frames = [scene(0, t) for t in range(20)] + [scene(2, t) for t in range(15)]
    write_video(tmp_path / "my clip.mp4", frames)
    shots = find_shots(tmp_path / "my clip.mp4")
    assert [(s.name, s.first, s.last) for s in shots] == [
        ("my_clip_1", 0, 19),
        ("my_clip_2", 20, 34),
    ]
    part = find_shots(tmp_path / "my clip.mp4", 4, 18)
    assert [(s.name, s.first, s.last) for s in part] == [("my_clip", 4, 17)]


def test_shots_are_read_in_one_go_and_links_to_a_clip_each_anew(tmp_path, monkeypatch):
    frames = [scene(0, t) for t in range(20)] + [scene(2, t) for t in range(15)]
    write_video(tmp_path / "clip.mp4", frames)
    (tmp_path / "link.mp4").symlink_to(tmp_path / "clip.mp4")
    shots = [shot for name in ("clip", "link") for shot in find_shots(tmp_path / f"{name}.mp4")]
    read = []
    monkeypatch.setattr(
        "lrtl.clips.shots.read_frames",
        lambda clip, *a, **k: read.append(clip.name) or read_frames(clip, *a, **k),
    )
    reader = ShotReader()
    assert [len([*reader.frames(shot)]) for shot in shots] == [20, 15, 20, 15]
    assert read == ["clip.mp4", "link.mp4"]
    assert len([*reader.frames(shots[2])]) == 20 and len(read) == 3
    with pytest.raises(ValueError, match=r"link\.mp4"):
        [*reader.frames(replace(shots[3], last=99))]


def test_frames_after_a_long_gap_are_the_right_ones(tmp_path):
    write_video(
        tmp_path / "clip.avi", [scene(0, t, 16, 32) for t in range(150)], "yuvj420p", "mjpeg"
    )
    (shot,), numbers = find_shots(tmp_path / "clip.avi"), [0, 1, 90, 91, 149]
    expected = np.stack([*decode(tmp_path / "clip.avi")])[numbers]
    np.testing.assert_array_equal([*ShotReader().pictures(shot, numbers)], expected)


def test_decoded_frames_are_freed_without_the_garbage_collector(tmp_path, request):
    write_video(tmp_path / "clip.mp4", [scene(0, t) for t in range(30)])
    gc.collect()
    gc.disable()
    request.addfinalizer(gc.enable)
    assert len([*decode(tmp_path / "clip.mp4")]) == 30
    assert sum(type(one) is av.VideoFrame for one in gc.get_objects()) < 5


def test_letters_of_any_alphabet_stay_in_names():
    names = ["Grüße (1)", "Gru\u0308\u00dfe (1)", "散歩.final", "a/b c"]
    assert [name_of(Path(f"{name}.mp4")) for name in names] == [
        *("Grüße_1_", "Grüße_1_", "散歩_final", "b_c")
    ]
    for name in ("बिल्ली", "แมวน้ำ", "می\u200cخواهم", "חָתוּל", "🐈\u200d⬛", "👋🏽"):
        assert name_of(Path(f"{name}.mp4")) == name


def test_a_fast_pan_is_no_cut(tmp_path):
    write_video(tmp_path / "clip.mp4", [scene(0, 6 * t) for t in range(30)])
    assert len(find_shots(tmp_path / "clip.mp4")) == 1


def test_a_shot_is_prepared_with_its_frames_alone(tmp_path):
    frames = [scene(0, t) for t in range(20)] + [scene(2, t) for t in range(15)]
    write_video(tmp_path / "clip.mp4", frames)
    for shot in find_shots(tmp_path / "clip.mp4"):
        shot.save(tmp_path)
    prepare("clip_2", tmp_path / "clip_2.json", tmp_path / "out")
    sequence = Sequence.open(tmp_path / "out")
    assert (len(sequence.frames), sequence.frames[0], sequence.annotated) == (15, "00020", ())
    difference = np.abs(sequence.frame(0).astype(int) - scene(2, 0))
    assert difference.mean() < 4


def test_a_shot_is_prepared_without_its_bars(tmp_path):
    bars = Bars(0, 0, 20, 12)
    write_video(tmp_path / "clip.mp4", [bars.put_back(scene(0, t)) for t in range(4)])
    (shot,) = find_shots(tmp_path / "clip.mp4")
    shot.save(tmp_path)
    prepare("clip", tmp_path / "clip.json", tmp_path / "out")
    assert shot.bars == bars
    assert Sequence.open(tmp_path / "out").size == scene(0, 0).shape[:2]


def test_a_shot_is_written_again_only_if_it_changed(tmp_path):
    shot = Shot("a", "/a.mp4", "12ab", 0, 9, 60, 98, 1.0, None)
    shot.save(tmp_path)
    before = (tmp_path / "a.json").stat().st_mtime_ns
    shot.save(tmp_path)
    assert (tmp_path / "a.json").stat().st_mtime_ns == before
    assert Shot.open(tmp_path / "a.json") == shot
    os.utime(tmp_path / "a.json", (9, 9))
    replace(shot, clip="/elsewhere/a.mp4").save(tmp_path)
    assert (tmp_path / "a.json").stat().st_mtime == 9
    assert "elsewhere" in (tmp_path / "a.json").read_text()
    (tmp_path / "a.json").write_text(json.dumps({"name": "a"}))
    with pytest.raises(ValueError, match=r"a\.json .*shot"):
        Shot.open(tmp_path / "a.json")


def test_a_frame_written_anew_makes_another_shot(tmp_path):
    for index in range(3):
        Image.fromarray(scene(0, index)).save(tmp_path / f"{index}.png")
    (before,) = find_shots(tmp_path)
    (tmp_path / "1.png").write_bytes((tmp_path / "2.png").read_bytes())
    (after,) = find_shots(tmp_path)
    assert after.content != before.content


def test_clips_are_found_in_a_folder(tmp_path):
    write_video(tmp_path / "b.mp4", [scene(0, 0)] * 2)
    (tmp_path / "a").mkdir()
    Image.new("RGB", (20, 10)).save(tmp_path / "a" / "0.png")
    assert find_clips(tmp_path) == [tmp_path / "b.mp4", tmp_path / "a"]
    assert find_clips(tmp_path / "a") == [tmp_path / "a"]
    assert find_clips(tmp_path / "b.mp4") == [tmp_path / "b.mp4"]
    (tmp_path / "days").mkdir()
    (tmp_path / "b.mp4").rename(tmp_path / "days/b.mp4")
    Image.new("RGB", (20, 10)).save(tmp_path / "cover.png")
    assert find_clips(tmp_path) == [tmp_path / "a", tmp_path / "days/b.mp4"]
    with pytest.raises(ValueError, match=r"there is no .*/no\.mp4"):
        find_clips(tmp_path / "no.mp4")


def test_a_folder_that_may_not_be_read_leaves_the_others(tmp_path, monkeypatch):
    """As `lost+found` of a disk."""
    write_video(tmp_path / "b.mp4", [scene(0, 0)] * 2)
    (tmp_path / "lost+found").mkdir()

    def held(folder):
        if folder.name == "lost+found":
            raise PermissionError(13, "Permission denied", str(folder))
        return held_in(folder)

    monkeypatch.setattr("lrtl.clips.finding.held_in", held)
    faults = Failures()
    assert find_clips(tmp_path, faults) == [tmp_path / "b.mp4"]
    assert len(faults) == 1 and "Permission denied" in str(faults[0])


def test_one_frame_is_too_few(tmp_path):
    write_video(tmp_path / "clip.mp4", [scene(0, 0)])
    with pytest.raises(ValueError, match=r"clip\.mp4: frames in 0:: 1,"):
        find_shots(tmp_path / "clip.mp4")


def test_a_video_cut_short_names_the_frame(tmp_path):
    rng = np.random.default_rng(0)
    frames = [rng.integers(0, 255, (60, 98, 3), np.uint8) for _ in range(40)]
    write_video(tmp_path / "clip.mkv", frames)
    data = (tmp_path / "clip.mkv").read_bytes()
    (tmp_path / "clip.mkv").write_bytes(data[: len(data) // 2])
    with pytest.raises(ValueError, match=r"clip\.mkv: frame \d+ .* --frames 0:\d+") as error:
        find_shots(tmp_path / "clip.mkv")
    whole = int(str(error.value).rpartition(":")[2])
    assert [shot.last for shot in find_shots(tmp_path / "clip.mkv", 0, whole)] == [whole - 1]


def test_a_file_that_is_no_video_is_refused(tmp_path):
    (tmp_path / "clip.mp4").write_bytes(b"no video at all" * 100)
    with pytest.raises(ValueError, match=r"clip\.mp4: frame 0 cannot be decoded"):
        list(decode(tmp_path / "clip.mp4"))


def test_frames_of_other_sizes_are_refused(tmp_path):
    Image.new("RGB", (20, 10)).save(tmp_path / "0.png")
    Image.new("RGB", (20, 12)).save(tmp_path / "1.png")
    with pytest.raises(ValueError, match=r"frame 1 is \(12, 20\) px"):
        list(decode(tmp_path))
