"""What refining loses, by hand; frames that do not count have no say."""

import math

import pytest
import torch

from lrtl.refinement.losses import (
    composition_loss,
    correction_loss,
    correspondence_loss,
    overlap_loss,
    selection_loss,
)


def test_error_maps_are_compared_with_where_masks_are_wrong():
    masks, truth = torch.zeros(1, 1, 4, 6), torch.zeros(1, 1, 4, 6)
    masks[..., :2, :], truth[..., 1:3, :] = 1, 1
    right = torch.zeros(1, 1, 3, 4, 6)
    for row, channel in enumerate((0, 1, 2, 1)):  # wrong, right, missed, right
        right[:, :, channel, row] = 1
    assert selection_loss(right, masks, truth) < 1e-5
    swapped = selection_loss(right.flip(2), masks, truth)  # 2 of 3 channels, in 2 of 4 rows
    assert swapped == pytest.approx(-math.log(1e-6) / 3, abs=0.01)
    even = selection_loss(torch.full_like(right, 0.5), masks, truth)
    assert even == pytest.approx(0.6931, abs=1e-4)


def test_scores_are_overlaps():
    masks, truth = torch.zeros(1, 3, 4, 6), torch.zeros(1, 3, 4, 6)
    masks[:, 0, :2], truth[:, 0, 1:3], truth[:, 1] = 1, 1, 1
    known = torch.tensor([[1 / 3, 0.0, 0.0]])
    assert overlap_loss(known.logit(1e-6), masks, truth) < 1e-6
    assert overlap_loss(torch.zeros(1, 3), masks, truth) == pytest.approx((1 / 36 + 1 / 2) / 3)


def test_only_what_counts_is_learnt():
    generator = torch.Generator().manual_seed(0)
    truth = (torch.rand(3, 2, 16, 16, generator=generator) > 0.5).float()
    counted = torch.tensor([[1.0, 0.0], [0.0, 0.0], [1.0, 1.0]])
    logits = torch.randn(3, 2, 16, 16, generator=generator, requires_grad=True)
    correction_loss(logits, truth, counted).backward()
    assert torch.equal(logits.grad.abs().amax((2, 3)) > 0, counted > 0)
    shares = torch.full((3, 4, 2, 2), 0.25, requires_grad=True)
    features = torch.randn(3, 8, 2, 2, generator=generator)
    composition_loss(features, features, shares, truth, counted).backward()
    assert torch.equal(shares.grad[:, :2].abs().amax((2, 3)) > 0, counted > 0)
    nothing = torch.zeros(3, 2)
    assert correction_loss(logits, truth, nothing) == 0
    assert composition_loss(features, features, shares, truth, nothing) == 0


def test_composition_is_least_where_shares_and_features_are_right():
    truth, counted = torch.zeros(1, 2, 4, 4), torch.ones(1, 2)
    truth[:, 0, :2], truth[:, 1, 2:] = 1, 1
    features = torch.randn(1, 8, 4, 4, generator=torch.Generator().manual_seed(0))
    assert composition_loss(features, features, truth, truth, counted) < 1e-5
    assert composition_loss(features, features, truth.flip(1), truth, counted) > 1
    assert composition_loss(0 * features, features, truth, truth, counted) > 0.05


def test_correspondence_is_the_cross_entropy_of_finding_visible_tracks():
    torch.manual_seed(0)
    features, visible = torch.randn(2, 8, 1, 4), torch.tensor([[True] * 3 + [False]] * 2)
    tracks = torch.tensor([[[-0.75, -0.25, 0.25, 0.75], [0] * 4]] * 2)
    first, second = features[:, :, 0, :3]
    alike = torch.cosine_similarity(first[:, :, None], second[:, None], 0) / 0.07
    expected = torch.nn.functional.cross_entropy(torch.cat([alike, alike.T]), torch.arange(6) % 3)
    torch.testing.assert_close(correspondence_loss(features, tracks, visible), expected)


def test_a_feature_that_is_the_same_everywhere_does_not_drown_the_others():
    torch.manual_seed(0)
    features, shares = torch.randn(2, 8, 4, 4), torch.full((2, 2, 4, 4), 0.5)
    features[:, 0] = 0
    assert composition_loss(features + 1, features, shares, shares.round(), torch.ones(2, 2)) < 1
