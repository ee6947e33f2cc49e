"""The survey: cuts, stretches in which the camera stands, idle frames, and its file."""

import cv2
import numpy as np
import pytest

from lrtl.clips import survey as survey_module
from lrtl.clips.survey import Selection, Surveys
from lrtl.clips.timing import Timing
from lrtl.files.journal import Journal
from lrtl.fixed_camera.stretches import SAMPLES
from lrtl.inference.survey import IDLE_AFTER
from lrtl.media.bars import Bars
from tests.datasets.videos import find_cuts, write_video
from tests.recordings import CAR, DARK, RED, at_dusk, record, survey_frames, turned, walk, yard


def stretches(frames):
    return [one[:2] for one in survey_frames(frames).stretches]


@pytest.mark.parametrize(
    "change",
    [
        lambda frames: 0.4 * frames,
        lambda frames: 1.7 * frames,  # with clipped highlights
        lambda frames: 255 * (frames / 255) ** 1.6,
        lambda frames: frames * [1.25, 1.1, 0.9],
        lambda frames: at_dusk(frames, -1, 1),
    ],
)
def test_exposure_and_infrared_make_no_cut(change):
    frames, _ = walk(24)
    frames[12:] = change(frames[12:]).clip(0, 255)
    assert find_cuts(frames) == [0, 24]


def test_infrared_in_which_dark_things_look_pale_makes_no_cut():
    frames, _ = walk(24)
    frames[12:] = 255 - frames[12:].mean(3, keepdims=True)
    assert find_cuts(frames) == [0, 24]


@pytest.mark.parametrize("bars", [Bars(), Bars(40, 40, 0, 0)])
@pytest.mark.parametrize("grey", [False, True])
def test_another_yard_is_a_cut(bars, grey):
    scenes = [bars.put_back(yard(seed=seed) // divisor) for seed, divisor in ((0, 1), (1, 2))]
    frames = np.repeat(scenes, 12, 0)
    assert find_cuts(frames[..., [1, 1, 1]] if grey else frames) == [0, 12, 24]


@pytest.mark.long
@pytest.mark.parametrize(("first", "last", "speed"), [(15, 25, 6), (15, 17, 70), (20, 40, 1)])
def test_a_turn_separates_two_stretches(first, last, speed):
    frames = turned(walk(60, yard(480))[0], first, last, speed)
    (start, before), (after, end) = stretches(frames)
    assert (start, end) == (0, 60) and abs(before - first) <= 4 and abs(after - last) <= 4


def test_a_zoom_separates_two_stretches():
    frames, _ = walk(40)
    for t, frame in enumerate(frames):
        zoom = cv2.getRotationMatrix2D((160, 90), 0, 1.05 ** np.clip(t - 15, 0, 8))
        frame[:] = cv2.warpAffine(frame, zoom, (320, 180))
    assert stretches(frames) == [(0, 16), (23, 40)]


@pytest.mark.parametrize("speed", [1, 5])
def test_a_camera_that_keeps_turning_has_no_stretch(speed):
    assert not stretches(turned(walk(30, yard(480))[0], 0, 30, speed))


@pytest.mark.long
@pytest.mark.parametrize("length", [1, 8, 16])
@pytest.mark.parametrize("dawn", [False, True])
def test_infrared_starts_a_new_stretch(length, dawn):
    frames = at_dusk(walk(56)[0], 20, length)
    found = stretches(frames[::-1] if dawn else frames)
    found = [(56 - end, 56 - first) for first, end in found[::-1]] if dawn else found
    (start, dusk), *_, (night, end) = found
    assert (start, end) == (0, 56) and 18 <= dusk <= 21 + length / 4
    assert 20 + 0.7 * length <= night <= 23 + length


def test_a_flash_a_lorry_and_exposure_leave_one_stretch():
    frames, _ = record(48, lambda t: [(25 * t - 500, 90, (120, 70), RED), (4 * t, 9, CAR, DARK)])
    frames[11:13], frames[38:] = 255, frames[38:] // 2
    assert stretches(frames) == [(0, 48)]


@pytest.mark.long
@pytest.mark.parametrize("noise", [0, 2])
def test_frames_in_which_nothing_changes_are_idle(noise):
    """Whether the yard is empty or a car stands in it. An object of 3 x 3 px is a change."""
    frames, _ = record(70, lambda t: [(min(10 * t - 220, 80), 120, CAR, RED)])
    frames[60:, 9:12, 9:12] = 255
    frames = (frames + np.random.default_rng(0).normal(0, noise, (*frames.shape[:3], 1))).clip(
        0, 255
    )
    active = survey_frames(frames.astype(np.uint8)).active.tolist()
    assert active == [*range(IDLE_AFTER + 1), *range(20, 31 + IDLE_AFTER), *range(60, 70)]


def test_samples_come_from_a_whole_stretch_and_fit_the_picture(tmp_path):
    frames, bars = record(120, lambda t: [(2 * t, 90, CAR, RED)])[0], Bars(30, 30, 0, 0)
    surveys = Surveys(Selection(), tmp_path)
    (shot,) = surveys.cut_array(np.stack([*map(bars.put_back, frames)]))
    pairs = surveys.of(shot).stretches[0].samples()
    errors = np.array([[cv2.norm(a, frame, cv2.NORM_L1) for frame in frames] for a, _ in pairs])
    assert len(pairs) <= SAMPLES and errors.min(1).max() < 2 * frames[0].size
    assert np.diff([0, *errors.argmin(1), 119]).max() <= 8


def test_a_stated_rate_limits_the_time_for_which_a_picture_is_held(tmp_path):
    """Four repeats are a seventh of a second at the usual rate, and a rest in a time lapse."""
    (clip := tmp_path / "frames").mkdir()
    pictures = record(3, lambda t: [(30 + 20 * t, 50, CAR, RED)], yard(160, 96))[0]
    for t, frame in enumerate(pictures[[0, 1, 1, 1, 1, 1, 2]]):
        cv2.imwrite(clip / f"{t}.png", frame)
    surveys = Surveys(Selection(), tmp_path)
    for fps, repeats in ((None, 4), (1.0, 0)):
        (shot,) = Timing(fps=fps).find_shots(clip, surveys)
        assert len(surveys.of(shot).repeats) == repeats


def test_a_survey_is_made_again_only_for_other_frames(tmp_path, monkeypatch):
    clip, frames, reads, read = tmp_path / "a.mp4", walk(9)[0], [], survey_module.read_frames
    monkeypatch.setattr(
        survey_module, "read_frames", lambda *a, **k: reads.append(1) or read(*a, **k)
    )
    write_video(clip, frames)
    first, again = (Surveys(Selection(), tmp_path).find_shots(clip) for _ in range(2))
    assert first == again and len(reads) == 1
    assert Surveys(Selection(2), tmp_path).find_shots(clip)[0].length == 7
    write_video(clip, frames[:6])
    assert Surveys(Selection(2), tmp_path).find_shots(clip)[0].length == 4


def test_a_journal_keeps_what_was_committed_and_replaces_a_damaged_file(tmp_path):
    journal = Journal(path := tmp_path / "a b?#%" / "journal")
    journal.put("a", 1, {2: np.eye(3, dtype=np.float16)[::-1], "none": np.zeros((0, 2))})
    journal.commit()
    journal.put("a", 2, "lost")
    journal.close()
    journal = Journal(path)
    assert journal.get("a", 2) is None and journal.get("a", 1)["none"].shape == (0, 2)
    np.testing.assert_array_equal(journal.get("a", 1)[2], np.eye(3, dtype="f2")[::-1], strict=True)
    journal.close()
    for damaged in (path.read_bytes()[:5000], b"no database" * 99):
        path.write_bytes(damaged)
        journal = Journal(path)
        assert journal.get("a", 1) is None
        journal.close()
