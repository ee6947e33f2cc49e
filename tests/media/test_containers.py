"""Crops that a container states, and containers that are damaged."""

import random

import av
import numpy as np
import pytest

from lrtl.media.containers import read_crop, stated_frames
from lrtl.media.contents import ends_whole, lacks_index
from lrtl.media.decoding import decode
from tests.media.helpers import FRAMES, set_aperture, set_matrix, write


def remux(path, copy):
    """Let FFmpeg write the crop of one container into another."""
    with av.open(path) as source, av.open(copy, "w") as target:
        stream = target.add_stream_from_template(source.streams.video[0])
        for packet in filter(lambda packet: packet.size, source.demux()):
            packet.stream = stream
            target.mux(packet)
    return copy


APERTURES = {  # of frames of 98 x 60 px, and the pixels that ffmpeg 9 shows
    "centred": ((82, 40), np.s_[10:50, 8:90]),
    "displaced": ((82, 40, -4, 2), np.s_[12:52, 4:86]),
    "odd": ((83, 41), np.s_[8:48, 6:88]),
    "larger than the frame": ((200, 40), np.s_[:, :]),
}


@pytest.mark.parametrize("name", APERTURES)
def test_crops_are_applied(tmp_path, name):
    aperture, shown = APERTURES[name]
    full = next(decode(write(tmp_path / "a.mp4", FRAMES[:2])))
    path = set_aperture(tmp_path / "a.mp4", *aperture)
    for video in (path, remux(path, tmp_path / "a.mkv")):
        np.testing.assert_array_equal(next(decode(video)), full[shown])
        np.testing.assert_array_equal(next(decode(video, cropped=False)), full)
    set_matrix(path, 0, -1, 1, 0)
    np.testing.assert_array_equal(next(decode(path)), np.rot90(full[shown]))


@pytest.mark.parametrize(
    "data", [b"FLV", b"\x1a\x45\xdf\xa3", b"\x1a\x45\xdf\xa3\x81\x00\x18\x53\x80\x67"]
)
def test_files_that_end_in_their_header(tmp_path, data):
    """Fuzzing found these."""
    (tmp_path / "a.mkv").write_bytes(data)
    assert not ends_whole(tmp_path / "a.mkv")
    with pytest.raises(ValueError, match=r"a\.mkv"):
        next(decode(tmp_path / "a.mkv"))


def test_probing_survives_damage(tmp_path):
    rng, path = random.Random(0), tmp_path / "damaged"
    video = set_aperture(write(tmp_path / "a.mp4", [FRAMES[0][:16, :16].copy()]), 8, 8)
    for intact in (video.read_bytes(), remux(video, tmp_path / "a.mkv").read_bytes()):
        for _ in range(150):
            data = bytearray(intact[: rng.choice([len(intact), rng.randrange(1, len(intact))])])
            for _ in range(8):
                data[rng.randrange(len(data))] = rng.choice([0, 1, 128, 255])
            path.write_bytes(data)
            assert ends_whole(path) in (True, False, None) and lacks_index(path) in (True, False)
            assert 0 <= stated_frames(path) < 2**32
            crop = read_crop(path, 0)
            assert crop is None or 0 <= crop.left < crop.left + crop.width <= crop.stored[1]
