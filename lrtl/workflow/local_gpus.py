"""Share this machine's idle GPUs among the jobs of a local call."""

import os
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from lrtl.machine.cards import VISIBLE, Card
from lrtl.machine.cores import CHOSEN_DEVICE
from lrtl.machine.idle import NEED, has_room, stated_need
from lrtl.workflow.jobs import Job
from lrtl.workflow.planning.gpus import Gpus, find_gpus

MAX_THREADS = 4  # of a job on a GPU; they decode, compress and load batches


def share_gpus(workflow: Any, on_gpu: bool) -> int:
    """Let a local call run a GPU job on each idle card, and return the threads of such a job.

    A limit from `--resources gpu=N` stays. A cluster's scheduler shares out its cards itself.
    The jobs are not known yet, so `grant_cards` may lower the count.
    """
    granted = workflow.resource_settings
    if granted.nodes or not workflow.is_main_process:
        return MAX_THREADS
    if workflow.global_resources.get("gpu").value is None:
        workflow.lrtl_counts_gpus = on_gpu and _wants_cuda()
        workflow.register_resource("gpu", find_gpus().places if workflow.lrtl_counts_gpus else 1)
    return min(max((granted.cores or 1) // gpu_jobs(workflow), 1), MAX_THREADS)


def grant_cards(workflow: Any, jobs: Sequence[Job]) -> None:
    """Tell the jobs of a local call their need and their cards, before the first one starts."""
    has_begun = workflow.scheduler is not None
    if workflow.resource_settings.nodes or has_begun or not _wants_cuda():
        return
    if not any(node.resources.get("gpu") for node in workflow.dag.needrun_jobs()):
        return
    gpus = find_gpus().suiting(jobs)
    os.environ[NEED] = str(gpus.need_gb)
    # The cards that were not chosen are hidden from all jobs, also from those of the user's rules.
    # That needs certainty, because a guess could name an excluded card.
    can_name = gpus.visible.is_certain and gpus.chosen_index is None
    if can_name and 0 < len(gpus.used) < len(gpus.visible.likely):
        os.environ[VISIBLE] = ",".join(card.uuid for card in gpus.used)
    if getattr(workflow, "lrtl_counts_gpus", False):
        workflow.register_resource("gpu", gpus.places)


def _wants_cuda() -> bool:
    return (os.environ.get(CHOSEN_DEVICE) or "cuda").startswith("cuda")


def gpu_jobs(workflow: Any) -> int:
    """Count the GPU jobs that a local call runs at once, at most."""
    return workflow.global_resources.get("gpu").value or 1


def describe_use(at_once: int) -> list[str]:
    """Say in one line which cards a call uses, if there are any, and what it has assumed."""
    if not _wants_cuda():
        return []
    gpus = replace(find_gpus(), need_gb=stated_need())
    jobs = "one job at a time" if at_once == 1 else f"up to {at_once} jobs at once"
    if gpus.survey.silence and not gpus.survey.cards:
        return [
            f"{gpus.survey.silence}, so lrtl assumes idle GPUs for {jobs}. "
            "`--resources gpu=N` sets that number."
        ]
    if not gpus.used:
        return []
    if at_once < gpus.places:
        jobs += ", as `--resources gpu` or the profile has it"
    if gpus.chosen_index is not None:
        return [f"Using {gpus.describe()} for {jobs}."]
    return [" ".join([f"Using {gpus.describe()} for {jobs}{_describe_left(gpus)}.", *gpus.assumed])]


def _describe_left(gpus: Gpus) -> str:
    """Count the allowed cards that a call leaves alone, by the reason."""

    def reason(card: Card) -> str:
        if not has_room(card, gpus.need_gb):
            return f"with less than {gpus.need_gb:.1f} GB free"
        return "of MIG's slices" if card.is_slice else "to other users"

    left = Counter(reason(card) for card in gpus.visible.likely if card not in gpus.used)
    counts = " and ".join(f"{count} {why}" for why, count in left.items())
    return f", and leaving {counts}" if left else ""
