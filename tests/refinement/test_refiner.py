"""The networks that refine masks: their sizes, what they look at, and what they do not."""

from dataclasses import replace

import pytest
import torch

from lrtl.refinement.corrector import QueryCorrector
from lrtl.refinement.inference import refine
from lrtl.refinement.label_propagation import Exemplars
from lrtl.refinement.oclr_blocks import SlotAttention, attention
from lrtl.refinement.patch_features import Correspondence
from lrtl.refinement.refiner import (
    MISSED,
    RIGHT,
    WRONG,
    Refiner,
    Selector,
    build_published_refiner,
    judge,
)
from tests.small import NETWORK

SIZE, FRAMES, OBJECTS = (32, 48), 6, 3
CONFIG = replace(
    NETWORK, network="refiner_correspondence", width=8, components=1 + OBJECTS, input_size=SIZE
)


@pytest.fixture
def clip():
    torch.manual_seed(0)
    frames = 255 * torch.rand(FRAMES, 3, *SIZE)
    masks = (torch.rand(FRAMES, OBJECTS, *SIZE) > 0.7).float()
    return frames, masks


def count(model) -> int:
    return sum(p.numel() for p in model.parameters())


def test_they_have_the_published_sizes():
    assert count(Selector(16, 384)) == 3_301_475
    unused = 3_538_944  # a level of the released corrector whose maps nothing reads
    assert count(QueryCorrector(3, 64, 384)) == 16_243_844 - unused


@pytest.mark.long
@pytest.mark.parametrize("draws_by", ["maps", "shares", "places"])
def test_every_weight_has_a_part_in_it(clip, draws_by):
    frames, masks = clip
    model = Refiner(replace(CONFIG, draws_by=draws_by), Correspondence(8, 48), 48)
    window, exemplars = torch.arange(2, 5), torch.tensor([[0, 1], [1, 4], [3, 5]])
    errors, correction, features = model(frames, masks, window, exemplars, torch.rand(3, 2))
    assert errors.shape == (1, FRAMES, 3, *SIZE)
    torch.testing.assert_close(errors.sum(2), torch.ones(1, FRAMES, *SIZE))
    assert correction.logits.shape == (3, OBJECTS, *SIZE)
    assert features.shape == (3, 48, 4, 6)
    parts = [errors[..., 0, :, :], correction.logits]
    if draws_by != "places":  # there is nothing else to make up features of
        assert correction.composed.features.shape == features.shape
        torch.testing.assert_close(correction.composed.shares.sum(1), torch.ones(3, 4, 6))
        parts += correction.composed
    sum(part.square().sum() for part in parts).backward()
    assert all(p.grad is not None and p.grad.any() for p in model.parameters())


def test_what_is_to_be_told_without_masks_is_not_begun_with_them(clip):
    """Those of exemplars alone are known."""
    frames, masks = clip
    model = Refiner(CONFIG, Correspondence(8, 48), 48).eval()
    best = torch.arange(2, 5), torch.tensor([[0, 1], [0, 1], [0, 1]]), torch.rand(3, 2)
    told, blind = (model(frames, masks, *best, told) for told in (True, False))
    assert blind[0] is None and not torch.equal(told[1].logits, blind[1].logits)
    masks[2:5] = 1 - masks[2:5]
    torch.testing.assert_close(model(frames, masks, *best, False)[1].logits, blind[1].logits)


@pytest.mark.long
@pytest.mark.parametrize("network", ["refiner_dino", "refiner_dinov2"])
def test_published_features_are_looked_at_and_not_trained(clip, tiny_dino, tiny_backbones, network):
    frames, masks = clip
    weights = {"refiner_dino": tiny_dino, "refiner_dinov2": tiny_backbones["unet_dino"]}[network]
    settings = replace(CONFIG, network=network, width=16, backbone_weights=weights)
    model = build_published_refiner(settings)
    assert not any("dino" in name for name in model.state_dict())
    assert refine(model.eval(), frames, masks).shape == (FRAMES, OBJECTS + 1, *SIZE)


def test_masks_are_the_same_whether_features_are_made_up_or_not(clip):
    frames, masks = clip
    model, best = (
        Refiner(CONFIG, Correspondence(8, 48), 48).eval(),
        torch.tensor([[0, 1]] * OBJECTS),
    )
    seen = (frames, masks, torch.arange(2, 5), best, torch.rand(OBJECTS, 2))
    both = model(*seen)[1]
    model.corrector.composes = False
    alone = model(*seen)[1]
    assert both.composed and not alone.composed
    torch.testing.assert_close(alone.logits, both.logits)


def test_queries_compete_for_keys_and_do_not_look_at_hidden_ones():
    torch.manual_seed(0)
    attention, queries, keys = SlotAttention(16).eval(), torch.randn(4, 16), torch.randn(9, 16)
    hidden = torch.zeros(4, 9, dtype=torch.bool)
    hidden[0, :3] = True
    before, keys[:3] = attention(queries, keys, hidden), 0
    changed = (attention(queries, keys, hidden) - before).abs().amax(1) > 1e-6
    assert changed.tolist() == [False, True, True, True]


def test_an_exemplar_is_not_looked_at_for_the_frame_that_it_is(clip):
    """All that is left of it is its mean feature, which describes the object."""
    frames, masks = clip
    corrector, features = QueryCorrector(OBJECTS, 8, 16).eval(), torch.randn(FRAMES, 16, 4, 6)
    times = torch.tensor([[2], [2], [2]])
    known = Exemplars.of(frames, masks, features, torch.ones(3, 1), times)
    layer, seen = corrector.layers[0].looks[1], []
    layer.register_forward_hook(lambda _module, given, _out: seen.append(given[2]))
    window = torch.arange(1, 4)
    corrector(torch.randn(3, 3, *SIZE), masks[window], features[window], window, known)
    assert seen[0].view(7, 3, -1).all(2).tolist() == [[False, True, False]] * 7


def test_a_selector_that_learns_scores_ranks_frames_by_them(clip):
    frames, masks = clip
    model = Refiner(replace(CONFIG, judges_by="scores"), Correspondence(8, 48), 48)
    said = model.judge(frames, masks, torch.randn(FRAMES, 48, 2, 3))
    assert said.shape == (OBJECTS, FRAMES)
    scores = judge(said, masks.transpose(0, 1))
    assert torch.equal(scores.argsort(1), said.argsort(1))
    torch.testing.assert_close(scores.exp().sum(1), torch.ones(OBJECTS))
    said.square().sum().backward()
    assert all(p.grad is not None for p in model.selector.parameters())


def test_frames_with_fewer_errors_for_their_area_score_higher():
    errors = torch.zeros(1, 3, 3, *SIZE)
    errors[:, :, RIGHT] = 1
    for frame, channel in ((0, WRONG), (1, MISSED)):
        errors[0, frame, [RIGHT, channel], :8] = torch.tensor([0.0, 1.0])[:, None, None]
    masks = torch.ones(1, 3, *SIZE)
    masks[0, 1, 16:] = 0
    scores = judge(errors, masks)[0]
    assert scores.argsort().tolist() == [1, 0, 2] and scores.exp().sum() == pytest.approx(1)


def test_published_widths_have_dropout_on_attention_and_no_draft():
    assert [attention(channels).dropout for channels in (128, 256)] == [0, 0.1]
    assert Refiner(replace(CONFIG, width=64), Correspondence(8, 48), 48).corrector.draft is None


def test_a_drafted_selector_doubts_what_its_draft_would_change(clip):
    frames, masks = clip
    selector, masks = Selector(8, 48, drafted=True), masks.transpose(0, 1)
    features = torch.rand(FRAMES, 48, *(side // 16 for side in SIZE))
    for bias, kind, where in ((20, MISSED, 1 - masks), (-20, WRONG, masks)):
        selector.draft.head.bias.data.fill_(bias)  # all is the object, or nothing
        torch.testing.assert_close(selector(frames / 255, masks, features)[:, :, kind], where)
