"""3 x 3 convolutions by Winograd's F(4 x 4, 3 x 3) (Lavin and Gray 2016), for wide layers on a CPU.

It multiplies a quarter as often as the direct method, which is all that torch has there. In float32
the results differ by about 1e-5 of their scale. Half precision is too coarse for it.
"""

import torch
import torch.nn.functional as F
from torch import Tensor

TILE = 4  # side of a tile of the output
PATCH = TILE + 2  # side of the input that it depends on
MIN_PIXELS = 2048  # on a smaller map, transforming the kernel costs more than it saves

# The matrices B^T, G and A^T of their Eq. 15.
INPUT_TRANSFORM = [
    [4, 0, -5, 0, 1, 0],
    [0, -4, -4, 1, 1, 0],
    [0, 4, -4, -1, 1, 0],
    [0, -2, -1, 2, 1, 0],
    [0, 2, -1, -2, 1, 0],
    [0, 4, 0, -5, 0, 1],
]
KERNEL_TRANSFORM = [
    [1 / 4, 0, 0],
    [-1 / 6, -1 / 6, -1 / 6],
    [-1 / 6, 1 / 6, -1 / 6],
    [1 / 24, 1 / 12, 1 / 6],
    [1 / 24, -1 / 12, 1 / 6],
    [0, 0, 1],
]
OUTPUT_TRANSFORM = [
    [1, 1, 1, 1, 1, 0],
    [0, 1, -1, 2, -2, 0],
    [0, 1, 1, 4, 4, 0],
    [0, 1, -1, 8, -8, 1],
]


def is_faster(kernel: Tensor, size: tuple[int, ...]) -> bool:
    """Tell whether `Winograd` suits a wide kernel (outputs, inputs, kh, kw) on maps of a size."""
    is_exact = kernel.is_cpu and kernel.dtype == torch.float32
    return is_exact and kernel.shape[2:] == (3, 3) and size[0] * size[1] >= MIN_PIXELS


class Winograd:
    """The convolution with a kernel (outputs, inputs, 3, 3) and a padding of 1."""

    def __init__(self, kernel: Tensor) -> None:
        self.of_input = _along_both_axes(INPUT_TRANSFORM, kernel)  # (36, 36)
        self.of_output = _along_both_axes(OUTPUT_TRANSFORM, kernel)  # (16, 36)
        taps = kernel.permute(2, 3, 1, 0).flatten(0, 1)  # (9, inputs, outputs)
        self.kernel = torch.tensordot(_along_both_axes(KERNEL_TRANSFORM, kernel), taps, 1)

    def __call__(self, maps: Tensor) -> Tensor:
        """Map (B, inputs, h, w) to (B, outputs, h, w), with the channels last in memory."""
        batch, channels, height, width = maps.shape
        padding = 0, 0, 1, 1 + -width % TILE, 1, 1 + -height % TILE
        padded = F.pad(maps.permute(0, 2, 3, 1), padding)
        patches = padded.unfold(1, PATCH, TILE).unfold(
            2, PATCH, TILE
        )  # (B, rows, columns, C, 6, 6)
        rows, columns = patches.shape[1:3]
        patches = patches.movedim(3, -1).reshape(-1, PATCH**2, channels)
        spectra = self.of_input.expand(len(patches), -1, -1).bmm(patches)
        products = spectra.transpose(0, 1).bmm(self.kernel).transpose(0, 1)  # (tiles, 36, outputs)
        tiles = self.of_output.expand(len(patches), -1, -1).bmm(products)
        tiles = tiles.view(batch, rows, columns, TILE, TILE, -1).transpose(2, 3)
        whole = tiles.reshape(batch, TILE * rows, TILE * columns, -1)
        return whole[:, :height, :width].permute(0, 3, 1, 2)


def _along_both_axes(transform: list, like: Tensor) -> Tensor:
    matrix = like.new_tensor(transform)
    return torch.kron(matrix, matrix)
