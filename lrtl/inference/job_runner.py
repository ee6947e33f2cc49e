"""Spread the frames of a workflow job over the cores that it was given."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, nullcontext
from typing import Any

import torch
from tqdm import tqdm

from lrtl.inference.threads import open_pool
from lrtl.machine.clock import Clock
from lrtl.postprocess.window import SERIAL, Runner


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
