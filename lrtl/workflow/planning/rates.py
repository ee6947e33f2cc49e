"""Estimate a GPU job's time on a model of card, in the job's precision.

`cards.csv` has the peak rates of data sheets, without sparsity. A job's time is that of its
arithmetic, and in half precision also that of its memory traffic, at a fraction of those rates.
"""

import csv
import re
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from lrtl.machine.cards import Card
from lrtl.workflow.jobs import Job
from lrtl.workflow.planning.costs import count_gflop, estimate_job
from lrtl.workflow.slurm.requests import model_of

ARITHMETIC_EFFICIENCY, MEMORY_EFFICIENCY = 0.5, 0.7
GB_PER_TFLOP = 12  # moved in half precision; traced for flow and tracks, and assumed for training
GPU_BOUND = ("flow", "tracks", "train")  # the other subcommands also wait for the host
OLDER_CARD_TFLOPS = 5.1  # at which `costs.csv` has their networks run; the rest is the host's time
SLOWER_VARIANT = re.compile(r"\dg\.\d+gb|laptop", re.IGNORECASE)  # a MIG slice, or a mobile card


class Rates(NamedTuple):
    """The peak rates of a model of GPU."""

    model: str
    float32_tflops: float
    float16_tflops: float
    gb_per_second: float
    has_bfloat16: bool


@cache
def rates_of(name: str) -> Rates | None:
    """Find the first model of `cards.csv` in a driver's or a site's name for a card.

    >>> [rates_of(name).model for name in ("NVIDIA H100 PCIe", "v100-32", "rtx3090", "a6000")]
    ['H100 PCIe', 'V100', 'RTX 3090', 'RTX A6000']
    """
    if SLOWER_VARIANT.search(name):
        return None
    with open(Path(__file__).with_name("cards.csv"), newline="", encoding="utf-8") as file:
        _, *rows = csv.reader(file)
    for model, float32, float16, bandwidth, has_bfloat16 in rows:
        words = "[ _-]?".join(model.removeprefix("RTX ").split())
        if re.search(rf"(?<![a-z\d])(rtx)?{words}(?![a-z\d])", name, re.IGNORECASE):
            return Rates(model, *map(float, (float32, float16, bandwidth)), has_bfloat16 == "1")
    return None


def models_for(job: Job, cards: Sequence[Card]) -> list[str]:
    """Name the cards that a job may get: the model that it asks for, or else those given."""
    model = model_of(job.resources)
    return [model] if model else [card.name for card in cards]


def on_cards(job: Job, cards: Sequence[Card], folder: Path) -> dict[str, Any]:
    """Estimate a job's `hours` and `known_from` on the cards of `models_for`."""
    return on_models(job, models_for(job, cards), folder)


def on_models(job: Job, names: Sequence[str], folder: Path) -> dict[str, Any]:
    """Estimate a job's `hours` and `known_from` on some cards, if all of them are known."""
    known = [*filter(None, map(rates_of, names))]
    if not (job.uses_gpu and names) or len(known) < len(names):
        return {}
    if not (tflop := count_gflop(job, folder) / 1000):
        return {}
    speed = sum(1 / _seconds_per_tflop(one, _precision(job, one)) for one in known) / len(known)
    hours = tflop / speed / 3600
    sheets = " and ".join(dict.fromkeys(f"{one.model} in {_precision(job, one)}" for one in known))
    source = f"estimated from the FLOPs and the data sheet of {sheets}"
    if job.command.verb not in GPU_BOUND:
        hours += max((estimate_job(job, folder).hours or 0) - tflop / OLDER_CARD_TFLOPS / 3600, 0)
        source += ", with the host's time"
    return {"hours": hours, "known_from": source}


def _precision(job: Job, rates: Rates) -> str:
    """Name the precision whose rate a job gets on a card. Only CoTracker2 is tuned for float16."""
    precision = job.command.value("precision", "float32")
    if precision == "auto":
        precision = "float16" if job.command.verb == "flow" else "bfloat16"
    is_tuned = job.command.value("tracker", "cotracker2") == "cotracker2"
    is_fast = precision != "bfloat16" or rates.has_bfloat16
    return precision if is_tuned and is_fast else "float32"


def _seconds_per_tflop(rates: Rates, precision: str) -> float:
    if precision == "float32":
        return 1 / (ARITHMETIC_EFFICIENCY * rates.float32_tflops)
    moving = GB_PER_TFLOP / (MEMORY_EFFICIENCY * rates.gb_per_second)
    return 1 / (ARITHMETIC_EFFICIENCY * rates.float16_tflops) + moving
