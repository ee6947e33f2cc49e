"""Split the work of a loss to suit its device: a CPU's cache, or few large kernels on a GPU."""

from collections.abc import Iterator

import torch
from torch import Tensor

# Of a piece. A GPU multiplies many pieces side by side, but gives one long product few cores.
COLUMNS = {"cpu": 2048, "cuda": 1024}
BLOCK_VALUES = {"cpu": 0, "cuda": 2**25}  # of a block's largest temporary, unless it is one piece
GROUP_LENGTH = {"cpu": 1, "cuda": 8}


def groups(*values: Tensor, dim: int = 0) -> Iterator[tuple[Tensor, ...]]:
    """Yield views of tensors of one device, `GROUP_LENGTH` of their images or times at once."""
    length = GROUP_LENGTH[_kind(values[0])]
    return zip(*(value.split(length, dim) for value in values), strict=True)


def blocks(*values: Tensor, rows: int) -> Iterator[tuple[Tensor, ...]]:
    """Cut tensors (..., N) into pieces of columns, and yield views (pieces, ..., C) of some pieces.

    Temporaries then have the size of a block, which saves memory, and time on a CPU.

    Args:
        values: tensors on one device, with equally many dimensions.
        rows: the values per column in the caller's largest temporary.
    """
    kind, length = _kind(values[0]), values[0].shape[-1]
    columns = COLUMNS[kind]
    whole = length - length % columns
    step = columns * max(BLOCK_VALUES[kind] // (max(rows, 1) * columns), 1)
    for start in range(0, whole, step):
        parts = (value[..., start : min(start + step, whole)] for value in values)
        yield tuple(part.unflatten(-1, (-1, columns)).movedim(-2, 0) for part in parts)
    if whole < length:
        yield tuple(value[None, ..., whole:] for value in values)


def in_float64(block: Tensor) -> Tensor:
    """Copy a block to float64, laid out so that batched products need no further copy."""
    return block.to(torch.float64, memory_format=torch.contiguous_format, copy=True)


def _kind(value: Tensor) -> str:
    return "cpu" if value.is_cpu else "cuda"  # any other accelerator is treated alike
