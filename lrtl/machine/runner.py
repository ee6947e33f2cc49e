"""The interface through which steps and networks hand out their work."""

from collections.abc import Callable, Generator, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager, nullcontext

from lrtl.machine.clock import Clock


class Runner:
    """Execute the work of steps in the calling thread. Streaming uses a thread pool instead."""

    def timed(self, stage: str, function: Callable) -> Callable:
        """Wrap a function so that its CPU time counts towards a stage."""
        return function

    def map(self, stage: str, function: Callable, items: Iterable) -> Iterator:
        """Apply a thread-safe function to items lazily, and yield the results in order."""
        return map(self.timed(stage, function), items)

    def on_device(self, function: Callable) -> Callable:
        """Wrap a function that runs a network, so that only few threads use a GPU."""
        return function

    def all_cores(self) -> AbstractContextManager:
        """Let torch use every core inside a `with` block, for one large network."""
        return nullcontext()


SERIAL = Runner()


class TimedRunner(Runner):
    """Execute the work of steps in the calling thread, and count its CPU time."""

    def __init__(self, clock: Clock) -> None:
        self.clock = clock

    def timed(self, stage: str, function: Callable) -> Callable:
        """Wrap a function so that its CPU time counts towards a stage."""
        return self.clock.timed(stage, function)


class ThreadRunner(TimedRunner):
    """Execute the work of steps on a thread pool."""

    def __init__(self, pool: ThreadPoolExecutor, cores: int, clock: Clock) -> None:
        super().__init__(clock)
        self.pool, self.cores = pool, cores

    def map(self, stage: str, function: Callable, items: Iterable) -> Iterator:
        """Apply a function to items on the pool, from the first read on, and keep their order."""
        yield from self.pool.map(self.timed(stage, function), items, buffersize=self.cores + 1)


@contextmanager
def open_threads(cores: int, clock: Clock) -> Generator[ThreadRunner]:
    """Start `cores` threads for work without networks. `lrtl.machine.threads` imports torch."""
    pool = ThreadPoolExecutor(cores, "lrtl")
    try:
        yield ThreadRunner(pool, cores, clock)
    finally:
        pool.shutdown(cancel_futures=True)


def open_no_threads(cores: int, clock: Clock) -> AbstractContextManager[TimedRunner]:
    """Stand in for `open_threads` on one core, where handing work to a thread only costs time."""
    return nullcontext(TimedRunner(clock))
