"""What a precision means, where half precision is fast, and running a network in it.

The hardware's features decide, so a busy machine gives the same answer as an idle one. A GPU needs
tensor cores. A CPU needs AMX, or AMD's avx512_bf16, which halves the time of a training step. A
convolution in bfloat16 takes 0.4 times as long as in float32 with AMX, 1.6 times with Intel's
avx512_bf16, 4 times with AVX-512 alone and 11 times with AVX2.
"""

import os
from collections.abc import Generator, Mapping
from contextlib import AbstractContextManager, contextmanager
from functools import cache
from typing import Any

import torch

CAPABILITY = {"bfloat16": (8, 0), "float16": (7, 0)}  # of the first GPUs with tensor cores for it
ISA_LIMITS = ("ONEDNN_MAX_CPU_ISA", "DNNL_MAX_CPU_ISA")  # variables that restrict torch's kernels

_tf32_blocks: list[object] = []  # an entry for each open `with_tf32` block


def tf32_operations() -> tuple[Any, ...]:
    """List torch's objects whose `fp32_precision` decides on TF32."""
    backends: Any = torch.backends
    return backends.cudnn.conv, backends.cudnn.rnn, backends.cuda.matmul


def state_tf32() -> None:
    """Forbid TF32 in a GPU's convolutions and matrix products, except inside `with_tf32`.

    So float32 means the same on every card, whatever a container or a caller has set.
    """
    is_allowed = bool(_tf32_blocks)
    # torch has older and newer switches, and raises an error where they disagree.
    torch.backends.cudnn.allow_tf32 = is_allowed
    torch.backends.cuda.matmul.allow_tf32 = is_allowed
    for operation in tf32_operations():
        operation.fp32_precision = "tf32" if is_allowed else "ieee"


@contextmanager
def with_tf32() -> Generator[None]:
    """Let a GPU round the factors of float32 products to TF32, in all threads, inside a block."""
    _tf32_blocks.append(object())
    state_tf32()
    try:
        yield
    finally:
        _tf32_blocks.pop()
        state_tf32()


def resolve_precision(precision: str, device: torch.device) -> str:
    """What `auto` is on a device: bfloat16 where that is fast, else float32; others as they are."""
    if precision != "auto":
        return precision
    return "bfloat16" if is_fast("bfloat16", device) else "float32"


def is_fast(precision: str, device: torch.device) -> bool:
    """Whether a device computes a half precision clearly faster than float32, or it is that.

    No CPU does float16, whose gradients took 30 to 130 times as long and RAFT-small's flow 1.6.
    """
    if precision == "float32":
        return True
    if device.type == "cuda":
        return torch.cuda.get_device_capability(device) >= CAPABILITY[precision]
    return precision == "bfloat16" and device.type == "cpu" and has_fast_bfloat16()


def has_fast_bfloat16() -> bool:
    """Tell whether this CPU has fast bfloat16 instructions that torch may use."""
    limit = next(filter(None, map(os.environ.get, ISA_LIMITS)), "ALL").upper()
    allows_amx = limit in ("ALL", "DEFAULT") or "AMX" in limit
    features = cpu_features()
    if features.get("amx_bf16"):
        return allows_amx and torch.cpu._init_amx()  # the operating system may refuse AMX
    allows_bf16 = allows_amx or any(name in limit for name in ("BF16", "FP16", "AVX10"))
    is_amd = features.get("sse4a")  # no other maker has these instructions
    return bool(allows_bf16 and is_amd and features.get("avx512_bf16"))


def cpu_features() -> Mapping[str, object]:
    """Give the instruction sets of this CPU."""
    return torch.cpu.get_capabilities()


def autocast(device: torch.device, precision: str) -> AbstractContextManager:
    """Run a model's matrix products and convolutions in float32, bfloat16, float16 or auto."""
    precision = resolve_precision(precision, device)
    if not is_fast(precision, device):
        _warn(precision, device)
    reduced = precision != "float32"
    return torch.autocast(device.type, getattr(torch, precision) if reduced else None, reduced)


@cache
def _warn(precision: str, device: torch.device) -> None:
    """Say once that a precision was chosen which the machine has no fast way to compute."""
    gpu = device.type == "cuda"
    machine = torch.cuda.get_device_name(device) if gpu else "this processor"
    print(f"{precision} is no faster than float32 on {machine}: set precision: float32")
