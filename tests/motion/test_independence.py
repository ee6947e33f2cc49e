"""Independent motion, on tracks of a projected scene and on exact flow."""

import numpy as np
import pytest
import torch

from lrtl.motion.independence import MOVING_RATIO, compare_with_background, motion_evidence
from lrtl.postprocess import probe
from tests.postprocess.helpers import BODY, GROUND, LEGS, SMOKE, refined


def test_parallax_is_background_with_one_direction_for_it_and_a_slow_object_is_not():
    rng = np.random.default_rng(0)
    pixels, depths = rng.uniform(0, 200, (2, 600)), rng.uniform(6, 12, 600)
    depths[:40] = 3.5  # a static object, nearer than all the background
    camera = np.cumsum(rng.normal(0.02, 0.02, (11, 2, 1)), 0)
    tracks = pixels + 200 * (camera - camera[0]) / depths + rng.normal(0, 0.03, (11, 2, 600))
    tracks[:, 0, 40:80] += 0.15 * np.arange(11)[:, None]
    planar, deep = (
        compare_with_background(tracks, np.arange(600) >= 80, 200, most).ratios for most in (0, 2)
    )
    assert np.median(planar[:40]) > MOVING_RATIO > np.median(deep[:40])
    assert np.median(deep[40:80]) > MOVING_RATIO > np.median(planar[40:80])


def two_speeds(count):
    """Make the flow of a nearly fixed camera, with a fast small region and a slow large one."""
    flows = np.random.default_rng(0).normal(0, 0.005, (count, 2, 40, 72)).astype(np.float32)
    flows[:, 0] += 0.002
    flows[:, 1, 4:12, 4:12] += 2
    flows[:, 1, 14:34, 40:60] += 0.05
    return [*flows], [*-flows]


def test_a_slow_region_has_evidence_and_the_background_none():
    soft = np.zeros((40, 72), np.float32)
    soft[4:12, 4:12] = 1
    for t in (0, 6, 12):
        evidence = motion_evidence(soft, t, *two_speeds(12)).independent
        assert evidence[18:30, 44:56].min() > 0.9
        assert evidence[:, 16:36].max() == evidence[36:].max() == 0
    assert not np.any(motion_evidence(soft, 1, *two_speeds(3)).moving)


def test_the_probe_finds_a_slow_object_that_no_mask_has():
    kinds = torch.full((13, 40, 72), GROUND)
    kinds[:, 4:12, 4:12], kinds[:, 14:34, 40:60] = BODY, LEGS
    assert not refined(kinds, kinds == BODY)[kinds == LEGS].any()
    assert refined(kinds, kinds == BODY, two_speeds(12))[kinds == LEGS].float().mean() > 0.9


@pytest.mark.parametrize("attention", [(0, 3, 3, -1), (2, 3, 3, 2)], ids=["none", "as the ground"])
def test_the_probe_ignores_what_moves_without_attention(attention, monkeypatch):
    monkeypatch.setattr("tests.postprocess.helpers.ATTENTION", torch.tensor(attention).float())
    kinds = torch.full((13, 40, 72), GROUND)
    kinds[:, 4:12, 4:12], kinds[:, 14:34, 40:60] = BODY, SMOKE
    assert not refined(kinds, kinds == BODY, two_speeds(12))[kinds == SMOKE].any()


def beside_a_walker(speed):
    """Make a scene that pans, with a walker and a second region at a multiple of its speed."""
    flows = np.random.default_rng(0).normal(0, 0.002, (12, 2, 40, 72)).astype(np.float32)
    flows[:, 0] += 0.05
    flows[:, 1, 4:16, 4:24] += 0.1
    flows[:, 0, 22:34, 40:56] *= speed
    kinds = torch.full((13, 40, 72), GROUND)
    kinds[:, 4:16, 4:24], kinds[:, 22:34, 40:56] = BODY, LEGS
    return kinds, ([*flows], [*-flows])


@pytest.mark.parametrize(
    ("speed", "probability", "is_kept"),
    [(2.5, 0.6, False), (2.5, 1.0, True), (0.0, 0.6, True)],
    ids=["a near plant", "an oncoming car", "an object that the camera follows"],
)
def test_the_probe_drops_only_a_doubtful_region_that_outruns_the_scene(speed, probability, is_kept):
    kinds, flows = beside_a_walker(speed)
    masks = refined(kinds, (kinds == BODY) + probability * (kinds == LEGS), flows)
    assert masks[kinds == BODY].all()
    assert masks[kinds == LEGS].float().mean().item() == pytest.approx(float(is_kept), abs=0.05)


def test_a_region_that_outruns_the_scene_askew_is_not_near():
    kinds, (forward, _) = beside_a_walker(3)
    soft, flows = (kinds[0] != GROUND).float().numpy(), np.stack(forward)
    assert motion_evidence(soft, 6, flows, -flows).near[28, 48]
    flows[:, 1, 22:34, 40:56] += 0.02
    assert not motion_evidence(soft, 6, flows, -flows).near[28, 48]


def test_clear_motion_restores_an_object_that_the_probe_dropped(monkeypatch):
    kinds, flows = beside_a_walker(-1)
    monkeypatch.setattr(probe, "self_train", lambda *_: 12.0 * (kinds[::6] == BODY) - 6)
    assert torch.equal(refined(kinds, kinds != GROUND, flows), kinds != GROUND)


def test_a_lookalike_beside_the_walker_is_left_out_if_it_never_moves():
    kinds, flows = beside_a_walker(1)
    walker = kinds == BODY
    kinds[:, 20:26, 6:12] = BODY
    assert torch.equal(refined(kinds, walker, flows, lasting=True), walker)
