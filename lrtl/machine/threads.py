"""The thread pool on which steps and networks run, for `lrtl segment` and for workflow jobs.

Each thread works on a frame of its own, which is faster than splitting small operations over cores.
Libraries are therefore limited to one thread each while a pool is open.
"""

import os
from collections.abc import Callable, Generator, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager, nullcontext
from threading import Lock
from typing import Any

import cv2
import torch
from tqdm import tqdm

from lrtl.machine.clock import Clock
from lrtl.machine.cores import CHOSEN_DEVICE
from lrtl.machine.device import device
from lrtl.machine.guest import default_float32, in_fork
from lrtl.machine.runner import SERIAL, Runner, ThreadRunner
from lrtl.machine.state import limit_threads, set_opencv_threads

GPU_THREADS = 2  # each has its own cuDNN handles, and a pass of a network in memory


class PoolRunner(ThreadRunner):
    """Execute the work of steps and networks on a thread pool."""

    def __init__(self, pool: ThreadPoolExecutor, cores: int, clock: Clock) -> None:
        super().__init__(pool, cores, clock)
        # Concurrent operations on Apple's GPUs can abort the process.
        self.turn = Lock() if _is_apple() else nullcontext()
        # These threads start at their first use. `device` makes the GPU the current one of each.
        self.gpu = ThreadPoolExecutor(
            1 if _is_apple() else GPU_THREADS, "lrtl-gpu", lambda: (_start_thread(), device())
        )

    def on_device(self, function: Callable) -> Callable:
        """Wrap a function that runs a network, so that at most `GPU_THREADS` threads use a GPU."""
        if device().type == "cpu":
            return function

        def on_gpu(*arguments: object) -> object:
            with self.turn:
                return self.gpu.submit(function, *arguments).result()

        return on_gpu

    @contextmanager
    def all_cores(self) -> Generator[None]:
        """Let torch use every core inside a `with` block, which must not wait for `on_device`."""
        torch.set_num_threads(1 if in_fork() else self.cores)
        try:
            with self.turn:
                yield
        finally:
            torch.set_num_threads(1)


def _start_thread() -> None:
    """Apply the settings that hold only for the thread that makes them, until it ends."""
    limit_threads(1)
    default_float32().__enter__()


def _is_apple() -> bool:
    """Tell whether Apple's GPU is the device, without opening any. It is never the default."""
    return os.environ.get(CHOSEN_DEVICE, "").startswith("mps")


@contextmanager
def open_pool(cores: int, clock: Clock) -> Generator[PoolRunner]:
    """Start `cores` threads, and limit torch, OpenCV and BLAS to one thread while they run."""
    pool = ThreadPoolExecutor(cores, "lrtl", _start_thread)
    runner = PoolRunner(pool, cores, clock)
    with ONE_THREAD:
        try:
            yield runner
        finally:
            pool.shutdown(cancel_futures=True)
            runner.gpu.shutdown()


class OneThread:
    """Limit libraries to one thread until the last of any concurrent `with` blocks has ended."""

    def __init__(self) -> None:
        self.lock, self.users = Lock(), 0

    def __enter__(self) -> None:
        with self.lock:
            if not self.users:
                self.before = torch.get_num_threads(), cv2.getNumThreads()
                self.undo_limit = limit_threads(1)
                torch.set_num_threads(1)
                set_opencv_threads(1)
            self.users += 1

    def __exit__(self, *_: object) -> None:
        with self.lock:
            self.users -= 1
            if not self.users:
                torch.set_num_threads(self.before[0])
                set_opencv_threads(self.before[1])
                self.undo_limit()


ONE_THREAD = OneThread()


def job_runner() -> AbstractContextManager[Runner]:
    """Open a pool with as many threads as torch has, which `--threads` sets."""
    cores = torch.get_num_threads()
    return open_pool(cores, Clock()) if cores > 1 else nullcontext(SERIAL)


def on_cores(network: Callable[[int], Any], items: Sequence[int], label: str) -> Iterator:
    """Yield a network's result for each item in order, computed on all of the job's cores."""
    with job_runner() as runner:
        yield from tqdm(
            runner.map("components", runner.on_device(network), items), label, len(items)
        )
