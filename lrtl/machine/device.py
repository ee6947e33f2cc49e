"""Choose the device that tensors are computed on."""

import fcntl
import os
import tempfile
from functools import cache
from pathlib import Path

import torch

from lrtl.machine.cores import CHOSEN_DEVICE, GPU_REQUIRED
from lrtl.machine.gpu import gpu_remedy, list_cards
from lrtl.machine.timings import announce_device


def device() -> torch.device:
    """Find the device that was chosen, else a GPU if there is one, else the CPU.

    Raises:
        ValueError: that device does not work here, or a GPU job of a cluster has no GPU.
    """
    name = os.environ.get(CHOSEN_DEVICE)
    if not name and torch.cuda.is_available():
        name = f"cuda:{free_gpu()}"
    if not name and os.environ.get(GPU_REQUIRED):
        raise ValueError(
            f"this job asked for a GPU, and torch {torch.__version__} finds none on "
            f"{os.uname().nodename}; {gpu_remedy(list_cards())}, or set {CHOSEN_DEVICE}=cpu"
        )
    return _opened(name or "cpu")


@cache
def _opened(name: str) -> torch.device:
    """Run a first kernel on a device, and make it the current one."""
    try:
        opened = torch.ones(1, device=name).add_(1).device
    except (RuntimeError, AssertionError) as error:
        reason = str(error).splitlines()[0]
        remedy = f"{gpu_remedy(list_cards())}, or use" if name.startswith("cuda") else "use"
        raise ValueError(f"device {name} cannot be used ({reason}); {remedy} cpu") from error
    if opened.type == "cuda":
        torch.cuda.set_device(opened)  # else pinned memory creates a context on the first GPU
        torch.backends.cudnn.allow_tf32 = False  # so that float32 is the same on every card
        announce_device(str(opened), torch.cuda.get_device_name(opened))
    else:
        announce_device(str(opened))
    return opened


@cache
def free_gpu() -> int:
    """Claim the GPU with the most free memory that no other lrtl process of this user has claimed.

    The claim lasts as long as this process. If all GPUs are claimed, process ids share them out.
    """
    count = torch.cuda.device_count()
    uuids = [str(torch.cuda.get_device_properties(index).uuid) for index in range(count)]
    free = {card.uuid.removeprefix("GPU-"): card.free_gb for card in list_cards()}
    for index in sorted(range(count), key=lambda i: -free.get(uuids[i].removeprefix("GPU-"), 0)):
        name = f"lrtl-{os.getuid()}-{uuids[index]}"
        lock = os.open(Path(tempfile.gettempdir()) / name, os.O_CREAT | os.O_WRONLY)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            return index
        except BlockingIOError:
            os.close(lock)
    return os.getpid() % count
