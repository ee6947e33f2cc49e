"""Training batches, read ahead by worker processes that cannot make the training hang.

torch's `DataLoader` passes batches through /dev/shm, which containers keep small, and waits forever
for a batch that did not fit. Here each worker sends its batches through a socket. A batch depends
on the seed and the step alone, so the training process reads those of a failed worker itself.
"""

import multiprocessing
import pickle
import signal
import socket
import sys
from collections.abc import Callable, Generator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from threading import Event

import torch
from torch import Tensor
from torch.utils.data import Dataset, default_convert

from lrtl.machine.system import is_macos
from lrtl.models.interface import Batch

POLL_SECONDS = 0.2  # between checks whether the training has to stop
TIMEOUT = 45  # s without a byte from a worker, after which it counts as stuck
LENGTH_BYTES = 8


class Steps(Dataset):
    """The batch of every step; it depends on the seed and the step alone."""

    def __init__(self, batch: Callable[[int, int], Batch], seed: int) -> None:
        self.batch, self.seed = batch, seed

    def __getitem__(self, index: int) -> Batch:
        return self.batch(self.seed, index)


def read_ahead(
    batches: Steps, steps: range, workers: int, pinned: bool, stop: Event | None = None
) -> Generator[dict[str, Tensor]]:
    """Yield the batches of some steps as tensors. Close the generator to end its workers.

    Args:
        batches: the batches by step.
        steps: the steps to read.
        workers: the number of processes that read ahead; 0 reads in this process. So does macOS,
            whose system libraries may crash in a forked process.
        pinned: whether tensors are in page-locked memory, for copies to a GPU.
        stop: if it is set while a worker's batch is overdue, the generator ends early.
    """
    pool: dict[int, _Worker] = {}
    # Threads receive batches while a step runs. They pin memory through the GPU that is in use.
    start_thread = partial(torch.cuda.set_device, torch.cuda.current_device()) if pinned else None
    receivers = ThreadPoolExecutor(max(workers, 1), initializer=start_thread)
    try:
        for index in range(0 if is_macos() else min(workers, len(steps))):
            try:
                pool[index] = _Worker(batches, steps[index::workers], list(pool.values()))
            except OSError as error:
                _report(f"could not start ({error})")
        pending = {i: receivers.submit(worker.receive, pinned, stop) for i, worker in pool.items()}
        for position, step in enumerate(steps):
            index, batch, failure = position % max(workers, 1), None, None
            if index in pool:
                try:
                    batch = pending.pop(index).result()
                    if position + workers < len(steps):
                        pending[index] = receivers.submit(pool[index].receive, pinned, stop)
                except InterruptedError:
                    return
                except (EOFError, ConnectionError, TimeoutError) as error:
                    failure = pool.pop(index).failure(error)
            if batch is None:  # an error of the data is raised here, as it is without workers
                batch = _read_here(batches, step, pinned, as_worker=workers > 0)
            if failure:
                _report(f"{failure} before step {step}")
            yield batch
    finally:
        for worker in pool.values():
            worker.end()
        receivers.shutdown(cancel_futures=True)


def to_device(tensors: dict[str, Tensor], where: torch.device) -> dict[str, Tensor]:
    """Copy tensors of the host to a device, without waiting for a GPU."""
    return {name: x.to(where, non_blocking=where.type == "cuda") for name, x in tensors.items()}


def _read_here(batches: Steps, step: int, pinned: bool, as_worker: bool) -> dict[str, Tensor]:
    threads = torch.get_num_threads()
    if as_worker:  # the number of threads changes rounding
        torch.set_num_threads(1)
    try:
        batch = default_convert(batches[step])
    finally:
        if as_worker:
            torch.set_num_threads(threads)
    return {name: value.pin_memory() for name, value in batch.items()} if pinned else batch


def _report(failure: str) -> None:
    print(
        f"a loader worker {failure}; training goes on more slowly, with the same result. "
        "If memory is short, give the job more or lower training.workers",
        file=sys.stderr,
        flush=True,
    )


class _Worker:
    """A forked process that sends the batches of its steps in order."""

    def __init__(self, batches: Steps, steps: range, earlier: list[_Worker]) -> None:
        self.socket, theirs = socket.socketpair()
        self.socket.settimeout(POLL_SECONDS)
        inherited = [self.socket, *(worker.socket for worker in earlier)]
        context = multiprocessing.get_context("fork")  # open stores cannot be pickled
        self.process = context.Process(target=_serve, args=(batches, steps, theirs, inherited))
        self.process.daemon = True
        with theirs:
            self.process.start()

    def receive(self, pinned: bool, stop: Event | None) -> dict[str, Tensor]:
        """Receive the next batch.

        Raises:
            EOFError: the worker has ended.
            TimeoutError: the worker is stuck.
            InterruptedError: `stop` was set while the worker sent nothing.
        """
        length = int.from_bytes(self._read(LENGTH_BYTES, stop).numpy().tobytes())
        layouts = pickle.loads(self._read(length, stop).numpy().tobytes())
        return {
            name: torch.empty(0, dtype=dtype).set_(
                self._read(size, stop, pinned).untyped_storage(), *view
            )
            for name, (dtype, size, *view) in layouts.items()
        }

    def _read(self, size: int, stop: Event | None, pinned: bool = False) -> Tensor:
        data = torch.empty(size, dtype=torch.uint8, pin_memory=pinned)
        rest, polls = memoryview(data.numpy()), 0  # polls leave out time in which a job is paused
        while len(rest):
            try:
                count = self.socket.recv_into(rest)
            except TimeoutError:
                if stop is not None and stop.is_set():
                    raise InterruptedError from None
                if (polls := polls + 1) * POLL_SECONDS >= TIMEOUT:
                    raise
                continue
            if count == 0:
                raise EOFError
            rest, polls = rest[count:], 0
        return data

    def failure(self, error: Exception) -> str:
        """End a worker whose batch did not arrive, and describe what happened to it."""
        if isinstance(error, TimeoutError):
            self.end()
            return f"sent nothing for {TIMEOUT} s"
        self.process.join(1)
        status = self.process.exitcode
        self.end()
        if status is not None and status < 0:
            return f"was killed by signal {-status} ({signal.strsignal(-status)})"
        return "failed"

    def end(self) -> None:
        """Kill the process, and wake a thread that waits for it."""
        with suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)
        self.socket.close()
        self.process.kill()
        self.process.join(1)


def _serve(
    batches: Steps, steps: range, connection: socket.socket, inherited: list[socket.socket]
) -> None:
    """Send batches with their strides, which decide the kernels and so the rounding."""
    for number in (signal.SIGTERM, signal.SIGINT):  # these reach every process of a job
        signal.signal(number, signal.SIG_IGN)
    for other in inherited:  # so that sending fails once the training process is gone
        other.close()
    torch.set_num_threads(1)
    connection.settimeout(None)
    with suppress(Exception):  # the training process reads the batch again and reports any error
        for step in steps:
            batch = default_convert(batches[step])
            layouts = {
                name: (
                    x.dtype,
                    x.untyped_storage().nbytes(),
                    x.storage_offset(),
                    x.shape,
                    x.stride(),
                )
                for name, x in batch.items()
            }
            header = pickle.dumps(layouts)
            connection.sendall(len(header).to_bytes(LENGTH_BYTES) + header)
            for x in batch.values():
                data = torch.empty(0, dtype=torch.uint8).set_(x.untyped_storage())
                connection.sendall(memoryview(data.numpy()))
