"""Bunched timestamps are corrected only if the pictures or the stream's rate contradict them."""

from fractions import Fraction

import av
import numpy as np
import pytest

from lrtl.media.bursts import corrected_times, find_bursts
from tests.media.helpers import circling

pytestmark = pytest.mark.long


def record(path, stamps, true, rate):
    """Write a video with timestamps in seconds, whose animal moves by the `true` times."""
    with av.open(path, "w") as file:
        codec = "libvpx" if path.suffix == ".webm" else "libx264"
        stream = file.add_stream(codec, rate, width=128, height=96)
        stream.time_base = stream.codec_context.time_base = Fraction(1, 1000)
        for stamp, time in zip(stamps, true, strict=True):
            frame = av.VideoFrame.from_ndarray(circling(time), format="rgb24")
            frame.pts, frame.time_base = round(1000 * stamp), Fraction(1, 1000)
            file.mux(stream.encode(frame))
        file.mux(stream.encode())
    return path


def runs(length, rate, seconds, count=6):
    return [seconds * run + t / rate for run in range(count) for t in range(length)]


@pytest.mark.parametrize("suffix", [".mp4", ".mkv", ".ts"])
@pytest.mark.parametrize(
    ("length", "rate", "seconds"), [(24, 120, 1), (3, 100, 0.5), (12, 240, 0.5), (5, 500, 0.2)]
)
def test_short_runs_of_a_fast_camera_keep_their_times(tmp_path, suffix, length, rate, seconds):
    times = runs(length, rate, seconds)
    for stated in (rate, 25):  # a wrong rate proves nothing against the pictures
        clip = record(tmp_path / f"{stated}{suffix}", times, times, stated)
        assert find_bursts(clip) and corrected_times(clip) is None


@pytest.mark.parametrize("suffix", [".mp4", ".mkv", ".ts", ".webm"])
@pytest.mark.parametrize(("length", "rate"), [(2, 25), (5, 25), (3, 15)])
def test_frames_that_arrive_in_bursts_get_the_times_of_their_camera(tmp_path, suffix, length, rate):
    stamps, true = runs(length, 500, length / rate), np.arange(6 * length) / rate
    clip = record(tmp_path / f"a{suffix}", stamps, true, rate)
    assert corrected_times(clip) == pytest.approx(true, abs=0.002)


@pytest.mark.parametrize(("rate", "is_corrected"), [(25, True), (500, False), (30, False)])
def test_if_nothing_moves_only_a_fitting_rate_corrects_them(tmp_path, rate, is_corrected):
    clip = record(tmp_path / "a.mkv", runs(5, 500, 0.2), [0] * 30, rate)
    assert bool(corrected_times(clip)) == is_corrected
