"""Inspect the GPUs of this machine and the build of torch, without importing torch.

Only the standard library is needed, so that `make paper` can run this before anything else is
installed. `python -m lrtl.machine.gpu [BUILD]` prints the commands that install a CUDA build of
torch into the environment of that Python.
"""

import json
import platform
import re
import runpy
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from importlib import import_module, metadata
from importlib.util import find_spec
from pathlib import Path

from lrtl.machine.cards import VISIBLE, Card, find_visible

TORCH = "2.16.0"
LAST_TORCH = {"cu126": "2.14.1"}  # of the builds that later versions lack
INDEX = "https://download.pytorch.org/whl"
MIN_DRIVER = {"cu132": 580, "cu126": 525}  # the first driver series that runs each build
# CUDA 13 has no kernels for cards before Turing, and CUDA 12.6 has none for Blackwell.
CAPABILITIES = {"cu132": (7.5, 99.0), "cu126": (5.0, 9.0)}
CUDA_LIBRARY = re.compile("nvidia-(cu|nccl|nvjitlink|nvshmem|nvtx)")  # packages that torch needs
BUILD_NAME = re.compile(r"cpu|cu\d{3}|rocm[\d.]+")
SLICE = re.compile(r"MIG (\S*?(\d+)gb\S*)\s.*UUID: (MIG-[^)]+)")  # a line of `nvidia-smi -L`
QUERY_SECONDS, PATIENT_SECONDS, PROBE_SECONDS = 4, 60, 20
PROBE = """
import json, sys, torch
sys.path.append(sys.argv[1])
from lrtl.machine.claims import find_offer
from lrtl.machine.gpu import run_kernels
try:
    device = sys.argv[2] or "cuda"
    if device == "cuda" and torch.cuda.is_available():
        device = f"cuda:{next(iter(find_offer().cards), 0)}"
    run_kernels(device)
    cards = [torch.cuda.get_device_properties(device)] if device.startswith("cuda") else []
    print(json.dumps({"memory": [card.total_memory for card in cards]}))
except Exception as error:
    print(json.dumps({"error": str(error).strip().splitlines()[0]}))
"""
# What torch, cuBLAS and cuDNN report on a card whose memory is taken.
IS_FULL = re.compile("out of memory|ALLOC_FAILED|busy or unavailable")


def list_cards(patient: bool = False) -> list[Card]:
    """List the GPUs that `CUDA_VISIBLE_DEVICES` may mean, or none if there is no working driver.

    Args:
        patient: wait a minute for `nvidia-smi`, which is slow without the driver's persistence
            mode. Otherwise no card is listed after a few seconds.

    Raises:
        TimeoutError: there was no answer in that minute.
    """
    try:
        return find_visible(all_cards(PATIENT_SECONDS if patient else QUERY_SECONDS)).possible
    except TimeoutError:
        if patient:
            raise
        return []


def all_cards(seconds: float) -> list[Card]:
    """List the GPUs of this machine in the order of `nvidia-smi`, each with its MIG slices.

    Raises:
        TimeoutError: there was no answer in so many seconds.
    """
    fields = ["index", "name", "uuid", "driver_version", "memory.total", "memory.free"]

    def ask(names: list[str]) -> list[list[str]]:
        return [row for row in query(",".join(names), seconds) if len(row) == len(names)]

    with ThreadPoolExecutor() as pool:  # a slow driver takes its time for each question
        listing = pool.submit(_ask, ["-L"], seconds)
        rows = ask([*fields, "compute_cap"]) or [[*row, ""] for row in ask(fields)]
    blocks, cards = re.split(r"(?m)^GPU ", listing.result()), []
    for _, name, uuid, driver, total, free, capability in rows:
        series = int(_number(driver.partition(".")[0]) or 0)
        memory_gb, free_gb = gigabytes(total) or 0, gigabytes(free)
        free_gb = memory_gb if free_gb is None else free_gb
        card = Card(name, uuid, series, _number(capability), memory_gb, free_gb)
        cards.append(_with_slices(card, blocks))
    return cards


def _with_slices(card: Card, blocks: list[str]) -> Card:
    """Add the MIG instances that `nvidia-smi -L` lists. It does not say how full they are."""
    block = next((block for block in blocks if f"{card.uuid})" in block), "")
    slices = (
        card._replace(
            name=f"{card.name} MIG {kind}",
            uuid=uuid,
            memory_gb=float(size),
            free_gb=float(size),
            parent=card.uuid,
        )
        for kind, size, uuid in SLICE.findall(block)
    )
    return card._replace(slices=(*slices,))


def query(fields: str, seconds: float, about: str = "gpu") -> list[list[str]]:
    """Ask `nvidia-smi` for some fields of each card or process."""
    answer = _ask([f"--query-{about}={fields}", "--format=csv,noheader,nounits"], seconds)
    return [[value.strip() for value in line.split(",")] for line in answer.strip().splitlines()]


def _ask(arguments: list[str], seconds: float) -> str:
    """Give the output of `nvidia-smi`, which is empty if that is missing or fails."""
    try:
        done = _run(["nvidia-smi", *arguments], seconds)
    except subprocess.TimeoutExpired:
        raise TimeoutError(f"nvidia-smi has not answered in {seconds} seconds") from None
    except OSError:
        return ""
    return "" if done.returncode else done.stdout


def gigabytes(mebibytes: str) -> float | None:
    """Read a size in the output of `nvidia-smi`, if it states one."""
    size = _number(mebibytes)
    return None if size is None else size / 1024


def _run(command: list[str], seconds: float) -> subprocess.CompletedProcess[str]:
    """Run a command with a time limit. `subprocess.run` would wait for one that a driver blocks."""
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    try:
        out, errors = process.communicate(timeout=seconds)
    except subprocess.TimeoutExpired:
        process.kill()
        with suppress(subprocess.TimeoutExpired):
            process.communicate(timeout=1)
        raise
    return subprocess.CompletedProcess(command, process.returncode, out, errors)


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
    return next((one for one in _builds_for(cards) if cards[0].driver >= MIN_DRIVER[one]), None)


def _builds_for(cards: list[Card]) -> list[str]:
    """List the builds that have kernels for all cards, whatever the driver."""
    return [
        build
        for build, (low, high) in CAPABILITIES.items()
        if all(low <= (card.capability or low) <= high for card in cards)
    ]


def torch_version(build: str) -> str:
    """Give the pinned version of torch in a build, as pip names it."""
    return f"{LAST_TORCH.get(build, TORCH)}+{build}"


def pip_install(build: str) -> str:
    """Give the command that installs a CUDA build of torch into a new environment."""
    return f"pip install 'torch=={torch_version(build)}' --index-url {INDEX}/{build}"


def pip_install_torchvision(torch: str) -> str:
    """Give the command that installs the torchvision for a torch, such as `2.14.1+cu126`.

    torchvision imports only beside a torch of its own build. Naming torch keeps it in place.
    """
    build = torch.partition("+")[2]  # PyPI's build has no such suffix
    index = f" --index-url {INDEX}/{build}" if build else ""
    return f"pip install 'torch=={torch}' torchvision{index}"


def install_command(build: str) -> str:
    """Give the shell command that installs a CUDA build of torch in place of this Python's build.

    The libraries of CUDA 12 and 13 are different packages that write the same files. pip would
    keep one of them although the other has overwritten it, so all are uninstalled first.
    An installed torchvision is replaced too.
    """
    installed, torch = installed_packages(), torch_version(build)
    libraries = sorted(filter(CUDA_LIBRARY.match, installed))
    commands = [pip_install(build)]
    if torch_build()[0] != torch:
        if libraries:
            commands.insert(0, f"pip uninstall --yes torch {' '.join(libraries)}")
        if "torchvision" in installed:
            commands += ["pip uninstall --yes torchvision", pip_install_torchvision(torch)]
    return " && ".join(commands)


def installed_packages() -> dict[str, str]:
    """Give the versions of this Python's packages, by their normalised names."""
    found = (one.metadata for one in metadata.distributions())
    return {one["Name"].lower().replace("_", "-"): one["Version"] for one in found if "Name" in one}


def torch_build() -> tuple[str, bool]:
    """Find the version of the installed torch, and whether it was built for GPUs."""
    package = find_spec("torch")
    if package is None or package.origin is None:
        return "none", False
    build = runpy.run_path(str(Path(package.origin).with_name("version.py")))
    return build["__version__"], bool(build.get("cuda") or build.get("hip"))


def run_kernels(device: str) -> None:
    """Run a small operation of torch itself, cuDNN, cuBLAS and cuSOLVER, and wait for it."""
    torch = import_module("torch")
    image = torch.ones(1, 8, 8, 8, device=device, dtype=torch.float32)
    matrix = torch.nn.functional.conv2d(image, image[..., :3, :3])[0, 0]
    torch.linalg.svdvals((matrix @ matrix).float()).sum().item()


def probe(device: str = "") -> tuple[str | None, list[float]]:
    """Run kernels in a process of its own, so that this one holds no GPU memory afterwards.

    Args:
        device: the one that the user chose. Without one, it is the GPU that a job would take.

    Returns:
        The error if a kernel failed, and the memory of that GPU in GB. Both are empty if there
        was no answer in time, which happens when torch loads from a slow file system.
    """
    root = str(Path(__file__).parents[2])
    command = [sys.executable, "-W", "ignore", "-P", "-c", PROBE, root, device]
    try:
        done = _run(command, PROBE_SECONDS)
    except subprocess.TimeoutExpired:
        return None, []
    if done.returncode:
        return (done.stderr.strip().splitlines() or ["torch crashed"])[-1], []
    answer = json.loads(done.stdout.splitlines()[-1])
    return answer.get("error"), [size / 2**30 for size in answer.get("memory", [])]


def gpu_remedy(cards: list[Card], error: str = "") -> str:
    """Say how to make torch use the GPUs of this machine, given its error if there was one."""
    if IS_FULL.search(error):
        return "wait for the programs that `nvidia-smi` lists on that GPU"
    if platform.system() == "Darwin":
        return "use a Linux machine with an NVIDIA GPU, since macOS has no CUDA"
    if not cards:
        return "install an NVIDIA driver if this machine has a GPU, then run `make paper`"
    if build := suitable_build(cards):
        return install_command(build)
    names = " and ".join(dict.fromkeys(card.name for card in cards))
    if builds := _builds_for(cards):
        needed = min(MIN_DRIVER[build] for build in builds)
        return f"update the driver from {cards[0].driver} to {needed} or later for {names}"
    if any(_builds_for([card]) for card in cards):
        return (
            f"no build of torch runs on all of {names}, so set {VISIBLE} to the UUIDs "
            "of one kind, which `nvidia-smi -L` lists"
        )
    oldest = min(low for low, _ in CAPABILITIES.values())
    return f"torch has no kernels for {names}, so use a card of capability {oldest} or more"


def _build_to_install(given: str | None) -> str:
    """Check the build that `make paper` was given, or ask the cards. Exit if there is none."""
    builds = " or ".join(f"CUDA={build}" for build in MIN_DRIVER)
    if given and not BUILD_NAME.fullmatch(given):
        sys.exit(f"CUDA={given} names no build of torch; use {builds}")
    if given:
        return given
    try:
        cards = list_cards(patient=True)
    except TimeoutError as error:
        sys.exit(f"{error}; name the build of torch, as in make paper {builds}")
    if platform.system() == "Darwin" or not (build := suitable_build(cards)):
        sys.exit(gpu_remedy(cards))
    return build


if __name__ == "__main__":
    print(install_command(_build_to_install(sys.argv[1] if sys.argv[1:] else None)))
