"""The second look of `--refine`: its crops, and its masks with colours in place of DINOv2."""

from dataclasses import replace

import cv2
import numpy as np
import pytest

from lrtl.evaluate.metrics import jaccard
from lrtl.inference.small_objects import MAX_CROPS, SecondLook
from lrtl.masks.crops import Crop, follow_groups
from lrtl.postprocess.boundaries import BilinearBoundaries, LearnedBoundaries
from lrtl.postprocess.window import SERIAL, Mask
from tests.conftest import merge_config
from tests.inference.helpers import Colours, crosses


def looked(window, probe=None):
    first = [*BilinearBoundaries()(window, SERIAL).masks]
    step = SecondLook(merge_config(refinement="probe"), probe or Colours())
    return first, [*step(replace(window, masks=first), SERIAL).masks]


def score(masks, truth):
    return jaccard(np.stack([one.soft for one in masks]) > 0.5, truth)


def test_nearby_objects_share_a_crop_that_follows_them_across_a_gap():
    masks = np.zeros((12, 80, 144), bool)
    for t in {*range(12)} - {5, 6}:
        masks[t, 30:36, 10 + 2 * t : 14 + 2 * t] = masks[t, 39:43, 10 + 2 * t : 14 + 2 * t] = True
    pair = masks.copy()
    masks[:, 60:63, 140:] = True
    for crops, own in zip(follow_groups(masks, (800, 1440)), (pair, masks & ~pair), strict=True):
        assert [*crops] == [*range(12)] and len({crop.shape for crop in crops.values()}) == 1
        assert all(crop.cut(masks[t]).sum() == own[t].sum() for t, crop in crops.items())


def test_sampling_a_coarse_map_is_enlarging_and_cutting_it():
    coarse, crop = np.random.default_rng(0).random((8, 12)), Crop(3, 50, 44, 120, (80, 120))
    expected = crop.cut(cv2.resize(coarse, (120, 80)))
    np.testing.assert_allclose(crop.sample(coarse, crop.shape), expected, atol=1e-5)


def test_a_small_object_gets_a_finer_mask_and_the_rest_stays():
    window, truth = crosses([(300, 300)], 48)
    first, second = looked(replace(window, lookahead=2))
    assert score(first, truth[:4]) < 0.75 and score(second, truth[:4]) > 0.9
    np.testing.assert_array_equal(first[0].soft[:, 400:], second[0].soft[:, 400:])


@pytest.mark.parametrize(("rows", "side"), [(180, 24), (720, 600)], ids=["small frame", "large"])
def test_a_crop_that_shows_no_more_detail_is_not_encoded(rows, side):
    window, _ = crosses([(rows, rows // 2)], side, rows, 2)
    first, second = looked(window, probe := Colours())
    assert not probe.calls and first[0].soft is second[0].soft


def test_objects_beyond_the_last_crop_keep_their_masks():
    places = [(x, 300) for x in range(100, 1200, 200)]
    (first, _), (second, _) = looked(crosses(places, 48, length=2)[0])
    changed = (first.soft != second.soft).any(0)
    assert sum(changed[x] for x, _ in places) == MAX_CROPS


def test_a_faint_speck_becomes_an_object_only_if_it_moves():
    window, truth = crosses([(300, 300)], 28)
    faint = 0.2 * (window.foreground + window.foreground[..., ::-1])
    first, second = looked(replace(window, foreground=faint, from_motion=faint))
    assert score(first, truth) == 0 and score(second, truth) > 0.85
    assert all(mask.only_specks for mask in second)


def test_noise_costs_no_look():
    window, _ = crosses([(300, 300)], 28, length=16)
    flash, still_speck = window.foreground.copy(), 0.2 * window.foreground[..., ::-1]
    flash[1:] = 0
    step = SecondLook(merge_config(refinement="probe"), Colours())
    for soft, from_motion in ((flash, None), (still_speck, still_speck)):
        assert not [*step.choose(replace(window, foreground=soft, from_motion=from_motion), SERIAL)]


def test_a_mask_of_a_background_model_costs_no_look():
    window, truth = crosses([(300, 300)], 48, length=2)
    masks = [Mask(one.astype(np.float32), fixed_camera=True) for one in truth]
    step = SecondLook(merge_config(refinement="probe"), probe := Colours())
    assert score(step(replace(window, masks=masks), SERIAL).masks, truth) == 1 and not probe.calls


def drawn_as(draw, monkeypatch):
    """Return a cross's soft masks before and after a second look that draws a given mask."""

    def masks(_, clip, runner):
        return (np.float32(draw(one[..., 0])) for one in clip.frames)

    monkeypatch.setattr(LearnedBoundaries, "draw", masks)
    return (one[0].soft for one in looked(crosses([(300, 300)], 48, length=2)[0]))


def test_a_crop_that_loses_its_object_changes_nothing(monkeypatch):
    np.testing.assert_array_equal(*drawn_as(np.zeros_like, monkeypatch))


def test_a_crop_does_not_add_what_the_first_look_ruled_out(monkeypatch):
    first, second = drawn_as(np.ones_like, monkeypatch)
    assert second.sum() > first.sum() and not second[cv2.blur(first, (15, 15)) == 0].any()


def test_the_first_look_decides_where_a_crop_is_in_doubt(monkeypatch):
    _, second = drawn_as(lambda red: np.where(red > 200, 0.45, 1), monkeypatch)
    assert second[300, 300] > 0.5
