"""Masks along the paths of pixels: errors of single frames go, what moves stays where it is."""

from functools import partial

import cv2
import numpy as np

from lrtl.postprocess.temporal import downweight_inconsistent, smooth_along_flow

assert_close = partial(np.testing.assert_allclose, atol=1e-6)
SIZE, LENGTH, STEP = (24, 40), 12, 2  # px a frame that a square moves to the right


def moving_square():
    """Masks (F, h, w) of a square, and its flow there and back; around it nothing moves."""
    masks, there, back = np.zeros((LENGTH, *SIZE), np.float32), [], []
    for t in range(LENGTH):
        masks[t, 8:16, STEP * t : STEP * t + 8] = 1
    for t in range(LENGTH - 1):
        for flows, mask, sign in ((there, masks[t], 1), (back, masks[t + 1], -1)):
            flows.append(np.stack([sign * STEP * mask, 0 * mask]))
    return masks, there, back


def test_a_frame_in_which_an_object_is_missed_is_filled_from_those_around():
    masks, there, back = moving_square()
    seen = masks.copy()
    seen[5] = 0
    seen[7, :4] = 1  # and something is there that is not
    found = smooth_along_flow(seen, there, back, 4) > 0.5
    wrong = (found != (masks > 0.5)).sum((1, 2))
    assert wrong.max() <= 8  # a column of the square: where it comes from and goes to
    seldom = np.zeros_like(masks)
    seldom[[2, 5, 8]] = masks[[2, 5, 8]]  # a third of the frames is enough
    assert (smooth_along_flow(seldom, there, back, 4)[5][masks[5] > 0] > 0.5).mean() > 0.8


def test_without_reach_masks_are_as_they_were():
    masks, there, back = moving_square()
    soft = 0.3 + 0.4 * masks
    assert_close(smooth_along_flow(soft, there, back, 0), soft)
    assert_close(smooth_along_flow(soft[:1], [], [], 10), soft[:1])


def test_what_flow_does_not_lead_back_from_is_doubted():
    """As water beside a boat: in every frame it goes anywhere, and what is found takes it along."""
    masks, there, back = moving_square()
    water = np.zeros(SIZE, bool)
    water[19:, 20:28] = True
    rng = np.random.default_rng(0)
    for flow in (*there, *back):
        flow[..., water] = rng.normal(0, 2, (2, water.sum()))
    found = downweight_inconsistent(0.2 + 0.7 * np.maximum(masks, water), there, back)
    inner = cv2.erode(water.view(np.uint8), np.ones((3, 3)), borderValue=0) > 0
    assert all((frame[inner] < 0.5).mean() > 0.8 for frame in found)
    # At a video's ends what it is about to cover, or has just left, has no other way back.
    assert (found[1:-1][masks[1:-1] > 0.5] > 0.8).all()


def test_masks_are_believed_where_nothing_is_found_or_nothing_follows():
    masks, there, back = moving_square()
    assert_close(downweight_inconsistent(masks[:1], [], []), masks[:1])
    assert_close(downweight_inconsistent(0.4 * masks, there, back), 0.4 * masks)


def test_a_frame_like_no_other_says_nothing():
    """As a black one before a video: flow to what follows leads anywhere."""
    masks, there, back = moving_square()
    there[0][:] = np.random.default_rng(0).normal(0, 20, there[0].shape)
    masks[0] = 1
    found = smooth_along_flow(masks, there, back, 4)
    assert not found[0].any()
    assert (found[1:] > 0.5).any((1, 2)).all()


def test_single_pixels_of_water_that_lead_back_by_chance_are_doubted_too():
    masks, there, back = moving_square()
    masks[:, 19:, 20:28] = 1
    for flow in (*there, *back):
        flow[0, 19:, 20:28], flow[0, 21, 24] = 1, 0
    assert downweight_inconsistent(0.9 * masks, there, back)[5, 21, 24] < 0.5


def test_a_tiny_error_beside_exact_flow_is_not_doubted():
    masks, there, back = moving_square()
    for flow in (*there, *back):
        flow[1, 15] = 0.01
    found = downweight_inconsistent(0.9 * masks, there, back)
    assert_close(found[5], 0.9 * masks[5])
