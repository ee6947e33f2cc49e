"""Losses of layers: against definitions, and what must not matter."""

import pytest
import torch

from lrtl.losses import layers_loss
from lrtl.losses.layers import boundary, compose, match_layers, modal_loss, modal_masks, order_loss

ORDER = torch.tensor([[40.0, 0.0, -40.0]])  # the first is behind the second, and that the third


@pytest.fixture
def truth():
    """Squares (1, 2, 3, 24, 32), of which the first two overlap."""
    masks = torch.zeros(1, 2, 3, 24, 32)
    masks[:, :, 0, 4:14, 4:14] = 1
    masks[:, :, 1, 8:18, 8:18] = 1
    masks[:, :, 2, 4:10, 22:30] = 1
    return masks


def test_right_layers_lose_nothing_in_whatever_order_they_come(truth):
    for way in ([0, 1, 2], [2, 0, 1]):
        logits = 40 * (truth[:, :, way] - 0.5)
        losses = layers_loss(logits, ORDER[:, way], truth)
        assert losses["loss"] < 1e-3
        assert match_layers(logits, truth).tolist() == [[way.index(k) for k in range(3)]]
    assert layers_loss(40 * (truth - 0.5), -ORDER, truth)["order"] > 3
    even = layers_loss(torch.zeros_like(truth), ORDER, truth)
    assert min(even[name] for name in ("amodal", "boundary", "modal")) > 0.1
    parts = even["amodal"] + 0.2 * even["boundary"] + 0.05 * even["order"] + 0.1 * even["modal"]
    torch.testing.assert_close(even["loss"], parts)


def test_what_is_behind_an_object_counts_neither_way_where_no_more_is_seen(truth):
    """Whole objects in the right order lose nothing; where two meet, the one behind is free."""
    seen, way = modal_masks(truth), [1, 2, 0]
    assert modal_loss(40 * (truth[:, :, way] - 0.5), ORDER[:, way], seen)["loss"] < 1e-3
    assert modal_loss(40 * (truth - 0.5), -ORDER, seen)["modal"] > 0.1
    logits = truth.clone().requires_grad_()
    modal_loss(logits, ORDER, seen)["amodal"].backward()
    others = seen[:, :, 1:].sum(2) > 0
    assert torch.equal(logits.grad[:, :, 0] == 0, others)


def test_a_boundary_is_three_columns_either_way_and_none_at_the_frames_edge():
    half = torch.zeros(1, 1, 20, 20)
    half[..., 10:] = 1
    assert boundary(half)[0, 0].any(0).nonzero().flatten().tolist() == [7, 8, 9, 10, 11, 12]


def test_objects_that_never_meet_have_no_order(truth):
    order = torch.zeros(1, 3, requires_grad=True)
    order_loss(order, truth).backward()
    assert order.grad is not None
    assert order.grad[0, 2] == 0 and order.grad[0, 0] < 0 < order.grad[0, 1]


def test_what_is_in_sight_follows_a_sure_order_and_is_disjoint(truth):
    seen = modal_masks(truth)
    assert torch.equal(seen.sum(2), truth.amax(2))
    torch.testing.assert_close(compose(truth, ORDER), seen, atol=1e-4, rtol=0)
    other = compose(truth, ORDER[:, [1, 0, 2]])
    assert other[0, 0, 0, 9, 9] > 0.99 and other[0, 0, 1, 9, 9] < 0.01
