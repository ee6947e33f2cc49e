"""Describe GPUs, and find those that `CUDA_VISIBLE_DEVICES` names.

`make paper` imports this before anything is installed, so it uses only the standard library.
"""

import os
import re
from typing import NamedTuple

VISIBLE = "CUDA_VISIBLE_DEVICES"
MIG_CAPABILITY = 8.0  # Ampere is the first that can be divided into instances
INDEX = re.compile(r"\+?\d+")  # CUDA ignores what follows the digits


class Card(NamedTuple):
    """A GPU as NVIDIA's driver reports it. Sizes are in GB of 2^30 bytes, as on the card's box."""

    name: str
    uuid: str
    driver: int
    capability: float | None  # old drivers do not report it
    memory_gb: float  # 0 for a card that shares the host's memory
    free_gb: float
    slices: tuple[Card, ...] = ()  # the instances into which MIG has divided it
    parent: str = ""  # of such an instance: the UUID of the divided card

    @property
    def is_slice(self) -> bool:
        """Whether it is an instance of a card that MIG has divided."""
        return self.uuid.startswith("MIG-")


class Visible(NamedTuple):
    """The cards and slices that CUDA shows to a process."""

    likely: list[Card]  # in CUDA's order
    possible: list[Card]  # those, and any others that the variable may mean

    @property
    def is_certain(self) -> bool:
        """Whether the variable can mean no other cards."""
        return len(self.likely) == len(self.possible)


def in_slices(cards: list[Card]) -> list[Card]:
    """Replace each divided card by its slices."""
    return [one for card in cards for one in card.slices or [card]]


def visible_names() -> list[str]:
    """Split the variable. CUDA stops at an entry that is no id, and refuses a repeated one."""
    names = []
    for name in map(str.strip, os.environ.get(VISIBLE, "").split(",")):
        if index := INDEX.match(name):
            names.append(str(int(index[0])))
        elif name.startswith(("GPU-", "MIG-")):
            names.append(name)
        else:
            break
    return names if len(names) == len({*names}) else []


def find_visible(cards: list[Card]) -> Visible:
    """Apply the variable to all cards of a machine, which are in the order of `nvidia-smi`."""
    if VISIBLE not in os.environ:
        return Visible(in_slices(_in_cuda_order(cards)), in_slices(cards))
    likely, possible = [], set()
    for name in visible_names():
        # The id of a divided card stands for its first slice.
        meant = [in_slices([card])[0] for card in _meant_by(name, cards)]
        if not meant:
            break
        likely.append(meant[0])
        possible.update(meant)
    return Visible([*dict.fromkeys(likely)], [one for one in in_slices(cards) if one in possible])


def _meant_by(name: str, cards: list[Card]) -> list[Card]:
    """List the cards that one entry of the variable may mean, the likeliest first."""
    if name.isdecimal():
        likeliest = _in_cuda_order(cards)[int(name) :][:1]
        return likeliest + cards if likeliest and not _is_order_known(cards) else likeliest
    known = [*cards, *(one for card in cards for one in card.slices)]
    found = [one for one in known if one.uuid == name]
    found = found or [one for one in known if one.uuid.startswith(name)]
    if name.startswith("MIG-") and not found:  # older drivers name slices in another way
        capable = [card for card in cards if (card.capability or MIG_CAPABILITY) >= MIG_CAPABILITY]
        return in_slices(sorted(capable, key=lambda card: card.uuid not in name))
    return found if len(found) == 1 else []


def _is_order_known(cards: list[Card]) -> bool:
    """Tell whether CUDA numbers the cards like `nvidia-smi`, by the bus."""
    is_one_model = len({card.name for card in cards}) == 1
    is_divided = any(card.slices for card in cards)
    return (is_one_model or _is_by_bus()) and not is_divided


def _in_cuda_order(cards: list[Card]) -> list[Card]:
    """Guess CUDA's order. It begins with the fastest card, which tends to be the largest."""
    if _is_by_bus():
        return cards
    memory = {card.name: card.memory_gb for card in cards}  # that of one model varies a little
    return sorted(cards, key=lambda card: (-round(memory[card.name]), -(card.capability or 0)))


def _is_by_bus() -> bool:
    return os.environ.get("CUDA_DEVICE_ORDER") == "PCI_BUS_ID"
