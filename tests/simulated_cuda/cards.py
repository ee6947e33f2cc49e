"""The simulated cards, and what `nvidia-smi` says about them."""

import os

NAME, CAPABILITY, MEMORY_MIB = "Simulated GPU", (8, 6), 24576


def free_mib() -> list[int]:
    return [*map(int, os.environ.get("SIMULATED_CUDA_FREE_MIB", "20000,24000").split(","))]


def uuid(index: int) -> str:
    return f"simulated-{index}"


def print_query(flag: str) -> None:
    """Answer `nvidia-smi --query-gpu=FIELDS`. No card is divided, and no process is listed."""
    if not flag.startswith("--query-gpu"):
        return
    for index, free in enumerate(free_mib()):
        card = {"index": index, "name": NAME, "uuid": f"GPU-{uuid(index)}"}
        card |= {"driver_version": "580.65", "compute_cap": "{}.{}".format(*CAPABILITY)}
        card |= {"memory.total": MEMORY_MIB, "memory.free": free}
        print(*(card[field] for field in flag.partition("=")[2].split(",")), sep=", ")
