"""What networks that compare the frames of a clip are made of, by the released code of OCLR.

OCLR (Xie et al. 2022) and the selector and corrector of appearance-based refinement (Xie et al.
2024) are U-Nets over every frame, whose smallest maps are tokens that look at each other.
"""

from collections.abc import Iterable
from itertools import pairwise

import torch
import torch.nn.functional as F
from torch import Tensor, nn

LAYERS, HEADS, DROPOUT = 3, 8, 0.1
PUBLISHED_CHANNELS = 256  # of the tokens of the narrowest published network, the selector
HIDDEN = -1e9  # score of a key that is not to be looked at
NEVER = 1e-8  # a share of nothing


class Descent(nn.Module):
    """Levels of a U-Net, each half as high and wide as the one before and of twice its channels."""

    def __init__(self, inputs: int, width: int, levels: int) -> None:
        super().__init__()
        sizes = [width * 2**level for level in range(levels)]
        pairs = pairwise([inputs, *sizes])
        self.sizes, self.levels = sizes, nn.ModuleList(convolutions(a, b) for a, b in pairs)

    def forward(self, x: Tensor) -> list[Tensor]:
        """The maps (B, C, H, W) of every level, the largest first."""
        maps = [self.levels[0](x)]
        for level in self.levels[1:]:
            maps.append(level(F.max_pool2d(maps[-1], 2)))
        return maps


class Ascent(nn.Module):
    """From the smallest maps back to the size of frames, by way of those of a descent."""

    def __init__(self, sizes: list[int], outputs: int) -> None:
        super().__init__()
        pairs = list(pairwise(sizes[::-1]))
        self.enlarge = nn.ModuleList(nn.ConvTranspose2d(a, b, 2, 2) for a, b in pairs)
        self.levels = nn.ModuleList(convolutions(a, b) for a, b in pairs)
        self.head = nn.Conv2d(sizes[0], outputs, 1)

    def forward(self, x: Tensor, passed: Iterable[Tensor]) -> Tensor:
        """Map the smallest (B, C, h, w), and those above it, the largest first, to (B, n, H, W)."""
        above = reversed(list(passed))
        for enlarge, level, skip in zip(self.enlarge, self.levels, above, strict=True):
            x = level(torch.cat([enlarge(x), skip], 1))
        return self.head(x)


class Across(nn.Module):
    """Tokens of a clip look at those of its other frames."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.place = nn.Linear(3, channels)  # in the clip, the frame's height and its width
        self.layers = nn.ModuleList(TokenLayer(channels) for _ in range(LAYERS))

    def forward(self, maps: Tensor) -> Tensor:
        """Map maps (B, T, C, h, w) to tokens (B, Thw, C)."""
        length, _, height, width = maps.shape[1:]
        tokens = maps.permute(0, 1, 3, 4, 2) + self.place(places(maps, length, height, width))
        tokens = tokens.flatten(1, 3)  # (B, Thw, C)
        frames = torch.arange(length, device=maps.device).repeat_interleave(height * width)
        own = torch.zeros(len(frames), len(frames), device=maps.device, dtype=maps.dtype)
        own.masked_fill_(frames[:, None] == frames, HIDDEN)
        for layer in self.layers:
            tokens = layer(tokens, own)
        return tokens


class Layer(nn.Module):
    """One attention, and what comes after it."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.attention = attention(channels)
        self.forwards = forwards(channels)
        self.norms = nn.ModuleList(Norm(channels) for _ in range(2))
        self.drop = nn.Dropout(DROPOUT)

    def after(self, x: Tensor, seen: Tensor) -> Tensor:
        """Tokens, with what they saw."""
        x = self.norms[0](x + self.drop(seen))
        return self.norms[1](x + self.drop(self.forwards(x)))


class TokenLayer(Layer):
    """Tokens look at those of other frames."""

    def forward(self, x: Tensor, mask: Tensor) -> Tensor:
        """Tokens (B, N, C); `mask` (N, N) is added to the scores of keys."""
        return self.after(x, self.attention(x, x, x, attn_mask=mask, need_weights=False)[0])


class PlaceLayer(Layer):
    """Places of frames look at what is known, which is not the same for all frames."""

    def forward(self, x: Tensor, keys: Tensor, hidden: Tensor) -> Tensor:
        """Map tokens (T, N, C) by keys (M, C), of which `hidden` (T, M) are not looked at."""
        keys, mask = keys.expand(len(x), -1, -1), HIDDEN * hidden.to(x.dtype)
        seen = self.attention(x, keys, keys, key_padding_mask=mask, need_weights=False)[0]
        return self.after(x, seen)


class SlotLayer(nn.Module):
    """Queries look at each other, at the frames, and at the exemplars."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.own = attention(channels)
        self.looks = nn.ModuleList(SlotAttention(channels) for _ in range(2))
        self.forwards = nn.ModuleList(forwards(channels) for _ in range(2))
        self.norms = nn.ModuleList(Norm(channels) for _ in range(5))
        self.drop = nn.Dropout(DROPOUT)

    def forward(self, x: Tensor, *seen: Tensor) -> Tensor:
        """Map queries (Q, C); `seen` are keys (N, C) and (Q, N) which are hidden, twice."""
        x = self.norms[0](x + self.drop(self.own(x, x, x, need_weights=False)[0]))
        for part in range(2):
            keys, hidden = seen[2 * part : 2 * part + 2]
            x = self.norms[2 * part + 1](x + self.drop(self.looks[part](x, keys, hidden)))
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

    def forward(self, x: Tensor, keys: Tensor, hidden: Tensor) -> Tensor:
        """Map queries (Q, C) and keys (N, C), of which `hidden` (Q, N) are not looked at."""
        packed = self.in_proj_weight.chunk(3), self.in_proj_bias.chunk(3)
        query, key, value = (
            F.linear(of, *part).unflatten(-1, (HEADS, -1)).transpose(0, 1)  # (heads, n, c)
            for of, *part in zip((x, keys, keys), *packed, strict=True)
        )
        scores = query @ key.mT / query.shape[-1] ** 0.5
        shares = scores.masked_fill(hidden, HIDDEN).float().softmax(1)
        # Released without `NEVER`: a query that wins no key at all would be no number.
        shares = self.drop(shares / (shares.sum(2, keepdim=True) + NEVER)).to(value.dtype)
        return self.out_proj((shares @ value).transpose(0, 1).flatten(1))


class Norm(nn.Module):
    """Layer normalisation by the sample's deviation, as published."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.weight = nn.Parameter(torch.ones(channels))
        self.bias = nn.Parameter(torch.zeros(channels))

    def forward(self, x: Tensor) -> Tensor:
        """Normalise the last axis."""
        deviation, mean = torch.std_mean(x, -1, keepdim=True)
        return self.weight * (x - mean) / (deviation + 1e-5) + self.bias


def attention(channels: int) -> nn.MultiheadAttention:
    """Multi-head attention, whose weights have dropout in networks of the published widths.

    Dropout needs the whole matrix of weights, which takes half of a narrow network's step on a CPU.
    """
    dropout = DROPOUT if channels >= PUBLISHED_CHANNELS else 0.0
    return nn.MultiheadAttention(channels, HEADS, dropout, batch_first=True)


def forwards(channels: int) -> nn.Sequential:
    """The second half of a layer: as wide as its tokens."""
    first, last = nn.Linear(channels, channels), nn.Linear(channels, channels)
    return nn.Sequential(first, nn.ReLU(), nn.Dropout(DROPOUT), last)


def convolutions(inputs: int, outputs: int) -> nn.Sequential:
    """Two 3x3 convolutions, each normalised over its image."""
    layers: list[nn.Module] = []
    for a in (inputs, outputs):
        convolution = nn.Conv2d(a, outputs, 3, padding=1, bias=False)
        layers += [convolution, nn.InstanceNorm2d(outputs), nn.LeakyReLU(0.01, True)]
    return nn.Sequential(*layers)


def places(like: Tensor, *sides: int) -> Tensor:
    """Coordinates (*sides, n) from -1 to 1 along each of n axes."""
    axes = [torch.linspace(-1, 1, side, device=like.device) for side in sides]
    return torch.stack(torch.meshgrid(*axes, indexing="ij"), -1)
