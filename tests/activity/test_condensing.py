"""A condensed recording, compared with the whole prepared sequence."""

import cv2
import numpy as np
import pytest

from lrtl.activity import condensing
from lrtl.activity.condensing import condense
from lrtl.activity.excerpts import write_excerpts
from lrtl.activity.teaching import write_teaching_frames
from lrtl.datasets.layout import Sequence
from lrtl.datasets.recording import is_brief, is_readable, write_corrected_frames
from lrtl.datasets.registry import prepare
from lrtl.datasets.sparse import MARGIN, WINDOW
from lrtl.motion.excerpts import Positions
from tests.recordings import CAR, DARK, RED, WALKER, record, write_h264

pytestmark = pytest.mark.long
VISITS = range(150, 200), range(520, 570)


def things(t):
    walks, drives = (t - visit.start for visit in VISITS)
    return [(50 + 4 * walks, 130, WALKER, DARK)] * (t in VISITS[0]) + [
        (40 + 5 * drives, 90, CAR, RED)
    ] * (t in VISITS[1])


@pytest.fixture(scope="module")
def frames():
    return record(700, things)[0]


@pytest.fixture(scope="module")
def video(frames, tmp_path_factory):
    write_h264(path := tmp_path_factory.mktemp("long") / "yard.mp4", frames)
    return path


def condensed(recording, folder, clips=2):
    condense("mine", "yard", folder / "condensed", recording, clips, skip_repeats=True)
    write_teaching_frames(folder / "condensed", folder / "clips", clips)
    return Sequence.open(folder / "condensed"), Sequence.open(folder / "clips")


def test_it_has_the_clips_of_the_whole_sequence_and_the_frames_of_their_tracks(video, tmp_path):
    prepare("mine", "yard", tmp_path / "whole", [video], skip_repeats=True)
    write_teaching_frames(tmp_path / "whole", tmp_path / "reference", 2)
    whole, expected = Sequence.open(tmp_path / "whole"), Sequence.open(tmp_path / "reference")
    short, clips = condensed(video, tmp_path)
    assert len(short.frames) == 2 * WINDOW
    assert np.abs(np.int_(clips.frames) - np.int_(expected.frames)).max() <= 5
    for t in (0, WINDOW - 1, WINDOW, -1):
        np.testing.assert_array_equal(short.frame(t), whole.frame(int(short.frames[t])))
    write_excerpts(short.folder, tmp_path / "excerpts.json", "3x0-1-5-6")
    starts = Positions.open(tmp_path / "excerpts.json", short).starts
    numbers = np.int_(short.frames)
    assert len(starts) == 3 and all({*numbers[starts]} & {*visit} for visit in VISITS)
    for start in starts:  # its tracks cross no seam
        assert np.ptp(numbers[start - MARGIN + 1 : start + 6 + MARGIN]) == 2 * MARGIN + 4


def test_a_folder_keeps_its_names_and_large_frames_are_reduced(frames, tmp_path, monkeypatch):
    monkeypatch.setattr(condensing, "MAX_AREA", 90 * 160)
    (tmp_path / "yard").mkdir()
    for t, frame in enumerate(frames[:300]):
        cv2.imwrite(tmp_path / f"yard/cam {t}.jpg", frame)
    short, clips = condensed(tmp_path / "yard", tmp_path, 1)
    assert short.size == (90, 160) and len(short.frames) == WINDOW
    assert {*clips.frames} <= {f"cam {t}" for t in VISITS[0]}
    write_corrected_frames("mine", "yard", tmp_path / "few", tmp_path / "yard", ["cam 99"])
    assert Sequence.open(tmp_path / "few").frames[11:14] == ("cam 98", "cam 99", "cam 100")


def test_repeated_pictures_are_left_out(frames, tmp_path):
    write_h264(tmp_path / "slow.mp4", frames[VISITS[0]].repeat(3, 0))
    numbers = np.int_(condensed(tmp_path / "slow.mp4", tmp_path, 3)[0].frames)
    assert {*range(0, 150, 3)} <= {*numbers} and len(numbers) < 60


def test_a_truncated_video_is_condensed_as_far_as_it_goes(frames, tmp_path, caplog):
    write_h264(path := tmp_path / "torn.mkv", frames[130:220])
    assert is_brief(path, 90) and not is_brief(path, 89)
    (torn := path.with_stem("cut")).write_bytes(path.read_bytes()[:-2000])
    assert is_readable(torn) and not is_brief(torn, 500)
    assert 50 < len(condensed(torn, tmp_path, 8)[0].frames) < 90 and "cut.mkv" in caplog.text
    (empty := tmp_path / "empty.mp4").write_bytes(b"x")
    assert not is_readable(empty)


def test_corrected_frames_are_exact_and_a_missing_one_is_named(video, frames, tmp_path):
    write_corrected_frames("mine", "yard", tmp_path / "few", video, ["00540", "00170"])
    few = Sequence.open(tmp_path / "few")
    assert len(few.frames) == 50 and few.frames[12::25] == ("00170", "00540")
    errors = [np.abs(np.int_(few.frame(37)) - frames[t]).mean() for t in (539, 540, 541)]
    assert np.argmin(errors) == 1
    with pytest.raises(ValueError, match=r"00700.*Corrections/yard"):
        write_corrected_frames("mine", "yard", tmp_path / "none", video, ["00700"])
    assert not (tmp_path / "none").exists()
