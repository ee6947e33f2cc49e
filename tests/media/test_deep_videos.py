"""A video of more than 8 bits is read as its frames are from PNG files."""

import av
import cv2
import numpy as np
import pytest

from lrtl.media import deep_videos
from lrtl.media.decoding import decode, read_frames
from lrtl.media.deep_videos import is_stretched, levels_of, may_be_stretched
from tests.media.helpers import FRAMES, record_deep, warm, write


def as_png(folder, frames):
    for t, frame in enumerate(frames):
        cv2.imwrite(folder / f"{t:05d}.png", frame)
    return np.stack([*decode(folder)]).astype(int)


@pytest.mark.parametrize(
    ("pixels", "codec", "low", "span", "tolerance"),
    [
        ("gray16le", "ffv1", 7400, 250, 0),
        ("gray16le", "ffv1", 0, 4000, 0),
        ("gray16le", "ffv1", 100, 60_000, 0),
        ("gray16be", "png", 7400, 250, 0),
        ("gray12le", "ffv1", 1800, 120, 0),
        ("gray10le", "ffv1", 300, 40, 0),
        ("gbrp12le", "ffv1", 1800, 120, 2),
        ("yuv420p10le", "ffv1", 300, 40, 1),
        ("yuv420p10le", "ffv1", 10, 40, 1),
        ("yuv422p12le", "ffv1", 1800, 120, 2),
        ("yuv444p16le", "ffv1", 7400, 250, 2),
    ],
)
def test_a_deep_video_gives_the_pictures_of_its_frames(
    tmp_path, pixels, codec, low, span, tolerance
):
    frames = warm(low, span)
    expected = as_png(tmp_path, frames)
    video = record_deep(tmp_path / ("a.mov" if codec == "png" else "a.mkv"), frames, pixels, codec)
    assert np.abs(np.stack([*decode(video)]) - expected).max() <= tolerance
    assert np.ptp(expected[-1]) > 200
    early = next(read_frames(video, 1, 2))  # a part has the range of the whole
    assert np.abs(early.picture - expected[1]).max() <= tolerance
    assert early.resized((50, 65)).mean() == pytest.approx(expected[1].mean(), abs=1 + tolerance)
    assert is_stretched(video) == (span < 2**15) and may_be_stretched(video)


@pytest.mark.parametrize("pixels", ["yuv420p", "gray", "yuv420p10le"])
def test_ffmpeg_converts_ordinary_video_and_all_of_8_bits(tmp_path, pixels):
    frames = [np.uint8(frame > 128) * 255 if "10" in pixels else frame // 8 for frame in FRAMES[:3]]
    video = write(tmp_path / "a.mkv", frames, "ffv1", pixels)
    with av.open(video) as file:
        expected = [frame.to_ndarray(format="rgb24") for frame in file.decode(video=0)]
    assert np.array_equal([*decode(video)], expected) and not may_be_stretched(video)


def test_an_image_or_a_folder_is_no_stretched_video(tmp_path):
    as_png(tmp_path, warm(7400, 250, 2))
    assert not any(map(may_be_stretched, [tmp_path, tmp_path / "00000.png", tmp_path / "gone.mp4"]))


@pytest.mark.parametrize("keys", ["1", "100"])
def test_of_a_long_video_spaced_frames_give_the_range(tmp_path, monkeypatch, keys):
    monkeypatch.setattr(deep_videos, "MAX_MEASURED_VALUES", 1)
    monkeypatch.setattr(deep_videos, "MIN_MEASURED_FRAMES", 4)
    video = record_deep(tmp_path / "a.mkv", warm(7400, 250, 16), "gray16le", g=keys)
    assert levels_of(video) == pytest.approx((7400, 7648), abs=2)
