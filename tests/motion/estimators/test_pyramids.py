"""ARFlow and PWC-Net: their size, their parts by definition, and files as they are published."""

import numpy as np
import pytest
import torch

from lrtl.motion.estimators.pyramids import (
    NETWORKS,
    ArFlow,
    PwcNet,
    PyramidFlow,
    matches,
    warped,
)
from lrtl.settings.stages import FlowConfig


@pytest.mark.parametrize(
    ("build", "parameters", "tensors"), [(ArFlow, 2_236_660, 60), (PwcNet, 9_374_340, 128)]
)
def test_they_have_the_published_size(build, parameters, tensors):
    model = build()
    assert sum(p.numel() for p in model.parameters()) == parameters
    assert len(model.state_dict()) == tensors


def test_matches_are_mean_products_and_nothing_is_outside():
    first, second = torch.randn(2, 1, 3, 6, 7)
    found = matches(first, second)[0]
    for dy, dx, y, x in [(0, 0, 2, 3), (-1, 2, 4, 1), (4, -4, 1, 5), (3, 3, 5, 5)]:
        inside = 0 <= y + dy < 6 and 0 <= x + dx < 7
        other = second[0, :, y + dy, x + dx] if inside else torch.zeros(3)
        product = (first[0, :, y, x] * other).mean()
        value = found[(dy + 4) * 9 + dx + 4, y, x]
        torch.testing.assert_close(value, torch.maximum(product, 0.1 * product))


def test_features_are_taken_from_where_flow_points():
    features, flow = torch.randn(1, 2, 8, 9), torch.zeros(1, 2, 8, 9)
    flow[:, 0] = 2
    moved = warped(features, flow, "zeros")
    torch.testing.assert_close(moved[..., :7], features[..., 2:], atol=1e-5, rtol=1e-5)
    assert not moved[..., 7:].any()
    assert torch.allclose(warped(features, flow, "border")[..., 8], features[..., 8], atol=1e-5)


class Steady:
    """A network that sees 12.8 px of frames of 128 x 128."""

    aligned = False

    def __call__(self, *_):
        return torch.full((1, 2, 32, 32), 12.8)


@pytest.mark.long
@pytest.mark.parametrize("name", NETWORKS)
def test_a_published_file_is_read_and_any_size_comes_back(name, tmp_path):
    torch.manual_seed(0)
    build, _, _ = NETWORKS[name]
    state = {key.removeprefix("layers."): value for key, value in build().state_dict().items()}
    torch.save({"epoch": 3, "state_dict": state}, tmp_path / "weights.tar")
    config = FlowConfig(name, (70, 100), (1,), 1, "float32", tmp_path / "weights.tar")
    estimator = PyramidFlow(config)
    rng = np.random.default_rng(0)
    frames = [estimator.encode(rng.integers(0, 255, (70, 100, 3), np.uint8)) for _ in range(3)]
    flow = estimator.flow(frames[:2], frames[1:])
    assert flow.shape == (2, 2, 70, 100) and np.isfinite(flow).all()
    np.testing.assert_allclose(estimator.flow(frames[1:2], frames[2:])[0], flow[1], atol=1e-4)
    estimator.model = Steady()
    np.testing.assert_allclose(estimator.flow(frames[:1], frames[1:2])[0, :, 0, 0], [10, 7], 1e-5)
    torch.save({"state_dict": {}}, tmp_path / "weights.tar")
    with pytest.raises(ValueError, match="does not fit"):
        PyramidFlow(config)
