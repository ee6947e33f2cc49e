"""Arguments of `lrtl segment` and `lrtl.segment`."""

import tempfile
from pathlib import Path

import numpy as np
import pytest
import torch
from PIL import Image

import lrtl
from lrtl.clips.qualities import QUALITIES
from lrtl.clips.timing import Timing
from lrtl.commands.command_line import app, parse
from lrtl.commands.segment import segment_clips
from lrtl.media.arrays import as_frames
from tests.clips.fakes import clip_at, contents, segmented  # noqa: F401
from tests.commands.helpers import pan

pytestmark = pytest.mark.usefixtures("segmented")

OUT = Path("out")


def test_an_export_gives_the_reason_why_a_clip_was_refused(caplog):
    clips = [clip_at(Path("long.mp4"), 8), clip_at(Path("short.mp4"), 2)]
    with pytest.raises(ValueError, match=r"short\.mp4"):
        segment_clips(clips, out=OUT, times="0.2-")
    caplog.clear()
    assert app.meta(["export", "out", "--to=csv", "-o", "a.csv"], result_action="return_value") == 0
    assert "choose an earlier range" in caplog.text and "repeat" not in caplog.text


@pytest.mark.parametrize(("text", "fps"), [("30000/1001", 30000 / 1001), ("12,5", 12.5), ("8", 8)])
def test_a_frame_rate_may_be_a_fraction(text, fps):
    given = parse(["segment", "a", "-o", "out", "--fps", text])[1].arguments["fps"]
    assert Timing.parse(None, given).fps == fps
    with pytest.raises(ValueError, match="--fps"):
        Timing.parse(None, f"{text}/0")


def test_arrays_of_other_shapes_are_named(tmp_path, monkeypatch):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    frames = np.stack(pan(0, 6))
    other = "expected uint8 \\(F, H, W, 3\\)"
    for given, error in (
        (frames / 255, rf"frames are float64 \(6, 60, 98, 3\), {other}"),
        (frames[0], rf"frames are uint8 \(60, 98, 3\), {other}"),
        ([*frames[:2], frames[0, :9]], r"frame 2 is uint8 \(9, 98, 3\), expected uint8 \(60, 98"),
        ([*frames[:2], frames[0] / 255], r"frame 2 is float64 \(60, 98, 3\), expected uint8"),
        (list(frames[..., 0]), rf"frames are uint8 \(6, 60, 98\), {other}"),
        ([], "number of frames is 0, expected 2 or more"),
        (frames[:1], "number of frames is 1, expected 2 or more"),
        ("none.mp4", "there is no none.mp4"),
        (None, "frames are a NoneType, expected arrays"),
    ):
        with pytest.raises(ValueError, match=error):
            lrtl.segment(given)
    assert list(tmp_path.iterdir()) == []
    expected = as_frames(frames)
    for given in (list(frames), tuple(map(Image.fromarray, frames)), torch.from_numpy(frames)):
        assert np.array_equal(as_frames(given), expected)


def test_what_cannot_be_segmented_is_named():
    clips = [clip_at(Path("clip.mp4"))]
    with pytest.raises(ValueError, match=r"'fast'.*instant or sam2.*lrtl init"):
        lrtl.segment(clips[0], "fast")
    with pytest.raises(ValueError, match="--frames"):
        segment_clips(clips, out=OUT, frames="5")


def test_nothing_of_the_users_own_is_replaced(tmp_path):
    """The output may hold no clip and no files of something else, not even beside the clip."""
    clip_at(Path("videos/clip.mp4"))
    Path("other").mkdir()
    Path("other/thesis.txt").write_text("years of work")
    before = contents(tmp_path)
    for clip, out, error in (
        ("videos/clip.mp4", ".", "overlap"),
        ("videos", "videos", "overlap"),
        ("videos/clip.mp4", "videos/clip.mp4", "overlap"),
        ("videos", "other", "^other .*-o"),
        ("videos", "other/thesis.txt", "^other/thesis.txt .*-o"),
    ):
        with pytest.raises(ValueError, match=error):
            segment_clips([Path(clip)], out=Path(out))
    assert contents(tmp_path) == before


def test_the_help_fits_a_screen_and_prices_every_quality(capsys, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    assert app.meta(["segment", "--help"], result_action="return_value") in (0, None)
    text = capsys.readouterr().out
    assert len(text.splitlines()) <= 60 and text.index("--refine") < text.index("--quality")
    assert all(f" {name}: " in text and "download" in QUALITIES[name] for name in QUALITIES)
