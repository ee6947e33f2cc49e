"""Choose GPUs by their free memory, a job's need, and who is working on them."""

import os
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from enum import IntEnum
from typing import NamedTuple

import psutil

from lrtl.machine import gpu
from lrtl.machine.cards import VISIBLE, Card, in_slices

NEED = "LRTL_GPU_NEED_GB"  # a local call sets this variable for its jobs
LEAST_NEED_GB = 2.0  # CUDA's context and a small network
MAX_DAEMON_GB = 0.4  # an MPS server or a monitor holds less, and a program that computes more
MAX_SCREEN_FRACTION = 1 / 4  # of a card's memory; the driver lists no process for a screen


class Use(IntEnum):
    """Who is working on a card. The better choice comes first."""

    IDLE = 0  # nobody, or only this user
    UNCLEAR = 1  # a container hides the owner, or the driver does not name the slice
    TAKEN = 2  # another user


class Process(NamedTuple):
    """A program that computes on a card."""

    card: str  # the UUID; the driver gives a slice's process that of the divided card
    is_own: bool | None  # None if its id is unknown here
    memory_gb: float | None


class Survey(NamedTuple):
    """The cards and processes of this machine, according to `nvidia-smi`."""

    cards: list[Card]
    processes: list[Process]
    silence: str = ""  # says that it has not answered, about the cards or the processes

    def use_of(self, card: Card) -> Use:
        """Find out who is working on a card or slice."""
        listed = [one for one in self.processes if one.card in (card.uuid, card.parent)]
        if card.is_slice:  # a larger process is on another slice
            listed = [one for one in listed if (one.memory_gb or 0) <= card.memory_gb]
        used_gb = card.memory_gb - card.free_gb
        # A process of unknown size may hold all memory that is in use.
        unknown_gb = used_gb if card.memory_gb and not card.is_slice else float("inf")
        sizes = [unknown_gb if one.memory_gb is None else one.memory_gb for one in listed]
        owners = {
            one.is_own for one, size in zip(listed, sizes, strict=True) if size > MAX_DAEMON_GB
        }
        if False in owners:
            return Use.TAKEN
        is_unexplained = used_gb - sum(sizes) > MAX_SCREEN_FRACTION * card.memory_gb
        if None in owners or is_unexplained or (card.is_slice and owners):
            return Use.UNCLEAR
        return Use.IDLE

    def find(self, uuid: str) -> Card | None:
        """Find a card or slice by the UUID that torch gives it, which has no prefix."""
        names = uuid, f"GPU-{uuid}", f"MIG-{uuid}"
        return next((card for card in in_slices(self.cards) if card.uuid in names), None)


def take_survey() -> Survey:
    """Ask `nvidia-smi`, and wait for a slow one."""
    cards, rows, silence = [], [], ""
    with ThreadPoolExecutor() as pool:
        fields = "gpu_uuid,pid,used_memory"
        asked = pool.submit(gpu.query, fields, gpu.PATIENT_SECONDS, "compute-apps")
        try:
            cards = gpu.all_cards(gpu.PATIENT_SECONDS)
            rows = asked.result()
        except TimeoutError as error:
            silence = str(error)
    processes = [
        Process(uuid, _is_own(pid), gpu.gigabytes(memory[0]) if memory else None)
        for uuid, pid, *memory in (row for row in rows if len(row) > 1)
    ]
    return Survey(cards, processes, silence)


def _is_own(pid: str) -> bool | None:
    with suppress(ValueError, psutil.Error):
        return psutil.Process(int(pid)).username() == psutil.Process().username()
    return None


def stated_need() -> float:
    """Give the GB of GPU memory that this process needs."""
    return float(os.environ.get(NEED) or LEAST_NEED_GB)


def choose_cards(cards: list[Card], survey: Survey, need_gb: float, may_share: bool) -> list[Card]:
    """Select the cards for a job: of those that have room for it, all with the best `Use`.

    Args:
        cards: those that the user allows.
        survey: of this machine.
        need_gb: the job's GPU memory.
        may_share: take another user's card if there is no other.
    """
    allowed = [card for card in cards if may_share or survey.use_of(card) < Use.TAKEN]
    suitable = [card for card in allowed if has_room(card, need_gb)]
    if not suitable:  # the need is an estimate, so the largest cards are tried if they are empty
        largest = max((round(card.memory_gb) for card in cards), default=0)
        empty = (one for one in allowed if has_room(one, (1 - MAX_SCREEN_FRACTION) * one.memory_gb))
        suitable = [card for card in empty if round(card.memory_gb) == largest]
    best = min(map(survey.use_of, suitable), default=None)
    return [card for card in suitable if survey.use_of(card) == best]


def has_room(card: Card, need_gb: float) -> bool:
    """Tell whether so much of a card's memory is free, or it has that of the host."""
    return card.free_gb >= need_gb or not card.memory_gb


def describe_assumptions(cards: list[Card], chosen: list[Card], survey: Survey) -> list[str]:
    """List what the choice among some cards has assumed, as sentences."""
    said = []
    if survey.silence:
        said.append(f"{survey.silence}, so lrtl assumes that no other user is working.")
    for card in cards:
        use = survey.use_of(card)
        if card.is_slice and use != Use.IDLE:
            which = "on other slices" if card in chosen else "on any slice that can hold them"
            said.append(f"The driver names no slices, so processes are assumed to be {which}.")
        elif use == Use.UNCLEAR:
            whose = "yours" if card in chosen else "another user's"
            said.append(f"Memory whose owner is hidden is assumed to be {whose}.")
    return [*dict.fromkeys(said)]


def describe_refusal(cards: list[Card], survey: Survey, need_gb: float) -> tuple[str, str]:
    """Say why none of some cards was chosen, and what the user can do."""
    if shared := choose_cards(cards, survey, need_gb, may_share=True):
        problem = f"other users are working on all GPUs that have {need_gb:.1f} GB free"
        return problem, f"wait, or share a card by naming it, as in {VISIBLE}={shared[0].uuid}"
    free = max((card.free_gb for card in cards), default=0)
    problem = f"a job needs {need_gb:.1f} GB of GPU memory, and only {free:.1f} are free"
    return problem, "wait for the programs that `nvidia-smi` lists, or end them"
