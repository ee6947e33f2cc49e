"""Choose the device that tensors are computed on."""

import logging
import os
import platform
from collections.abc import Generator
from contextlib import AbstractContextManager, contextmanager
from functools import cache
from threading import Lock

import numpy as np
import torch

from lrtl.machine.claims import free_gpu
from lrtl.machine.cores import CHOSEN_DEVICE, GPU_FOUND, GPU_REQUIRED
from lrtl.machine.gpu import gpu_remedy, list_cards, run_kernels
from lrtl.machine.precision import state_tf32
from lrtl.machine.timings import announce_device

logger = logging.getLogger(__name__)

_in_use: list[str] = []  # the device of each open `using_device` block
_choosing = Lock()


def device() -> torch.device:
    """Find the device that was chosen, else a GPU if there is one, else the CPU.

    If a GPU that nobody asked for is too old or full, a warning is logged and the process uses the
    CPU. A GPU becomes the current one of the calling thread, and `state_tf32` is called.

    Raises:
        ValueError: a device that was asked for does not work, or a cluster's GPU job has no GPU.
    """
    name = os.environ.get(CHOSEN_DEVICE)
    if not name and torch.cuda.is_available():
        name = _gpu_or_cpu()
    if name == "cuda" and os.environ.get(GPU_FOUND):  # else all jobs of a call share the first card
        name = f"cuda:{free_gpu()}"
    if not name and os.environ.get(GPU_REQUIRED):
        raise ValueError(
            f"this job asked for a GPU, and torch {torch.__version__} finds none on "
            f"{platform.node()}; {gpu_remedy(list_cards())}, or set {CHOSEN_DEVICE}=cpu"
        )
    opened = _opened(name or "cpu")
    if opened.type == "cuda":
        torch.cuda.set_device(opened)  # else pinned memory creates a context on the first GPU
        state_tf32()
    return opened


@contextmanager
def using_device(name: str | torch.device | None = None) -> Generator[torch.device]:
    """Compute on a device inside a block, and restore the state of the process afterwards.

    The choice holds for `device()` in every thread, and for the processes that the block starts.
    `lrtl.machine.state.preserved_state` lists what is restored; see also `lrtl.machine.guest`.

    Args:
        name: a device such as `cpu` or `cuda:1`. The default is `--device` or `LRTL_DEVICE`, else
            a GPU if there is one. If that GPU is too old or full, a warning is logged and the CPU
            is used.

    Raises:
        ValueError: a device that the user chose does not work, or another thread is inside a
            block with another device.
    """
    # These import OpenCV, which training does not need.
    from lrtl.machine.guest import as_guest, in_fork
    from lrtl.machine.state import limit_threads, preserved_state

    with as_guest(), preserved_state(generators=False):
        if in_fork():
            limit_threads(1)
            torch.set_num_threads(1)
        with _choosing:
            if name is not None:
                if _in_use and _in_use[0] != str(_opened(str(name))):
                    raise ValueError(
                        f"device {name} cannot be used while another call in this process uses "
                        f"{_in_use[0]}; wait for that call, or use a process for each device"
                    )
                os.environ[CHOSEN_DEVICE] = str(name)
            chosen = device()
            _in_use.append(str(chosen))
        try:
            yield chosen
        finally:
            with _choosing:
                _in_use.remove(str(chosen))


def to_host(tensor: torch.Tensor) -> np.ndarray:
    """Copy a large result to NumPy. From a GPU it goes to pinned memory, which is much faster."""
    if not tensor.is_cuda:
        return tensor.cpu().numpy()
    copy = tensor.to("cpu", non_blocking=True)
    torch.cuda.synchronize(tensor.device)
    return copy.numpy()


def without_opening_gpu() -> AbstractContextManager[torch.device]:
    """Compute on the CPU inside a block, unless an enclosing `using_device` has another device."""
    return using_device(None if _in_use else "cpu")


def _gpu_or_cpu() -> str:
    """Name a free GPU, or choose the CPU if that GPU does not work and no job needs it."""
    try:
        name = f"cuda:{free_gpu()}"
        _opened(name)
    except ValueError as error:
        if os.environ.get(GPU_REQUIRED) or os.environ.get(GPU_FOUND):
            raise
        logger.warning("Using the CPU, because %s", error)
        name = os.environ[CHOSEN_DEVICE] = "cpu"
    return name


@cache
def _opened(name: str) -> torch.device:
    """Check that kernels run on a device."""
    try:
        opened = torch.ones(1, device=name).add_(1).device
        if opened.type == "cuda":
            run_kernels(str(opened))
    except (RuntimeError, AssertionError, ImportError) as error:
        reason = str(error).strip().partition("\n")[0]
        remedy = f"{gpu_remedy(list_cards(), reason)}, or " if name.startswith("cuda") else ""
        raise ValueError(
            f"device {name} cannot be used ({reason}); {remedy}choose the CPU with "
            f"{CHOSEN_DEVICE}=cpu or lrtl --device cpu"
        ) from error
    model = torch.cuda.get_device_name(opened) if opened.type == "cuda" else None
    announce_device(str(opened), model)
    return opened
