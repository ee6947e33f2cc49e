"""CPU time per stage, for a process whose stages run concurrently."""

from collections.abc import Callable
from time import thread_time


class Clock:
    """A counter of the CPU seconds that each stage takes, in whichever threads it runs.

    >>> clock = Clock()
    >>> clock.timed("sums", sum)([1, 2])
    3
    >>> list(clock.seconds)
    ['sums']
    """

    def __init__(self) -> None:
        self.spent: list[tuple[str, float]] = []  # threads may append at once

    def timed(self, stage: str, function: Callable) -> Callable:
        """Wrap a function so that the CPU time of its calls is added to a stage."""

        def counted(*arguments):
            begun = thread_time()
            try:
                return function(*arguments)
            finally:
                self.spent.append((stage, thread_time() - begun))

        return counted

    @property
    def seconds(self) -> dict[str, float]:
        """Sum the CPU seconds of each stage."""
        sums = dict.fromkeys((stage for stage, _ in self.spent), 0.0)
        for stage, seconds in self.spent:
            sums[stage] += seconds
        return sums
