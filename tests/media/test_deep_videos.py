"""A video of more than 8 bits is read as its frames are from PNG files."""

import av
import cv2
import numpy as np
import pytest

from lrtl.media import deep_videos
from lrtl.media.decoding import decode, read_frames
from lrtl.media.deep_videos import is_stretched, levels_of, may_be_stretched
from tests.media.helpers import FRAMES, write


def warm(low, span, count=6):
    """Draw noise on which a warm animal appears late, and a hot pixel."""
    frames = low + np.random.default_rng(0).integers(0, span // 8, (count, 100, 130))
    frames[count // 2 :, 20:40, 30:60] += span * 7 // 8
    frames[:, 0, 0] = low + span + 20
    return frames.astype(np.uint16)


def record(path, frames, pixels, codec="ffv1", **options):
    """Write values as the first plane, or as all three of RGB. Chroma is neutral."""
    with av.open(path, "w") as file:
        stream = file.add_stream(codec, 25, options, width=130, height=100, pix_fmt=pixels)
        for values in frames:
            frame = av.VideoFrame(130, 100, pixels)
            neutral = 2 ** (frame.format.components[0].bits - 1)
            for n, plane in enumerate(frame.planes):
                rows = np.frombuffer(plane, ">u2" if "be" in pixels else "<u2")
                is_luma = n == 0 or frame.format.is_rgb
                rows.reshape(plane.height, -1)[:, : plane.width] = values if is_luma else neutral
            file.mux(stream.encode(frame))
        file.mux(stream.encode())
    return path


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
    video = record(tmp_path / ("a.mov" if codec == "png" else "a.mkv"), frames, pixels, codec)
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
    video = record(tmp_path / "a.mkv", warm(7400, 250, 16), "gray16le", g=keys)
    assert levels_of(video) == pytest.approx((7400, 7648), abs=2)
