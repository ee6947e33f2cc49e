"""Flow estimators that work side by side, each on one core.

torch rounds differently with another number of threads. With one thread per pair of frames, the
flow is the same for any number of cores, so a job may resume on other cores than it began on.
"""

from collections.abc import Callable, Generator, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from itertools import repeat
from queue import SimpleQueue
from typing import TYPE_CHECKING, Any, NamedTuple

from lrtl.settings.methods import ESTIMATORS
from lrtl.settings.stages import FlowConfig

if TYPE_CHECKING:
    from lrtl.machine.compute import Compute

Work = Callable[[Any, Any], Any]  # of an estimator and an item


class Workers(NamedTuple):
    """Some estimators, of which each takes `batch` pairs at once."""

    threads: int
    batch: int
    map: Callable[[Work, Iterable], Iterator]  # yields the results in the order of the items


@contextmanager
def open_workers(config: FlowConfig, compute: Compute | None, threads: int) -> Generator[Workers]:
    """Build an estimator per thread for a network on a CPU. OpenCV and a GPU need only one."""
    method = ESTIMATORS[config.estimator]
    build = partial(method, config, compute) if compute else partial(method, config)
    first = build()
    if threads == 1 or not method.weights or _has_gpu():
        yield Workers(1, first.batch, lambda work, items: map(work, repeat(first), items))
        return
    import torch

    idle, before = SimpleQueue(), torch.get_num_threads()
    for estimator in (first, *(build() for _ in range(threads - 1))):
        idle.put(estimator)

    def run(work: Work, item: Any) -> Any:
        estimator = idle.get()
        try:
            return work(estimator, item)
        finally:
            idle.put(estimator)

    pool = ThreadPoolExecutor(threads, "lrtl", torch.set_num_threads, (1,))
    try:
        yield Workers(threads, 1, lambda work, items: pool.map(run, repeat(work), items))
    finally:
        pool.shutdown(cancel_futures=True)
        torch.set_num_threads(before)


def _has_gpu() -> bool:
    from lrtl.machine.device import device  # imports torch, which DIS does without

    return device().type != "cpu"
