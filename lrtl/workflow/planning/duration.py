"""Estimate how long a call takes on this machine's cards and cores, or on other cards."""

from collections.abc import Sequence
from functools import partial
from pathlib import Path

import pandas as pd

from lrtl.machine.cards import Card
from lrtl.workflow.jobs import Job
from lrtl.workflow.planning.costs import map_estimates
from lrtl.workflow.planning.gpus import Gpus
from lrtl.workflow.planning.graph import JobGraph
from lrtl.workflow.planning.rates import models_for, on_cards, on_models, rates_of

MEASURED = "measured here"
USUAL_MODELS = ("A100", "H200")


def describe_unknown_cards(
    jobs: Sequence[Job], estimates: pd.DataFrame, cards: Sequence[Card]
) -> list[str]:
    """Say if some GPU hours are for no known card, and what usual cards would take.

    Args:
        jobs: of the plan.
        estimates: a row for each, by its index.
        cards: those of this machine that the jobs would use.
    """
    on_gpu = estimates[estimates["device"] == "GPU"]
    guessed = on_gpu.index[~on_gpu["known_from"].str.startswith(MEASURED)]
    unknown = {n: jobs[n] for n in guessed if not on_cards(jobs[n], cards, Path())}
    totals = []
    for model in USUAL_MODELS:
        found = map_estimates(partial(on_models, names=[model], folder=Path()), unknown.values())
        hours = {n: one["hours"] for n, one in zip(unknown, found, strict=True) if one}
        if not hours:
            return []
        total = on_gpu["hours"].drop([*hours]).sum() + sum(hours.values())
        totals.append(f"{_span(total)} on an {model}")
    names = {name for job in unknown.values() for name in models_for(job, cards)}
    lacking = " and ".join(sorted(name for name in names if not rates_of(name)))
    cause = f"lrtl has no data sheet of {lacking}" if lacking else "No card is known"
    remedy = "" if lacking else " For a cluster, state `gpu_model` in the profile."
    return [
        f"{cause}, so the GPU hours are for older cards in float32. In their own precisions, the "
        f"GPU jobs would take about {' and '.join(totals)}.{remedy}"
    ]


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
