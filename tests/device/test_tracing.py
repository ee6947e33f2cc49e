"""The tracer against sizes and FLOPs that can be counted by hand."""

import pytest
import torch
import torch.nn.functional as F

from bench.device import costs
from bench.device.tracing import META, cuda_autocast, traced


@pytest.mark.parametrize(("precision", "peak"), [("float32", 4 * 8000), ("bfloat16", 4 * 6250)])
def test_the_peak_counts_live_tensors_once(precision, peak):
    layer = torch.nn.Linear(10, 100, bias=False, device=META)  # 1000 weights
    with traced(layer) as trace, torch.inference_mode(), cuda_autocast(META, precision):
        x = torch.empty(200, 10, device=META)  # 2000 numbers
        for _ in range(3):
            layer(x[:50]).view(-1)  # 5000 numbers; in half precision after copies of 1500
    assert trace.flops == 3 * 2 * 50 * 10 * 100
    assert trace.peak == peak


def test_attention_stores_no_matrix():
    with traced() as trace:
        x = torch.empty(1, 2, 1000, 8, device=META)
        F.scaled_dot_product_attention(x, x, x)
    assert trace.flops == 2 * 2 * 2 * 1000 * 1000 * 8
    assert trace.peak < 4 * 1000 * 1000


def test_the_probe_costs_what_its_transformer_multiplies():
    ((_, _, flops_per_frame, _),) = costs.merge()
    tokens, width, blocks = 24 * 43 + 1, 384, 11  # the twelfth block gives its keys only
    expected = blocks * (24 * tokens * width**2 + 4 * tokens**2 * width) / 6  # every sixth frame
    assert flops_per_frame == pytest.approx(expected, rel=0.03)
