"""What CUDA's kernels refuse, and the CPU's kernels would accept."""

import re
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import torch
from torch import Tensor
from torch._ops import OpOverload

from tests.simulated_cuda.cards import free_mib

TAKES_CPU_INDICES = re.compile(r"index|_unsafe_index|index_put_?|_index_put_impl_")
TAKES_CPU_SCALARS = re.compile(r"(masked_fill|index_fill|fill|where|index_put|_index_put_impl)_?")
PRODUCTS = {"mm", "bmm", "addmm", "baddbmm", "addbmm", "mv", "addmv", "dot", "convolution"}
NEEDS_FLOATS = re.compile(r"_?upsample_(bi|tri|linear).*|(max|avg)_pool.*|grid_sampler.*")


def tensors_of(arguments: dict[str, Any]) -> list[tuple[str, Tensor]]:
    """List the tensors among named arguments, also those in lists."""
    return [
        (key, one)
        for key, value in arguments.items()
        for one in (value if isinstance(value, list | tuple) else [value])
        if isinstance(one, Tensor)
    ]


def check(
    operation: OpOverload, arguments: dict[str, Any], written: set[str], device: torch.device
) -> None:
    """Raise CUDA's error if it would refuse an operation, which writes to some of its arguments."""
    name, tensors = operation.name().removeprefix("aten::"), tensors_of(arguments)
    base = name.partition(".")[0]
    if device.index >= len(free_mib()):
        raise RuntimeError("CUDA error: invalid device ordinal")
    if not free_mib()[device.index]:
        raise RuntimeError("CUDA error: out of memory")
    if base == "copy_":
        return
    takes_scalars = torch.Tag.pointwise in operation.tags or TAKES_CPU_SCALARS.fullmatch(base)
    for key, one in tensors:
        is_index = key == "indices" and TAKES_CPU_INDICES.fullmatch(base)
        is_scalar = takes_scalars and one.ndim == 0 and key not in written
        if one.device != device and not (one.is_cpu and (is_index or is_scalar)):
            raise RuntimeError(
                f"Expected all tensors to be on the same device, but found {device} and "
                f"{one.device} (argument {key} of {name})"
            )
    if arguments.get("generator") is not None:
        raise RuntimeError("Expected a 'cuda' device type for generator but found 'cpu'")
    if name in _without_cuda_kernel():
        raise NotImplementedError(f"Could not run 'aten::{name}' with the 'CUDA' backend")
    if base in PRODUCTS or NEEDS_FLOATS.fullmatch(base):
        first = tensors[0][1]
        if not first.is_floating_point() and not first.is_complex():
            raise NotImplementedError(f'"{base}_cuda" not implemented for {first.dtype}')


@cache
def _without_cuda_kernel() -> set[str]:
    """List the operations for which torch declares a kernel for CPUs, and none that serves CUDA."""
    package = Path(find_spec("torchgen").origin).parent
    text = (package / "packaged/ATen/native/native_functions.yaml").read_text()
    entries = [entry.partition("(") for entry in re.sub("#.*", "", text).split("\n- func: ")[1:]]
    return {
        name
        for name, _, rest in entries
        if re.search(r"\bCPU\b", rest) and not re.search(r"\bCUDA\b|Composite|structured_del", rest)
    }
