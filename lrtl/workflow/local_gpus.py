"""Share this machine's idle GPUs among the jobs of a local call."""

import os
from collections import Counter
from functools import cache
from typing import Any, NamedTuple

from lrtl.machine.cores import CHOSEN_DEVICE
from lrtl.machine.gpu import VISIBLE, Card, list_cards
from lrtl.machine.idle import idle_cards

MAX_THREADS = 4  # of a job on a GPU; they decode, compress and load batches


class Gpus(NamedTuple):
    """The cards that jobs may take, and those that are left to other users."""

    used: list[Card]
    busy: list[Card]

    @property
    def places(self) -> int:
        """How many jobs can have a card of their own. CUDA shows a process only one MIG slice."""
        has_slices = any(card.is_slice for card in self.used)
        is_chosen = os.environ.get(CHOSEN_DEVICE, "cuda") != "cuda"
        if has_slices or is_chosen:
            return 1
        return max(len(self.used), 1)

    def describe(self) -> str:
        """Name the cards by their models."""
        models = Counter(card.name for card in self.used)
        return " and ".join(f"{count} x {name}" for name, count in models.items())


@cache
def find_gpus() -> Gpus:
    """Ask the driver once. Busy cards are used only if the user has named them and no others."""
    cards = list_cards()
    idle = idle_cards(cards) if cards else []
    if os.environ.get(CHOSEN_DEVICE, "").startswith("cuda:") or (
        VISIBLE in os.environ and not idle
    ):
        return Gpus(cards, [])
    return Gpus(idle, [card for card in cards if card not in idle])


def share_gpus(workflow: Any, on_gpu: bool) -> int:
    """Let a local call run a GPU job on each idle card, and return the threads of such a job.

    A limit from `--resources gpu=N` stays. A cluster's scheduler shares out its cards itself.
    """
    granted = workflow.resource_settings
    if granted.nodes or not workflow.is_main_process:
        return MAX_THREADS
    gpus = find_gpus() if on_gpu else Gpus([], [])
    if gpus.used and gpus.busy:
        os.environ[VISIBLE] = ",".join(card.uuid for card in gpus.used)
    if workflow.global_resources.get("gpu").value is None:
        workflow.register_resource("gpu", gpus.places)
    return min(max((granted.cores or 1) // gpu_jobs(workflow), 1), MAX_THREADS)


def gpu_jobs(workflow: Any) -> int:
    """Count the GPU jobs that a local call runs at once, at most."""
    return workflow.global_resources.get("gpu").value or 1


def describe_use(at_once: int) -> list[str]:
    """Say in one line which cards a call uses, if there are any."""
    gpus = find_gpus()
    if not gpus.used:
        return []
    jobs = "one job at a time" if at_once == 1 else f"up to {at_once} jobs at once"
    if at_once < gpus.places:
        jobs += ", as `--resources gpu` or the profile has it"
    left = f", and leaving {len(gpus.busy)} to other users" if gpus.busy else ""
    return [f"Using {gpus.describe()} for {jobs}{left}."]
