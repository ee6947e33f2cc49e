"""The arguments of each part of the check, and the helpers that compare a device with the CPU."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

import torch
from torch import Tensor

CPU = torch.device("cpu")


class Call(NamedTuple):
    """What a part is told."""

    device: torch.device
    short: bool  # small sizes, for a CPU
    work: Path  # where stores and checkpoints are kept
    until: float  # time.monotonic()


def full_float32():
    """No TF32."""
    return tf32(convolutions=False, products=False)


@contextmanager
def tf32(convolutions: bool, products: bool) -> Iterator[None]:
    """Allow or forbid TF32 in convolutions and matrix products."""
    flags = torch.backends.cudnn, torch.backends.cuda.matmul
    before = [flag.allow_tf32 for flag in flags]
    try:
        for flag, allowed in zip(flags, (convolutions, products), strict=True):
            flag.allow_tf32 = allowed
        yield
    finally:
        for flag, value in zip(flags, before, strict=True):
            flag.allow_tf32 = value


def value_and_gradient(loss, masks: Tensor, *inputs: Tensor) -> tuple[Tensor, Tensor]:
    masks = masks.detach().requires_grad_()
    value = loss(masks, *inputs)
    return value.detach(), torch.autograd.grad(value, masks)[0]


def relative(found: Tensor, expected: Tensor) -> float:
    """Norm of the difference over that of what is expected."""
    expected = expected.cpu().double()
    return ((found.cpu().double() - expected).norm() / expected.norm()).item()
