"""Inspect the GPUs of this machine and the build of torch, without importing torch.

Only the standard library is used, so that `make paper` can run this before anything is installed.
`python -m lrtl.machine.gpu [BUILD]` prints the command that installs a CUDA build of torch.
"""

import json
import os
import runpy
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path
from typing import NamedTuple

TORCH = "2.13.0"
INDEX = "https://download.pytorch.org/whl"
MIN_DRIVER = {"cu130": 580, "cu126": 525}  # the first driver series that runs each build
# CUDA 13 has no kernels for cards before Turing, and CUDA 12.6 has none for Blackwell.
CAPABILITIES = {"cu130": (7.5, 99.0), "cu126": (5.0, 9.0)}
PROBE_SECONDS = 20
PROBE = """
import json, sys, torch
try:
    torch.ones(8, 8, device=sys.argv[1]).square().sum().item()
    cards = map(torch.cuda.get_device_properties, range(torch.cuda.device_count()))
    print(json.dumps({"memory": [card.total_memory for card in cards]}))
except Exception as error:
    print(json.dumps({"error": str(error).strip().splitlines()[0]}))
"""


class Card(NamedTuple):
    """A GPU as NVIDIA's driver reports it. Sizes are in GB of 2^30 bytes, as on the card's box."""

    name: str
    uuid: str
    driver: int
    capability: float | None  # old drivers do not report it
    memory_gb: float
    free_gb: float


def list_cards() -> list[Card]:
    """List the GPUs that this process may use, or none if there is no working driver."""
    fields = "index,name,uuid,driver_version,memory.total,memory.free"
    rows = _query(f"{fields},compute_cap") or [[*row, ""] for row in _query(fields)]
    visible = os.environ.get("CUDA_VISIBLE_DEVICES")
    chosen = [name.strip() for name in (visible or "").split(",") if name.strip()]
    cards = []
    for index, name, uuid, driver, memory, free, capability in rows:
        if visible is None or any(one == index or uuid.startswith(one) for one in chosen):
            sizes = ((_number(size) or 0) / 1024 for size in (memory, free))
            series = int(_number(driver.partition(".")[0]) or 0)
            cards.append(Card(name, uuid, series, _number(capability), *sizes))
    return cards


def _query(fields: str) -> list[list[str]]:
    command = ["nvidia-smi", f"--query-gpu={fields}", "--format=csv,noheader,nounits"]
    try:
        text = subprocess.run(command, capture_output=True, text=True, timeout=4, check=True).stdout
    except (OSError, subprocess.SubprocessError):
        return []
    rows = [[value.strip() for value in line.split(",")] for line in text.splitlines()]
    return [row for row in rows if len(row) == fields.count(",") + 1]


def _number(text: str) -> float | None:
    try:
        return float(text)
    except ValueError:  # "[N/A]"
        return None


def suitable_build(cards: list[Card]) -> str | None:
    """Choose the CUDA build of torch that runs on all cards, if one does.

    Without a card, as on a login node, it is the build that the oldest drivers and cards run.
    """
    if not cards:
        return "cu126"
    for build, (low, high) in CAPABILITIES.items():
        has_kernels = all(low <= (card.capability or low) <= high for card in cards)
        if has_kernels and cards[0].driver >= MIN_DRIVER[build]:
            return build
    return None


def install_command(build: str) -> str:
    """Give the command that installs a CUDA build of torch over any other."""
    return f"pip install 'torch=={TORCH}+{build}' --index-url {INDEX}/{build}"


def torch_build() -> tuple[str, bool]:
    """Find the version of the installed torch, and whether it was built for GPUs."""
    package = find_spec("torch")
    if package is None or package.origin is None:
        return "none", False
    build = runpy.run_path(str(Path(package.origin).with_name("version.py")))
    return build["__version__"], bool(build.get("cuda") or build.get("hip"))


def probe(device: str = "cuda") -> tuple[str | None, list[float]]:
    """Run a kernel in a process of its own, so that this one holds no GPU memory afterwards.

    Returns:
        The error if the kernel failed, and the memory of each GPU in GB. Both are empty if there
        was no answer in time, which happens when torch loads from a slow file system.
    """
    command = [sys.executable, "-W", "ignore", "-P", "-c", PROBE, device]
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=PROBE_SECONDS)
    except subprocess.TimeoutExpired:
        return None, []
    if done.returncode:
        return (done.stderr.strip().splitlines() or ["torch crashed"])[-1], []
    answer = json.loads(done.stdout.splitlines()[-1])
    return answer.get("error"), [size / 2**30 for size in answer.get("memory", [])]


def gpu_remedy(cards: list[Card]) -> str:
    """Say how to make torch use the GPUs of this machine."""
    build = suitable_build(cards)
    if not cards:
        return "install an NVIDIA driver if this machine has a GPU, then run `make paper`"
    if build is None:
        needed = f"driver {MIN_DRIVER['cu130']} or later and a card from 2014 or later"
        return f"torch {TORCH} needs {needed}; this is {cards[0].name} on driver {cards[0].driver}"
    return install_command(build)


if __name__ == "__main__":
    found = list_cards()
    wanted = sys.argv[1] if sys.argv[1:] else suitable_build(found)
    print(install_command(wanted or sys.exit(gpu_remedy(found))))
