"""Inputs above a limit are refused from their headers: most of these files hold no pixels."""

import struct
import zipfile
import zlib
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import pytest
from PIL import Image

from lrtl.files import limits
from lrtl.files.archive import Archive
from lrtl.files.images import read_image, read_mask
from lrtl.files.limits import MAX_FRAMES, TooLarge
from lrtl.media.arrays import as_frames
from lrtl.media.decoding import decode, frame_rate
from lrtl.media.paths import held_in
from tests.media.helpers import FRAMES, write

pytestmark = pytest.mark.filterwarnings("error::PIL.Image.DecompressionBombWarning")


def chunk(kind, data):
    return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))


def png(side, bits=8, more=b""):
    header = chunk(b"IHDR", struct.pack(">IIBBBBB", side, side, bits, 2, 0, 0, 0))
    return b"\x89PNG\r\n\x1a\n" + header + more + chunk(b"IDAT", b"\x78") + chunk(b"IEND", b"")


@pytest.mark.parametrize("side", [8193, 12000, 30000])  # Pillow is silent, warns and refuses
@pytest.mark.parametrize("bits", [8, 16])
def test_large_images_are_refused_by_every_reader(tmp_path, side, bits):
    path = tmp_path / "0.png"
    path.write_bytes(png(side, bits))
    with zipfile.ZipFile(tmp_path / "a.zip", "w") as archive:
        archive.write(path, "0.png")
    assert held_in(tmp_path).images == [path]
    for read in (
        lambda: next(decode(path)),
        lambda: next(decode(tmp_path)),
        lambda: read_image(path),
        lambda: read_mask(path),
        lambda: Archive(tmp_path / "a.zip").image("0.png", "RGB"),
    ):
        with pytest.raises(TooLarge, match=rf"0\.png: {side} x {side}"):
            read()


@pytest.mark.parametrize("kind", [np.uint8, np.float32])  # Pillow cannot open the second
def test_a_later_page_of_a_tiff_is_checked_first(tmp_path, monkeypatch, kind):
    cv2.imwritemulti(str(tmp_path / "a.tif"), [np.zeros((n, n, 3), kind) for n in (4, 9)])
    monkeypatch.setattr(limits, "MAX_PIXELS", 80)
    with pytest.raises(TooLarge, match=r"a\.tif: 9 x 9"):
        next(decode(tmp_path / "a.tif"))


def mux(path, side, times):
    """Write a video whose packets are empty PNG files, at some times in units of 1/25 s."""
    with av.open(path, "w") as video:
        stream = video.add_stream("png", rate=25)
        stream.cctx.width, stream.cctx.height, stream.cctx.pix_fmt = side, side, "rgb24"
        for time in times:
            packet = av.Packet(png(side))
            packet.stream, packet.time_base = stream, Fraction(1, 25)
            packet.pts = packet.dts = time
            video.mux(packet)
    return path


@pytest.mark.long
@pytest.mark.parametrize("side", [8200, 16000])
@pytest.mark.parametrize("suffix", ["mov", "avi"])
def test_large_videos_are_refused(tmp_path, side, suffix):
    path = mux(tmp_path / f"a.{suffix}", side, range(2))
    for read in (frame_rate, lambda path: next(decode(path))):
        with pytest.raises(TooLarge, match=rf"a\.{suffix}: {side} x {side}"):
            read(path)


def test_a_stated_number_of_frames_is_refused(tmp_path):
    data = bytearray(write(tmp_path / "a.avi", codec="mpeg4").read_bytes())
    struct.pack_into("<I", data, data.index(b"strh") + 40, MAX_FRAMES + 1)
    (tmp_path / "a.avi").write_bytes(data)
    (tmp_path / "a.png").write_bytes(png(4, more=chunk(b"acTL", struct.pack(">II", MAX_FRAMES, 0))))
    for name in ("a.avi", "a.png"):
        with pytest.raises(TooLarge, match=rf"{name}: 3,000,001 frames"):
            next(decode(tmp_path / name))


def test_ffmpeg_does_not_get_to_index_too_many_frames(tmp_path, monkeypatch):
    data = bytearray(write(tmp_path / "a.mp4").read_bytes())
    struct.pack_into(">I", data, data.rindex(b"stsz") + 12, 80_000_000)  # an index of 3 GB
    (tmp_path / "a.mp4").write_bytes(data)
    monkeypatch.setattr(av, "open", None)
    with pytest.raises(TooLarge, match=r"a\.mp4: 80,000,000 frames"):
        next(decode(tmp_path / "a.mp4"))


def test_frames_are_counted_where_no_header_states_them(tmp_path, monkeypatch):
    write(tmp_path / "a.ts")
    write(tmp_path / "a.mkv")
    (tmp_path / "frames").mkdir()
    for t, frame in enumerate(FRAMES):
        Image.fromarray(frame).save(tmp_path / f"frames/{t}.png")
    monkeypatch.setattr(limits, "MAX_FRAMES", len(FRAMES))
    assert len(list(decode(tmp_path / "a.ts"))) == len(FRAMES)
    monkeypatch.setattr(limits, "MAX_FRAMES", len(FRAMES) - 1)
    for read in (
        lambda: list(decode(tmp_path / "a.ts")),
        lambda: next(decode(tmp_path / "a.mkv")),
        lambda: next(decode(tmp_path / "frames")),
        lambda: as_frames(FRAMES),
    ):
        with pytest.raises(TooLarge):
            read()


def test_damaged_headers_name_the_file(tmp_path):
    """Fuzzing found these: Pillow raises ValueError, TypeError and KeyError for them."""
    (tmp_path / "a.ppm").write_bytes(b"P6 x\xff 4 255\n")
    pages = [Image.new("L", (4, 4))] * 2
    for name, old, new in (
        ("no width.tif", b"\x00\x01\x04\x00\x01\x00", b"\x99\x99\x04\x00\x01\x00"),
        (
            "compression.tif",
            b"\x03\x01\x03\x00\x01\0\0\0\x01\x00",
            b"\x03\x01\x03\0\x01\0\0\0\x01\xdf",
        ),
    ):
        pages[0].save(tmp_path / name, save_all=True, append_images=pages[1:])
        before, found, after = (tmp_path / name).read_bytes().rpartition(old)
        assert found
        (tmp_path / name).write_bytes(before + new + after)
    for path in held_in(tmp_path).images + held_in(tmp_path).movies:
        with pytest.raises(ValueError, match=path.name):
            list(decode(path))


def test_the_manual_lists_the_limits():
    manual = (Path(__file__).parents[2] / "docs/inputs.md").read_text()
    for name, value in vars(limits).items():
        if name.startswith("MAX_"):
            assert f"{value:,}" in manual, name


def test_the_size_of_a_y4m_file_tells_that_it_has_too_many_frames(tmp_path, monkeypatch):
    frame = b"FRAME\n" + bytes(4)
    with open(tmp_path / "a.y4m", "wb") as file:  # only the first frames are written
        start = file.write(b"YUV4MPEG2 W2 H2 F30000:1001 Cmono\n")
        file.write(100 * frame)
        file.truncate(start + (MAX_FRAMES + 7) * len(frame))
    with pytest.raises(TooLarge, match=r"a\.y4m: 3,000,007 frames"):
        next(decode(tmp_path / "a.y4m"))
