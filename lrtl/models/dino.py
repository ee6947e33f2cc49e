"""Frozen DINO vision transformers (Caron et al. 2021), whose keys are dense features of frames.

As Amir et al. (2021) and the papers use them: patches overlap, as their stride is half their side,
and features are the keys of attention. Those of the refinement paper are tokens, of patches side by
side, and so are those of DINOv2 (Oquab et al. 2023) and of a masked autoencoder (He et al. 2021).
Parameters carry the names of DINO's published checkpoints.
"""

from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple, cast

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.files.weights import load_weights, renamed
from lrtl.machine.guest import private_random
from lrtl.models.inputs import Normalise

Attend = Callable[[Tensor, Tensor, Tensor], Tensor]  # of queries, keys and values (B, heads, N, d)


class Architecture(NamedTuple):
    """Size of a transformer, and the published file of its weights."""

    channels: int
    heads: int
    depth: int
    weights: str
    patch: int = 8  # px, a patch's side
    side: int = 224  # px, of the frames that it was trained on


ARCHITECTURES = {
    "dinov2_vits14": Architecture(384, 6, 12, "dinov2_small.safetensors", 14, 518),
    "mae_vitb16": Architecture(768, 12, 12, "mae_base.safetensors", 16),
    "dino_vits16": Architecture(384, 6, 12, "dino_deitsmall16_pretrain.pth", 16),
    "dino_vits8": Architecture(384, 6, 12, "dino_deitsmall8_pretrain.pth"),
    "dino_vitb8": Architecture(768, 12, 12, "dino_vitbase8_pretrain.pth"),
}
NAMES = {  # transformers' to DINO's
    r"(decoder\.|embeddings\.mask_token)": None,  # of their training
    r"vit\.": "",
    r"embeddings\.position_embeddings": "pos_embed",
    r"embeddings\.patch_embeddings\.projection": "patch_embed.proj",
    r"embeddings\.": "",
    r"encoder\.layer\.": "blocks.",
    r"(.*)\.attention\.output\.dense": r"\1.attn.proj",
    r"(.*)\.output\.dense": r"\1.mlp.fc2",
    r"(.*)\.intermediate\.dense": r"\1.mlp.fc1",
    r"(.*)\.layernorm_before": r"\1.norm1",
    r"(.*)\.layernorm_after": r"\1.norm2",
    r"layernorm": "norm",
}
SCALED = {"layer_scale1": "attn.proj", "layer_scale2": "mlp.fc2"}  # of a block of DINOv2


class DinoKeys(nn.Module):
    """Keys of chosen blocks; always in evaluation mode and without gradients."""

    def __init__(self, architecture: str, stride: int = 4) -> None:
        super().__init__()
        self.channels, heads, depth, _, patch, side = ARCHITECTURES[architecture]
        self.patch = patch
        self.grid = side // patch  # patches along a side in training
        self.cls_token = nn.Parameter(torch.zeros(1, 1, self.channels))
        self.pos_embed = nn.Parameter(torch.zeros(1, 1 + self.grid**2, self.channels))
        self.patch_embed = nn.ModuleDict({"proj": nn.Conv2d(3, self.channels, patch, stride)})
        self.blocks = nn.ModuleList(Block(self.channels, heads) for _ in range(depth))
        self.norm = nn.LayerNorm(self.channels, eps=1e-6)  # of the output, which `tokens` gives
        self.normalise = Normalise()
        self.requires_grad_(False).eval()

    def train(self, mode: bool = True) -> "DinoKeys":
        """Stay in evaluation mode."""
        return super().train(False)

    @torch.no_grad()
    def forward(self, frames: Tensor, blocks: tuple[int, ...]) -> list[Tensor]:
        """Compute the keys of the patches in each of `blocks`.

        Args:
            frames: (B, 3, H, W) RGB in 0..255, sides of at least a patch's P.
            blocks: indices from 0, in rising order; blocks after the last are not run.

        Returns:
            One map (B, C, h, w) per block, h = (H - P) // stride + 1 and w alike. Channels run
            over the heads fastest, as the weights released with the papers expect.
        """
        x, size = self._embed(frames)
        maps = []
        for index, block in enumerate(self.blocks[: max(blocks) + 1]):
            if index in blocks:
                maps.append(cast(Block, block).keys(x)[:, :, 1:].unflatten(2, size))  # (B, C, h, w)
            if index < max(blocks):
                x = block(x)
        return maps

    @torch.no_grad()
    def tokens(self, frames: Tensor) -> Tensor:
        """The normalised output (B, C, h, w) of the last block, of frames as for `forward`."""
        x, size = self._embed(frames)
        for block in self.blocks:
            x = block(x)
        return self.norm(x)[:, 1:].mT.unflatten(2, size)

    @torch.no_grad()
    def attended(self, frames: Tensor, attend: Attend | None = None) -> tuple[Tensor, Tensor]:
        """The last block's keys (B, C, h, w), and its class token's attention to them (B, h, w).

        Attention is the mean over heads, and sums to one over the patches of a frame.
        """
        x, size = self._embed(frames)
        *blocks, last = cast(list[Block], self.blocks)
        for block in blocks:
            x = block(x, attend)
        keys, attention = last.class_attention(x)
        return keys.unflatten(2, size), attention.unflatten(1, size)

    @torch.no_grad()
    def describe(self, frames: Tensor, attend: Attend) -> tuple[Tensor, Tensor, Tensor]:
        """Compute the results of `tokens` and `attended` in one pass, with an attention kernel."""
        x, size = self._embed(frames)
        *blocks, last = cast(list[Block], self.blocks)
        for block in blocks:
            x = block(x, attend)
        tokens, (keys, attention) = self.norm(last(x, attend))[:, 1:].mT, last.class_attention(x)
        return tokens.unflatten(2, size), keys.unflatten(2, size), attention.unflatten(1, size)

    @torch.no_grad()
    def some_tokens(
        self, frames: Tensor, rows: Tensor, kernels: list[Attend], positions: Tensor | None = None
    ) -> Tensor:
        """Compute the normalised output (B, n, C) of only some tokens.

        Args:
            frames: as for `forward`.
            rows: (n,) the tokens; 0 is the class token, and the patches follow row by row.
            kernels: each block's attention, which supplies the keys and values of other tokens.
            positions: the result of `positions` for this size, which saves computing it again.
        """
        x = self._embed(frames, positions)[0][:, rows]
        for block, attend in zip(self.blocks, kernels, strict=True):
            x = block(x, attend)
        return self.norm(x)

    def patches(self, frames: Tensor, height: int, width: int) -> Tensor:
        """The tokens (B, C, height, width) of frames that are brought to so many patches."""
        size = [height * self.patch, width * self.patch]
        return self.tokens(F.interpolate(frames.float(), size, mode="bilinear"))

    def _embed(self, frames: Tensor, positions: Tensor | None = None) -> tuple[Tensor, torch.Size]:
        """Patches with their positions (B, 1 + hw, C), behind the class's token, and (h, w)."""
        patches = self.patch_embed["proj"](self.normalise(frames))  # (B, C, h, w)
        size = patches.shape[-2:]
        x = torch.cat([self.cls_token.expand(len(frames), -1, -1), patches.flatten(2).mT], 1)
        return x + (self.positions(*size) if positions is None else positions), size

    def positions(self, height: int, width: int) -> Tensor:
        """Embed the positions of (height, width) patches, (1, 1 + hw, C).

        As published, the scale is that of 0.1 patches more, which only kept a size from being
        rounded down.
        """
        if (height, width) == (self.grid, self.grid):
            return self.pos_embed
        grid = self.pos_embed[:, 1:].mT.unflatten(2, (self.grid, self.grid))
        scale = ((height + 0.1) / self.grid, (width + 0.1) / self.grid)
        grid = F.interpolate(grid, scale_factor=scale, mode="bicubic")  # (1, C, h, w)
        return torch.cat([self.pos_embed[:, :1], grid.flatten(2).mT], 1)


class Block(nn.Module):
    """Attention among patches, then a perceptron per patch, both on normalised input."""

    def __init__(self, channels: int, heads: int) -> None:
        super().__init__()
        self.heads = heads
        self.norm1 = nn.LayerNorm(channels, eps=1e-6)
        qkv, proj = nn.Linear(channels, 3 * channels), nn.Linear(channels, channels)
        self.attn = nn.ModuleDict({"qkv": qkv, "proj": proj})
        self.norm2 = nn.LayerNorm(channels, eps=1e-6)
        fc1, fc2 = nn.Linear(channels, 4 * channels), nn.Linear(4 * channels, channels)
        self.mlp = nn.ModuleDict({"fc1": fc1, "fc2": fc2})

    def forward(self, x: Tensor, attend: Attend | None = None) -> Tensor:
        """Map tokens (B, N, C) to tokens."""
        qkv = self.attn["qkv"](self.norm1(x)).unflatten(2, (3, self.heads, -1))
        attend = attend or F.scaled_dot_product_attention
        qkv = qkv.permute(2, 0, 3, 1, 4)  # (3, B, heads, N, d)
        attended = attend(*(qkv.contiguous() if x.is_cpu else qkv))  # a quarter faster there
        x = x + self.attn["proj"](attended.transpose(1, 2).flatten(2))
        return x + self.mlp["fc2"](F.gelu(self.mlp["fc1"](self.norm2(x))))

    def keys(self, x: Tensor) -> Tensor:
        """The keys (B, C, N) that this block's attention compares queries with."""
        weight, bias = (p.chunk(3)[1] for p in self.attn["qkv"].parameters())
        keys = F.linear(self.norm1(x), weight, bias)  # (B, N, C)
        return keys.unflatten(2, (self.heads, -1)).permute(0, 3, 2, 1).flatten(1, 2)

    def class_attention(self, x: Tensor) -> tuple[Tensor, Tensor]:
        """Compute the patches' keys (B, C, N), and the class token's attention to them (B, N)."""
        keys = self.keys(x[:, 1:])
        query = self.attn["qkv"](self.norm1(x[:, 0]))[:, : x.shape[2]]
        query = query.unflatten(1, (self.heads, -1))  # (B, heads, d)
        logits = torch.einsum("bhd,bdhn->bhn", query, keys.unflatten(1, (-1, self.heads)))
        return keys, (logits / query.shape[2] ** 0.5).softmax(2).mean(1)


@private_random()
def load_dino(architecture: str, path: Path | None, stride: int = 4) -> DinoKeys:
    """Load a published checkpoint; patches begin every `stride` px.

    Raises:
        ValueError: the file is not the checkpoint of `architecture`, one of `ARCHITECTURES`.
    """
    expected = ARCHITECTURES[architecture].weights
    convert = _from_transformers if expected.endswith(".safetensors") else dict
    return load_weights(DinoKeys(architecture, stride), path, architecture, expected, convert)


def _from_transformers(state: dict) -> dict:
    """Tensors as DINO's: what scales a layer's output, in DINOv2, is multiplied into the layer."""
    out = renamed(state, NAMES)
    for name in [name for name in out if name.endswith(".lambda1")]:
        factor, (block, scale, _) = out.pop(name), name.rsplit(".", 2)
        out[f"{block}.{SCALED[scale]}.weight"] *= factor[:, None]
        out[f"{block}.{SCALED[scale]}.bias"] *= factor
    for name in [name for name in out if ".attention.attention.query." in name]:
        parts = [out.pop(name.replace("query", part)) for part in ("query", "key", "value")]
        out[name.replace("attention.attention.query", "attn.qkv")] = torch.cat(parts)
    return out
