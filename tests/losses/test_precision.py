"""The losses compute in float32 whatever they are given, and treat tracks as data."""

from functools import partial

import pytest
import torch

from lrtl import losses

RANDOM = torch.Generator().manual_seed(0)
MASKS = torch.randn(1, 2, 6, 8, generator=RANDOM).softmax(1)
POINTS = 2 * torch.rand(1, 2, 50, generator=RANDOM) - 1
TRACKS = 100 * POINTS[:, None] + torch.randn(1, 9, 2, 50, generator=RANDOM)
FLOW = 9 * torch.randn(1, 2, 120, 216, generator=RANDOM)
LOSSES = {
    "flow": lambda masks, flow, _: losses.flow_loss(masks, flow),
    "paper's flow": lambda masks, flow, _: losses.flow_loss(masks, flow=flow, convention="paper"),
    "trajectory": lambda masks, _, tracks: losses.trajectory_loss(masks, POINTS, tracks, 5),
    "perspective": lambda masks, _, tracks: losses.perspective_loss(masks, POINTS, tracks),
    "as flow": lambda masks, _, tracks: losses.track_flow_loss(masks, POINTS, tracks, "affine"),
    "smoothness": lambda masks, *_: losses.smoothness_loss(
        masks, masks, POINTS, -POINTS, POINTS[:, 0] < 2
    ),
}


@pytest.mark.parametrize("dtype", [torch.float16, torch.bfloat16])
@pytest.mark.parametrize("name", LOSSES)
def test_half_precision_gives_the_float32_result(name, dtype):
    masks, flow, tracks = (x.clone().requires_grad_() for x in (MASKS.to(dtype), FLOW, TRACKS))
    with torch.autocast("cpu", torch.bfloat16):
        value = LOSSES[name](masks, flow, tracks)
    assert torch.equal(value, LOSSES[name](masks.float(), FLOW, TRACKS)) and value > 0
    value.backward()
    assert masks.grad.abs().sum() > 0 and tracks.grad is None
    assert (flow.grad is not None) == (name in ("flow", "paper's flow"))


@pytest.mark.parametrize("model", ["constant", "quadratic"])
@pytest.mark.parametrize("convention", ["released", "paper", "gwm_paper"])
@pytest.mark.parametrize("is_hard", [False, True])
def test_the_gradient_by_the_flow_is_that_of_finite_differences(
    is_hard, convention, model, block_sizes
):
    masks = torch.cat([MASKS, MASKS.flip(3)]).double()
    masks = masks.round() if is_hard else masks
    for size in ((6, 8), (9, 12)):
        flow = torch.randn(2, 2, *size, generator=RANDOM).double().requires_grad_()
        loss = partial(losses.flow_loss, masks, model=model, convention=convention)
        assert torch.autograd.gradcheck(loss, flow, fast_mode=True, atol=1e-8)
