"""Backbones of MaskFormer: RGB frames (B, 3, H, W) in 0..255 to four maps, from fine to coarse.

transformers takes seconds to import, so that it is imported where a network of it is built.
"""

from contextlib import nullcontext
from pathlib import Path
from typing import Any, cast

import torch
from torch import Tensor, nn

from lrtl.files.weights import load_weights, renamed
from lrtl.machine.packages import optional
from lrtl.machine.precision import autocast
from lrtl.models.dino import load_dino
from lrtl.models.feature_encoder import INT8_STEP, FeatureEncoder
from lrtl.models.inputs import Normalise

TRANSFORMERS = "pip install 'transformers>=5.23,<6'"
STAGES: dict[str, Any] = {"out_features": ["stage1", "stage2", "stage3", "stage4"]}
DINO_BLOCKS = (5, 7, 9, 11)  # from 0

SWIN_NAMES = {
    r"head\.": None,
    r".*\.(relative_position_index|attn_mask)$": None,  # computed from sizes
    r"norm\.": None,
    r"patch_embed\.proj": "swin.embeddings.patch_embeddings.projection",
    r"patch_embed\.norm": "swin.embeddings.norm",
    r"layers\.": "swin.encoder.layers.",
    r"(.*)\.norm1": r"\1.layernorm_before",
    r"(.*)\.norm2": r"\1.layernorm_after",
    r"(.*)\.attn\.proj": r"\1.attention.o_proj",
    r"(.*)\.attn\.(relative\w*)": r"\1.attention.relative_position_bias.\2",
}
MOBY_NAMES = {r"(?!encoder\.)": None, r"encoder\.": ""}  # beside it are its own teacher and heads
RESNET_NAMES = {
    r"fc\.": None,
    r"conv1": "embedder.embedder.convolution",
    r"bn1": "embedder.embedder.normalization",
    r"layer1": "encoder.stages.0",
    r"layer2": "encoder.stages.1",
    r"layer3": "encoder.stages.2",
    r"layer4": "encoder.stages.3",
    r"(encoder\.stages\.\d)\.": r"\1.layers.",
    r"(.*)\.downsample\.0": r"\1.shortcut.convolution",
    r"(.*)\.downsample\.1": r"\1.shortcut.normalization",
    r"(.*)\.(conv|bn)1": r"\1.layer.0.\2",
    r"(.*)\.(conv|bn)2": r"\1.layer.1.\2",
    r"(.*)\.(conv|bn)3": r"\1.layer.2.\2",
    r"(.*)\.conv\.": r"\1.convolution.",
    r"(.*)\.bn\.": r"\1.normalization.",
}


class FrozenDino(nn.Module):
    """Keys of DINO's ViT-B/8 at every fourth pixel: four maps of one size, 768 channels each.

    Attributes:
        is_half: whether a GPU computes them in half precision even outside autocast. It is set for
            a run that was trained so.
    """

    def __init__(self, weights: Path | None) -> None:
        super().__init__()
        keys = load_dino("dino_vitb8", weights)
        self.channels, self.is_half = [keys.channels] * len(DINO_BLOCKS), False
        self.keys = (keys,)  # a tuple hides it: it is not trained, averaged or saved

    def forward(self, frames: Tensor) -> list[Tensor]:
        """Compute maps (B, 768, H / 4 - 1, W / 4 - 1) in float32."""
        dino = self.keys[0].to(frames.device)
        with autocast(frames.device, "auto") if self.is_half and frames.is_cuda else nullcontext():
            return [keys.float() for keys in dino(frames, DINO_BLOCKS)]


class StoredKeys(nn.Module):
    """The keys of DINOv2's last block, as all four maps. A feature store holds no other block."""

    def __init__(self, weights: Path | None) -> None:
        super().__init__()
        self.features = FeatureEncoder(weights)
        self.channels = [self.features.channels] * len(DINO_BLOCKS)

    def forward(self, frames: Tensor, keys: Tensor | None = None) -> list[Tensor]:
        """Return maps (B, 384, h, w) of stored int8 `keys`, or of frames (B, 3, 14h, 14w)."""
        keys = self.features(frames).keys if keys is None else keys
        # In any other layout each convolution copies them. `contiguous` may skip a batch of one.
        keys = keys.to(torch.float32, memory_format=torch.channels_last)
        return [INT8_STEP * keys] * len(self.channels)


class Pretrained(nn.Module):
    """A backbone of transformers that learns on; maps of strides 4, 8, 16 and 32 px."""

    def __init__(self, model: Any) -> None:
        super().__init__()
        self.model: nn.Module = model
        self.channels: list[int] = model.channels
        self.normalise = Normalise()

    def train(self, mode: bool = True) -> "Pretrained":
        """Train all but batch normalisation, which keeps what it was published with."""
        super().train(mode)
        for module in self.modules():
            if isinstance(module, nn.BatchNorm2d):
                module.eval()
        return self

    def forward(self, frames: Tensor) -> list[Tensor]:
        """Compute maps (B, C, H / stride, W / stride)."""
        return list(self.model(self.normalise(frames)).feature_maps)


def swin_tiny(weights: Path | None, decoder: str, training: str = "supervised") -> Pretrained:
    """Swin-Tiny as published after a training on ImageNet, a key of `SWINS`, or from scratch.

    As `released` the embedding of patches stays as published. In transformers, stochastic depth
    leaves out attention alone, where the original leaves out perceptrons too.
    """
    library = optional("transformers", TRANSFORMERS)
    model = library.SwinBackbone(library.SwinConfig(drop_path_rate=0.3, **STAGES))
    model.swin.layernorm = cast(nn.LayerNorm, nn.Identity())  # of the output, which nobody asks for
    new = {k: v for k, v in model.state_dict().items() if k.startswith("hidden_states_norms")}
    if training != "none":
        file, names = SWINS[training]

        def convert(state: dict) -> dict:
            return new | renamed(_split_qkv(state), names | SWIN_NAMES)

        load_weights(model, weights, f"Swin-Tiny ({training})", file, convert)
        model.requires_grad_(True)
    if decoder == "released":
        model.swin.embeddings.requires_grad_(False)
    return Pretrained(model)


SWINS: dict[str, tuple[str, dict]] = {  # its file, and what is said there of other networks
    "supervised": ("swin_tiny_patch4_window7_224.pth", {}),
    "MOBY": ("moby_swin_t_300ep_pretrained.pth", MOBY_NAMES),
}


def _split_qkv(state: dict) -> dict:
    """Queries, keys and values with a projection each."""
    out = {}
    for name, value in state.items():
        if ".attn.qkv." in name:
            for letter, part in zip("qkv", value.chunk(3), strict=True):
                out[name.replace("attn.qkv", f"attention.{letter}_proj")] = part
        else:
            out[name] = value
    return out


def resnet_50(weights: Path | None) -> Pretrained:
    """ResNet-50 as torchvision published it; batch normalisation is frozen, as released."""
    library = optional("transformers", TRANSFORMERS)
    model = library.ResNetBackbone(library.ResNetConfig(**STAGES))
    load_weights(
        model,
        weights,
        "maskformer_resnet",
        "resnet50-0676ba61.pth",
        lambda state: renamed(state, RESNET_NAMES),
    )
    model.requires_grad_(True)
    for module in model.modules():
        if isinstance(module, nn.BatchNorm2d):
            module.requires_grad_(False)
    return Pretrained(model)
