"""Note when each process holds which device, and keep it until a whole wave of them has begun.

On few cores, a short job would otherwise end before the last one has finished its imports.
"""

import atexit
import json
import math
import os
import sys
import time
from functools import cache
from pathlib import Path
from typing import NamedTuple

from tests.simulated_cuda import cards

FOLDER = "SIMULATED_CUDA_WAVES"  # the variable that names a folder for the notes
MAX_WAIT_SECONDS = 300


class Span(NamedTuple):
    subcommand: str
    device: str
    start: float
    end: float


@cache
def hold(device: str) -> None:
    is_job = Path(sys.argv[0]).name == "lrtl"  # and not the preflight check
    if is_job and (folder := os.environ.get(FOLDER)):
        note = Path(folder, f"{os.getpid()} {device}")
        note.touch()
        wave = len(cards.free_mib())
        awaited = wave * math.ceil(len(os.listdir(folder)) / wave)
        atexit.register(_release, note, awaited, device, time.time())


def _release(note: Path, awaited: int, device: str, start: float) -> None:
    deadline = time.time() + MAX_WAIT_SECONDS
    while len(os.listdir(note.parent)) < awaited and time.time() < deadline:
        time.sleep(0.1)
    note.write_text(json.dumps(Span(sys.argv[1], device, start, time.time())))


def read(folder: Path) -> list[Span]:
    return [Span(*json.loads(note.read_text())) for note in folder.iterdir()]
