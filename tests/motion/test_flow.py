"""The flow of a sequence: DIS against exact flow, gaps, and refusal of what is not finite."""

import cv2
import numpy as np
import pytest
import torch

from lrtl.datasets import demo
from lrtl.datasets.layout import write_sequence
from lrtl.files.formats import same_store
from lrtl.machine.threads import ONE_THREAD
from lrtl.motion.estimators.dis import DisFlow
from lrtl.motion.estimators.raft import Raft
from lrtl.motion.flow import estimate_flow
from lrtl.motion.parts import Part
from lrtl.motion.store import FlowStore
from lrtl.settings.stages import FlowConfig
from tests.conftest import assert_same_bytes


@pytest.mark.long
def test_dis_is_near_the_exact_flow(comet, tmp_path):
    config = FlowConfig("dis", (180, 320), (-1, 2), 1, "float32")
    estimate_flow(comet.folder, tmp_path / "dis.zarr", config)
    store = FlowStore.open(tmp_path / "dis.zarr")
    scene = demo.scene("comet")
    for frame, gap in ((5, -1), (20, 2), (45, 2)):
        error = np.hypot(*(store.read(frame, gap) - scene.flow(frame, gap)))
        assert np.median(error) < 0.5
    with pytest.raises(ValueError, match="no flow from frame 47 at gap 2"):
        store.read(47, 2)


def test_flow_that_is_not_finite_fails_with_its_pair(comet, tmp_path, monkeypatch):
    broken = np.full((1, 2, 180, 320), np.nan, np.float32)
    monkeypatch.setattr(DisFlow, "flow", lambda *frames: broken)
    config = FlowConfig("dis", (180, 320), (1,), 1, "float32")
    with pytest.raises(ValueError, match=r"flow of frame 0 at gap 1 .*not finite"):
        estimate_flow(comet.folder, tmp_path / "dis.zarr", config)
    assert not (tmp_path / "dis.zarr").exists()


@pytest.mark.long
def test_parts_of_a_sequence_make_the_store_that_one_job_makes(comet, tmp_path):
    config = FlowConfig("dis", (90, 160), (-1, 2), 1, "float32")
    estimate_flow(comet.folder, tmp_path / "one.zarr", config)
    for part in ("3/3", "1/3", "2/3"):
        estimate_flow(comet.folder, tmp_path / "parts.zarr", config, part)
        assert not (tmp_path / "parts.zarr").exists()
    estimate_flow(comet.folder, tmp_path / "parts.zarr", config)
    assert_same_bytes(tmp_path / "one.zarr", tmp_path / "parts.zarr")


@pytest.mark.long
def test_flow_is_the_same_when_it_is_resumed_on_other_cores(short, tmp_path):
    torch.manual_seed(0)
    torch.save(Raft(small=True).state_dict(), tmp_path / "raft.pth")
    config = FlowConfig("raft_small", (64, 96), (-1, 2), 2, "float32", tmp_path / "raft.pth")
    with ONE_THREAD:  # as with `--threads 1`
        estimate_flow(short.folder, tmp_path / "whole.zarr", config)
    before = torch.get_num_threads()
    estimate_flow(short.folder, tmp_path / "resumed.zarr", config, "2/3", threads=3)
    estimate_flow(short.folder, tmp_path / "resumed.zarr", config, threads=2)
    assert torch.get_num_threads() == before
    assert_same_bytes(tmp_path / "whole.zarr", tmp_path / "resumed.zarr")


@pytest.mark.long
def test_the_flow_of_another_clip_is_not_gone_on_with(comet, tmp_path, capsys):
    """Of the same name, length and size, as a clip that was cut anew."""
    names = comet.frames
    frames = [(name, comet.folder / f"frames/{names[-1 - t]}.jpg") for t, name in enumerate(names)]
    backwards = ((name, path.read_bytes()) for name, path in frames)
    write_sequence(tmp_path / "back", comet.dataset, comet.name, backwards, [], {})
    config = FlowConfig("dis", (90, 160), (1,), 1, "float32")
    estimate_flow(comet.folder, tmp_path / "dis.zarr", config, "1/2")
    estimate_flow(tmp_path / "back", tmp_path / "dis.zarr", config)
    assert "has other settings; starting again" in capsys.readouterr().out
    estimate_flow(tmp_path / "back", tmp_path / "whole.zarr", config)
    assert_same_bytes(tmp_path / "whole.zarr", tmp_path / "dis.zarr")


@pytest.mark.parametrize("text", ["0/3", "4/3", "2", "a/b", "-1/2"])
def test_a_part_that_is_none_is_named(text):
    with pytest.raises(ValueError, match=f"part is '{text}', expected INDEX/COUNT"):
        Part.parse(text)


def test_parts_share_all_frames():
    for frames, count in ((7, 3), (2, 5), (100, 1)):
        parts = [Part(i, count).of(frames) for i in range(1, count + 1)]
        assert [frame for part in parts for frame in part] == list(range(frames))


def test_no_estimator_replaces_another(comet, tmp_path):
    config = FlowConfig("raft_small", (180, 320), (1,), 12, "float32")
    with pytest.raises(ValueError, match=r"raft_small .*raft-small"):
        estimate_flow(comet.folder, tmp_path / "flow.zarr", config)
    with pytest.raises(ValueError, match=r"size is \(48, 80\), expected .* 57 px for raft_small"):
        FlowConfig("raft_small", (48, 80), (1,), 12, "float32", "weights.pth")
    FlowConfig("raft_small", (57, 80), (1,), 12, "float32", "weights.pth")
    FlowConfig("dis", (48, 80), (1,), 12, "float32")
    with pytest.raises(ValueError, match=r"should be 'raft_large', .* or 'dis'"):
        FlowConfig("raft", (180, 320), (1,), 12, "float32")


@pytest.mark.long
def test_a_store_names_opencv_and_stays_the_same_under_another_version(motions):
    for store in (motions[0].flow, motions[0].tracks):
        earlier = {key: value for key, value in store.attributes.items() if key != "opencv_version"}
        assert store.attributes["opencv_version"] == cv2.__version__
        assert same_store(earlier, store.attributes)
        assert same_store(earlier | {"opencv_version": "4.0.0"}, store.attributes)
