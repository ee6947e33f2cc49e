"""Estimate how long a call takes on this machine's cards and cores.

`cards.csv` has the peak rates of data sheets, without sparsity. A job's time is that of its
arithmetic, and in half precision also that of its memory traffic, at a fraction of those rates.
"""

import csv
import re
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

import pandas as pd

from lrtl.machine.gpu import Card
from lrtl.workflow.jobs import Job
from lrtl.workflow.local_gpus import Gpus
from lrtl.workflow.planning.costs import count_gflop
from lrtl.workflow.planning.graph import JobGraph

ARITHMETIC_EFFICIENCY, MEMORY_EFFICIENCY = 0.5, 0.7
GB_PER_TFLOP = 12  # moved in half precision; traced for flow and tracks, and assumed for training
GPU_BOUND = ("flow", "tracks", "train")  # the other subcommands also wait for the host
MEASURED = "measured here"


class Rates(NamedTuple):
    """The peak rates of a model of GPU."""

    float32_tflops: float
    float16_tflops: float
    gb_per_second: float


@cache
def rates_of(name: str) -> Rates | None:
    """Find the first model of `cards.csv` in a card's name."""
    with open(Path(__file__).with_name("cards.csv"), newline="") as file:
        for row in csv.DictReader(file):
            if re.search(rf"\b{row['model']}\b", name):
                return Rates(*(float(row[field]) for field in Rates._fields))
    return None


def on_cards(job: Job, cards: list[Card], folder: Path) -> dict[str, Any]:
    """Estimate a job's `hours` and `known_from` on some cards, if all of them are known."""
    if not (job.uses_gpu and job.command.verb in GPU_BOUND and cards):
        return {}
    known = [rates for card in cards if not card.is_slice and (rates := rates_of(card.name))]
    if len(known) < len(cards) or not (tflop := count_gflop(job, folder) / 1000):
        return {}
    is_tuned = job.command.value("tracker", "cotracker2") == "cotracker2"
    is_half = is_tuned and job.command.value("precision") != "float32"
    speed = sum(1 / _seconds_per_tflop(rates, is_half) for rates in known) / len(known)
    models = " and ".join(dict.fromkeys(card.name for card in cards))
    source = f"estimated from the FLOPs and the data sheet of {models}"
    return {"hours": tflop / speed / 3600, "known_from": source}


def _seconds_per_tflop(rates: Rates, is_half: bool) -> float:
    if not is_half:
        return 1 / (ARITHMETIC_EFFICIENCY * rates.float32_tflops)
    moving = GB_PER_TFLOP / (MEMORY_EFFICIENCY * rates.gb_per_second)
    return 1 / (ARITHMETIC_EFFICIENCY * rates.float16_tflops) + moving


def describe_duration(
    graph: JobGraph, estimates: pd.DataFrame, gpus: Gpus | None, cores: int
) -> str:
    """Say how long some jobs take from start to end, and how much of that was measured.

    Args:
        graph: the jobs, each after those that it reads.
        estimates: a row for each, by its index.
        gpus: those of this machine, or None for a cluster, where only the longest chain is known.
        cores: of this machine.
    """
    hours = estimates["hours"].fillna(0)
    chain = graph.longest_chain(hours.to_dict())
    is_measured = estimates["known_from"].str.startswith(MEASURED)
    measured = hours[is_measured].sum() / (hours.sum() or 1)
    source = f"{measured:.0%} of the jobs' time was {MEASURED}, and the rest is estimated."
    if gpus is None:
        return f"The longest chain of jobs takes about {_span(chain)}, without queueing. {source}"
    on_gpu = hours[estimates["device"] == "GPU"].sum()
    total = max(chain, on_gpu / gpus.places, hours.sum() / cores)  # a GPU job takes a core too
    machine = f"{cores} core{'s' * (cores > 1)}"
    if on_gpu:
        machine = f"{gpus.describe() or 'one GPU like those of the estimates'} and {machine}"
    return (
        f"With {machine}, the call takes at least about {_span(total)}. "
        f"Its longest chain of jobs takes {_span(chain)}. {source}"
    )


def _span(hours: float) -> str:
    if hours < 2:
        return f"{max(round(60 * hours), 2)} minutes"
    return f"{hours:.1f} hours"
