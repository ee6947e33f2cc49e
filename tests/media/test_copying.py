"""Which videos the viewer gets as copies, and that a copy has the same pictures and times."""

import av
import numpy as np
import pytest

from lrtl.media import copying
from lrtl.media.copying import can_copy, copy_video
from lrtl.media.decoding import read_frames
from tests.media.helpers import FRAMES, set_aperture, set_matrix, write

COUNT = len(FRAMES)


@pytest.fixture
def any_size(monkeypatch):
    monkeypatch.setattr(copying, "MAX_BITS", np.inf)


@pytest.mark.parametrize("lengths", [None, [40, 40, 500, 20] * 3])
def test_a_copy_has_the_pictures_and_times_of_its_source(tmp_path, any_size, lengths):
    source = write(tmp_path / "a.mov", lengths=lengths, tuning={"bf": "3", "b_strategy": "0"})
    assert can_copy(source, COUNT)
    copy_video(source, tmp_path / "copy.mp4")
    with av.open(tmp_path / "copy.mp4") as video:
        copied = [*video.decode(video=0)]
    for frame, original in zip(copied, read_frames(source), strict=True):
        assert frame.time == pytest.approx(original.time)
        assert np.array_equal(frame.to_ndarray(), original.pixels.frame.to_ndarray())


@pytest.mark.parametrize("lengths", [[33] * 6 + [67] * 6, [20] * 9 + [500] * 3, [90] * 6 + [9] * 6])
def test_a_copy_lasts_beyond_the_start_of_its_last_frame(tmp_path, lengths):
    source = write(tmp_path / "a.mp4", lengths=lengths, tuning={"bf": "3", "b_strategy": "0"})
    copy_video(source, tmp_path / "copy.mp4")
    with av.open(tmp_path / "copy.mp4") as video:
        assert video.duration / av.time_base > sum(lengths[:-1]) / 1000
        assert len([*video.decode(video=0)]) == COUNT


def test_what_a_browser_would_show_otherwise_is_not_copied(tmp_path, any_size):
    turned = write(tmp_path / "turned.mp4")
    set_matrix(turned, 0, 1, -1, 0)
    cropped = set_aperture(write(tmp_path / "cropped.mp4"), 32, 32)
    others = [
        write(tmp_path / "mpeg4.mp4", codec="mpeg4"),
        write(tmp_path / "chroma.mp4", pixels="yuv444p"),
        write(tmp_path / "lossless.mp4", tuning={"qp": "0"}),
        write(tmp_path / "a.avi"),
    ]
    assert [path.name for path in (turned, cropped, *others) if can_copy(path, COUNT)] == []


def test_a_part_of_a_video_is_not_copied(tmp_path, any_size):
    assert not can_copy(write(tmp_path / "a.mp4"), COUNT - 1)


def test_a_large_file_is_not_copied(tmp_path):
    noise = np.random.default_rng(0).integers(0, 256, (COUNT, 64, 64, 3), np.uint8)
    assert not can_copy(write(tmp_path / "a.mp4", [*noise]), COUNT)


def test_a_video_with_too_few_key_frames_is_not_copied(tmp_path, any_size, monkeypatch):
    monkeypatch.setattr(copying, "MAX_SEEK_PIXELS", 4 * FRAMES[0][..., 0].size)
    assert can_copy(write(tmp_path / "often.mp4", tuning={"g": "4"}), COUNT)
    assert not can_copy(write(tmp_path / "seldom.mp4", tuning={"sc_threshold": "0"}), COUNT)
