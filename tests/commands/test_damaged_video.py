"""A recording that lost a packet and changes its rate, from `lrtl segment` to the exports."""

import csv

import av
import pytest

from lrtl.commands.export import export
from lrtl.commands.segment import segment_clips
from lrtl.media.decoding import frame_times
from tests.recordings import CAR, RED, record, yard

pytestmark = pytest.mark.long

TICKS = [*range(14), *range(14, 44, 5)]  # in 25ths of a second


def test_the_frames_after_a_lost_packet_keep_their_numbers_and_times(tmp_path):
    frames, _ = record(20, lambda t: [(30 + 4 * t, 60, CAR, RED)], yard(160, 90))
    with av.open(clip := tmp_path / "a.ts", "w") as video:
        stream = video.add_stream("libx264", 25, options={"g": "10", "bf": "0", "crf": "16"})
        stream.codec_context.height, stream.codec_context.width = frames.shape[1:3]
        for frame, tick in zip(frames, TICKS, strict=True):
            picture = av.VideoFrame.from_ndarray(frame, "rgb24")
            picture.pts = tick
            video.mux(stream.encode(picture))
        video.mux(stream.encode())
    clip.write_bytes(clip.read_bytes()[: 15 * 188] + clip.read_bytes()[16 * 188 :])
    with pytest.raises(ValueError, match="--frames 10:"):
        segment_clips([clip], out=tmp_path / "out", threads=1)
    segment_clips([clip], out=tmp_path / "out", frames="10:20", threads=1)
    for to in ("csv", "alpha"):
        export(tmp_path / "out", to=to, out=tmp_path / to)
    rows = list(csv.DictReader((tmp_path / "csv").read_text().splitlines()))
    assert [(int(row["frame"]), float(row["time"])) for row in rows] == [
        (t, TICKS[t] / 25) for t in range(10, 20)
    ]
    assert [float(row["x"]) for row in rows] == pytest.approx(range(70, 110, 4), abs=2)
    for path in (tmp_path / "out/a.mp4", tmp_path / "alpha/a.webm"):
        assert frame_times(path) == pytest.approx([(t - 10) / 25 for t in TICKS[10:]], abs=0.001)
