"""Damage stays local, frames keep their numbers and times, and late frames are reached quickly."""

import re
from fractions import Fraction

import av
import cv2
import numpy as np
import pytest
from PIL import Image

from lrtl.figures.videos import OPAQUE, PREVIEW, write_video
from lrtl.media import damage
from lrtl.media.decoding import frame_times, read_frames

GRAIN = cv2.blur(np.random.default_rng(0).integers(0, 255, (96, 400, 3), np.uint8), (2, 2))
FRAMES = [np.ascontiguousarray(GRAIN[:, 2 * t : 2 * t + 128]) // 2 + t for t in range(50)]
X264 = {"g": "10", "bf": "0", "sc_threshold": "0", "crf": "8", "threads": "1"}
X265 = "log-level=none:keyint=10:scenecut=0:pools=none:frame-threads=1"
KINDS = {
    "plain.ts": ("libx264", X264),
    "plain.mp4": ("libx264", X264),
    "reordered.mp4": ("libx264", X264 | {"bf": "3", "b_strategy": "0"}),
    "open.mkv": ("libx264", X264 | {"bf": "3", "b_strategy": "0", "x264-params": "open-gop=1"}),
    "refresh.mkv": ("libx264", X264 | {"intra-refresh": "1"}),
    "reordered.avi": ("libx264", X264 | {"bf": "2", "b_strategy": "0"}),
    "raw.h264": ("libx264", X264 | {"bf": "2", "b_strategy": "0"}),
    "hevc.mp4": ("libx265", {"x265-params": X265, "preset": "ultrafast"}),
    "hevc.ts": ("libx265", {"x265-params": f"{X265}:open-gop=0:bframes=0", "preset": "ultrafast"}),
    "vp9.webm": ("libvpx-vp9", {"g": "10", "cpu-used": "8", "deadline": "realtime"}),
    "vp8.webm": ("libvpx", {"g": "10", "cpu-used": "8"}),
    "mpeg2.ts": ("mpeg2video", {"g": "10", "bf": "2", "b": "2M"}),
    "mpeg4.avi": ("mpeg4", {"g": "10", "b": "2M"}),
    "mjpeg.avi": ("mjpeg", {"strict": "-2"}),
}
VARIABLE = [*range(25), *range(25, 150, 5)]  # in 25ths of a second


def write(path, ticks=range(50), spoil=None, **muxing):
    """Write a kind of video; `spoil` changes the data of the packet of a frame."""
    codec, options = KINDS[path.name]
    with av.open(path, "w", container_options=muxing) as video:
        stream = video.add_stream(codec, 25, options=options)
        stream.codec_context.height, stream.codec_context.width = FRAMES[0].shape[:2]
        packets = []
        for frame, tick in zip(FRAMES, ticks, strict=False):
            picture = av.VideoFrame.from_ndarray(frame, "rgb24")
            picture.pts, picture.time_base = tick, Fraction(1, 25)
            packets += stream.encode(picture)
        video.mux(packets + stream.encode())
    with av.open(path) as video:
        stored = sorted((p for p in video.demux() if p.size and spoil), key=lambda p: p.pts)
    data = bytearray(path.read_bytes())
    for number, change in (spoil or {}).items():
        start = data.index(old := bytes(stored[number]), stored[number].pos)
        data[start : start + len(old)] = change(old)
    path.write_bytes(data)
    return path


def reference(path):
    with av.open(path) as video:
        return [frame.to_ndarray(format="rgb24") for frame in video.decode(video=0)]


def noise(data):
    return b"\xff" * len(data)


def half(data):
    return data[: len(data) // 2].ljust(len(data), b"\0")


def damaged_in(path, first=0):
    list(read_frames(path, first, skip_damaged=True, damaged=(damaged := [])))
    return damaged


def assert_frames(frames, numbers, pictures):
    assert [frame.number for frame in frames] == list(numbers)
    assert all(np.array_equal(frame.picture, pictures[frame.number]) for frame in frames)


@pytest.mark.long
@pytest.mark.parametrize("name", KINDS)
def test_any_range_has_the_frames_and_times_of_plain_decoding(tmp_path, name):
    pictures = reference(path := write(tmp_path / name))
    for first, end, every in [(0, None, 1), (29, 43, 1), (40, None, 3), (49, 70, 1), (50, None, 1)]:
        frames = list(read_frames(path, first, end, every))
        assert_frames(frames, range(50)[first:end:every], pictures)
        assert [f.time for f in frames] == pytest.approx([f.number / 25 for f in frames])
    assert frame_times(path) == pytest.approx(np.arange(50) / 25)


@pytest.mark.parametrize("name", ["plain.ts", "reordered.mp4", "open.mkv", "hevc.mp4", "mpeg4.avi"])
def test_a_late_frame_costs_at_most_two_key_intervals(tmp_path, monkeypatch, name):
    path, sent, send = write(tmp_path / name), [], damage._Decoder._send
    monkeypatch.setattr(damage._Decoder, "_send", lambda *a: sent.append(1) or send(*a))
    assert next(read_frames(path, 45)).number == 45
    assert len(sent) <= 24


def test_a_lost_packet_spoils_the_frames_up_to_the_next_key_frame(tmp_path):
    pictures = reference(path := write(tmp_path / "plain.ts"))
    with av.open(path) as video:
        lost = [packet.pos for packet in video.demux()][10] + 4 * 188
    path.write_bytes(path.read_bytes()[:lost] + path.read_bytes()[lost + 188 :])
    assert_frames(list(read_frames(path, 0, 10)), range(10), pictures)
    assert_frames(list(read_frames(path, 20)), range(20, 50), pictures)
    assert_frames(list(read_frames(path, 5, None, 20)), [5, 25, 45], pictures)
    with pytest.raises(ValueError, match=r"plain\.ts: frame 10 .*--skip-damaged.* 0:10 .* 20:"):
        list(read_frames(path))
    with pytest.raises(ValueError, match=r"plain\.ts: frame 15 "):
        list(read_frames(path, 15))
    assert damaged_in(path) == [*range(10, 20)]


@pytest.mark.parametrize("name", ["plain.ts", "hevc.ts"])
def test_losses_that_the_decoder_overlooks_are_found_in_a_transport_stream(tmp_path, name):
    data = (path := write(tmp_path / name)).read_bytes()
    with av.open(path) as video:
        at = [packet.pos for packet in video.demux()]
    path.write_bytes(data[: at[14]] + data[at[15] :])  # a whole frame
    assert damaged_in(path) == [*range(14, 19)]
    path.write_bytes(data[: at[20] + 4 * 188] + data[at[20] + 5 * 188 :])
    assert damaged_in(path) == [*range(20, 30)]


@pytest.mark.long
@pytest.mark.parametrize("at", [0, 13, 20, 49])
@pytest.mark.parametrize(
    "name", ["plain.mp4", "reordered.mp4", "open.mkv", "hevc.mp4", "vp9.webm", "mjpeg.avi"]
)
def test_frames_around_a_destroyed_one_keep_their_numbers(tmp_path, name, at):
    pictures = reference(write(tmp_path / name))
    path = write(tmp_path / name, spoil={at: noise})
    frames, damaged = list(read_frames(path, skip_damaged=True)), damaged_in(path)
    assert at in damaged and len(damaged) <= 14
    assert_frames(frames, [n for n in range(50) if n not in damaged], pictures)
    assert [f.time for f in frames] == pytest.approx([f.number / 25 for f in frames])
    for first in (at, 33, 47):  # where reading begins changes nothing
        assert damaged_in(path, first) == [number for number in damaged if number >= first]


def test_a_small_picture_is_the_average_of_the_large_one(tmp_path):
    frame = next(read_frames(write(tmp_path / "plain.mp4", range(2))))
    expected = cv2.resize(frame.picture, (16, 12), interpolation=cv2.INTER_AREA)
    assert np.abs(frame.resized((12, 16)).astype(int) - expected).mean() < 3


def test_damage_to_a_frame_that_is_no_reference_does_not_spread(tmp_path):
    path = write(tmp_path / "reordered.mp4", spoil={11: half})
    assert damaged_in(path) == [11]


@pytest.mark.long
def test_a_recording_may_begin_between_key_frames_and_restart_its_clock(tmp_path):
    path = write(tmp_path / "plain.ts")
    with av.open(path) as video:
        begin = [packet.pos for packet in video.demux()][4]
    data = path.read_bytes()
    for content, count in [(data[: 3 * 188] + data[begin:], 40), (data + data, 100)]:
        path.write_bytes(content)
        assert_frames(list(read_frames(path, 35)), range(35, count), reference(path))
        assert frame_times(path) == pytest.approx(np.arange(count) / 25)


def test_the_frames_before_a_lost_end_are_readable(tmp_path):
    pictures, said = reference(path := write(tmp_path / "open.mkv")), []
    path.write_bytes(path.read_bytes()[: path.stat().st_size * 3 // 4])
    assert_frames(list(read_frames(path, 5, 25)), range(5, 25), pictures)
    for first in (0, 48):
        with pytest.raises(ValueError, match=r"open\.mkv: frame \d+ .*--skip-damaged"):
            list(read_frames(path, first))
    assert 25 < len(list(read_frames(path, skip_damaged=True, say=said.append))) < 50
    assert "lost" in said[0]


@pytest.mark.parametrize("spoil", [None, {12: noise}])
@pytest.mark.parametrize("kept", [40, 42, 44])
def test_a_truncated_mp4_states_its_loss_and_only_ranges_that_can_be_read(tmp_path, kept, spoil):
    path = write(tmp_path / "reordered.mp4", spoil=spoil, movflags="faststart")
    with av.open(path) as video:
        cut = [packet.pos + packet.size // 2 for packet in video.demux() if packet.size][kept]
    path.write_bytes(path.read_bytes()[:cut])
    with pytest.raises(ValueError, match=f"lacks {49 - kept} of its 50 frames") as refusal:
        list(read_frames(path))
    ranges = re.findall(r"--frames (\d+):(\d*)", str(refusal.value))
    assert len(ranges) == (2 if spoil else 1)
    for first, end in ranges:
        assert len(list(read_frames(path, int(first), int(end)))) == int(end) - int(first)


def test_a_damaged_file_of_a_folder_is_one_damaged_frame(tmp_path):
    for t in range(6):
        Image.fromarray(FRAMES[t]).save(tmp_path / f"{t}.png")
    for t in (0, 3):
        (tmp_path / f"{t}.png").write_bytes((tmp_path / f"{t}.png").read_bytes()[:300])
    assert_frames(list(read_frames(tmp_path, 4)), [4, 5], FRAMES)
    with pytest.raises(ValueError, match=r"3\.png.*--skip-damaged"):
        list(read_frames(tmp_path, 1))
    assert damaged_in(tmp_path) == [0, 3]
    assert next(read_frames(tmp_path, 1)).time is frame_times(tmp_path) is None


def test_an_animation_has_the_times_of_its_pages(tmp_path):
    first, *others = map(Image.fromarray, FRAMES[:3])
    first.save(tmp_path / "a.png", save_all=True, append_images=others, duration=[40, 500, 40])
    assert [frame.time for frame in read_frames(tmp_path / "a.png", 1)] == [0.04, 0.54]
    assert frame_times(tmp_path / "a.png") == [0, 0.04, 0.54]


def test_a_stream_that_could_reorder_frames_but_does_not_keeps_its_times(tmp_path):
    greys = (np.full((32, 48, 3), 20 + 15 * t, np.uint8) for t in range(5))
    write_video(greys, tmp_path / "a.mp4", 3, times=(times := [0, 0.04, 0.32, 2.92, 2.96]))
    assert frame_times(tmp_path / "a.mp4") == pytest.approx(times, abs=0.001)


def test_a_gap_of_two_days_is_not_counted_as_frames(tmp_path):
    ticks = [*range(10), *range(4_320_000, 4_320_010)]
    frames = list(read_frames(write(tmp_path / "open.mkv", ticks)))
    assert [frame.time for frame in frames] == pytest.approx(np.array(ticks) / 25)


@pytest.mark.parametrize("ticks", [VARIABLE[15:35], [0, 1, 2, 4_320_000, 4_320_001], [7, 7, 9]])
@pytest.mark.parametrize(("kind", "channels"), [(OPAQUE, 3), (PREVIEW, 3), (OPAQUE, 4)])
def test_written_videos_keep_their_times(tmp_path, ticks, kind, channels):
    times = np.array(ticks) / 25
    pictures = [np.full((32, 32, channels), 9 * t, np.uint8) for t in range(len(ticks))]
    write_video(pictures, tmp_path / "video", 10, 1, kind, times)
    with av.open(tmp_path / "video") as video:
        written = [frame.time for frame in video.decode(video=0)]
    assert written == pytest.approx(times - times[0], abs=0.0011)
