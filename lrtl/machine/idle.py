"""Find the GPUs on which no other user is working."""

import subprocess
from contextlib import suppress

import psutil

from lrtl.machine.gpu import QUERY_SECONDS, Card, query

# A container hides other users' processes. A screen takes less than this part of a card's memory.
MAX_UNEXPLAINED = 1 / 4


def idle_cards(cards: list[Card]) -> list[Card]:
    """Select the cards that are unused, or on which only this user computes."""
    try:
        processes = query("gpu_uuid,pid", QUERY_SECONDS, "compute-apps")
    except subprocess.TimeoutExpired:
        processes = []

    def is_idle(card: Card) -> bool:
        if pids := [pid for uuid, pid in processes if uuid == card.uuid]:
            return all(map(_is_own, pids))
        return card.memory_gb - card.free_gb <= MAX_UNEXPLAINED * card.memory_gb

    return [*filter(is_idle, cards)]


def _is_own(pid: str) -> bool:
    with suppress(ValueError, psutil.Error):
        return psutil.Process(int(pid)).username() == psutil.Process().username()
    return False
