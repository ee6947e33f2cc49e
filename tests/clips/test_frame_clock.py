"""The linker, the tables and the viewer read one clock."""

import json
import re
from datetime import datetime, timedelta
from pathlib import Path

import av
import numpy as np
import pandas as pd
import pytest

import lrtl
from lrtl.clips import frame_clock
from lrtl.clips.clip_masks import PLAIN, TIMELINE
from lrtl.clips.frame_clock import frame_slots
from lrtl.commands import shot_loop
from lrtl.commands.export import export
from lrtl.commands.verify import verify_products
from lrtl.figures.videos import write_video
from lrtl.inference.survey import find_pauses
from lrtl.media import copying
from lrtl.media.bursts import spread_bursts
from lrtl.media.numbering import Numbering
from tests.clips.export.outputs import frames, picture
from tests.clips.fakes import square_result
from tests.clips.helpers import OUT, segment, warnings
from tests.media.helpers import circling, record_deep, warm


def in_bursts(sizes, rate, stamped):
    """Give the true times of frames, and their stamps if the `stamped` one of each is on time."""
    true = np.arange(sum(sizes)) / rate
    bursts = np.split(true, np.cumsum(sizes)[:-1])
    steps = (0.002 * np.arange(len(burst)) for burst in bursts)
    stamps = np.concatenate(
        [b[stamped] + s - s[stamped] for b, s in zip(bursts, steps, strict=True)]
    )
    return true, stamps - stamps[0]


@pytest.mark.parametrize("stamped", [0, -1])
@pytest.mark.parametrize("rate", [15, 25, 60])
def test_bursts_of_any_size_get_the_times_of_the_camera(rate, stamped):
    varying = np.random.default_rng(0).integers(1, 9, 30).tolist()
    for sizes in ([2] * 20, [3] * 20, [5] * 18, [25] * 5, varying, [1] * 20 + [6] + [1] * 20):
        true, stamps = in_bursts(sizes, rate, stamped)
        assert spread_bursts(stamps.tolist()) == pytest.approx(true, abs=1e-5), sizes
        assert not find_pauses(spread_bursts(stamps.tolist()))


def test_a_pause_among_bursts_stays():
    true, stamps = in_bursts([5] * 12, 25, 0)
    pause = 60 * (np.arange(60) >= 30)
    assert (times := spread_bursts((stamps + pause).tolist())) == pytest.approx(true + pause)
    assert find_pauses(times) == {30: 1500}


@pytest.mark.parametrize(
    "intervals",
    [
        [0.04] * 10 + [0.44] + [0.04] * 10,  # dropped frames
        [0.04, 0.04, 0.08] * 10,
        [0.01] * 100 + [0.2] * 100,  # two rates
        [1 / 240] * 40 + [1.5] + [1 / 240] * 40,
        ([1 / 60] * 20 + [1.5]) * 6,  # a recording of a screen
        [0.001, 0.001, 30] * 6,  # a triggered camera
    ],
)
def test_other_uneven_times_stay(intervals):
    times = np.cumsum([0, *intervals]).tolist()
    assert spread_bursts(times) == times


@pytest.mark.parametrize(
    ("numbers", "slots"),
    [
        ([0, 1, 3, 5, 7, 8], [0, 1, 3, 5, 7, 8]),
        ([100, 105, 110, 125], [0, 1, 2, 5]),
        ([0, 33, 67, 133, 167], [0, 1, 2, 4, 5]),  # milliseconds
        ([120058, 120059, 120100, 120105], [0, 1, 2, 7]),  # HHMMSS
        ([0, 2, 5, 7, 10], [0, 1, 2, 3, 4]),
    ],
)
def test_the_numbers_of_frames_give_their_slots(numbers, slots):
    assert frame_slots([f"f{number}" for number in numbers]) == slots


@pytest.fixture
def linked(monkeypatch, tmp_path):
    """List the rate and the pauses that the linker gets."""
    given = []

    def record(shot, survey, *_):
        given.append((shot.rate, dict(survey.pauses)))
        return square_result(shot)

    segmenter = type("", (), {"segment": staticmethod(record)})
    monkeypatch.setattr(shot_loop, "TrainingFree", lambda *_: segmenter)
    monkeypatch.chdir(tmp_path)
    return given


def rows_of_poses(capsys):
    export(OUT, to="dlc", out=Path("poses.csv"))
    x = pd.read_csv("poses.csv", header=[0, 1, 2, 3], index_col=0).iloc[:, 0].dropna()
    return x.index.tolist(), re.findall(r"fps=(.*)\)", capsys.readouterr().out)[0]


@pytest.mark.long
@pytest.mark.parametrize("fps", [100, None])
def test_missing_numbers_reach_the_linker_and_the_rows(linked, capsys, fps):
    clip = frames(Path("a"), [f"f{n}.png" for n in (0, 1, 2, 3, 9, 10, 12, 13)])
    segment(clip, fps=fps, no_cuts=True)
    lrtl.segment(clip, fps=fps, no_cuts=True)
    assert linked == [(fps, {4: 5, 6: 1})] * 2
    clip.rename("gone")
    assert rows_of_poses(capsys) == ([0, 1, 2, 3, 9, 10, 12, 13], str(fps or "FPS"))


def test_the_rate_of_an_array_reaches_the_linker(linked):
    lrtl.segment(np.stack([picture(0)] * 4), fps=100, every=2)
    assert linked == [(50, {})]


@pytest.mark.long
def test_all_outputs_of_a_video_in_bursts_have_the_times_of_its_camera(linked, capsys):
    true, stamps = in_bursts([5] * 6, 25, 0)
    write_video([picture(0)] * 30, Path("a.mp4"), 25, times=stamps.tolist())
    segment("a.mp4")
    export(OUT, to="csv", out=Path("rows.csv"))
    with av.open(OUT / PLAIN.format("a")) as video:
        shown = [frame.time for frame in video.decode(video=0)]
    stored = json.loads((OUT / TIMELINE.format("a")).read_bytes())["times"]
    for times in (pd.read_csv("rows.csv")["time"].tolist(), shown, stored):
        assert times == pytest.approx(true, abs=0.002)
    rows, rate = rows_of_poses(capsys)
    assert linked[0][1] == {} and rows == [*range(30)] and float(rate) == pytest.approx(25, 0.01)


def exported_times():
    Path("rows.csv").unlink(missing_ok=True)
    export(OUT, to="csv", out=Path("rows.csv"))
    return pd.read_csv("rows.csv")["time"].tolist()


@pytest.mark.long
def test_stored_times_stay_until_the_clip_is_read_again(linked, caplog, monkeypatch):
    true = [run + t / 120 for run in range(5) for t in range(6)]
    write_video(map(circling, true), Path("a.mp4"), 120, times=true)
    with monkeypatch.context() as patch:  # as 0.13.0 read it
        for module in (frame_clock, copying):
            patch.setattr(module, "corrected_times", lambda _: spread_bursts(true))
        segment("a.mp4")
    assert exported_times() == pytest.approx(spread_bursts(true), abs=1e-5)
    caplog.clear()
    segment("a.mp4")
    assert "keeps these timestamps" in warnings(caplog) and "wrong times" in warnings(caplog)
    with av.open(OUT / PLAIN.format("a")) as video:
        shown = [frame.time for frame in video.decode(video=0)]
    assert exported_times() == pytest.approx(true, abs=0.001) == shown and len(linked) == 1
    verify_products(OUT)
    caplog.clear()
    segment("a.mp4")
    assert "wrong times" not in warnings(caplog)


def dated(pattern, seconds):
    times = (datetime(2026, 4, 1) + timedelta(seconds=one) for one in seconds)
    return frames(Path("a"), [f"{time:{pattern}}.png" for time in times])


@pytest.mark.long
def test_dated_frames_pass_midnight(linked):
    clip = dated("%Y%m%d%H%M%S", [-4, -2, 0, 2, 10, 12])
    with pytest.raises(ValueError, match=r"--fps 0\.5"):
        segment(clip, fps=25, no_cuts=True)
    segment(clip, fps=0.5, no_cuts=True)
    assert exported_times() == [0, 2, 4, 6, 14, 16] and linked == [(0.5, {4: 3})]


@pytest.mark.long
@pytest.mark.parametrize("pattern", ["%H%M%S", "%d-%m-%Y %H%M%S"])
def test_frames_whose_names_sort_against_their_dates_get_no_times(linked, caplog, pattern):
    clip = dated(pattern, range(-3, 3))
    with pytest.raises(ValueError, match=r"235957.* earlier .*--fps"):
        segment(clip, fps=1, no_cuts=True)
    segment(clip, no_cuts=True)
    assert "year first" in warnings(caplog) and linked == [(None, {})]


@pytest.mark.long
def test_gaps_that_an_earlier_release_missed_are_restored(linked, caplog, monkeypatch):
    clip = frames(Path("a"), [f"VID_20260314_120000_{n}.png" for n in (1, 2, 3, 11, 12)])
    with monkeypatch.context() as patch:  # as 0.14.0 read it
        patch.setattr(frame_clock, "read_numbering", lambda *_: Numbering())
        segment(clip, fps=10, no_cuts=True)
    assert exported_times() == [0, 0.1, 0.2, 0.3, 0.4]
    segment(clip, fps=10, no_cuts=True)
    assert exported_times() == [0, 0.1, 0.2, 1, 1.1] and "wrong times" in warnings(caplog)


@pytest.mark.long
def test_a_deep_video_that_an_earlier_release_misread_is_segmented_again(linked, monkeypatch):
    clip = record_deep(Path("a.mkv"), warm(7400, 250), "gray16le")
    with monkeypatch.context() as patch:  # as 0.14.0 recorded it
        patch.setattr("lrtl.clips.folder.is_stretched", lambda _: False)
        segment(clip, no_cuts=True)
    for _ in range(2):
        segment(clip, no_cuts=True)
        assert len(linked) == 2
