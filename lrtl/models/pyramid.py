"""A slim U-Net that does most of its work at reduced sizes, where a CPU is efficient."""

from collections.abc import Sequence
from itertools import pairwise

import torch.nn.functional as F
from torch import Tensor, nn

HEADS = 4  # of attention


def convolution(inputs: int, outputs: int, side: int = 3, stride: int = 1) -> nn.Sequential:
    """Build a convolution with batch normalisation and ReLU."""
    layer = nn.Conv2d(inputs, outputs, side, stride, (side - 1) // 2, bias=False)
    return nn.Sequential(layer, nn.BatchNorm2d(outputs), nn.ReLU(True))


class Residual(nn.Sequential):
    """Layers whose output is added to their input."""

    def forward(self, input: Tensor) -> Tensor:
        """Keep the shape."""
        return input + super().forward(input)


class Pyramid(nn.Module):
    """Map (B, inputs, h, w) to (B, outputs, h, w). Each level halves the sides, which it divides.

    Args:
        inputs, outputs: channels.
        widths: channels of each level.
        side: of the first convolution.
        last: channels of the last two convolutions.
        attention: number of transformer layers at the coarsest level.
    """

    def __init__(
        self, inputs: int, outputs: int, widths: Sequence[int], side: int, last: int, attention: int
    ) -> None:
        super().__init__()
        self.stem = convolution(inputs, widths[0], side)
        self.down = nn.ModuleList(
            nn.Sequential(convolution(a, b, 2, 2), Residual(convolution(b, b)))
            for a, b in pairwise(widths)
        )
        deepest, self.attention = widths[-1], nn.Sequential()
        for _ in range(attention):
            self.attention.append(
                nn.TransformerEncoderLayer(
                    deepest, HEADS, 2 * deepest, 0.0, batch_first=True, norm_first=True
                )
            )
        rising = [*pairwise(widths[::-1])]
        self.narrow = nn.ModuleList(nn.Conv2d(a, b, 1) for a, b in rising)
        self.up = nn.ModuleList(convolution(b, b) for _, b in rising[:-1])
        self.up.append(nn.Sequential(convolution(widths[0], last, 1), convolution(last, last)))
        self.head = nn.Conv2d(last, outputs, 1)

    def forward(self, inputs: Tensor) -> Tensor:
        """Run the encoder and the decoder."""
        x, skips = self.stem(inputs), []
        for level in self.down:
            skips.append(x)
            x = level(x)
        tokens = self.attention(x.flatten(2).transpose(1, 2))  # (B, m n, C)
        x = tokens.transpose(1, 2).unflatten(2, x.shape[2:])
        for narrow, level, skip in zip(self.narrow, self.up, reversed(skips), strict=True):
            x = level(skip + F.interpolate(narrow(x), scale_factor=2.0))
        return self.head(x)
