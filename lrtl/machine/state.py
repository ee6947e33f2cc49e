"""Save and restore the settings of a process that a library call must leave as they were."""

import os
import random
from collections.abc import Callable, Generator
from contextlib import ExitStack, contextmanager
from threading import Lock
from typing import Any, cast

import cv2
import numpy as np
import torch
from threadpoolctl import threadpool_limits

from lrtl.machine.cores import CHOSEN_DEVICE
from lrtl.machine.guest import in_fork
from lrtl.machine.precision import tf32_operations

_lock = Lock()
_open_blocks = 0
_restore = ExitStack()


@contextmanager
def preserved_state(generators: bool = True) -> Generator[None]:
    """Restore thread counts, TF32, the choice of device and maybe random generators after a block.

    These belong to the whole process. If blocks overlap in several threads, the first one saves
    them and the last one restores them. The current GPU belongs to a thread, so every block
    restores its own. Restoring the generators repeats what other threads have drawn meanwhile.
    """
    global _open_blocks
    gpu = torch.cuda.current_device() if torch.cuda.is_initialized() else 0
    with _lock:
        if not _open_blocks:
            _save(_restore, generators)
        _open_blocks += 1
    try:
        yield
    finally:
        with _lock:
            _open_blocks -= 1
            if not _open_blocks:
                _restore.close()
        if torch.cuda.is_initialized() and torch.cuda.current_device() != gpu:
            torch.cuda.set_device(gpu)


def limit_threads(count: int | None) -> Callable[[], None]:
    """Limit BLAS and OpenMP, and return a function by which any thread can undo that.

    A count of None keeps the present limits, so that they can be restored later.

    threadpoolctl lets only one thread change OpenBLAS's limit, until a `with` block of that thread
    ends. An empty block therefore follows each change.
    """
    limits = threadpool_limits(count)

    def release() -> None:
        with threadpool_limits(None):
            pass

    def undo() -> None:
        limits.restore_original_limits()
        release()

    release()
    return undo


def set_opencv_threads(count: int) -> None:
    """Set OpenCV's number of threads, unless that would hang."""
    if not in_fork():
        cv2.setNumThreads(count)


def _save(restore: ExitStack, generators: bool) -> None:
    """Add callbacks that bring back the present state. They run in reverse order."""
    if generators:
        restore.callback(random.setstate, random.getstate())
        restore.callback(np.random.set_state, np.random.get_state(legacy=False))
        restore.callback(torch.set_rng_state, torch.get_rng_state())
    if generators and torch.cuda.is_initialized():
        restore.callback(torch.cuda.set_rng_state_all, torch.cuda.get_rng_state_all())

    torch_threads = torch.get_num_threads()  # the first call sets OpenMP's count
    restore.callback(limit_threads(None))
    restore.callback(torch.set_num_threads, torch_threads)
    restore.callback(set_opencv_threads, cv2.getNumThreads())

    # The older switch overwrites the newer ones, and cannot be read while they disagree with it.
    cudnn = torch.backends.cudnn
    for operation in (*tf32_operations(), cast(Any, torch.backends.mkldnn).matmul):
        restore.callback(setattr, operation, "fp32_precision", operation.fp32_precision)
    try:
        allows_tf32 = cudnn.allow_tf32
    except RuntimeError:
        allows_tf32 = True
    restore.callback(setattr, cudnn, "allow_tf32", allows_tf32)
    try:
        products = torch.get_float32_matmul_precision()
    except RuntimeError:
        products = "highest"
    restore.callback(torch.set_float32_matmul_precision, products)

    if CHOSEN_DEVICE in os.environ:
        restore.callback(os.environ.update, {CHOSEN_DEVICE: os.environ[CHOSEN_DEVICE]})
    else:
        restore.callback(os.environ.pop, CHOSEN_DEVICE, None)
