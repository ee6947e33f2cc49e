"""The streaming driver: its windows, the settings it refuses, and agreement with the workflow."""

import gc
import weakref
from concurrent.futures import wait
from dataclasses import replace
from threading import get_ident

import numpy as np
import pytest
import torch

from lrtl.commands.components import write_components
from lrtl.evaluate.metrics import jaccard
from lrtl.inference import streaming
from lrtl.inference.runs import WEIGHTS, load_run
from lrtl.inference.streaming import LOOKAHEAD, StreamingSegmenter, window_end
from lrtl.machine.clock import Clock
from lrtl.machine.threads import open_pool
from lrtl.models.components import ComponentStore
from lrtl.motion.flow import estimate_flow
from lrtl.postprocess import temporal
from lrtl.proposer import inference, proposals
from lrtl.proposer.gaps_input import CHANNELS
from lrtl.proposer.inference import BUNDLED_RUN, load_bundled_proposer
from lrtl.settings.resolve import resolve
from lrtl.settings.stages import FlowConfig
from tests.conftest import first_frames, merge_config
from tests.inference.helpers import merged
from tests.recordings import survey_frames
from tests.small import read_config

FLOW = FlowConfig("dis_fast", (120, 216), (-1, 1), 1, "float32")
MERGE = merge_config(affinity="proposals", steady=5, outlines="learned")


@pytest.fixture(scope="module")
def frames(comet):
    return np.stack([comet.frame(t) for t in range(24)])


@pytest.fixture(scope="module")
def stored(comet, tmp_path_factory):
    """Eight frames with the workflow's flow and proposals."""
    folder = tmp_path_factory.mktemp("stored")
    video, flow = first_frames(comet, 8, folder / "comet"), folder / "flow.zarr"
    estimate_flow(video.folder, flow, FLOW)
    write_components(BUNDLED_RUN / WEIGHTS, video.folder, folder / "parts.zarr", flow=flow)
    return ComponentStore.open(folder / "parts.zarr"), video, flow


def stream(frames, merge=MERGE, segmenter=None, cores=2, taken=None):
    frames, taken = [*frames], [] if taken is None else taken
    segmenter = segmenter or StreamingSegmenter(FLOW, merge, 10)

    def read(indices):
        return (taken.append(t) or frames[t] for t in indices)

    with open_pool(cores, Clock()) as runner:
        for window in segmenter.segment(survey_frames(frames), read, frames[0].nbytes, runner):
            yield from window


def masks_of(results):
    return np.stack([result.mask.soft > 0.5 for result in results])


@pytest.fixture
def short_windows(monkeypatch):
    monkeypatch.setattr(streaming, "WINDOW_BYTES", 0)
    monkeypatch.setattr(streaming, "LOOKAHEAD", 5)
    monkeypatch.setattr(streaming, "MIN_STEP", 5)


@pytest.mark.long
@pytest.mark.parametrize(
    "changes",
    [
        {},
        {"steady": 0, "outlines": "components"},
        {"parallax": "background", "refinement": "probe"},
    ],
)
def test_both_drivers_agree_on_a_clip_that_fits_one_window(stored, changes, request, tmp_path):
    """The workflow's stores round flow and probabilities, which moves a few boundary pixels."""
    components, video, flow = stored
    if "refinement" in changes:
        weights = request.getfixturevalue("tiny_backbones")["unet_dino"]
        changes = changes | {"refinement_weights": weights}
    merge = replace(MERGE, proposals=components.path, **changes)
    expected = merged(components, video, flow, merge, tmp_path / "masks") > 0
    found = masks_of(stream(map(video.frame, range(8)), merge))
    assert expected.any((1, 2)).all()
    assert min(map(jaccard, found, expected)) > 0.99


def test_a_setting_that_needs_more_than_a_window_is_refused():
    with pytest.raises(ValueError, match=r"merge\.steady"):
        StreamingSegmenter(FLOW, replace(MERGE, steady=LOOKAHEAD + 1), 10)


@pytest.mark.long
@pytest.mark.parametrize(("steady", "found"), [(5, False), (0, True)])
def test_consistency_weighting_belongs_to_smoothing(frames, monkeypatch, steady, found):
    monkeypatch.setattr(temporal, "downweight_inconsistent", lambda soft, *_: 0 * soft)
    assert masks_of(stream(frames[:4], replace(MERGE, steady=steady))).any() == found


@pytest.mark.long
def test_flow_has_the_aspect_ratio_of_the_frames(frames, monkeypatch):
    sizes, estimator = [], proposals.Estimator
    monkeypatch.setattr(
        proposals,
        "Estimator",
        lambda flow, *rest: sizes.append(flow.size) or estimator(flow, *rest),
    )
    for clip in (frames[:2], frames[:2].swapaxes(1, 2)):
        masks_of(stream(clip))
    assert sizes == [(120, 216), (216, 120)]


def test_finished_windows_are_freed_without_the_garbage_collector(frames, short_windows, request):
    """Full collections are so rare that a reference cycle would keep whole windows in memory."""
    request.addfinalizer(gc.enable)
    gc.disable()
    results = stream(frames[:20], cores=1)
    first_flows = weakref.ref(next(results).flows)
    is_freed_by_frame = [first_flows() is None for _ in results]
    assert is_freed_by_frame[-1]


def test_one_frame_is_refused(frames):
    with pytest.raises(ValueError, match="two frames"):
        next(stream(frames[:1]))


@pytest.mark.long
def test_frames_are_read_as_they_are_needed(comet, request):
    frames = np.stack([comet.frame(t) for t in range(36)])
    whole, taken = masks_of(stream(frames)), []
    request.getfixturevalue("short_windows")
    results = stream(frames, cores=1, taken=taken)
    parts = [next(results)]
    assert len(taken) < len(frames)
    parts += results
    np.testing.assert_array_equal([result.frame for result in parts], frames)
    assert min(map(jaccard, masks_of(parts), whole)) > 0.9


@pytest.mark.long
def test_a_shot_does_not_depend_on_the_one_before(frames):
    segmenter = StreamingSegmenter(FLOW, MERGE, 10)
    shots = (frames[:4], 255 - frames[4:8], frames[:4])
    first, _, again = (masks_of(stream(shot, segmenter=segmenter)) for shot in shots)
    assert first.any()
    np.testing.assert_array_equal(again, first)


@pytest.mark.long
@pytest.mark.usefixtures("short_windows")
def test_refinement_keeps_the_unrefined_masks(frames, tiny_backbones):
    """With windows that begin between key frames."""
    clip = frames[:13]
    merge = replace(MERGE, refinement="probe", refinement_weights=tiny_backbones["unet_dino"])
    plain, refined = masks_of(stream(clip)), [*stream(clip, merge)]
    np.testing.assert_array_equal([result.unrefined for result in refined], plain)
    assert (masks_of(refined) != plain).any()


@pytest.mark.parametrize("step", [1, 7, 5000])
@pytest.mark.parametrize("count", [2, LOOKAHEAD, 3 * LOOKAHEAD, 30 * LOOKAHEAD + 1])
def test_windows_cover_each_frame_once_with_its_neighbours(count, step):
    numbers, start = step * np.arange(count), 0
    while start < count:
        done, end = window_end(numbers, start, 200, LOOKAHEAD)
        assert start < done <= end <= min(start + 200, count)
        assert end - done == (0 if end == count else LOOKAHEAD)
        assert done - start <= max(streaming.MIN_STEP, 1 + streaming.MAX_SPAN // step) + LOOKAHEAD
        start = done


@pytest.mark.long
@pytest.mark.parametrize(("kind", "most"), [("meta", 2), ("mps", 1)])
def test_few_threads_use_a_gpu(frames, monkeypatch, kind, most):
    users, propose = set(), inference.propose_by_gaps
    monkeypatch.setattr("lrtl.machine.threads.device", lambda: torch.device(kind))
    monkeypatch.setattr("lrtl.machine.threads._is_apple", lambda: kind == "mps")
    monkeypatch.setattr(
        inference, "propose_by_gaps", lambda *a: users.add(get_ident()) or propose(*a)
    )
    assert masks_of(stream(frames[:12], cores=8)).any()
    assert 1 <= len(users) <= most


@pytest.mark.parametrize(("kind", "waits"), [("meta", False), ("mps", True)])
def test_apple_s_gpu_runs_no_network_beside_a_large_one(monkeypatch, kind, waits):
    monkeypatch.setattr("lrtl.machine.threads.device", lambda: torch.device(kind))
    monkeypatch.setattr("lrtl.machine.threads._is_apple", lambda: kind == "mps")
    with open_pool(2, Clock()) as runner:
        with runner.all_cores():
            small = runner.pool.submit(runner.on_device(int), "7")
            finished, _ = wait([small], timeout=0.3 if waits else 60)
        assert bool(finished) != waits
        assert small.result() == 7


@torch.inference_mode()
def test_folding_batch_norms_leaves_the_proposer_s_output():
    inputs = torch.randn(1, CHANNELS, 32, 48, generator=torch.Generator().manual_seed(0))
    (folded, _), (plain, _) = load_bundled_proposer(), load_run(BUNDLED_RUN / WEIGHTS)
    assert not any(isinstance(module, torch.nn.BatchNorm2d) for module in folded.modules())
    torch.testing.assert_close(folded(inputs), plain(inputs), atol=1e-4, rtol=1e-4)


@pytest.mark.parametrize(
    ("name", "preset", "changes"),
    [
        ("segment", "instant", {}),
        ("segment_refined", "instant", {"refinement": "probe"}),
        ("segment_sam2", "sam2", {}),
    ],
)
def test_the_workflow_scores_the_settings_of_the_command(name, preset, changes):
    config = read_config()
    command = resolve(config | {"preset": preset}, "davis")
    experiment = resolve(config | {"preset": "cpu"}, "davis", name)
    assert experiment["flow"] == command["flow"]
    assert experiment["merge"] == command["merge"] | changes
