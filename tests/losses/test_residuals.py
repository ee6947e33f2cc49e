"""The parts of the losses that a diagnosis draws, against the losses and against NumPy."""

import numpy as np
import pytest
import torch

from lrtl.losses.flow import flow_loss, flow_residuals
from lrtl.losses.trajectory import singular_values, track_residuals


@pytest.mark.parametrize("convention", ["released", "paper", "gwm_paper"])
def test_the_residuals_of_flow_lie_at_the_outlier_and_average_to_the_loss(convention):
    torch.manual_seed(0)
    masks, flow = torch.randn(3, 6, 8).softmax(0), torch.randn(2, 12, 16)
    flow[:, 3, 11] += 30
    residuals = flow_residuals(masks, flow, "affine", convention)
    assert residuals.argmax() == 3 * 16 + 11
    assert residuals.mean() == pytest.approx(
        flow_loss(masks[None], flow[None], "affine", convention)
    )


def test_singular_values_and_residuals_of_tracks_are_those_of_a_truncated_svd():
    torch.manual_seed(0)
    weights, tracks, rank = torch.randn(3, 50).softmax(0), 100 * torch.randn(12, 50), 4
    segments = (weights[:, None] * tracks).double().numpy()
    left, values, right = np.linalg.svd(segments, full_matrices=False)
    beyond = (left[..., rank:] * values[:, None, rank:]) @ right[:, rank:]
    expected = np.square(beyond).sum((0, 1)) / weights.square().sum(0).numpy()
    assert singular_values(weights, tracks).numpy() == pytest.approx(values, rel=1e-5)
    with torch.no_grad():
        assert track_residuals(weights, tracks, rank).numpy() == pytest.approx(expected, rel=1e-4)
