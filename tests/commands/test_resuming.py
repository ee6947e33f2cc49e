"""After an interruption, the same command continues and gives the files of an unbroken run."""

import subprocess
import sys
from functools import partial
from itertools import count
from pathlib import Path

import numpy as np
import pytest

from lrtl.clips import training_free
from lrtl.clips.folder import UNFINISHED
from lrtl.commands.segment import segment_clips
from lrtl.evaluate.metrics import jaccard
from lrtl.files.images import read_mask
from lrtl.inference import small_objects, streaming
from lrtl.postprocess.probe import Probe
from tests.datasets.videos import write_video
from tests.inference.helpers import Colours, crosses
from tests.recordings import CAR, GREEN, RED, WALKER, record, turned, yard

SMALL_WINDOWS = {"WINDOW_BYTES": 0, "LOOKAHEAD": 6, "MIN_STEP": 12, "MIN_FLOWLESS_FRAMES": 40}
KILLED = f"""
import os, sys
from lrtl.__main__ import main
from lrtl.clips.results import Results
from lrtl.inference import streaming
vars(streaming).update({SMALL_WINDOWS})
put = Results.put
Results.put = lambda self, index, *rest: put(self, index, *rest) if index < 30 else os._exit(9)
main()
"""

# The killed process shares no results, so it also shows that flow and networks are reproducible.
pytestmark = [pytest.mark.long, pytest.mark.usefixtures("repeated_frames")]


def outputs(folder):
    paths = (path for path in Path(folder).rglob("*") if path.is_file())
    return {path.relative_to(folder): path.read_bytes() for path in paths}


@pytest.fixture(scope="module")
def recording(tmp_path_factory):
    """A camera stands, turns and stands again, while a car passes and rests; and its outputs."""
    folder, steps = tmp_path_factory.mktemp("a"), np.cumsum([not 60 < t < 85 for t in range(115)])

    def things(t):
        return [(40 + 3 * int(steps[t]), 120, CAR, RED), (300 - 7 * t, 50, WALKER, GREEN)]

    write_video(folder / "a.mp4", turned(record(115, things, yard(400))[0], 26, 40, 4))
    with pytest.MonkeyPatch.context() as patch:
        use_small_windows(patch)
        segment_clips([folder / "a.mp4"], out=folder / "out", threads=2)
    return folder / "a.mp4", outputs(folder / "out")


def use_small_windows(patch):
    for name, value in SMALL_WINDOWS.items():
        patch.setattr(streaming, name, value)


@pytest.fixture
def linked(monkeypatch):
    """Use small windows, and list the frames that are linked."""
    use_small_windows(monkeypatch)
    indices, add = [], training_free._Linked.add
    monkeypatch.setattr(
        training_free._Linked, "add", lambda s, one: indices.append(one.index) or add(s, one)
    )
    return indices


def stop_after_a_window(patch):
    commit = training_free.Journal.commit

    def stop(journal):
        commit(journal)
        if journal.path.suffix == ".masks":
            raise KeyboardInterrupt

    patch.setattr(training_free.Journal, "commit", stop)


def test_a_run_that_is_stopped_after_every_window_repeats_no_frame(
    recording, linked, monkeypatch, tmp_path
):
    clip, unbroken = recording
    stop_after_a_window(monkeypatch)
    for calls in count(1):  # noqa: B007
        try:
            segment_clips([clip], out=tmp_path, threads=1)
            break
        except KeyboardInterrupt:
            assert not (tmp_path / "a").exists()
    assert calls > 6 and linked == sorted({*linked}) and len(linked) < 115
    assert outputs(tmp_path) == unbroken and not (tmp_path / "pipeline" / UNFINISHED).exists()


@pytest.mark.usefixtures("dinov2_weights")
def test_the_second_look_resumes_with_the_same_masks_and_one_id(linked, monkeypatch, tmp_path):
    """Colours stand in for DINOv2's features."""
    areas = []

    def describe(_probe, picture, soft, area):
        areas.append(area)
        return Colours().describe(picture, soft, area)

    monkeypatch.setattr(Probe, "describe", describe)
    window, truth = crosses([(300, 200)], 80, rows=480, length=26)
    write_video(clip := tmp_path / "a.mp4", window.frames[:, :, :852])
    segment = partial(segment_clips, [clip], threads=1, refine=True)
    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        stop_after_a_window(patch)
        segment(out=tmp_path / "resumed")
    assert 0 < len(linked) < len(truth)
    areas.clear()
    segment(out=tmp_path / "resumed")
    assert linked == [*range(len(truth))] and small_objects.INPUT_SIZE in areas
    segment(out=tmp_path / "whole")
    assert outputs(tmp_path / "resumed") == outputs(tmp_path / "whole")
    ids = np.stack([*map(read_mask, sorted(tmp_path.glob("resumed/a_objects/*.png")))])
    assert jaccard(ids == 1, truth[:, :, :852]) > 0.8


def test_a_killed_process_loses_only_its_last_window(recording, linked, tmp_path):
    clip, unbroken = recording
    command = [sys.executable, "-c", KILLED, "segment", clip, "-o", tmp_path, "--threads", "1"]
    assert subprocess.run(command, capture_output=True).returncode == 9
    segment_clips([clip], out=tmp_path, threads=1)
    assert linked[0] == 24 and outputs(tmp_path) == unbroken


@pytest.mark.parametrize("change", ["setting", "damage"])
def test_unfinished_work_that_does_not_fit_is_not_used(
    recording, linked, monkeypatch, tmp_path, change
):
    stop_after_a_window(monkeypatch)
    for flags in ({}, {"drop_parallax": change == "setting"}):
        with pytest.raises(KeyboardInterrupt):
            segment_clips([recording[0]], out=tmp_path, threads=1, frames="0:30", **flags)
        for path in (tmp_path / "pipeline" / UNFINISHED).iterdir() if change == "damage" else ():
            path.write_bytes(path.read_bytes()[:9000])
    assert linked == [*range(12)] * 2
