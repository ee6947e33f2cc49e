"""Ask Slurm for a job's GPU and memory in the way of a site.

A profile states `gpu_partition`, `gpu_model` and `gpu_option` once, as default resources. They
change the submission of a job that has the resource `gpu`, and of no other.
"""

import math
import re
import shlex
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from lrtl.workflow.jobs import Job

OPTIONS = ("gpus", "gres")  # of sbatch
GRES_MODEL = re.compile(r"gpu:([^:,]+):\d")
SUBMITTED_WITH = "submitted_with"  # among a planned job's resources: the id of its group


class Request:
    """Stands for a job or group while the executor submits it. Its node gets its own resources."""

    def __init__(self, job: Any, resources: dict[str, Any]) -> None:
        self.job = job
        self.resources = type(job.resources)(fromdict=resources)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.job, name)


def format_command(command_of: Callable[[Any], str], job: Any) -> str:
    """Give the command of the job itself."""
    return command_of(job.job if isinstance(job, Request) else job)


def report_job(report: Callable[..., None], submitted: Any, *args: Any, **options: Any) -> None:
    """Report on the job itself."""
    if isinstance(submitted.job, Request):
        submitted = replace(submitted, job=submitted.job.job)
    report(submitted, *args, **options)


def describe_submissions(jobs: Sequence[Job]) -> str:
    """Count the submissions of some jobs."""
    submissions = {job.resources.get(SUBMITTED_WITH, index): job for index, job in enumerate(jobs)}
    on_gpu = sum(job.uses_gpu for job in submissions.values())
    return f"Submissions on Slurm: about {len(submissions)}, of which {on_gpu} ask for a GPU."


def partition_of(resources: Mapping[str, Any]) -> str | None:
    """Name the partition of a job, unless that is the cluster's default."""
    if resources.get("gpu") and resources.get("gpu_partition"):
        return resources["gpu_partition"]
    return resources.get("slurm_partition")


def with_gpu_request(resources: Mapping[str, Any]) -> dict[str, Any]:
    """Rewrite a job's resources so that the Slurm plugin asks for its GPU as the site has stated.

    Raises:
        ValueError: `gpu_option` is neither gpus nor gres.
    """
    stated = dict(resources)
    option = stated.get("gpu_option") or OPTIONS[0]
    if option not in OPTIONS:
        raise ValueError(f"gpu_option is {option} in the Slurm profile; set it to gpus or gres")
    if partition := partition_of(stated):
        stated["slurm_partition"] = partition
    model, count = stated.pop("gpu_model", None), stated.get("gpu")
    if _has_own_request(stated):
        return stated | {"gpu": 0}
    if not count or (option == "gpus" and not model):
        return stated
    cards = f"{model}:{count}" if model else str(count)
    request = shlex.quote(f"gpu:{cards}" if option == "gres" else cards)
    # The plugin's own resources take no model with a hyphen, and it would add --gpus to them. In
    # `slurm_extra`, it looks for an option's name before a space or =, so the name is quoted.
    extra = f"{stated.get('slurm_extra') or ''} '--{option}'={request}".strip()
    return stated | {"gpu": 0, "slurm_extra": extra}


def card_of(resources: Mapping[str, Any]) -> dict[str, Any]:
    """Select the resources by which a job asks for its GPU, unless `gres` does that."""
    names = () if _has_own_request(resources) else ("gpu", "gpu_model")
    return {name: resources[name] for name in names if name in resources}


def model_of(resources: Mapping[str, Any]) -> str:
    """Name the model of GPU that a job asks for, in the site's words. It may ask for none."""
    if _has_own_request(resources):
        found = GRES_MODEL.search(resources["gres"])
        return found[1] if found else ""
    return str(resources.get("gpu_model") or "")


def _has_own_request(resources: Mapping[str, Any]) -> bool:
    return "gpu" in str(resources.get("gres", ""))


def with_enough_memory(resources: Mapping[str, Any], threads: int) -> dict[str, Any]:
    """Raise a site's `mem_mb_per_cpu` to the job's `mem_mb`, which the plugin ignores beside it."""
    if not (per_core := resources.get("mem_mb_per_cpu")):
        return dict(resources)
    cores = max(resources.get("cpus_per_task") or threads, 1)
    needed = math.ceil((resources.get("mem_mb") or 0) / cores)
    return {**resources, "mem_mb_per_cpu": max(per_core, needed)}
