"""The log of the kernels that have run. It is written at once, so a killed process is in it too."""

import json
import os
import sys
from functools import cache
from pathlib import Path
from typing import NamedTuple

from tests.simulated_cuda import waves

FILE = "SIMULATED_CUDA_LOG"  # the variable that names it


class Use(NamedTuple):
    """A process's first use of a kernel."""

    subcommand: str  # the process's first argument
    device: str
    operation: str
    dtype: str  # of the first tensor, if there is one


@cache
def record(device: str, operation: str, dtype: str) -> None:
    waves.hold(device)
    if path := os.environ.get(FILE):
        with open(path, "a", encoding="utf-8") as file:
            file.write(json.dumps(Use("".join(sys.argv[1:2]), device, operation, dtype)) + "\n")


def read(path: str) -> set[Use]:
    return {Use(*json.loads(line)) for line in Path(path).read_text("utf-8").splitlines()}
