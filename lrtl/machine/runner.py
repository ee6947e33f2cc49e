"""The interface through which steps and networks hand out their work."""

from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, nullcontext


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
