"""The times of frames: of raw streams and fast cameras, with `--fps`, and as a range."""

import csv
import json
import shutil
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pandas as pd
import pytest
from PIL import Image

import lrtl
from lrtl.clips.clip_masks import STORES, TIMELINES
from lrtl.clips.timing import Timing
from lrtl.commands.export import export
from lrtl.media.decoding import frame_rate, frame_times, read_frames
from tests.clips.export.outputs import frames, picture
from tests.clips.helpers import OUT, segment, warnings

QUIET = "log-level=none:pools=none:frame-threads=1"
STREAMS = {  # codec, pixel format and options, by suffix
    "mjpeg": ("mjpeg", "yuvj420p", {}),
    "265": ("libx265", "yuv420p", {"x265-params": f"{QUIET}:vui-timing-info=0"}),
    "hevc": ("libx265", "yuv420p", {"x265-params": QUIET}),
}


def record(name, rate=10, ticks=range(12)):
    codec, pixels, options = STREAMS.get(name.split(".")[1], ("libx264", "yuv420p", {}))
    with av.open(str(Path(name).absolute()), "w") as file:
        stream = file.add_stream(codec, rate=rate, options=options)
        stream.cctx.height, stream.cctx.width, stream.cctx.pix_fmt = (
            64,
            96,
            pixels,
        )  # x265 needs 64 px
        for t, tick in enumerate(ticks):
            frame = av.VideoFrame.from_ndarray(picture(t), format="rgb24")
            frame.pts, frame.time_base = tick, 1 / Fraction(rate)
            file.mux(stream.encode(frame))
        file.mux(stream.encode())
    return Path(name)


def times():
    """Export the output folder, and return the time of each frame's number."""
    export(OUT, to="csv", out=(path := Path("table.csv")))
    rows = [*csv.DictReader(path.read_text("utf-8").splitlines())]
    path.unlink()
    return {int(row["frame"]): float(row["time"]) if row["time"] else None for row in rows}


@pytest.mark.long
@pytest.mark.parametrize("name", ["a.mjpeg", "a.265"])
def test_a_raw_stream_without_a_rate_has_no_times_until_one_is_given(segmented, caplog, name):
    segment(clip := record(name))
    assert name in warnings(caplog) and "--fps" in warnings(caplog)
    assert times() == dict.fromkeys(range(12))
    for _ in range(2):
        segment(clip, fps=8)
    assert times() == {t: t / 8 for t in range(12)} and len(segmented) == 2
    with av.open(OUT / "a.mp4") as overlay:
        assert [frame.time for frame in overlay.decode(video=0)] == [t / 8 for t in range(12)]
    export(OUT, to="mots", out=Path("mots"), with_frames=True)
    assert "frameRate=8" in Path("mots/a/seqinfo.ini").read_text("utf-8").replace(" ", "")


@pytest.mark.long
@pytest.mark.parametrize("name", ["a.h264", "a.hevc"])
def test_the_rate_that_a_raw_stream_states_counts_unless_one_is_given(segmented, caplog, name):
    segment(clip := record(name))
    assert times()[9] == 0.9 and frame_rate(clip) == 10 and not warnings(caplog)
    segment(clip, fps=4, every=3)
    assert times() == {0: 0, 3: 0.75, 6: 1.5, 9: 2.25}


def test_a_rate_applies_to_a_folder_but_not_to_timestamps(segmented, caplog):
    segment(clip := record("a.mp4"))
    segment(clip, frames(Path("b"), ["x.png", "y.png"]), fps=4)
    assert segmented == ["a", "b"] and "a.mp4" in warnings(caplog)
    stored = [json.loads((OUT / TIMELINES / f"{name}.json").read_bytes()) for name in "ab"]
    assert [one["times"][1] for one in stored] == [0.1, 0.25]


def test_missing_numbers_are_missing_time(segmented):
    numbers = 0, 1, 2, 7, 8, 9
    clip = frames(Path("a"), [f"{n:05d}.png" for n in numbers])
    for flags, used in (({}, range(6)), ({"frames": "3:"}, [3, 4, 5]), ({"every": 2}, [0, 2, 4])):
        segment(clip, fps=10, **flags)
        assert times() == {t: numbers[t] / 10 for t in used}
    segment(clip, fps=10, times="0.2-0.8")
    assert times() == {2: 0.2, 3: 0.7}
    segment(clip)
    assert times() == dict.fromkeys(range(6))


def test_short_runs_of_a_fast_camera_are_no_bursts(segmented):
    numbers = [50 * run + t for run in range(4) for t in range(3)]
    segment(frames(Path("a"), [f"{n:05d}.png" for n in numbers]), fps=100)
    assert times() == {t: number / 100 for t, number in enumerate(numbers)}


def test_a_rate_is_refused_from_a_short_step_in_the_frame_numbers_on(segmented):
    clip = frames(Path("a"), [f"{n:05d}.png" for n in (0, 10, 20, 23, 33, 43)])
    with pytest.raises(ValueError, match=r"step .*00020 and 00023.*--fps"):
        segment(clip, fps=10)
    segment(clip, fps=10, frames="0:3")
    assert times() == {0: 0, 1: 0.1, 2: 0.2}


def test_evenly_spaced_numbers_are_consecutive_frames(segmented):
    segment(frames(Path("a"), [f"{n}.png" for n in (20, 25, 30)]), fps=10)
    assert times() == {0: 0, 1: 0.1, 2: 0.2}


def store_as_release_11(times):
    timeline = json.loads((path := OUT / TIMELINES / "a.json").read_bytes())
    del timeline["store"], timeline["slots"]
    shutil.rmtree(OUT / STORES)
    path.write_text(json.dumps(timeline | {"times": times}))


def test_times_that_an_earlier_release_counted_across_a_gap_are_corrected(segmented):
    segment(frames(Path("a"), [f"{n}.png" for n in (0, 1, 2, 7)]))
    store_as_release_11([0, 0.1, 0.2, 0.3])
    assert times() == {0: 0, 1: 0.1, 2: 0.2, 3: 0.7}


def test_the_export_names_times_that_an_earlier_release_assumed(segmented, capsys):
    segment(record("a.mjpeg"))
    store_as_release_11([t / 25 for t in range(12)])
    assert times()[9] == 0.36 and "assume" in capsys.readouterr().out


@pytest.mark.long
@pytest.mark.parametrize("rate", [Fraction(30000, 1001), 240, 2000])
@pytest.mark.parametrize("name", ["a.mp4", "a.mkv", "a.h264"])
def test_times_are_right_to_the_microsecond(segmented, name, rate):
    segment(record(name, rate))
    expected = pytest.approx({t: float(t / rate) for t in range(12)}, abs=1e-6)
    with av.open(OUT / "a.mp4") as overlay:  # in which the viewer finds frames by these times
        assert times() == expected == dict(enumerate(f.time for f in overlay.decode(video=0)))


@pytest.mark.parametrize("fps", [1 / 3600, 100_000])
def test_a_folder_may_be_a_time_lapse_or_of_a_very_fast_camera(segmented, fps):
    segment(frames(Path("a"), ["x.png", "y.png", "z.png"]), fps=fps)
    assert times() == pytest.approx({t: t / fps for t in range(3)})


def test_a_variable_rate_is_not_made_steady(segmented):
    clip = record("a.mkv", 250, ticks := [0, 1, 2, 4, 5, 6])
    expected = pytest.approx([tick / 250 for tick in ticks])
    assert frame_times(clip) == expected == [frame.time for frame in read_frames(clip)]


@pytest.mark.parametrize(
    ("name", "ticks", "flags", "numbers"),
    [
        ("a.mp4", range(12), {"times": "0.3-0.7"}, range(3, 7)),
        ("a.mp4", range(12), {"times": "0:00.85-"}, range(9, 12)),
        ("a.mp4", [0, 1, 600, 601, 602, 36000], {"times": "1:00-1:00:00"}, range(2, 5)),
        ("a.h264", range(12), {"times": "0.5-9", "every": 3}, [5, 8, 11]),
        ("a.mjpeg", range(12), {"times": "1-2.1", "fps": 3}, range(3, 7)),
    ],
)
def test_a_range_of_times_selects_the_frames_in_it(segmented, name, ticks, flags, numbers):
    segment(record(name, 10, ticks), **flags)
    assert [*times()] == [*numbers]


def test_each_clip_has_its_own_frames_in_a_range(segmented):
    clips = record("slow.mp4", 5), record("fast.mp4", 10), record("brief.mp4", 100)
    with pytest.raises(ValueError, match=r"2 of 4(?s:.*)brief\.mp4.* 0\.11 s(?s:.*)raw.* --fps"):
        segment(*clips, record("raw.mjpeg"), times="0.4-0.8")
    found = [sorted(int(path.stem) for path in OUT.glob(f"{name}/*.png")) for name in segmented]
    assert found == [[2, 3], [4, 5, 6, 7]]


def test_the_function_takes_times_and_a_rate(segmented):
    array = np.stack([*map(picture, range(12))])
    assert len(lrtl.segment(array, times=(1, 2.5), fps=2, cores=1).masks) == 3
    assert len(lrtl.segment(record("a.mp4"), times="0.2-0.6", cores=1).masks) == 4
    with pytest.raises(ValueError, match="fps"):
        lrtl.segment(array, times=(1, 2))


@pytest.mark.parametrize("text", ["", "10", "0:10", "5-2", "1:75-2:00", "1-2-3", (1,), (-1, 2)])
def test_a_range_that_is_unclear_is_refused(text):
    with pytest.raises(ValueError, match="--times"):
        Timing.parse(text, None)


@pytest.mark.parametrize("fps", [0, -1, float("nan"), float("inf"), "ten", "-1/2"])
def test_a_rate_that_is_no_positive_number_is_refused(fps):
    with pytest.raises(ValueError, match="--fps"):
        Timing.parse(None, fps)


def test_frames_that_look_like_a_time_stay_frames_and_get_a_warning(segmented, caplog):
    clip = record("a.mp4")
    for spelling in ("0:10", "00000:00010"):
        segment(clip, frames=spelling)
    assert not warnings(caplog)
    segment(clip, frames="00:10")
    assert "--times" in warnings(caplog) and [*times()] == [*range(10)]
    for flags in ({"frames": "0:10-0:20"}, {"frames": "0:5", "times": "0-1"}):
        with pytest.raises(ValueError, match=r"--frames.*times"):
            segment(clip, **flags)


@pytest.mark.parametrize("lost", ["*", "IMG_0.png"])
def test_frames_keep_their_numbers_when_their_folder_loses_files(segmented, lost):
    Path("card").mkdir()
    for t in range(8):
        Image.new("RGB", (48, 32), (90 + t, 90, 90)).save(f"card/IMG_{t}.png")
    segment("card", frames="2:", every=2)
    for path in Path("card").glob(lost):
        path.unlink()
    export(OUT, to="csv", out=Path("rows.csv"))
    assert pd.read_csv("rows.csv")["frame"].tolist() == [2, 4, 6]
