"""Find the GPUs on which no other user is working."""

import subprocess
from contextlib import suppress

import psutil

from lrtl.machine.gpu import QUERY_SECONDS, Card, query

# A container hides other users' processes. A screen takes less than this part of a card's memory.
MAX_UNEXPLAINED = 1 / 4


def idle_cards(cards: list[Card]) -> list[Card]:
    """Select the cards that are unused, or on which only this user computes.

    A card whose memory is taken without a listed process counts only if there is no other.
    """
    try:
        processes = query("gpu_uuid,pid", QUERY_SECONDS, "compute-apps")
    except subprocess.TimeoutExpired:
        processes = []

    listed = {uuid for uuid, _ in processes}
    of_others = {uuid for uuid, pid in processes if not _is_own(pid)}
    allowed = [card for card in cards if card.uuid not in of_others]
    return [card for card in allowed if card.uuid in listed or _is_empty(card)] or allowed


def _is_empty(card: Card) -> bool:
    return card.memory_gb - card.free_gb <= MAX_UNEXPLAINED * card.memory_gb


def _is_own(pid: str) -> bool:
    with suppress(ValueError, psutil.Error):
        return psutil.Process(int(pid)).username() == psutil.Process().username()
    return False
