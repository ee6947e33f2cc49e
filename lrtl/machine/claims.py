"""Claim a GPU for this process, among those that CUDA shows to it."""

import logging
import os
import tempfile
import time
from functools import cache
from itertools import count
from pathlib import Path
from typing import NamedTuple

import torch
from filelock import BaseFileLock, FileLock, Timeout

from lrtl.machine.cards import VISIBLE, Card
from lrtl.machine.idle import (
    NEED,
    Survey,
    choose_cards,
    describe_assumptions,
    describe_refusal,
    has_room,
    stated_need,
    take_survey,
)

POLL_SECONDS = 10

logger = logging.getLogger(__name__)

_claims: list[BaseFileLock] = []  # a lock ends when nothing refers to it


class Offer(NamedTuple):
    """The GPUs that this process could take now."""

    cards: dict[int, Card]  # by CUDA's index, the freest first
    assumptions: list[str]
    refusal: str  # the message if none of them can be claimed


@cache
def free_gpu() -> int:
    """Claim the best card of `choose_cards` until this process ends, and give CUDA's index of it.

    A job of a local call waits until a card has room.

    Raises:
        ValueError: no card has room, and this is not such a job.
    """
    if not torch.cuda.device_count():  # the first kernel will report why
        return 0
    try:
        offer = find_offer()
    except RuntimeError:  # CUDA does not start, which the first kernel reports too
        return 0
    index = _claim(offer.cards)
    if index is None and NEED not in os.environ:
        raise ValueError(offer.refusal)
    if index is None:
        logger.warning("Waiting for a GPU, because %s", offer.refusal)
    while index is None:
        time.sleep(POLL_SECONDS)
        offer = find_offer()
        index = _claim(offer.cards)
    if offer.assumptions:
        logger.warning(" ".join(offer.assumptions))
    return index


def find_offer() -> Offer:
    """Choose among the cards that CUDA shows, which is certain to leave out the excluded ones."""
    survey, need = take_survey(), stated_need()
    cards = [_card_at(index, survey) for index in range(torch.cuda.device_count())]
    # A call keeps its cards if another user joins it there.
    may_share = VISIBLE in os.environ or NEED in os.environ
    chosen = choose_cards(cards, survey, need, may_share)
    ranked = {cards.index(one): one for one in sorted(chosen, key=lambda one: -one.free_gb)}
    refusal = "; ".join(describe_refusal(cards, survey, need))
    if chosen:
        refusal = "other lrtl processes have claimed the free memory of all suitable GPUs"
    return Offer(ranked, describe_assumptions(cards, chosen, survey), refusal)


def _card_at(index: int, survey: Survey) -> Card:
    """Describe one of CUDA's devices. One that `nvidia-smi` has not listed counts as empty."""
    device = torch.cuda.get_device_properties(index)
    memory_gb = device.total_memory / 2**30
    unlisted = Card(device.name, str(device.uuid), 0, None, memory_gb, memory_gb)
    return survey.find(unlisted.uuid) or unlisted


def _claim(cards: dict[int, Card]) -> int | None:
    """Lock a place on the card that the fewest of this user's lrtl processes have claimed.

    Those may have yet to take their memory, so a shared card must have room for all of them.
    """
    user = os.getuid() if hasattr(os, "getuid") else "user"  # Windows has a folder for each user
    for place in count(1):
        need = place * stated_need()
        indices = [index for index, card in cards.items() if place == 1 or has_room(card, need)]
        if not indices:
            break
        for index in indices:
            path = Path(tempfile.gettempdir(), f"lrtl-{user}-{cards[index].uuid}-{place}")
            lock = FileLock(path, thread_local=False)
            try:
                lock.acquire(blocking=False)
            except Timeout:
                continue
            except OSError:  # the folder is read-only, so process ids share out the cards
                return indices[os.getpid() % len(indices)]
            _claims.append(lock)
            return index
    return None
