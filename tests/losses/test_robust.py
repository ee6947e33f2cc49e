"""The robust loss of tracks against its definition, and on tracks that Eq. 4 cannot part."""

import numpy as np
import pytest
import torch
from scipy.fft import dct
from sklearn.linear_model import Ridge
from sklearn.preprocessing import PolynomialFeatures

from lrtl.losses import robust_track_loss, trajectory_loss
from lrtl.losses.robust_tracks import relative_distance

STEPS, COUNT = 20, 800


@pytest.fixture
def scene():
    """A square that moves before a shaking camera; tracks drift, and are wild once they end."""
    torch.manual_seed(0)
    points = 2 * torch.rand(1, 2, COUNT, dtype=torch.float64) - 1
    inside = points.abs().amax(1) < 0.4
    valid = torch.arange(STEPS)[None, :, None] < torch.randint(1, 2 * STEPS, (COUNT,))
    noise = torch.randn(1, STEPS, 2, COUNT) * torch.where(valid, 0.5, 10.0)[:, :, None]
    steps = 5 * torch.randn(1, STEPS, 2, 1) + 2 * inside + noise
    tracks = torch.cat([400 * points[:, None], steps], 1).cumsum(1)
    return points, tracks, valid


def square(shift: int = 0) -> torch.Tensor:
    mask = torch.zeros(100, 100, dtype=torch.float64)
    mask[30:70, 30 + shift : 70 + shift] = 1
    return torch.stack([1 - mask, mask])[None]


def distances(weights, points, steps, valid) -> np.ndarray:
    """Of one segment, by other libraries' regression and cosine transform."""
    basis, residuals = PolynomialFeatures(2).fit_transform(points.T), np.zeros_like(steps)
    for step, seen, residual in zip(steps, valid, residuals, strict=True):
        target = step.T[seen] - step.T[seen].mean(0)
        model = Ridge(1e-4 * weights.sum(), fit_intercept=False)
        model.fit(basis[seen], target, weights[seen])
        residual.T[seen] = target - model.predict(basis[seen])
    slow = dct(residuals, axis=0, norm="ortho")[:4]
    return np.sqrt(np.square(slow).sum((0, 1)) / valid.sum(0) + 0.01)


def test_value_and_gradient_are_those_of_the_definition(scene):
    points, tracks, valid = (part[0] for part in scene)
    motion = points, tracks.diff(dim=0), valid
    weights = (3 * torch.randn(3, COUNT, dtype=torch.float64)).softmax(0)
    arrays = [part.numpy() for part in motion]
    each = np.stack([distances(segment, *arrays) for segment in weights.numpy()])
    each /= distances(np.ones(COUNT), *arrays).sum()
    expected = (weights.numpy() * each).sum()
    value = relative_distance(weights.requires_grad_(), *motion)
    assert value.item() == pytest.approx(expected, rel=1e-9)
    np.testing.assert_allclose(torch.autograd.grad(value, weights)[0], each, rtol=1e-8)


def test_it_prefers_the_object_where_eq_4_prefers_one_segment(scene):
    true, shifted, none = square(), square(25), square(70)
    assert trajectory_loss(none, *scene[:2], 5) < trajectory_loss(true, *scene[:2], 5)
    assert robust_track_loss(true, *scene) < 0.5
    assert robust_track_loss(shifted, *scene) > 0.8
    assert robust_track_loss(none, *scene).item() == pytest.approx(1)


def test_hidden_steps_and_the_cameras_pan_change_nothing(scene):
    points, tracks, valid = scene
    moved = tracks + 50 * torch.randn(1, STEPS + 1, 2, 1)
    moved[:, 1:] += 1000 * torch.randn(1, STEPS, 2, COUNT) * ~valid[:, :, None]
    expected = robust_track_loss(square(), *scene)
    torch.testing.assert_close(robust_track_loss(square(), points, moved, valid), expected)


def test_a_faster_video_counts_no_more(scene):
    points, tracks, valid = scene
    slow, fast = (robust_track_loss(square(), points, n * tracks, valid) for n in (1, 20))
    assert fast.item() == pytest.approx(slow.item(), rel=0.05)


@pytest.mark.parametrize("seen", [True, False])
def test_nothing_is_learnt_where_nothing_moves_or_nothing_is_seen(scene, seen):
    points, tracks, valid = scene
    logits = torch.randn(1, 3, 8, 8, dtype=torch.float64, requires_grad=True)
    value = robust_track_loss(logits.softmax(1), points, tracks * (not seen), valid & seen)
    assert value.item() == pytest.approx(1)
    assert torch.autograd.grad(value, logits)[0].abs().max() < 1e-12


def test_visibility_of_times_in_place_of_steps_is_refused(scene):
    with pytest.raises(ValueError, match="valid"):
        robust_track_loss(square(), *scene[:2], torch.ones(1, STEPS + 1, COUNT, dtype=torch.bool))
