"""What a process may use of the machine it runs on."""

import math
import os
from pathlib import Path, PurePosixPath

GROUPS, OWN_GROUPS = Path("/sys/fs/cgroup"), Path("/proc/self/cgroup")
CHOSEN_DEVICE = "LRTL_DEVICE"  # a variable: `--device` sets it, the jobs of a workflow inherit it
FETCH_MIRROR = "LRTL_FETCH_MIRROR"  # the default mirror, which keeps a login out of logs
GPU_REQUIRED = "LRTL_GPU_REQUIRED"  # the workflow sets it in a cluster job that asked for a GPU
GPU_FOUND = "LRTL_GPU_FOUND"  # the workflow sets it if its local jobs ask for a GPU that works
SLURM = ("SLURM_CPUS_PER_TASK", "SLURM_CPUS_ON_NODE")  # the first that is set is what a task has


def usable_cores() -> int:
    """CPU cores that this process may use: those it is bound to, or fewer if it is granted fewer.

    Slurm grants cores, and control groups, by which containers are limited, time on them.
    """
    granted = [int(text) for text in map(os.environ.get, SLURM) if text and text.isdigit()][:1]
    return max(1, min([bound_cores(), *granted, *_quotas()]))


def bound_cores() -> int:
    """Count the cores that this process is bound to. Only Linux tells; elsewhere, count all."""
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


def _quotas() -> list[int]:
    """Cores' worth of time, rounded up, that this process's groups and those above them grant."""
    try:
        lines = OWN_GROUPS.read_text().splitlines()
    except OSError:  # not Linux
        return []
    quotas = []
    for line in lines:
        _, controllers, path = line.split(":", 2)
        if controllers and "cpu" not in controllers.split(","):
            continue
        own = PurePosixPath(path.lstrip("/"))
        folders = [GROUPS / controllers / group for group in (own, *own.parents)]
        quotas += filter(None, map(_quota, folders))
    return quotas


def _quota(group: Path) -> int | None:
    """What a group, of the second or first version, grants; None without a limit."""
    try:
        if (group / "cpu.max").exists():
            quota, period = (group / "cpu.max").read_text().split()
        else:
            quota, period = (
                (group / f"cpu.cfs_{name}_us").read_text() for name in ("quota", "period")
            )
        return math.ceil(int(quota) / int(period)) if int(quota) > 0 else None
    except OSError, ValueError:  # not mounted; "max"
        return None
