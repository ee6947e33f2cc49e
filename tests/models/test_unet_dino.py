"""The U-Net on DINOv2's tokens, and what it keeps of frames in training."""

import pytest
import torch

from lrtl.models.unet_dino import DinoUNet, build_unet_dino
from lrtl.settings.stages import NetworkConfig

pytestmark = pytest.mark.long

SIZE = (64, 128)


@pytest.fixture
def model(tiny_backbones) -> DinoUNet:
    torch.manual_seed(0)
    path = tiny_backbones["unet_dino"]
    return build_unet_dino(NetworkConfig("unet_dino", 4, 3, SIZE, "area", "paper", path))


def frames(count: int) -> torch.Tensor:
    generator = torch.Generator().manual_seed(1)
    return torch.randint(256, (count, 3, *SIZE), generator=generator).float()


def test_output_has_the_size_of_the_input_or_a_quarter_of_it(model):
    logits = model(frames(2))
    logits.square().mean().backward()
    assert logits.shape == (2, 3, SIZE[0] // 4, SIZE[1] // 4)
    assert model.eval()(frames(2)).shape == (2, 3, *SIZE)
    assert all(p.grad.isfinite().all() and p.grad.any() for p in model.looks.parameters())
    assert not any("dino" in name for name in model.state_dict())


def test_a_frame_and_its_mirror_image_are_seen_once(model, monkeypatch):
    asked, tokens = [], model._tokens
    monkeypatch.setattr(model, "_tokens", lambda x: asked.append(len(x)) or tokens(x))
    given = frames(3)
    model(given)
    model(torch.cat([given.flip(3), given]))
    assert asked == [1, 1, 1]
    looked = [torch.cat([model._kept(frame) for frame in x]) for x in (given, given.flip(3))]
    assert torch.equal(looked[0], looked[1].flip(3))


def test_what_is_kept_are_the_frames_tokens(model):
    """In half precision; of those that are kept as mirror images, the tokens of these."""
    given = frames(4)
    kept = torch.cat([model._kept(frame) for frame in given]).float()
    as_they_are, mirrored = model._tokens(given), model._tokens(given.flip(3)).flip(3)
    near = [torch.isclose(kept, x, atol=1e-2).all((1, 2, 3)) for x in (as_they_are, mirrored)]
    assert torch.equal(near[0], ~near[1])
    assert near[0].any() and near[1].any()


def test_sides_that_do_not_divide_are_refused(model):
    with pytest.raises(ValueError, match=r"input_size is \(96, 128\), expected multiples of 64 px"):
        NetworkConfig("unet_dino", 4, 3, (96, 128), "area", "paper")
