"""Videos of kinds that players show in their own way: what is read is what they show."""

from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest
from av.stream import Disposition
from PIL import Image

from lrtl.clips.shots import find_shots
from lrtl.figures.videos import write_video
from lrtl.media.decoding import aspect_of, decode, frame_rate
from lrtl.media.videos import UNSEEN
from tests.media.helpers import FRAMES, set_matrix, write

HELD = [40] * 11 + [3000]
WHOLE = {
    "mp4": {"rate": 1},
    "mkv": {"rate": 1},
    "half.mp4": {"rate": Fraction(1, 2)},
    "half.mkv": {"rate": Fraction(1, 2)},
    "avi": {"rate": 1, "codec": "mpeg4"},
    "held.mp4": {"lengths": HELD},
    "held.mkv": {"lengths": HELD},
    "held.webm": {"lengths": HELD, "codec": "libvpx-vp9"},
    "held.flv": {"lengths": HELD, "codec": "flv"},
    "held.wmv": {"lengths": HELD, "codec": "wmv2"},
    "mts": {"format": "mpegts"},
    "mpg": {"codec": "mpeg2video"},
}


def test_a_video_says_how_its_colours_are_coded(tmp_path):
    """Where it does not, players take another way for large pictures than for small ones."""
    write_video(FRAMES, tmp_path / "clip.mp4", 25)
    with av.open(tmp_path / "clip.mp4") as video:
        assert video.streams.video[0].codec_context.colorspace == 6  # as RGB is converted


@pytest.mark.long
@pytest.mark.parametrize("name", WHOLE)
def test_whole_videos_are_whole_however_long_their_last_frame_is_shown(tmp_path, name):
    assert len(list(decode(write(tmp_path / f"clip.{name}", **WHOLE[name])))) == 12


@pytest.mark.long
@pytest.mark.parametrize("name", [n for n in WHOLE if n not in ("mts", "mpg")])
@pytest.mark.parametrize("share", [0.5, 0.9])
def test_videos_that_lack_their_end_are_refused(tmp_path, name, share):
    """A file whose index alone is cut off is read; MPEG streams do not say how long they are."""
    frames = [np.random.default_rng(t).integers(0, 255, (60, 98, 3), np.uint8) for t in range(12)]
    path = write(tmp_path / f"clip.{name}", frames, **WHOLE[name])
    path.write_bytes(path.read_bytes()[: int(share * path.stat().st_size)])
    try:
        count = len(list(decode(path)))
    except ValueError as error:
        assert str(error).startswith(f"{path}: frame ")
    else:
        assert count == 12


def test_an_mp4_that_lacks_its_end_behind_the_index_is_refused(tmp_path):
    frames = [np.random.default_rng(t).integers(0, 255, (60, 98, 3), np.uint8) for t in range(12)]
    with av.open(tmp_path / "a.mp4", "w", container_options={"movflags": "faststart"}) as video:
        stream = video.add_stream("libx264", rate=1)
        stream.cctx.height, stream.cctx.width, stream.cctx.pix_fmt = 60, 98, "yuv420p"
        for frame in frames:
            video.mux(stream.encode(av.VideoFrame.from_ndarray(frame, format="rgb24")))
        video.mux(stream.encode())
    data = (tmp_path / "a.mp4").read_bytes()
    (tmp_path / "a.mp4").write_bytes(data[: int(0.9 * len(data))])
    with pytest.raises(ValueError, match=r"a\.mp4: frame \d+ cannot be decoded"):
        list(decode(tmp_path / "a.mp4"))


@pytest.mark.parametrize("share", [0.5, 0.9])
def test_a_gif_may_hold_its_last_picture_but_not_lack_it(tmp_path, share):
    pictures, path = [Image.fromarray(frame) for frame in FRAMES], tmp_path / "a.gif"
    lengths = [50] * 11 + [2000]
    pictures[0].save(path, save_all=True, append_images=pictures[1:], duration=lengths)
    assert len(list(decode(path))) == 12
    path.write_bytes(path.read_bytes()[: int(share * path.stat().st_size)])
    with pytest.raises(ValueError, match=r"a\.gif: frame \d+ cannot be decoded"):
        list(decode(path))


@pytest.mark.parametrize("rate", [Fraction(1, 2), Fraction(1, 30), 1])
@pytest.mark.parametrize("suffix", ["mp4", "mkv"])
def test_time_lapses_play_at_their_rate(tmp_path, rate, suffix):
    path = write(tmp_path / f"lapse.{suffix}", rate=rate)
    assert frame_rate(path) == pytest.approx(float(rate))
    assert find_shots(path)[0].rate == pytest.approx(float(rate))


def two_streams(path, default):
    """Two video streams of different size, of which one is marked as default."""
    with av.open(path, "w") as video:
        streams = [video.add_stream("libx264", rate=25) for _ in range(2)]
        for stream, size in zip(streams, [(60, 98), (30, 48)], strict=True):
            stream.cctx.height, stream.cctx.width, stream.cctx.pix_fmt = *size, "yuv420p"
            stream.disposition = Disposition.default if stream.index == default else Disposition(0)
        for frame in FRAMES:
            for stream in streams:
                small = np.ascontiguousarray(frame[: stream.cctx.height, : stream.cctx.width])
                video.mux(stream.encode(av.VideoFrame.from_ndarray(small, format="rgb24")))
        for stream in streams:
            video.mux(stream.encode())


@pytest.mark.parametrize("default", [0, 1])
def test_of_several_streams_the_default_is_read_and_others_are_named(tmp_path, capsys, default):
    two_streams(tmp_path / "a.mkv", default)
    sizes, names = [(60, 98), (30, 48)], ["98 x 60", "48 x 30"]
    assert next(decode(tmp_path / "a.mkv")).shape[:2] == sizes[default]
    other = f"other video streams are ignored: {1 - default} ({names[1 - default]})"
    assert other in capsys.readouterr().out


def add_sound(container, seconds):
    """Silence, in a container whose other streams have no packets to come."""
    stream = container.streams.audio[0]
    for index in range(int(seconds * 44100 / 1024)):
        samples = np.zeros((1, 1024), np.float32)
        frame = av.AudioFrame.from_ndarray(samples, format="fltp", layout="mono")
        frame.sample_rate, frame.pts = 44100, 1024 * index
        container.mux(stream.encode(frame))
    container.mux(stream.encode())


@pytest.mark.parametrize("suffix", ["mp4", "mkv", "flv"])
def test_sound_may_be_longer_than_the_video(tmp_path, suffix):
    with av.open(tmp_path / f"a.{suffix}", "w") as video:
        stream = video.add_stream("libx264", rate=25)
        stream.cctx.height, stream.cctx.width, stream.cctx.pix_fmt = 60, 98, "yuv420p"
        video.add_stream("aac", rate=44100, layout="mono")
        for frame in FRAMES:
            video.mux(stream.encode(av.VideoFrame.from_ndarray(frame, format="rgb24")))
        video.mux(stream.encode())
        add_sound(video, 2)
    assert len(list(decode(tmp_path / f"a.{suffix}"))) == 12


def test_sound_alone_is_told(tmp_path):
    with av.open(tmp_path / "a.mp4", "w") as sound:
        sound.add_stream("aac", rate=44100, layout="mono")
        add_sound(sound, 0.5)
    for read in (frame_rate, aspect_of, find_shots):
        with pytest.raises(ValueError, match=r"a\.mp4: .*audio"):
            read(tmp_path / "a.mp4")


# What a matrix shows of a picture: by what it does to steps in x and in y.
MATRICES = {
    "mirrored": ((-1, 0, 0, 1), lambda x: x[:, ::-1]),
    "upside down": ((1, 0, 0, -1), lambda x: x[::-1]),
    "half a turn": ((-1, 0, 0, -1), lambda x: x[::-1, ::-1]),
    "clockwise": ((0, 1, -1, 0), lambda x: np.rot90(x, -1)),
    "counter-clockwise": ((0, -1, 1, 0), lambda x: np.rot90(x)),
    "transposed": ((0, 1, 1, 0), lambda x: x.swapaxes(0, 1)),
    "transposed the other way": ((0, -1, -1, 0), lambda x: x[::-1, ::-1].swapaxes(0, 1)),
}


@pytest.mark.parametrize("name", MATRICES)
def test_turned_and_mirrored_video_is_upright(tmp_path, name, capsys):
    path = write(tmp_path / "a.mp4", FRAMES[:2])
    plain = next(decode(path))
    set_matrix(path, *MATRICES[name][0])
    np.testing.assert_array_equal(next(decode(path)), MATRICES[name][1](plain))
    assert capsys.readouterr().out == ""


@pytest.mark.parametrize("angle", [20, -20])
def test_an_odd_angle_is_said(tmp_path, capsys, angle):
    path = write(tmp_path / "a.mp4", FRAMES[:2])
    plain = next(decode(path))
    cosine, sine = np.cos(np.radians(angle)), np.sin(np.radians(angle))
    set_matrix(path, cosine, sine, -sine, cosine)
    np.testing.assert_array_equal(next(decode(path)), plain)
    assert "a.mp4: a rotation of 20 degrees" in capsys.readouterr().out


def test_pixels_keep_their_shape(tmp_path):
    """They are stored as they are, and overlays and sheets show them as wide as they are."""
    path = write(tmp_path / "a.mp4", sample_aspect_ratio=Fraction(2))
    assert next(decode(path)).shape[:2] == (60, 98)
    assert aspect_of(path) == find_shots(path)[0].aspect == 2
    set_matrix(path, 0, 1, -1, 0)
    assert aspect_of(path) == 0.5
    path = write(tmp_path / "b.mp4", sample_aspect_ratio=Fraction(1, 3000))
    assert aspect_of(path) == 1  # nobody made them so


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "codec", "pixels", "tuning"),
    [
        ("a.webm", "libvpx-vp9", "yuva420p", {"auto-alt-ref": "0"}),
        ("a.webm", "libvpx", "yuva420p", {"auto-alt-ref": "0"}),
        ("a.mov", "prores_ks", "yuva444p10le", {"profile": "4444"}),
        ("a.mov", "qtrle", "argb", {}),
    ],
)
def test_what_is_transparent_in_a_video_is_grey(tmp_path, name, codec, pixels, tuning):
    alpha = np.zeros((60, 98), np.uint8)
    alpha[10:50, 20:60] = 255
    noise = np.random.default_rng(0).integers(0, 255, (12, 60, 98, 3), np.uint8)
    frames = [
        np.dstack([np.where(alpha[..., None], f, n), alpha])
        for f, n in zip(FRAMES, noise, strict=True)
    ]
    read = np.stack(list(decode(write(tmp_path / name, frames, codec, pixels, tuning=tuning))))
    assert np.abs(read[:, :4].astype(int) - UNSEEN).mean() < 4  # WebM's alpha is not exact
    assert np.abs(read[:, 20:40, 30:50] - np.stack(FRAMES)[:, 20:40, 30:50].astype(int)).mean() < 15


def test_names_with_a_colon_are_no_protocol(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("at 12:30").mkdir()
    write_video(FRAMES, Path("at 12:30/cam:1.mp4"), 25)
    clip = Path("at 12:30/cam:1.mp4").rename("cam:1.mp4")
    assert len(list(decode(clip))) == len(FRAMES) and frame_rate(clip) == 25


def test_no_video_is_read_from_text(tmp_path):
    (tmp_path / "notes.txt").write_text("none of this is a video\n" * 100)
    with pytest.raises(ValueError, match=r"notes\.txt: frame 0 cannot be decoded \(it is text\)"):
        list(decode(tmp_path / "notes.txt"))


def test_a_photo_is_not_its_preview(tmp_path):
    picture = tmp_path / "photo.heic"  # AVIF, which is built alike
    Image.fromarray(FRAMES[0]).save(picture, format="AVIF")
    picture.write_bytes(picture.read_bytes().replace(b"ftypavif", b"ftypheic", 1))
    with pytest.raises(ValueError, match=r"photo\.heic: .*HEIC"):
        list(decode(picture))


def test_a_codec_that_nothing_decodes_is_told(tmp_path):
    clip = write(tmp_path / "a.avi", codec="mpeg4")
    clip.write_bytes(clip.read_bytes().replace(b"FMP4", b"ZZZZ"))
    with pytest.raises(ValueError, match=r"a\.avi: .*codec"):
        find_shots(clip)
