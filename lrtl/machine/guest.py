"""Run a library call as a guest in another program, whatever that program has done to its process.

The random generators and the default dtype of torch belong to all threads, so a call must not set
them, not even for a while. Modes of torch apply to one thread, and take their place.
"""

import os
import sys
from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from pathlib import Path
from typing import Any

import torch
from torch.overrides import TorchFunctionMode
from torch.utils._pytree import tree_leaves, tree_map_only

FORKED_WITHOUT_EXEC = 0x40  # a flag of Linux's processes
RANDOM = {
    *("rand", "randn", "randint", "randperm", "uniform_", "normal_", "trunc_normal_"),
    *("kaiming_uniform_", "kaiming_normal_", "xavier_uniform_", "xavier_normal_"),
}
CASTS = {"double", "half", "bfloat16"}

_IMPORTED_BY = os.getpid()
_calls: list[bool] = []  # for each open call, whether its process is a fork


@contextmanager
def as_guest() -> Generator[None]:
    """Mark a library call, and compute in float32 in its thread."""
    _calls.append(_is_fork())
    try:
        with default_float32():
            yield
    finally:
        _calls.pop()


def in_fork() -> bool:
    """Tell whether a call runs in a fork, which has lost the threads of OpenMP and OpenCV.

    It would wait for those for good if it used OpenMP, or changed OpenCV's number of threads.
    """
    return any(_calls)


def _is_fork() -> bool:
    if sys.platform == "linux":  # this also finds a fork that came before lrtl's import
        with suppress(OSError):
            flags = Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()[6]
            return bool(int(flags) & FORKED_WITHOUT_EXEC)
    return os.getpid() != _IMPORTED_BY


def default_float32() -> AbstractContextManager[Any]:
    """Have this thread compute as if the default dtype were float32."""
    return nullcontext() if torch.get_default_dtype() == torch.float32 else _Float32()


@contextmanager
def private_random() -> Generator[None]:
    """Build networks without drawing from the program's generator. Training keeps its seeds."""
    with _PrivateRandom() if _calls else nullcontext():
        yield


class _PrivateRandom(TorchFunctionMode):
    def __init__(self) -> None:
        super().__init__()
        self.generator = torch.Generator().manual_seed(0)

    def __torch_function__(
        self, func: Callable, types: Any, args: tuple = (), kwargs: dict | None = None
    ) -> Any:
        kwargs = kwargs or {}
        if getattr(func, "__name__", "") in RANDOM and kwargs.get("generator") is None:
            kwargs = kwargs | {"generator": self.generator}
        return func(*args, **kwargs)


class _Float32(TorchFunctionMode):
    """Convert each result that has the default dtype, unless an argument has asked for that."""

    def __torch_function__(
        self, func: Callable, types: Any, args: tuple = (), kwargs: dict | None = None
    ) -> Any:
        result, default = func(*args, **kwargs or {}), torch.get_default_dtype()
        name = str(default).removeprefix("torch.")
        given = (getattr(one, "dtype", one) for one in tree_leaves((args, kwargs)))
        is_asked = any(one is default or getattr(one, "name", None) == name for one in given)
        if is_asked or getattr(func, "__name__", "") in CASTS:
            return result
        if not any(getattr(one, "dtype", None) is default for one in tree_leaves(result)):
            return result
        return tree_map_only(torch.Tensor, lambda x: x.float() if x.dtype is default else x, result)
