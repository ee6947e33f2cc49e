"""What a foreground looks like: rough masks end where colours do, missed frames are found."""

import cv2
import numpy as np
import pytest
import torch
import torch.nn.functional as F
from scipy.ndimage import uniform_filter

from lrtl.evaluate.metrics import jaccard
from lrtl.masks.regions import NEARBY_FRAMES, keep_supported, nearby_motion
from lrtl.postprocess.colours import (
    FILTER_EPS,
    FILTER_RADIUS,
    WORKING_AREA,
    ColourModel,
    colour_features,
    downsample,
    guided_filter,
)


def rough(mask, size=(36, 64)):
    """A small soft mask (h, w) of a mask (H, W), wider than it by some px."""
    small = F.adaptive_avg_pool2d(torch.from_numpy(mask)[None].float(), size)
    return F.max_pool2d(small, 3, 1, 1)[0].numpy()


@pytest.fixture(scope="module")
def refined(comet):
    """Truth, rough masks and refined ones of every sixth frame; the fourth is missed."""
    frames = [comet.frame(t) for t in range(0, 48, 6)]
    truth = [comet.mask(t) > 0 for t in range(0, 48, 6)]
    soft = np.stack([rough(mask) for mask in truth])
    soft[3] = 0.1
    model = ColourModel()
    model.fit(frames, soft)
    found = zip(map(model.refine, frames, soft), soft, nearby_motion(soft), strict=True)
    return truth, soft, [model.drop_lookalikes(*one) > 0.5 for one in found]


def test_outlines_get_better_and_a_missed_frame_is_found(refined):
    truth, soft, masks = refined
    large = F.interpolate(torch.from_numpy(soft)[:, None], truth[0].shape, mode="bilinear")[:, 0]
    before = [jaccard(one > 0.5, mask) for one, mask in zip(large.numpy(), truth, strict=True)]
    after = [jaccard(one, mask) for one, mask in zip(masks, truth, strict=True)]
    assert before[3] == 0 and after[3] > 0.6
    del before[3], after[3]
    assert np.mean(after) > np.mean(before) + 0.02


def test_a_last_frame_in_which_all_rests_makes_nothing_forgotten():
    truth = np.zeros((9, 120, 200), bool)
    for t, mask in enumerate(truth):
        mask[30:90, 10 * t : 10 * t + 100] = True
    frames = np.random.default_rng(0).normal(120, 10, (9, 120, 200, 3))
    frames[truth] += 80
    frames[truth & (np.arange(120) < 60)[:, None]] -= 160
    frames = frames.clip(0, 255).astype(np.uint8)
    model = ColourModel()
    model.fit(frames[:-1], np.stack([rough(mask) for mask in truth[:-1]]))
    rests = np.full((1, 36, 64), 0.02, np.float32)
    model.fit(frames[-1:], rests)
    found = model.drop_lookalikes(model.refine(frames[-1], rests[0]), rests[0], rough(truth[-1]))
    assert jaccard(found > 0.5, truth[-1]) > 0.9


def test_a_part_that_looks_like_something_elsewhere_stays_and_the_ground_beside_does_not():
    """A white and dark figure on clay, away from a wall as dark; its masks are too wide."""
    noise = np.random.default_rng(0).normal(0, 4, (4, 120, 200, 3))
    frames, truth = np.full((4, 120, 200, 3), (190.0, 110, 70)), np.zeros((4, 120, 200), bool)
    frames[:, :, 150:] = 30
    for t in range(4):
        left = 20 + 25 * t
        frames[t, 80:90, left : left + 12], frames[t, 90:100, left : left + 12] = 230, 30
        truth[t, 80:100, left : left + 12] = True
    frames = (frames + noise).clip(0, 255).astype(np.uint8)
    wider = [cv2.dilate(one.astype(np.float32), np.ones((11, 11))) for one in truth]
    soft = np.stack([cv2.blur(one, (11, 11)) for one in wider])
    model = ColourModel()
    model.fit(frames, soft)
    for frame, mask, wide in zip(frames, truth, soft, strict=True):
        assert jaccard(wide > 0.5, mask) < 0.5
        assert jaccard(model.refine(frame, wide) > 0.5, mask) > 0.9


def test_where_looks_tell_nothing_masks_stay():
    """As in grey noise; and what is told of a foreground does not take it away."""
    truth = np.zeros((120, 200), bool)
    truth[30:90, 60:140] = True
    frames = np.random.default_rng(0).integers(0, 255, (4, 120, 200, 1)).repeat(3, 3)
    soft, model = np.where(truth, 0.75, 0.1).astype(np.float32), ColourModel()
    model.fit(frames.astype(np.uint8), np.stack([soft] * 4))
    assert jaccard(model.refine(frames[0].astype(np.uint8), soft) > 0.5, truth) > 0.8


def test_without_a_foreground_nothing_is_learnt_and_none_is_found(comet):
    model = ColourModel()
    model.fit([comet.frame(0)], np.zeros((1, 36, 64), np.float32))
    nothing = np.zeros((36, 64), np.float32)
    assert not model.drop_lookalikes(model.refine(comet.frame(0), nothing), nothing, nothing).any()


def test_the_guided_filter_keeps_what_is_even_and_follows_edges():
    frame = np.zeros((80, 160, 3), np.uint8)
    frame[:, 80:] = (200, 120, 40)
    small = frame[::2, ::2] / np.float32(255)
    even = np.full((40, 80), 0.3, np.float32)
    np.testing.assert_allclose(guided_filter(frame, small, even), 0.3, atol=1e-4)
    wide = np.zeros((40, 80), np.float32)
    wide[:, 37:] = 1  # three px beyond the edge
    found = guided_filter(frame, small, wide) > 0.5
    assert (found[40] != (frame[40, :, 0] > 0)).sum() <= 2


@pytest.mark.parametrize("grey", [False, True])
def test_the_guided_filter_is_that_of_a_float64_solver(comet, grey):
    """Greyscale frames make the covariance singular but for the regularisation."""
    frame = comet.frame(0)[::3, ::3, [1, 1, 1] if grey else [0, 1, 2]].copy()
    colours, soft = frame / 255, cv2.blur(np.float64(comet.mask(0)[::3, ::3] > 0), (5, 5))

    def mean(values):
        return uniform_filter(values, 2 * FILTER_RADIUS + 1, mode="mirror", axes=(0, 1))

    centre = mean(colours)
    covariance = mean(colours[..., None] * colours[..., None, :])
    covariance += FILTER_EPS * np.eye(3) - centre[..., None] * centre[..., None, :]
    shared = mean(colours * soft[..., None]) - centre * mean(soft)[..., None]
    slope = np.linalg.solve(covariance, shared[..., None])[..., 0]
    expected = (mean(slope) * colours).sum(2) + mean(mean(soft) - (slope * centre).sum(2))
    found = guided_filter(frame, np.float32(colours), np.float32(soft))
    np.testing.assert_allclose(found, expected, atol=1e-3)


def test_specks_are_left_out_beside_something_large():
    soft = np.full((60, 80), 0.2, np.float32)
    soft[10:40, 10:40] = 0.9  # 900 px
    soft[50:54, 60:64] = soft[5:9, 60:65] = 0.8  # 16 and 20
    found = keep_supported(soft, soft)
    assert (found[50:54, 60:64] == 0).all()
    found[50:54, 60:64] = 0.8
    np.testing.assert_array_equal(found, soft)
    np.testing.assert_array_equal(keep_supported(soft[:9], soft[:9]), soft[:9])


def test_pixels_are_told_apart_alike_in_small_frames_and_dark_ones(comet):
    frame = comet.frame(0)
    usual, dark = (colour_features(downsample(one)) for one in (frame, frame // 3))
    assert (
        np.abs(dark - usual).mean() < 0.03 * np.abs(usual).mean()
    )  # a third of the levels is left
    assert downsample(frame[:64, :64]).shape[0] == round(WORKING_AREA**0.5)


def balls(length: int, rolls: range) -> list[np.ndarray]:
    """What is found in frames with three balls by their looks, and the masks of those that move.

    One rolls down all the time, one to the right in some of the frames, and one lies there.
    """
    soft = np.zeros((length, 90, 160), np.float32)
    frames = np.full((length, 90, 160, 3), (40, 90, 50), np.uint8)
    for t in range(length):
        right = 50 + min(max(t, rolls.start), rolls.stop) - rolls.start
        for moves, (x, y) in (
            (True, (12, 20 + t % 50)),
            (t in rolls, (right, 30)),
            (False, (140, 78)),
        ):
            cv2.circle(frames[t], (x, y), 8, (230, 220, 210), -1)
            if moves:
                cv2.circle(soft[t], (x, y), 8, 1.0, -1)
    model, near = ColourModel(), nearby_motion(soft)
    model.fit(frames, soft)
    found = zip(map(model.refine, frames, soft), soft, near, strict=True)
    return [model.drop_lookalikes(*one) > 0.5 for one in found]


def test_a_region_far_from_all_motion_is_dropped():
    frames, soft = np.zeros((1, 90, 160, 3), np.uint8), np.zeros((1, 90, 160), np.float32)
    frames[:, 30:50, 10:30] = frames[:, 30:50, 130:150] = soft[:, 30:50, 10:30] = 1
    model = ColourModel()
    model.fit(255 * frames, soft)
    kept = model.drop_lookalikes(np.float32(frames[0, ..., 0]), soft[0], nearby_motion(soft)[0])
    np.testing.assert_array_equal(kept, soft[0])


def test_what_only_looks_like_what_moves_is_left_out():
    """But not what rests now and rolls later."""
    found = balls(2 * NEARBY_FRAMES + 4, range(NEARBY_FRAMES, 2 * NEARBY_FRAMES + 4))
    for t, at in ((NEARBY_FRAMES, (30, 50)), (NEARBY_FRAMES + 2, (30, 52))):
        assert [found[t][20 + t, 12], found[t][at], found[t][78, 140]] == [True, True, False]


@pytest.mark.long
def test_what_has_stopped_stays():
    found = balls(4 * NEARBY_FRAMES, range(10))
    for t in (NEARBY_FRAMES, 4 * NEARBY_FRAMES - 1):
        assert [found[t][30, 60], found[t][78, 140]] == [True, False]
