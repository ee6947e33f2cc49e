"""Fixtures with random weights, in the formats of the pretrained networks' files."""

import math
import random
from pathlib import Path

import numpy as np
import pytest
import torch
from torch import nn

from lrtl.models import dino
from lrtl.models.backbones import FrozenDino
from lrtl.models.maskformer import MaskFormer
from tests.models.published import PUBLISHED, K, as_released, dinov2, lrtl_checkpoint


@pytest.fixture
def tiny_dino(tmp_path, monkeypatch) -> Path:
    """A checkpoint of random weights; `dino_vits8` has its size, three blocks of 16 channels."""
    published = dino.ARCHITECTURES["dino_vits8"]
    tiny = published._replace(channels=16, heads=2, depth=3)
    monkeypatch.setitem(dino.ARCHITECTURES, "dino_vits8", tiny)
    generator = torch.Generator().manual_seed(0)
    weights = {
        name: 0.3 * torch.randn(value.shape, generator=generator) + name.endswith("norm1.weight")
        for name, value in dino.DinoKeys("dino_vits8").state_dict().items()
    }
    torch.save(weights, tmp_path / tiny.weights)
    return tmp_path / tiny.weights


@pytest.fixture(scope="session")
def published(tmp_path_factory) -> dict[str, Path]:
    """Random weights under the names of Swin-Tiny's and ResNet-50's published files."""
    folder = tmp_path_factory.mktemp("weights")
    generator, paths = torch.Generator().manual_seed(0), {}
    for network, (name, shapes) in PUBLISHED.items():
        state = {}
        for key, shape in shapes.items():
            noise = torch.randn(shape, generator=generator)
            near_one = len(shape) == 1 and key.endswith(("weight", "running_var"))
            fan_in = math.prod(shape[1:])
            state[key] = 1 + 0.1 * noise.abs() if near_one else noise / max(fan_in, 10) ** 0.5
        paths[network] = folder / name
        torch.save(state, paths[network])
    return paths


@pytest.fixture
def tiny_dinov2(tmp_path, monkeypatch) -> Path:
    """Random weights of a DINOv2 with one block of 16 channels."""
    tiny = dino.ARCHITECTURES["dinov2_vits14"]._replace(channels=16, heads=2, depth=1)
    monkeypatch.setitem(dino.ARCHITECTURES, "dinov2_vits14", tiny)
    dinov2(channels=16, depth=1).save_pretrained(tmp_path)  # under the published names
    return tmp_path / "model.safetensors"


@pytest.fixture
def tiny_backbones(published, tiny_dinov2, tmp_path, monkeypatch) -> dict[str, Path]:
    """The file of weights of every network that has one; both DINOs have 16 channels."""
    tiny = dino.ARCHITECTURES["dino_vitb8"]._replace(channels=16, heads=2)
    monkeypatch.setitem(dino.ARCHITECTURES, "dino_vitb8", tiny)
    torch.save(dino.DinoKeys("dino_vitb8").state_dict(), tmp_path / tiny.weights)
    own = {"maskformer_dino": tiny.weights, "unet_dino": tiny_dinov2.name}
    return published | {network: tmp_path / name for network, name in own.items()}


@pytest.fixture
def released_model(tiny_backbones) -> MaskFormer:
    """Over keys of 16 channels; norms and biases are random, too."""
    torch.manual_seed(0)
    model = MaskFormer(FrozenDino(tiny_backbones["maskformer_dino"]), K, "released").eval()
    for parameter in model.parameters():
        if parameter.ndim == 1:
            nn.init.normal_(parameter)
    return model


@pytest.fixture
def checkpoint(released_model, tmp_path) -> Path:
    """The network as detectron2 saves it; what is never used is zero."""
    shapes = lrtl_checkpoint(channels=16)
    state = {name: torch.zeros(shape) for name, shape in shapes.items()} | as_released(
        released_model
    )
    assert {name: tuple(value.shape) for name, value in state.items()} == shapes
    rng = {"python": random.getstate(), "numpy": np.random.get_state()}
    extras = {"random_state": rng, "iteration": 4999, "IoU": np.float64(0.82)}
    torch.save({"model": state, **extras}, tmp_path / "davis_best_ckpt.pth")
    return tmp_path / "davis_best_ckpt.pth"
