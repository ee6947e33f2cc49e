"""The layered network: its size, what a frame sees, and how long clips may be."""

import pytest
import torch

from lrtl.refinement.layered import Layered
from lrtl.refinement.oclr_blocks import CrossFrameTransformer


def test_it_has_the_published_size():
    assert sum(p.numel() for p in Layered(3, 32).parameters()) == 20_660_932


def test_a_frame_does_not_look_at_itself():
    torch.manual_seed(0)
    across, masks = CrossFrameTransformer(16).eval(), []
    across.layers[0].register_forward_hook(lambda _layer, given, _out: masks.append(given[1]))
    across(torch.randn(1, 3, 16, 1, 2))  # three frames of two tokens
    layer, tokens = across.layers[0], torch.randn(1, 6, 16)
    seen = layer.attention(tokens, tokens, tokens, attn_mask=masks[0], need_weights=False)[0]
    keys = tokens.clone()
    keys[:, 2:4] += 1  # of the second frame
    changed = layer.attention(tokens, keys, keys, attn_mask=masks[0], need_weights=False)[0]
    moved = (seen - changed).abs().amax(2)[0] > 1e-6
    assert moved.tolist() == [True, True, False, False, True, True]


def test_every_weight_has_a_part_in_it_and_clips_may_be_of_any_length():
    model = Layered(2, 8)
    for length in (1, 4):
        logits, order = model(torch.randn(2, length, 4, 32, 48))
        assert logits.shape == (2, length, 2, 32, 48) and order.shape == (2, 2)
        assert torch.isfinite(logits).all()
    (logits.square().sum() + order.sum()).backward()
    assert all(p.grad is not None and p.grad.any() for p in model.parameters())
    with pytest.raises(ValueError, match=r"flow are \(2, 4, 32, 48\), expected \(B, T, 4, H, W\)"):
        model(torch.randn(2, 4, 32, 48))


def test_a_direct_network_begins_nearly_empty_and_with_tokens_that_stay_apart():
    torch.manual_seed(0)
    model, tokens = Layered(3, 8, direct=True).eval(), torch.randn(1, 6, 128)
    passed = model.between.layers[0](tokens, torch.zeros(6, 6))
    assert torch.cosine_similarity(passed, tokens, 2).min() > 0.97
    assert model(torch.randn(1, 3, 4, 32, 48))[0].sigmoid().mean() < 0.2


@pytest.mark.parametrize("direct", [True, False])
def test_a_query_reaches_its_own_layer_past_the_decoder_if_direct(direct):
    model = Layered(3, 8, direct=direct).eval()
    model.up.head.weight.data.zero_()
    model(torch.randn(1, 3, 4, 32, 48))[0][:, :, 1].sum().backward()
    pull = model.queries.grad.norm(dim=1)
    assert pull[1] > 10 * pull[[0, 2]].max() if direct else not pull.any()
