"""The common form of a table's points, whatever its layout."""

from collections.abc import Iterable
from typing import NamedTuple

from lrtl.clips.tracking.text_tables import Row, is_missing, required_number

MIN_LIKELIHOOD = 0.6  # DeepLabCut's default `pcutoff`
MIN_SLEAP_SCORE = 0.2  # SLEAP's default `peak_threshold`; its scores are not probabilities


class Entry(NamedTuple):
    """The values of one point in a table, before any check."""

    row: Row
    x: str
    y: str
    frame: str | None  # None if the table has no frames
    name: str | None  # None if the table has no names
    animal: str = ""
    part: str = ""
    video: str = ""
    score: float | None = None
    is_predicted: bool = False
    is_visible: bool = True

    @property
    def is_placed(self) -> bool:
        """Tell whether the point has any coordinate."""
        return not (is_missing(self.x) and is_missing(self.y))


class Reading(NamedTuple):
    """A table's entries, and the conventions of its layout."""

    entries: Iterable[Entry]  # lazy, so that too many are refused early
    description: str  # for the log
    min_score: float = MIN_LIKELIHOOD
    first_frame: int = 0


def likelihood(row: Row, column: int | None) -> tuple[float | None, bool]:
    """Return a point's score, and whether it is predicted. A label has no likelihood."""
    score = _score(row, column)
    return score, score is not None


def sleap_score(row: Row, point: int | None, instance: int | None) -> tuple[float | None, bool]:
    """Return a point's score, and whether it is predicted, given the columns of SLEAP's scores.

    The scores of an instance that a person placed are empty or 0.
    """
    own, whole = _score(row, point), _score(row, instance)
    if not own and not whole:
        return None, False
    return whole if own is None else own, instance is None or whole is not None


def has_scores(rows: list[Row], columns: list[int]) -> bool:
    """Tell whether any score in `columns` is set. sleap-io writes 0 for unknown scores."""
    return any(_score(row, column) for row in rows for column in columns)


def _score(row: Row, column: int | None) -> float | None:
    return None if is_missing(cell := row.cell(column)) else required_number(row, cell, "a score")
