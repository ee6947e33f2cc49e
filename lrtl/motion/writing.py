"""Compress and store results in other threads, while the next ones are computed."""

from collections import deque
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor

from tqdm import tqdm


def write_behind[Unit, Result](
    write: Callable[[Unit, Result], None],
    units: Sequence[Unit],
    results: Iterable[Result],
    threads: int,
    bar: tqdm,
) -> None:
    """Store the result of each unit. No more units than `threads` are unwritten at a time."""
    pending: deque[Future] = deque()

    def wait() -> None:
        pending.popleft().result()
        bar.update()

    with bar, ThreadPoolExecutor(threads, "lrtl-write") as writers:
        for unit, result in zip(units, results, strict=True):
            if len(pending) == threads:
                wait()
            pending.append(writers.submit(write, unit, result))
        while pending:
            wait()
