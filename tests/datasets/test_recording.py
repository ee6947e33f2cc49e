"""What a plan reads of a user's video, and what is left of a damaged one."""

import av
import numpy as np
import pytest

from lrtl.datasets import recording
from lrtl.datasets.folder_rules import annotation_warnings
from lrtl.datasets.layout import Sequence
from lrtl.datasets.recording import is_brief, is_readable
from lrtl.datasets.registry import prepare
from lrtl.files.images import write_mask
from lrtl.workflow.planning import lengths

COUNT, SIZE = 40, (48, 64)


def write(path, damaged=(), keys=10, codec="mpeg4", size=SIZE):
    """Write a video whose frame `t` has the grey level `5 * t`. Some packets hold no picture."""
    with av.open(path, "w") as file:
        stream = file.add_stream(codec, 25, options={"g": str(keys), "sc_threshold": "1e9"})
        stream.cctx.height, stream.cctx.width = size
        greys = (np.full((*size, 3), 5 * t, np.uint8) for t in range(COUNT))
        frames = [*(av.VideoFrame.from_ndarray(grey, format="rgb24") for grey in greys), None]
        for t, packet in enumerate(packet for frame in frames for packet in stream.encode(frame)):
            if t in damaged:
                packet.update(b"\xff" * packet.size)
            file.mux(packet)
    return path


@pytest.mark.parametrize(("suffix", "codec"), [("mkv", "mpeg4"), ("ts", "mpeg2video")])
def test_a_long_video_is_not_indexed(tmp_path, monkeypatch, suffix, codec):
    path = write(tmp_path / f"a.{suffix}", codec=codec)
    assert is_brief(path, COUNT)
    monkeypatch.setattr("lrtl.media.index._index", None)
    assert is_readable(path) and not is_brief(path, COUNT - 1)


def test_a_later_plan_opens_no_video(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / ".snakemake").mkdir()
    monkeypatch.setattr("lrtl.files.digests.CLOCK_TICK_NS", 0)
    path = write(tmp_path / "a.mkv")
    for _ in range(2):
        assert is_readable.__wrapped__(path) and is_brief.__wrapped__(path, COUNT)
        monkeypatch.setattr(recording, "open_video", None)


def test_a_video_without_a_duration_is_measured_by_its_start(tmp_path, monkeypatch):
    path = write(tmp_path / "a.m2v", keys=1, codec="mpeg2video")
    monkeypatch.setattr("lrtl.media.index._index", None)
    monkeypatch.setattr(lengths, "MAX_COUNTED_BYTES", 0)
    monkeypatch.setattr(lengths, "MIN_COUNTED_FRAMES", 10)
    assert lengths._measure_video(path)[0] == pytest.approx(COUNT, rel=0.2)


@pytest.mark.parametrize("suffix", ["mp4", "mkv"])
@pytest.mark.parametrize(
    ("damaged", "keys", "expected"), [(range(COUNT), 10, False), ([0], 99, False), ([0], 10, True)]
)
def test_a_readable_video_has_intact_frames(tmp_path, suffix, damaged, keys, expected):
    assert is_readable(write(tmp_path / f"a.{suffix}", damaged, keys)) == expected


def test_a_damaged_video_is_prepared_without_its_damaged_frames(tmp_path, caplog):
    for t in (15, 25):
        write_mask(tmp_path / f"masks/{t:05}.png", np.tri(*SIZE, dtype=np.uint8))
    prepare("mine", "a", tmp_path / "a", [write(tmp_path / "a.mp4", [13]), tmp_path / "masks"])
    sequence = Sequence.open(tmp_path / "a")
    assert [*map(int, sequence.frames)] == [*range(13), *range(20, COUNT)]
    assert sequence.frame(13).mean() == pytest.approx(5 * 20, abs=2)
    assert sequence.annotated == ("00025",) and "a.mp4: skipping" in caplog.text
    assert "00015.png" in annotation_warnings(sequence.folder)[0]


def test_a_video_is_prepared_up_to_a_change_of_size(tmp_path, caplog):
    parts = (
        write(tmp_path / "a.m2v", codec="mpeg2video", size=s).read_bytes() for s in (SIZE, (32, 32))
    )
    (tmp_path / "b.m2v").write_bytes(b"".join(parts))
    prepare("mine", "b", tmp_path / "b", [tmp_path / "b.m2v"])
    assert COUNT - 2 < len(Sequence.open(tmp_path / "b").frames) <= COUNT and "b.m2v" in caplog.text
