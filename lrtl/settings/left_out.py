"""The rows of a paper's table that cannot be made. The workflow passes them on as a flag."""

from collections import defaultdict
from collections.abc import Iterable
from typing import NamedTuple, Self


class LeftOut(NamedTuple):
    """An experiment that a table lacks on one dataset."""

    experiment: str
    dataset: str
    reason: str  # a sentence

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read EXPERIMENT/DATASET=REASON."""
        names, _, reason = text.partition("=")
        experiment, _, dataset = names.partition("/")
        return cls(experiment, dataset, reason)

    def __str__(self) -> str:
        return f"{self.experiment}/{self.dataset}={self.reason}"


def describe_left_out(rows: Iterable[str] | None) -> list[str]:
    """Give a note for each reason, from values of the form EXPERIMENT/DATASET=REASON.

    >>> describe_left_out(["a/davis=It lacks b.", "c/davis=It lacks b."])
    ['Not made: a, c on davis. It lacks b.']
    """
    by_reason = defaultdict(lambda: defaultdict(list))
    for row in map(LeftOut.parse, rows or []):
        by_reason[row.reason][row.dataset].append(row.experiment)
    notes = []
    for reason, datasets in by_reason.items():
        places = (f"{', '.join(names)} on {dataset}" for dataset, names in datasets.items())
        notes.append(f"Not made: {'; '.join(places)}. {reason}")
    return notes
