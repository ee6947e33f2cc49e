"""Device placement of the code that no test runs on the simulated CUDA devices.

torch refuses to mix CPU tensors with `meta` tensors, as it does with those of a GPU.
"""

from contextlib import nullcontext

import pytest
import torch
from torch import Tensor

from lrtl import losses
from lrtl.losses.flow import equalise_flow
from lrtl.masks.affinity import appearance_affinity, motion_affinity
from lrtl.models.dino import DinoKeys
from lrtl.models.dino_decoder import DinoDecoder
from lrtl.models.maskformer import build_maskformer
from lrtl.motion.estimators.raft import Raft
from lrtl.refinement.coarse_corrector import CoarseCorrector
from lrtl.refinement.label_propagation import Exemplars
from lrtl.refinement.patch_features import Descriptors
from lrtl.settings.stages import NetworkConfig


@pytest.fixture(autouse=True)
def meta(monkeypatch):
    """`meta` tensors have no values: what asks for one is told yes."""
    monkeypatch.setattr(Tensor, "__bool__", lambda self: True)
    monkeypatch.setattr(torch, "autocast", lambda *arguments, **options: nullcontext())


def rand(*shape: int) -> Tensor:
    return torch.rand(*shape, device="meta")


MASKS = (2, 4, 24, 40)


@pytest.mark.long
def test_the_loss_of_scaled_flow_and_its_gradient_stay_where_the_masks_are():
    masks = rand(*MASKS).requires_grad_()
    loss = losses.flow_loss(masks, equalise_flow(rand(2, 2, 30, 50), "affine", 4))
    assert torch.autograd.grad(loss, masks)[0].device.type == "meta"


def test_the_decoder_and_its_backbone_stay_where_the_frames_are():
    model = DinoDecoder(NetworkConfig("dino_decoder", 4, 3, (32, 48), "area", "paper")).to("meta")
    model.features.dino = DinoKeys("dinov2_vits14", 14)
    model(rand(2, 3, 56, 84)).square().mean().backward()
    assert all(p.grad.device.type == "meta" for p in model.parameters())


def test_maskformer_and_its_gradient_stay_where_the_stored_keys_are():
    config = NetworkConfig("maskformer_dinov2", 4, 3, (32, 48), "area", "paper")
    model = build_maskformer(config).to("meta", memory_format=torch.channels_last)
    model(rand(2, 3, 32, 48), rand(2, 384, 4, 6).char()).square().mean().backward()
    assert all(p.grad.device.type == "meta" for p in model.parameters())


@pytest.mark.long
@pytest.mark.parametrize("small", [True, False])
def test_flow_without_a_stored_cost_volume_stays_where_the_frames_are(small):
    model = Raft(small).to("meta").eval().requires_grad_(False)
    encoding = model.encode(rand(1, 3, 133, 160))
    assert model.flow(encoding, encoding, (133, 160), 2, budget=0).device.type == "meta"


def test_affinities_stay_where_the_masks_are():
    masks, flow = rand(*MASKS), rand(2, 2, 24, 40)
    assert motion_affinity(masks, flow).device.type == "meta"
    assert appearance_affinity(masks, rand(2, 8, 6, 10), 1e-6).device.type == "meta"


def test_a_draft_stays_where_the_frames_are():
    clip = rand(4, 3, 32, 48), rand(4, 2, 32, 48), Descriptors()(rand(4, 3, 32, 48))
    known = Exemplars.of(*clip, rand(2, 3), rand(2, 3).long())
    assert CoarseCorrector().to("meta")(*clip, rand(4).long(), known).device.type == "meta"
