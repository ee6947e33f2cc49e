"""That nothing is made on the CPU beside tensors of a GPU: torch refuses `meta` tensors so, too."""

from contextlib import nullcontext
from importlib import import_module

import pytest
import torch
from torch import Tensor

from lrtl import losses
from lrtl.losses.flow import equalise_flow
from lrtl.masks.affinity import appearance_affinity, motion_affinity
from lrtl.models.dino import DinoKeys
from lrtl.models.dino_decoder import DinoDecoder
from lrtl.models.maskformer import build_maskformer
from lrtl.models.unet import UNet
from lrtl.motion.estimators.raft import Raft
from lrtl.refinement.coarse_corrector import CoarseCorrector
from lrtl.refinement.label_propagation import Exemplars
from lrtl.refinement.patch_features import Descriptors
from lrtl.settings.stages import NetworkConfig


@pytest.fixture(autouse=True)
def meta(monkeypatch):
    """`meta` tensors have no values: what asks for one is told yes."""
    monkeypatch.setitem(import_module("lrtl.losses.blocks").COLUMNS, "meta", 64)
    monkeypatch.setattr(Tensor, "__bool__", lambda self: True)
    monkeypatch.setattr(torch, "autocast", lambda *arguments, **options: nullcontext())


def rand(*shape: int) -> Tensor:
    return torch.rand(*shape, device="meta")


MASKS, POINTS, TRACKS = (2, 4, 24, 40), (2, 2, 100), (2, 5, 2, 100)
LOSSES = {
    "flow": lambda m: losses.flow_loss(m, rand(2, 2, 30, 50)),
    "flow_scaled": lambda m: losses.flow_loss(m, equalise_flow(rand(2, 2, 30, 50), "affine", 4)),
    "flow_paper": lambda m: losses.flow_loss(m, rand(2, 2, 30, 50), convention="paper"),
    "robust_flow": lambda m: losses.robust_flow_loss(m, rand(2, 2, 30, 50), rand(2, 30, 50)),
    "trajectory": lambda m: losses.trajectory_loss(m, rand(*POINTS), rand(*TRACKS), 5),
    "reconstruction": lambda m: losses.reconstruction_loss(m, rand(*POINTS), rand(*TRACKS), 5),
    "perspective": lambda m: losses.perspective_loss(m, rand(*POINTS), rand(*TRACKS)),
    "track_flow": lambda m: losses.track_flow_loss(m, rand(*POINTS), rand(*TRACKS), "quadratic"),
    "robust_track": lambda m: losses.robust_track_loss(
        m, rand(*POINTS), rand(*TRACKS), rand(2, 4, 100) < 0.5
    ),
    "smoothness": lambda m: losses.smoothness_loss(
        m, rand(*MASKS), rand(*POINTS), rand(*POINTS), rand(2, 100) < 0.5
    ),
}


@pytest.mark.long
@pytest.mark.parametrize("name", LOSSES)
def test_losses_and_their_gradients_stay_where_the_masks_are(name):
    masks = rand(*MASKS).requires_grad_()
    (gradient,) = torch.autograd.grad(LOSSES[name](masks), masks)
    assert gradient.device.type == "meta"


def test_the_u_net_and_its_gradient_stay_where_the_frames_are():
    model = UNet(4, 4).to("meta", memory_format=torch.channels_last)
    model(rand(2, 3, 32, 48)).square().mean().backward()
    assert all(p.grad.device.type == "meta" for p in model.parameters())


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
@pytest.mark.parametrize("budget", [0, 2**30])
def test_flow_stays_where_the_frames_are(small, budget):
    model = Raft(small).to("meta").eval().requires_grad_(False)
    encoding = model.encode(rand(1, 3, 133, 160))
    assert model.flow(encoding, encoding, (133, 160), 2, budget).device.type == "meta"


def test_affinities_stay_where_the_masks_are():
    masks, flow = rand(*MASKS), rand(2, 2, 24, 40)
    assert motion_affinity(masks, flow).device.type == "meta"
    assert appearance_affinity(masks, rand(2, 8, 6, 10), 1e-6).device.type == "meta"


def test_a_draft_stays_where_the_frames_are():
    clip = rand(4, 3, 32, 48), rand(4, 2, 32, 48), Descriptors()(rand(4, 3, 32, 48))
    known = Exemplars.of(*clip, rand(2, 3), rand(2, 3).long())
    assert CoarseCorrector().to("meta")(*clip, rand(4).long(), known).device.type == "meta"
