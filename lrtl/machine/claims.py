"""Claim a GPU for this process."""

import os
import tempfile
from contextlib import suppress
from functools import cache
from pathlib import Path

import torch
from filelock import BaseFileLock, FileLock

from lrtl.machine.gpu import list_cards

_claims: list[BaseFileLock] = []  # a lock ends when nothing refers to it


@cache
def free_gpu() -> int:
    """Claim the GPU with the most free memory that no other lrtl process of this user has claimed.

    The claim lasts as long as this process. If all GPUs are claimed, process ids share them out.
    """
    count = torch.cuda.device_count()
    try:
        uuids = [str(torch.cuda.get_device_properties(index).uuid) for index in range(count)]
    except RuntimeError:  # CUDA does not start; the first kernel will report why
        return 0
    free = {card.uuid.removeprefix("GPU-"): card.free_gb for card in list_cards()}
    user = os.getuid() if hasattr(os, "getuid") else "user"  # Windows has a folder for each user
    for index in sorted(range(count), key=lambda i: -free.get(uuids[i].removeprefix("GPU-"), 0)):
        lock = FileLock(
            Path(tempfile.gettempdir(), f"lrtl-{user}-{uuids[index]}"), thread_local=False
        )
        with suppress(OSError):  # claimed, or the folder is read-only
            lock.acquire(blocking=False)
            _claims.append(lock)
            return index
    return os.getpid() % count
