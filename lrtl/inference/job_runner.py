"""Spread the frames of a workflow job over the cores that it was given."""

from contextlib import AbstractContextManager, nullcontext

import torch

from lrtl.inference.threads import open_pool
from lrtl.machine.clock import Clock
from lrtl.postprocess.window import SERIAL, Runner


def job_runner() -> AbstractContextManager[Runner]:
    """Open a pool with as many threads as torch has, which `--threads` sets."""
    cores = torch.get_num_threads()
    return open_pool(cores, Clock()) if cores > 1 else nullcontext(SERIAL)
