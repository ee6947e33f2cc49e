"""The three networks of the refinement paper beside the authors' code, on its random weights.

`LRTL_RELEASED` names a folder with clones of Jyxarthur/OCLR_model (11acab7) and
Jyxarthur/appear-refine (c80b7da); they need `einops`.
"""

import os
import sys
from importlib import import_module
from pathlib import Path

import pytest
import torch
from torch import Tensor, nn

from lrtl.files.weights import renamed
from lrtl.losses.layers import layers_loss, modal_masks
from lrtl.models.released import CORRECTOR, OCLR, SELECTOR
from lrtl.refinement.corrector import QueryCorrector
from lrtl.refinement.label_propagation import Exemplars
from lrtl.refinement.layered import Layered
from lrtl.refinement.refiner import Selector, judge

pytestmark = pytest.mark.long

SIZE, FEATURES = (128, 224), 384


@pytest.fixture
def released(monkeypatch):
    """Imports a module of a clone. Both clones have `models` and `utils`, which are forgotten."""
    if not (folder := os.environ.get("LRTL_RELEASED")):
        pytest.skip("LRTL_RELEASED names no folder with the code of OCLR and its refinement")

    def module(clone: str, name: str):
        monkeypatch.syspath_prepend(Path(folder) / clone)
        return import_module(name)

    torch.manual_seed(0)
    with torch.no_grad():
        yield module
    for name in [name for name in sys.modules if name.partition(".")[0] in ("models", "utils")]:
        del sys.modules[name]


def with_weights_of(ours: nn.Module, theirs: nn.Module, names: dict) -> nn.Module:
    """Biases and norms are moved first: they begin alike, and could be mixed up unnoticed."""
    for weights in theirs.eval().parameters():
        if weights.ndim == 1:
            weights += 0.1 * torch.randn_like(weights)
    ours.load_state_dict(renamed(theirs.state_dict(), names))
    return ours.eval()


def patches(*leading: int) -> Tensor:
    """Masks (..., H, W) of 0 and 1."""
    coarse = (torch.rand(*leading, 8, 14) > 0.7).float()
    return coarse.repeat_interleave(16, -1).repeat_interleave(16, -2)


def tokens(features: Tensor) -> Tensor:
    """Features (T, C, h, w) as the authors have them, (T, hw, C)."""
    return features.flatten(2).mT


def assert_same(ours: Tensor, theirs: Tensor, within: float = 1e-4) -> None:
    print(f"largest difference {(ours - theirs).abs().max():.1e}")
    torch.testing.assert_close(ours, theirs, rtol=0, atol=within)


@pytest.mark.parametrize("length", [5, 30])
def test_layers_and_their_order(released, length):
    theirs = released("OCLR_model", "models.oclr").OCLR(4, 3)
    ours, flow = with_weights_of(Layered(3, 32), theirs, OCLR), torch.randn(1, length, 4, *SIZE)
    (logits, order), expected = ours(flow), theirs(flow)
    assert_same(logits, expected[0])
    assert_same(order, expected[1][:, 0])


def test_losses_of_layers(released):
    theirs, truth = released("OCLR_model", "utils"), patches(2, 4, 3)
    truth[1, :, 2] = 0
    logits, order = torch.randn_like(truth) + truth.roll(1, 2), torch.randn(2, 3)
    ours = layers_loss(logits, order, truth)
    said = [logits, order[:, None].expand(-1, 4, -1)]
    logits, order = theirs.hungarian_matcher(logits, truth, said)
    seen = theirs.amodal_to_modal_soft(logits.sigmoid(), order)
    assert_same(ours["amodal"], theirs.criterion_amodal_bce(logits, truth), 1e-6)
    assert_same(ours["boundary"], theirs.criterion_amodal_bound(logits, truth), 1e-6)
    assert_same(ours["modal"], theirs.criterion_modal(seen, modal_masks(truth)), 1e-6)
    assert_same(ours["order"], theirs.criterion_order(order, truth), 1e-6)


@pytest.mark.parametrize("objects", [1, 3])
def test_errors_and_scores_of_the_selector(released, objects):
    theirs = released("appear-refine", "models.mask_selector").RGBselector()
    ours = with_weights_of(Selector(16, FEATURES), theirs, SELECTOR)
    frames, features = torch.randn(12, 3, *SIZE), torch.randn(12, FEATURES, 8, 14)
    masks = patches(objects, 12)
    errors = ours(frames, masks, features)
    expected, scores = theirs.selector(masks.transpose(0, 1)[None], frames, tokens(features))
    assert_same(errors, expected[0].transpose(0, 1))
    assert_same(judge(errors, masks).exp(), scores)


def test_masks_shares_and_features_of_the_corrector(released):
    """One object is empty, and some of the frames that are corrected are exemplars."""
    theirs = released("appear-refine", "models.mask_corrector").RGBCorrector()
    ours = with_weights_of(QueryCorrector(3, 64, FEATURES), theirs, CORRECTOR)
    frames, features = torch.randn(14, 3, *SIZE), torch.randn(14, FEATURES, 16, 28)
    masks, window = patches(14, 3) * torch.tensor([1, 1, 0])[:, None, None], torch.arange(7)
    times = torch.rand(3, 14).argsort()[:, :10].sort().values
    known = Exemplars.of(frames, masks, features, torch.rand(3, 10), times)
    logits, composed = ours(frames[window], masks[window], features[window], window, known)
    each = times.T.flatten()  # exemplar by exemplar, then object by object
    made, shares, expected = theirs(
        *(frames[window], tokens(features[window]), masks[None, window], window[None]),
        *(frames[each], tokens(features[each]), known.masks.transpose(0, 1)[None], times[None]),
        *(known.scores.T[None], len(frames)),
    )
    assert_same(logits, expected[0])
    assert_same(composed.shares, shares[0, ..., 0].transpose(0, 1))
    assert_same(composed.features, (made * shares).sum(1)[0].permute(0, 3, 1, 2))
