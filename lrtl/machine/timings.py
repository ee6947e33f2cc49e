"""Log the device of a workflow job, and record what the job took for `lrtl plan`."""

import hashlib
import json
import os
import platform
import re
import sys
import time
from collections.abc import Generator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

TIMINGS = "LRTL_TIMINGS"  # the workflow sets this variable to the folder for the records
FOLDER = Path("benchmarks/timings")

_announced: dict[str, str] = {}  # the devices that this process has used, with their models
_counted: list[float] = []  # the CPU seconds of this process's earlier jobs


class Timing(NamedTuple):
    """What one finished job took."""

    arguments: list[str]  # of `lrtl`
    device: str  # CPU or GPU
    model: str
    seconds: float
    memory_gb: float
    gpu_memory_gb: float | None
    cpu_seconds: float | None = None  # with its own imports, and without its workers


def processor() -> str:
    """Name the model of this machine's CPU."""
    with suppress(OSError):
        if model := re.search(r"model name\s*: (.+)", Path("/proc/cpuinfo").read_text()):
            return model[1].strip()
    return platform.machine()


def announce_device(device: str, model: str | None = None) -> None:
    """Note that this process computes on a device. A workflow job writes that to its log."""
    if device not in _announced:
        _announced[device] = model or (processor() if device == "cpu" else device)
        if os.environ.get(TIMINGS):
            print(f"Device: {device} ({_announced[device]})", flush=True)


@contextmanager
def timed_job(arguments: Sequence[str], out: Path | None) -> Generator[None]:
    """Record the time of a workflow job that succeeds and does all of its work in one go."""
    folder, start = os.environ.get(TIMINGS), time.monotonic()
    resumed = any(Path(f"{out}.{kind}").exists() for kind in ("partial", "checkpoint"))
    try:
        yield
    finally:
        if not _announced:
            announce_device("cpu")
    if not folder or resumed or arguments[0] == "fetch":  # a mirror's URL may hold a password
        return
    device = next((name for name in _announced if name != "cpu"), "cpu")
    memory = _peak_memory_gb()
    on_gpu = None
    if device.startswith("cuda"):
        on_gpu = sys.modules["torch"].cuda.max_memory_reserved(device) / 2**30
    kind, seconds = "CPU" if device == "cpu" else "GPU", time.monotonic() - start
    _counted.append(time.process_time() - sum(_counted))
    timing = Timing([*arguments], kind, _announced[device], seconds, memory, on_gpu, _counted[-1])
    name = hashlib.sha256(json.dumps([timing.arguments, timing.model]).encode()).hexdigest()
    with suppress(OSError):  # the job's output is complete, and a plan can do without the record
        Path(folder).mkdir(parents=True, exist_ok=True)
        Path(folder, f"{name[:16]}.json").write_text(json.dumps(timing._asdict()))


def _peak_memory_gb() -> float:
    """Give the most memory that this process has held."""
    try:
        import resource
    except ImportError:  # Windows
        import psutil

        memory = psutil.Process().memory_info()
        return getattr(memory, "peak_wset", memory.rss) / 1e9
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    return peak / (1e9 if sys.platform == "darwin" else 1e6)  # bytes there, else kB


def read_timings(folder: Path) -> list[Timing]:
    """Read the records of a working folder. A full disk may have left unreadable ones."""
    timings = []
    for path in sorted((folder / FOLDER).glob("*.json")):
        with suppress(ValueError, TypeError):
            timings.append(Timing(**json.loads(path.read_text())))
    return timings
