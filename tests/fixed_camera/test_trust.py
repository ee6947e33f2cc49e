"""Where a background model is trusted, and when key frames do not suffice."""

import numpy as np
import pytest

import lrtl
from bench.shared import scenes
from lrtl.evaluate.metrics import jaccard
from lrtl.fixed_camera.background.trust import drop_untrusted, is_overlooked
from lrtl.fixed_camera.stretches import Reference
from lrtl.proposer.proposals import FlowProposer
from tests.postprocess.helpers import subtracted
from tests.recordings import RED, record, yard


def test_a_blob_among_errors_needs_motion_or_size():
    objects, moving, changed = np.zeros((3, 180, 320), bool)
    changed[90::4, ::4] = True  # glitter in the lower half
    moving[130:136, 100:106] = True
    objects[20:26, 20:26] = objects[120:160, 200:240] = objects[moving] = True
    expected = objects.copy()
    objects[130:136, 20:26] = True
    np.testing.assert_array_equal(drop_untrusted(objects, moving, changed | objects), expected)


def test_a_resting_object_stays_in_the_frames_where_motion_misses_it():
    frames, truth = np.stack([yard()] * 24), np.zeros((24, *yard().shape[:2]), bool)
    truth[:-2, 50:130, 120:180] = truth[-2:, 53:133, 123:183] = True
    frames[truth], moving = RED, truth.copy()
    moving[:8] = False
    assert min(map(jaccard, subtracted(frames, moving), truth)) > 0.9


def test_only_a_new_solid_change_without_a_mask_is_overlooked():
    blob, line, nothing = np.zeros((3, 180, 320), bool)
    blob[40:60, 40:70] = line[100:102] = True
    assert is_overlooked(blob, nothing, nothing) and not is_overlooked(line, nothing, nothing)
    assert not is_overlooked(blob, blob, nothing) and not is_overlooked(blob, nothing, blob)


def test_a_view_that_pans_out_of_reach_has_not_returned():
    scene = yard(520, 180)
    reference = Reference(scene[:, :320].copy())
    shifts = [reference.compare(scene[:, x : x + 320].copy()).shift for x in (8, 90, 180, 0)]
    assert shifts[0] < 1 < min(shifts[1:3]) and shifts[3] == 0


@pytest.mark.long
def test_a_slow_object_that_some_key_frames_miss_gets_flow(monkeypatch):
    path = np.column_stack([150 + 0.5 * np.arange(16), np.full(16, 90)])
    skin = scenes.texture(5, 40, 255) * np.float32([1, 0.35, 0.2])
    frames, _ = scenes.film(scenes.panning(speed=0), [path], [skin], (55, 45))
    with_flow = np.asarray(lrtl.segment(frames, cores=1).masks)
    monkeypatch.setattr("lrtl.inference.streaming.MIN_FLOWLESS_FRAMES", 10)
    monkeypatch.setattr(
        FlowProposer, "at", lambda *given, at=FlowProposer.at: at(*given) * (given[-1] % 2)
    )
    assert with_flow.mean() > 0.1
    np.testing.assert_array_equal(lrtl.segment(frames, cores=1).masks, with_flow)


@pytest.mark.long
def test_a_dull_runner_is_found_between_key_frames():
    def things(t):
        runner = [(20 + 15 * (t - 75), 50, (16, 10), (100, 90, 75))] * (75 <= t < 94)
        return [(30 + 2 * t, 145, (10, 22), RED), *runner]

    frames, truth = record(120, things, yard(seed=5))
    masks = lrtl.segment(frames, cores=1).masks
    assert min(masks[t][truth[t] == 2].mean() for t in range(75, 94)) > 0.25
