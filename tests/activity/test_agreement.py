"""Wrong motion is refused, and the right motion of difficult video is not."""

from contextlib import nullcontext

import cv2
import numpy as np
import pytest
import torch

from lrtl.activity.agreement import MARGIN_POINTS, weigh_motion
from lrtl.datasets.layout import Sequence, write_sequence
from lrtl.files.images import encode_jpeg
from lrtl.files.verify import verify
from lrtl.files.whole import WARNINGS
from lrtl.motion.chaining import pixel_grid
from lrtl.motion.flow import estimate_flow
from lrtl.settings.stages import FlowConfig
from tests.motion.own_files import SIZE, picture, run_import, write_motion, write_video
from tests.recordings import yard

NOISE = np.random.default_rng(1).normal(0, 1, (2, *SIZE, 3))
CONDITIONS = {
    "plain": lambda pair: pair,
    "dark": lambda pair: 0.05 * pair + NOISE,
    "noisy": lambda pair: pair + 40 * NOISE,
    "changing light": lambda pair: pair * np.reshape([1, 0.4], (2, 1, 1, 1)),
    "black": lambda pair: 0 * pair,
}


def is_against(pair, shift):
    starts, ends = pixel_grid(SIZE), pixel_grid(SIZE)
    ends[0] += shift
    pair = pair.clip(0, 255).astype(np.uint8)
    evidence = weigh_motion(*pair, starts.reshape(2, -1), ends.reshape(2, -1), SIZE)
    return evidence.refuted > evidence.confirmed + MARGIN_POINTS


@pytest.mark.parametrize("condition", CONDITIONS)
@pytest.mark.parametrize("shift", [0, 3, 25, 40, 60])
def test_right_motion_passes(condition, shift):
    assert not is_against(CONDITIONS[condition](np.stack([picture(0), picture(shift)])), shift)


@pytest.mark.parametrize("condition", ["plain", "noisy", "changing light"])
@pytest.mark.parametrize("factor", [-1, 0, 0.5, 4])
def test_a_wrong_sign_or_scale_is_found(condition, factor):
    assert is_against(CONDITIONS[condition](np.stack([picture(0), picture(4)])), 4 * factor)


@pytest.mark.parametrize("factor", [1, -1, 0])
def test_a_static_background_does_not_outvote_a_small_object(factor):
    pair, shift = np.stack([picture(0)] * 2), np.zeros(SIZE)
    pair[0, 20:40, 30:50] = pair[1, 20:40, 32:52] = picture(0, seed=2)[:20, :20]
    shift[20:40, 30:50] = 2 * factor
    assert is_against(pair, shift) == (factor != 1)


@pytest.mark.long
@pytest.mark.parametrize(("kind", "named"), [("flow", "Flows_gap-2"), ("tracks", "dog-*.pt")])
def test_refuted_motion_leaves_no_store_until_the_files_are_right(tmp_path, kind, named):
    video = write_video(tmp_path)
    write_motion(tmp_path, step=(0, 3))
    with pytest.raises(ValueError, match="does not explain") as error:
        run_import(kind, video, tmp_path)
    assert named in str(error.value) and not [*tmp_path.glob("*.zarr*")]
    write_motion(tmp_path)
    assert not (run_import(kind, video, tmp_path) / WARNINGS).exists()


@pytest.mark.long
def test_flow_that_fails_on_one_pair_is_kept_with_a_warning(tmp_path, caplog):
    video = write_video(tmp_path)
    write_motion(tmp_path)
    failed = tmp_path / "Flows_gap2/1080p/dog/00000.flo"
    cv2.writeOpticalFlow(str(failed), np.zeros((*SIZE, 2), np.float32))
    store = run_import("flow", video, tmp_path)
    assert "Flows_gap2" in caplog.text and "Flows_gap2" in (store / WARNINGS).read_text()
    assert {*verify(store)} == {None}


@pytest.mark.long
def test_one_cut_is_no_reason_for_a_warning(tmp_path, monkeypatch):
    names = [f"{t:05d}" for t in range(8)]
    monkeypatch.setattr(Sequence, "frame", lambda _, t: picture(3 * t, seed=t // 4))
    write_motion(tmp_path, names)
    assert not (run_import("flow", write_video(tmp_path, names), tmp_path) / WARNINGS).exists()


@pytest.mark.long
@pytest.mark.parametrize(
    ("side", "factor"), [(30, 1), (30, -1), (14, 1), (14, -1), (14, 0), (0, 0)]
)
def test_the_flow_of_a_brief_visit_is_checked(tmp_path, caplog, side, factor):
    scene, fur, frames = yard(320, 180), picture(0, seed=2)[:side, :side], []
    for t in range(60):
        frame, flow = scene.copy(), np.zeros((180, 320, 2), np.float32)
        if 23 <= t < 34:
            frame[70:, 4 * t :][:side, :side], flow[70:, 4 * t :][:side, :side, 0] = fur, 4 * factor
        frames.append((f"{t:05d}", encode_jpeg(frame)))
        for gap in (gap for gap in (1, -1) if 0 <= t + gap < 60):
            (folder := tmp_path / f"Flows_gap{gap}/dog").mkdir(parents=True, exist_ok=True)
            cv2.writeOpticalFlow(str(folder / f"{t:05d}.flo"), gap * flow)
    write_sequence(tmp_path / "dog", "mine", "dog", frames, [], {})
    config = FlowConfig("imported_flow", (180, 320), (-1, 1), 1, "float32")
    is_wrong = side > 0 and factor != 1
    with pytest.raises(ValueError, match="does not explain") if is_wrong else nullcontext():
        estimate_flow(tmp_path / "dog", tmp_path / "flow.zarr", config, folder=tmp_path)
    assert "poorly" not in caplog.text
    assert ("could not be checked" in caplog.text) == (side == 0)


@pytest.mark.long
def test_inverted_visibility_is_refused(tmp_path):
    write_motion(tmp_path)
    for path in tmp_path.glob("Tracks/*.pt"):
        stored = torch.load(path)
        torch.save(stored | {"vis": ~stored["vis"]}, path)
    with pytest.raises(ValueError, match="not visible in their own frame"):
        run_import("tracks", write_video(tmp_path), tmp_path)
