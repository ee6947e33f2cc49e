"""The rows of `metrics.csv`: a run's losses and its pace, and the causes of a failed step."""

import math
import time
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import Any

import torch
from torch import Tensor

from lrtl.machine.cores import CHOSEN_DEVICE

REMEDY = "lower training.learning_rate"
TIMINGS = ("steps_per_second", "waiting")  # the only columns that differ between equal runs
MAX_WAITING = 0.5  # fraction of a run's time
MIN_JUDGED_SECONDS = 60  # the first batches are slow, because no motion is resident yet


class Pace:
    """The speed of a run, and the fraction of its time in which it waits for batches."""

    def __init__(self) -> None:
        self.start = self.lap_start = time.perf_counter()
        self.steps, self.waited, self.lap_waited = 0, 0.0, 0.0

    def timed[Item](self, batches: Iterator[Item]) -> Generator[Item]:
        """Yield batches, and count the time that each takes to arrive."""
        start = time.perf_counter()
        for batch in batches:
            self.lap_waited += time.perf_counter() - start
            yield batch
            start = time.perf_counter()

    def lap(self, steps: int) -> dict[str, float]:
        """Measure the `TIMINGS` of the steps since the last call, which the device has finished."""
        now = time.perf_counter()
        seconds, waited = now - self.lap_start, self.lap_waited
        self.lap_start, self.lap_waited = now, 0.0
        self.steps += steps
        self.waited += waited
        values = float(f"{steps / seconds:.3g}"), round(waited / seconds, 3)
        return dict(zip(TIMINGS, values, strict=True))

    def summary(self) -> str:
        """Describe all laps."""
        seconds = self.lap_start - self.start
        speed = f"{self.steps} steps at {self.steps / seconds:.3g} steps a second"
        return f"{speed}, waiting for data {self.waited / seconds:.0%} of the time"

    def advice(self, workers: int) -> str | None:
        """Say what to change, if the run mostly waits for its data."""
        seconds = self.lap_start - self.start
        if seconds < MIN_JUDGED_SECONDS or self.waited <= MAX_WAITING * seconds:
            return None
        return (
            f"waits for data {self.waited / seconds:.0%} of the time; raise training.workers from "
            f"{workers} and give the job a core for each, or keep results/ on a faster disk"
        )


def read_metrics(rows: list[dict], out: Path) -> list[dict]:
    """Rows with numbers for their scalar tensors, fetched from the device all at once.

    Raises:
        FloatingPointError: a gradient norm is not finite; the first such step is named.
    """
    if not rows:
        return []
    names = [name for name, value in rows[0].items() if isinstance(value, Tensor)]
    values = torch.stack([row[name] for row in rows for name in names]).view(len(rows), -1)
    rows = [
        row | dict(zip(names, numbers, strict=True))
        for row, numbers in zip(rows, values.tolist(), strict=True)
    ]
    for row in rows:
        if not math.isfinite(row["gradient_norm"]):
            loss, norm = row["loss"], row["gradient_norm"]
            where = f"{out}, step {row['step']}"
            raise FloatingPointError(f"{where}: loss {loss}, gradient norm {norm}; {_blame(row)}")
    return rows


def _blame(row: dict) -> str:
    """Name the terms of a step that are not finite, with a remedy."""
    others = ("loss", "gradient_norm", "contrast", "largest")
    terms = [name for name in row if name not in others and not math.isfinite(row[name])]
    has_masks = math.isfinite(row.get("contrast", 0))
    if has_masks and "custom" in row and terms in ([], ["custom"]):
        what = "is not finite" if terms else "may have no finite gradient"
        return f"your custom_loss {what}; look for a logarithm, root or division at 0 or below"
    said = f"these terms are not finite: {', '.join(terms)}; " if terms else ""
    return said + (REMEDY if row["step"] else "check the network's first output, and its inputs")


def explain(error: Exception, where: str, outputs: list[Any], batch: dict[str, Tensor]) -> None:
    """Raise an error with the cause and remedy of an objective's failure, if they are known."""
    if isinstance(error, TypeError) and "MPS" in str(error):
        raise ValueError(f"training needs float64, which mps lacks; set {CHOSEN_DEVICE}=cpu")
    if not isinstance(error, torch.linalg.LinAlgError):
        return
    if not _is_finite(list(batch.values())):
        advice = "the batch is not finite; check the inputs with lrtl verify"
    elif not _is_finite(outputs):
        advice = f"the network's output is not finite; {REMEDY}"
    else:
        advice = (
            "the network has not diverged, so the solver failed; run again to resume from the last "
            "checkpoint. If that fails on a GPU, check its free memory and torch's CUDA build"
        )
    raise FloatingPointError(f"{where}: {error}; {advice}") from error


def _is_finite(values: Any) -> bool:
    if isinstance(values, list | tuple):
        return all(map(_is_finite, values))
    return not isinstance(values, Tensor) or bool(values.isfinite().all())
