"""Find the cards of this machine that suit the jobs of a call."""

import os
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cache, cached_property
from typing import Self

from lrtl.machine.cards import VISIBLE, Card, Visible, find_visible, visible_names
from lrtl.machine.cores import CHOSEN_DEVICE
from lrtl.machine.idle import (
    LEAST_NEED_GB,
    Survey,
    choose_cards,
    describe_assumptions,
    has_room,
    take_survey,
)
from lrtl.workflow.jobs import Job
from lrtl.workflow.planning.costs import estimate_job, map_estimates

CUDA_CONTEXT_GB = 1.5  # with workspaces and fragmentation, on top of the traced tensors
UNKNOWN_NEED_GB = 4.0  # of a job whose tensors were not traced
GUESSED = (
    f"lrtl has assumed which cards {VISIBLE} means, with the largest as number 0; the UUIDs of "
    "`nvidia-smi -L` leave no doubt."
)


@dataclass(frozen=True)
class Gpus:
    """The cards that a call found at its start, and its choice among them."""

    survey: Survey
    visible: Visible
    names: list[str] | None  # in the user's `CUDA_VISIBLE_DEVICES`, if that is set
    chosen_index: int | None  # in the user's `LRTL_DEVICE`
    need_gb: float = LEAST_NEED_GB

    def suiting(self, jobs: Sequence[Job]) -> Self:
        """Choose again, for the largest of some jobs. Any job may then run on any chosen card."""
        estimates = map_estimates(estimate_job, (job for job in jobs if job.uses_gpu))
        traced = (estimate.gpu_memory_gb for estimate in estimates)
        needs = [UNKNOWN_NEED_GB if size is None else size + CUDA_CONTEXT_GB for size in traced]
        return replace(self, need_gb=max([LEAST_NEED_GB, *needs]))

    @cached_property
    def used(self) -> list[Card]:
        """The cards that jobs may take. CUDA shows a process either whole cards or one slice."""
        cards = self.visible.likely
        if self.chosen_index is not None:
            return cards[self.chosen_index :][:1]
        chosen = choose_cards(cards, self.survey, self.need_gb, may_share=self.names is not None)
        whole = [card for card in chosen if not card.is_slice]
        return whole or sorted(chosen, key=lambda card: -card.memory_gb)[:1]

    @property
    def places(self) -> int:
        """How many jobs can have a card of their own."""
        if self.survey.silence and not self.survey.cards and self.chosen_index is None:
            return max(sum(not name.startswith("MIG-") for name in self.names or ()), 1)
        return max(len(self.used), 1)

    @property
    def assumed(self) -> list[str]:
        """The assumptions of the choice, as sentences."""
        cards = self.visible.likely
        weighed = [card for card in cards if card in self.used or has_room(card, self.need_gb)]
        said = describe_assumptions(weighed, self.used, self.survey)
        return said if self.visible.is_certain else [GUESSED, *said]

    def describe(self) -> str:
        """Name the cards by their models."""
        models = Counter(card.name for card in self.used)
        return " and ".join(f"{count} x {name}" for name, count in models.items())


@cache
def find_gpus() -> Gpus:
    """Ask the driver once, before the call has changed the variable or started a job."""
    survey = take_survey()
    index = os.environ.get(CHOSEN_DEVICE, "").removeprefix("cuda:")
    names = visible_names() if VISIBLE in os.environ else None
    chosen_index = int(index) if index.isdecimal() else None
    return Gpus(survey, find_visible(survey.cards), names, chosen_index)
