"""Building blocks of the networks that compare the frames of a clip, as in the code of OCLR.

OCLR (Xie et al. 2022), and the selector and corrector of appearance-based refinement (Xie et al.
2024), are per-frame U-Nets with a transformer over the tokens of their bottleneck.
"""

from collections.abc import Iterable
from itertools import pairwise

import torch
import torch.nn.functional as F
from torch import Tensor, nn

LAYERS, HEADS, DROPOUT = 3, 8, 0.1
PUBLISHED_CHANNELS = 256  # of the tokens of the narrowest published network, the selector
MASKED_SCORE = -1e9  # attention score of a masked key
EPS = 1e-8  # avoids division by zero when a query receives no attention


class UNetEncoder(nn.Module):
    """A U-Net encoder. Each level halves the resolution and doubles the channels."""

    def __init__(self, inputs: int, width: int, levels: int) -> None:
        super().__init__()
        sizes = [width * 2**level for level in range(levels)]
        pairs = pairwise([inputs, *sizes])
        self.sizes, self.levels = sizes, nn.ModuleList(convolutions(a, b) for a, b in pairs)

    def forward(self, x: Tensor) -> list[Tensor]:
        """Return the maps (B, C, H, W) of every level, the largest first."""
        maps = [self.levels[0](x)]
        for level in self.levels[1:]:
            maps.append(level(F.max_pool2d(maps[-1], 2)))
        return maps


class UNetDecoder(nn.Module):
    """A U-Net decoder with skip connections."""

    def __init__(self, sizes: list[int], outputs: int) -> None:
        super().__init__()
        pairs = list(pairwise(sizes[::-1]))
        self.enlarge = nn.ModuleList(nn.ConvTranspose2d(a, b, 2, 2) for a, b in pairs)
        self.levels = nn.ModuleList(convolutions(a, b) for a, b in pairs)
        self.head = nn.Conv2d(sizes[0], outputs, 1)

    def forward(self, x: Tensor, skips: Iterable[Tensor]) -> Tensor:
        """Decode a bottleneck (B, C, h, w) and skips, the largest first, to (B, n, H, W)."""
        above = reversed(list(skips))
        for enlarge, level, skip in zip(self.enlarge, self.levels, above, strict=True):
            x = level(torch.cat([enlarge(x), skip], 1))
        return self.head(x)


class CrossFrameTransformer(nn.Module):
    """A transformer in which tokens attend only to the other frames of their clip."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.place = nn.Linear(3, channels)  # positional encoding of time, row and column
        self.layers = nn.ModuleList(TokenLayer(channels) for _ in range(LAYERS))

    def forward(self, maps: Tensor) -> Tensor:
        """Map maps (B, T, C, h, w) to tokens (B, Thw, C)."""
        length, _, height, width = maps.shape[1:]
        tokens = maps.permute(0, 1, 3, 4, 2) + self.place(
            coordinate_grid(maps, length, height, width)
        )
        tokens = tokens.flatten(1, 3)  # (B, Thw, C)
        frames = torch.arange(length, device=maps.device).repeat_interleave(height * width)
        own = torch.zeros(len(frames), len(frames), device=maps.device, dtype=maps.dtype)
        own.masked_fill_(frames[:, None] == frames, MASKED_SCORE)
        for layer in self.layers:
            tokens = layer(tokens, own)
        return tokens


class Layer(nn.Module):
    """An attention layer with a feed-forward block; subclasses choose the keys."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.attention = attention(channels)
        self.forwards = feed_forward(channels)
        self.norms = nn.ModuleList(Norm(channels) for _ in range(2))
        self.drop = nn.Dropout(DROPOUT)

    def after(self, x: Tensor, attended: Tensor) -> Tensor:
        """Add the attention's output to the tokens, and apply the feed-forward block."""
        x = self.norms[0](x + self.drop(attended))
        return self.norms[1](x + self.drop(self.forwards(x)))


class TokenLayer(Layer):
    """Masked self-attention."""

    def forward(self, x: Tensor, mask: Tensor) -> Tensor:
        """Update tokens (B, N, C); `mask` (N, N) is added to the attention scores."""
        return self.after(x, self.attention(x, x, x, attn_mask=mask, need_weights=False)[0])


class CrossAttentionLayer(Layer):
    """Cross-attention from each frame's tokens to shared keys, with a key mask per frame."""

    def forward(self, x: Tensor, keys: Tensor, masked: Tensor) -> Tensor:
        """Update tokens (T, N, C) from keys (M, C), except those in `masked` (T, M)."""
        keys, mask = keys.expand(len(x), -1, -1), MASKED_SCORE * masked.to(x.dtype)
        attended = self.attention(x, keys, keys, key_padding_mask=mask, need_weights=False)[0]
        return self.after(x, attended)


class SlotLayer(nn.Module):
    """Queries attend to each other, then to the frames, then to the exemplars."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.own = attention(channels)
        self.looks = nn.ModuleList(SlotAttention(channels) for _ in range(2))
        self.forwards = nn.ModuleList(feed_forward(channels) for _ in range(2))
        self.norms = nn.ModuleList(Norm(channels) for _ in range(5))
        self.drop = nn.Dropout(DROPOUT)

    def forward(self, x: Tensor, *attended: Tensor) -> Tensor:
        """Update queries (Q, C); `attended` is two pairs of keys (N, C) and their mask (Q, N)."""
        x = self.norms[0](x + self.drop(self.own(x, x, x, need_weights=False)[0]))
        for part in range(2):
            keys, masked = attended[2 * part : 2 * part + 2]
            x = self.norms[2 * part + 1](x + self.drop(self.looks[part](x, keys, masked)))
            x = self.norms[2 * part + 2](x + self.drop(self.forwards[part](x)))
        return x


class SlotAttention(nn.Module):
    """Attention in which queries compete for keys (Locatello et al. 2020)."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.in_proj_weight = nn.Parameter(torch.empty(3 * channels, channels))
        nn.init.xavier_uniform_(self.in_proj_weight)
        self.in_proj_bias = nn.Parameter(torch.zeros(3 * channels))
        self.out_proj, self.drop = nn.Linear(channels, channels), nn.Dropout(DROPOUT)

    def forward(self, x: Tensor, keys: Tensor, masked: Tensor) -> Tensor:
        """Update queries (Q, C) from keys (N, C), except those in `masked` (Q, N)."""
        packed = self.in_proj_weight.chunk(3), self.in_proj_bias.chunk(3)
        query, key, value = (
            F.linear(of, *part).unflatten(-1, (HEADS, -1)).transpose(0, 1)  # (heads, n, c)
            for of, *part in zip((x, keys, keys), *packed, strict=True)
        )
        scores = query @ key.mT / query.shape[-1] ** 0.5
        weights = scores.masked_fill(masked, MASKED_SCORE).float().softmax(1)
        # The authors' code has no `EPS`, and gives NaN for a query that wins no key.
        weights = self.drop(weights / (weights.sum(2, keepdim=True) + EPS)).to(value.dtype)
        return self.out_proj((weights @ value).transpose(0, 1).flatten(1))


class Norm(nn.Module):
    """Layer normalisation with the sample standard deviation, as in the authors' code."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.weight = nn.Parameter(torch.ones(channels))
        self.bias = nn.Parameter(torch.zeros(channels))

    def forward(self, x: Tensor) -> Tensor:
        """Normalise the last axis."""
        deviation, mean = torch.std_mean(x, -1, keepdim=True)
        return self.weight * (x - mean) / (deviation + 1e-5) + self.bias


def attention(channels: int) -> nn.MultiheadAttention:
    """Build multi-head attention, with dropout on its weights only at the published widths.

    That dropout needs the full weight matrix, which takes half of a narrow network's step on a CPU.
    """
    dropout = DROPOUT if channels >= PUBLISHED_CHANNELS else 0.0
    return nn.MultiheadAttention(channels, HEADS, dropout, batch_first=True)


def feed_forward(channels: int) -> nn.Sequential:
    """Build a transformer's feed-forward block, as wide as its tokens."""
    first, last = nn.Linear(channels, channels), nn.Linear(channels, channels)
    return nn.Sequential(first, nn.ReLU(), nn.Dropout(DROPOUT), last)


def convolutions(inputs: int, outputs: int) -> nn.Sequential:
    """Build two 3x3 convolutions, each with instance normalisation."""
    layers: list[nn.Module] = []
    for a in (inputs, outputs):
        convolution = nn.Conv2d(a, outputs, 3, padding=1, bias=False)
        layers += [convolution, nn.InstanceNorm2d(outputs), nn.LeakyReLU(0.01, True)]
    return nn.Sequential(*layers)


def coordinate_grid(like: Tensor, *sides: int) -> Tensor:
    """Return coordinates (*sides, n) from -1 to 1 along each of n axes."""
    axes = [torch.linspace(-1, 1, side, device=like.device) for side in sides]
    return torch.stack(torch.meshgrid(*axes, indexing="ij"), -1)
