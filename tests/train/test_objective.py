"""The weighted sum of losses: what is in it, and its conventions."""

from dataclasses import replace

import pytest
import torch

from lrtl.losses import (
    flow_loss,
    perspective_loss,
    reconstruction_loss,
    target_loss,
    track_flow_loss,
    trajectory_loss,
)
from lrtl.settings.resolve import resolve
from lrtl.train.objective import loss_terms, smoothness_ramp
from tests.small import LOSSES, read_config
from tests.train.helpers import NONE

NAMES = ("flow", "trajectory", "smoothness", "reconstruction", "perspective", "track_flow")


@pytest.fixture
def masks():
    return torch.randn(4, 3, 12, 20, generator=torch.Generator().manual_seed(0)).softmax(1)


@pytest.fixture
def batch():
    generator = torch.Generator().manual_seed(1)
    points = 2 * torch.rand(4, 2, 50, generator=generator) - 1
    return {
        "flow": 5 * torch.randn(4, 2, 24, 40, generator=generator),
        "points": points,
        "later_points": points.flip(-1),
        "tracks": 400 * torch.rand(4, 7, 2, 50, generator=generator),
        "visible": torch.rand(4, 50, generator=generator) < 0.5,
        "valid": torch.rand(4, 6, 50, generator=generator) < 0.8,
    }


@pytest.mark.parametrize("name", NAMES)
def test_a_loss_is_there_if_it_has_a_weight(masks, batch, name):
    losses = replace(LOSSES, **NONE | {f"{name}_weight": 0.5})
    masks.requires_grad_()
    terms = loss_terms(masks, batch, losses)
    assert set(terms) == {"loss", name}
    torch.testing.assert_close(terms["loss"], 0.5 * terms[name])
    (gradient,) = torch.autograd.grad(terms["loss"], masks)
    assert torch.isfinite(gradient).all()
    assert gradient.abs().max() > 0


def test_the_loss_is_the_weighted_sum(masks, batch):
    weights = {f"{name}_weight": 10.0**-i for i, name in enumerate(NAMES)}
    terms = loss_terms(masks, batch, replace(LOSSES, **weights))
    expected = sum(weights[f"{name}_weight"] * terms[name] for name in NAMES)
    torch.testing.assert_close(terms["loss"], expected)


def test_losses_of_track_matrices_are_means_or_sums_over_components(masks, batch):
    weights = {f"{name}_weight": 1.0 for name in NAMES}
    mean = loss_terms(masks, batch, replace(LOSSES, **weights))
    total = loss_terms(masks, batch, replace(LOSSES, **weights, over_components="sum"))
    for name in NAMES:
        factor = 3 if name in ("trajectory", "reconstruction", "perspective") else 1
        torch.testing.assert_close(total[name], factor * mean[name])
    expected = trajectory_loss(masks, batch["points"], batch["tracks"], LOSSES.rank)
    assert mean["trajectory"] == expected


def test_the_smoothness_losss_weight_rises_as_released(masks, batch):
    assert smoothness_ramp(1000, 0) == 1
    assert smoothness_ramp(0, 160_000) == pytest.approx(0.001)
    assert 0.1 * smoothness_ramp(5000, 160_000) == pytest.approx(0.0032, abs=5e-5)
    assert smoothness_ramp(200_000, 160_000) == 1
    losses = replace(LOSSES, **NONE | {"smoothness_weight": 2.0}, smoothness_ramp=100)
    terms = loss_terms(masks, batch, losses, step=50)
    torch.testing.assert_close(terms["loss"], 2 * 0.5005 * terms["smoothness"])


def test_targets_count_as_shares(masks, batch):
    targets = torch.randint(256, (4, 12, 20), dtype=torch.uint8)
    losses = replace(LOSSES, **NONE | {"target_weight": 0.5})
    terms = loss_terms(masks, batch | {"targets": targets}, losses)
    torch.testing.assert_close(terms["loss"], 0.5 * target_loss(masks, targets / 255))


def test_settings_reach_the_losses(masks, batch):
    own = {"flow_model": "affine", "flow_loss": "paper", "rank": 2, "track_use": "released"}
    weights = {f"{name}_weight": 1.0 for name in NAMES}
    terms = loss_terms(masks, batch, replace(LOSSES, **weights, **own))
    motion = masks, batch["points"], batch["tracks"]
    assert terms["flow"] == flow_loss(masks, batch["flow"], "affine", "paper")
    assert terms["trajectory"] == trajectory_loss(*motion, 2, "released")
    assert terms["reconstruction"] == reconstruction_loss(*motion, 2, "released")
    assert terms["perspective"] == perspective_loss(*motion, "released")
    assert terms["track_flow"] == track_flow_loss(*motion, "affine", "released")


def test_unsure_targets_cost_nothing(masks):
    targets = torch.tensor([255, 170, 85, 0], dtype=torch.uint8)[:, None, None].expand(4, 12, 20)
    losses = replace(LOSSES, **NONE, target_weight=1.0, target_confidence=0.5)
    found = loss_terms(masks, {"targets": targets}, losses)["loss"]
    sure = target_loss(masks[::3], targets[::3] / 255) / 2
    torch.testing.assert_close(found, sure)


@pytest.mark.parametrize("preset", ["paper", "cpu", "fast"])
def test_lrtl_ramps_its_smoothness_as_released(preset):
    config = read_config(preset=preset)
    ours, released, without = (
        resolve(config, "davis", name)["losses"]["smoothness_ramp"]
        for name in ("lrtl", "released", "unramped")
    )
    assert ours == released > without == 0


@pytest.mark.parametrize("name", NAMES[1:])
def test_the_polynomial_basis_changes_only_the_losses_that_have_a_rank(masks, batch, name):
    losses = replace(LOSSES, **NONE | {f"{name}_weight": 1.0})
    free, fixed = (
        loss_terms(masks, batch, replace(losses, polynomial_basis=on))[name] for on in (False, True)
    )
    assert bool(fixed != free) == (name in ("trajectory", "reconstruction"))


def test_one_segment_has_the_track_scale_as_its_loss(masks, batch):
    losses = replace(LOSSES, polynomial_basis=True, track_scale=12000.0)
    terms = loss_terms(torch.ones_like(masks[:, :1]), batch, losses)
    assert terms["trajectory"].item() == pytest.approx(12000, rel=1e-3)
