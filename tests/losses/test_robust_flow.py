"""The robust flow loss against scikit-learn, and what each kind of distrust leaves out."""

import numpy as np
import pytest
import torch
from sklearn.linear_model import LinearRegression
from sklearn.preprocessing import PolynomialFeatures

from lrtl.losses import robust_flow_loss
from lrtl.losses.robust_flow import near_boundaries

SIZE = (40, 60)


def square() -> tuple[torch.Tensor, torch.Tensor, torch.Tensor]:
    """True masks of a square that moves, its flow, and full trust."""
    inside = torch.zeros(1, 1, *SIZE)
    inside[..., 10:30, 20:40] = 1
    return torch.cat([1 - inside, inside], 1), 9 * inside.repeat(1, 2, 1, 1), torch.ones(1, *SIZE)


def test_it_is_the_endpoint_error_of_weighted_regressions():
    torch.manual_seed(0)
    masks, flow = torch.randn(1, 3, 8, 9).double().softmax(1), torch.randn(1, 2, 8, 9).double()
    trust = torch.rand(1, 8, 9).double()
    basis = PolynomialFeatures(2).fit_transform(np.argwhere(np.ones((8, 9))))
    target = flow[0].flatten(1).T.numpy()

    def error(weights: torch.Tensor) -> float:
        weights = weights.flatten().numpy()
        fitted = LinearRegression().fit(basis, target, weights).predict(basis)
        return weights @ np.sqrt(np.square(target - fitted).sum(1) + 0.01)

    expected = sum(error(mask * trust) for mask in masks[0]) / error(trust)
    assert robust_flow_loss(masks, flow, trust).item() == pytest.approx(expected, rel=1e-8)


def test_descent_finds_the_square():
    truth, flow, trust = square()
    logits = truth.roll(6, 3).requires_grad_()
    optimizer = torch.optim.Adam([logits], 0.3)
    for _ in range(60):
        optimizer.zero_grad()
        robust_flow_loss(logits.softmax(1), flow, trust).backward()
        optimizer.step()
    assert (logits.argmax(1) == truth.argmax(1)).float().mean() > 0.9


def test_the_worst_pair_is_dropped():
    masks, flow, trust = square()
    both = masks.repeat(2, 1, 1, 1), torch.cat([flow.roll(15, 3), flow]), trust.repeat(2, 1, 1)
    alone = robust_flow_loss(masks, flow, trust)
    assert robust_flow_loss(*both) > 2 * alone
    torch.testing.assert_close(robust_flow_loss(*both, dropped=0.5), alone)


def test_the_band_lies_either_side_of_a_motion_boundary():
    flow = torch.zeros(2, 2, *SIZE)
    flow[0, :, :, 30:] = 5
    band, still = near_boundaries(flow)
    assert band[:, 27:33].all() and band.sum() == 6 * SIZE[0]
    assert not still.any()
