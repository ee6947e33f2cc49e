"""Decide which entries of a table are points to track. Every layout gets these checks."""

import logging
import re
from collections import Counter, defaultdict
from collections.abc import Callable
from functools import cache, partial

import numpy as np

from lrtl.clips.tracking.entries import Entry, Reading
from lrtl.clips.tracking.queries import MAX_POINTS
from lrtl.clips.tracking.text_tables import Row, Table, is_missing, plain, to_number

SUMMARY = re.compile(r"((grand |sub)?total|sum|mean|average)s?:?", re.IGNORECASE)
# An animal may be called Max, so these words mark a summary only if its values agree.
STATISTICS: dict[str, Callable[..., np.ndarray]] = {
    **dict.fromkeys(("mean", "average", "avg"), np.mean),
    **dict.fromkeys(("sd", "std", "stdev"), partial(np.std, ddof=1)),
    **dict.fromkeys(("min", "minimum"), np.min),
    **dict.fromkeys(("max", "maximum"), np.max),
    "median": np.median,
}
STATISTIC = re.compile(rf"\b({'|'.join(STATISTICS)})\b")
MAX_ROUNDING_PIXELS, MAX_LISTED_ROWS = 0.051, 5

logger = logging.getLogger(__name__)


def check_rows(table: Table) -> None:
    """Raise ValueError if a row begins as a summary does, or is wider than the table."""
    width = len((table.header or table.rows[0]).cells)
    for row in table.rows:
        if any(map(SUMMARY.fullmatch, row.cells[:2])):
            raise _summary_error(row)
        if any(row.cells[width:]):
            remedy = "with decimal commas, separate the columns by semicolons"
            raise ValueError(f"{row.origin} has more than {width} columns; {remedy}")


def select_points(reading: Reading) -> list[Entry]:
    """Return the entries to track, and log which were left out and why.

    Raises:
        ValueError: the entries are of several videos, hold a summary or an ambiguous number, or
            leave no points or too many.
    """
    unplaced, unlikely = "without coordinates", f"predicted with a score below {reading.min_score}"
    left_out: dict[str, list[Entry]] = defaultdict(list)
    kept, video = [], ""
    for entry in reading.entries:
        if entry.video != video and not is_missing(entry.video):
            if video:
                problem = f"is of another video, {entry.video[:200]!r} after {video[:200]!r}"
                remedy = "keep only the rows of the video that you track"
                raise ValueError(f"{entry.row.origin} {problem}; {remedy}")
            video = entry.video
        if not entry.is_placed:
            left_out[unplaced].append(entry)
        elif not entry.is_visible:
            left_out["marked as not visible"].append(entry)
        elif entry.score is not None and entry.score < reading.min_score:
            left_out[unlikely].append(entry)
        else:
            kept.append(entry)
            _check_amount(kept, 2 * MAX_POINTS)  # corrections replace at most half
    others = [entry for entries in left_out.values() for entry in entries]
    kept, corrected = _apply_corrections(kept, others)
    if corrected:
        left_out["predicted and then corrected"] = corrected
    _check_amount(kept, MAX_POINTS)
    if not kept:
        reasons = "; ".join(_describe(entries, why) for why, entries in left_out.items())
        raise ValueError(f"{others[0].row.path} has no points to track; it has only {reasons}")
    _check_marks(kept, others + corrected)
    _check_summaries(kept)
    for why, entries in left_out.items():
        level = logging.INFO if why == unplaced else logging.WARNING
        logger.log(level, f"{entries[0].row.path}: left out {_describe(entries, why)}")
    _warn_of_repeats(kept)
    return kept


def _check_amount(entries: list[Entry], limit: int) -> None:
    if len(entries) > limit:
        problem = f"has more than the limit of {MAX_POINTS:,} points"
        raise ValueError(f"{entries[0].row.path} {problem}; keep the rows of a few labelled frames")


def _identity(entry: Entry) -> tuple[str | float | None, str, str]:
    return entry.frame and to_number(entry.frame), entry.animal, entry.part


def _apply_corrections(kept: list[Entry], others: list[Entry]) -> tuple[list[Entry], list[Entry]]:
    """Split `kept` into the points that stay, and the predictions that a label replaces.

    Animals without names cannot be told apart, so their predictions need as many labels.
    """
    predictions = Counter(_identity(e) for e in kept if e.is_predicted and e.part)
    if not predictions:
        return kept, []
    labels = Counter(_identity(e) for e in kept if not e.is_predicted)
    labelled = Counter[tuple]()  # the number of animals of each frame and name
    for key, count in labels.items():
        labelled[key[:2]] = max(labelled[key[:2]], count)
    # Hiding a part of a labelled animal corrects its prediction too.
    labels.update(_identity(e) for e in others if labelled and not e.is_predicted)
    staying, corrected = [], []
    for entry in kept:
        key = _identity(entry)
        is_replaced = 0 < predictions[key] <= min(labels[key], labelled[key[:2]])
        (corrected if entry.is_predicted and is_replaced else staying).append(entry)
    return staying, corrected


def _warn_of_repeats(entries: list[Entry]) -> None:
    """Warn of what may be a correction or another video, where the table does not tell."""
    first: dict[tuple, Entry] = {}
    repeats = []
    for entry in entries:
        earlier = first.setdefault(_identity(entry), entry) if entry.part else entry
        if earlier is not entry and (entry.animal or entry.is_predicted != earlier.is_predicted):
            repeats.append(entry)
    if repeats:
        points = _describe(repeats, "with the name and frame of an earlier point")
        remedy = "remove any corrected predictions and rows of other videos"
        logger.warning(f"{repeats[0].row.path}: kept {points}; {remedy}")


def _check_summaries(entries: list[Entry]) -> None:
    """Refuse an entry that is named after a statistic of the entries above it."""
    above: dict[str | None, list[Entry]] = defaultdict(list)  # of each part; None stands for all

    @cache
    def statistic(word: str, part: str | None) -> np.ndarray:
        return STATISTICS[word]([(to_number(e.x), to_number(e.y)) for e in above[part]], axis=0)

    named: dict[int, list[tuple[str, Entry]]] = defaultdict(list)
    per_row = Counter(entry.row.number for entry in entries)
    for entry in entries:
        # A body part that has columns of its own says nothing about the row.
        is_in_row = per_row[entry.row.number] == 1 and entry.part in entry.row.cells
        labels = (entry.animal, entry.part * is_in_row, entry.row.cell(0))
        if any(map(SUMMARY.fullmatch, labels)):
            raise _summary_error(entry.row)
        if match := STATISTIC.search(" ".join(labels).lower()):
            named[entry.row.number].append((match[0], entry))
        elif not named:
            above[entry.part].append(entry)
            above[None].append(entry)

    def agrees(word: str, entry: Entry) -> bool:
        part = entry.part if entry.part in above else None
        place = to_number(entry.x), to_number(entry.y)
        return (
            len(above[part]) > 1 and abs(statistic(word, part) - place).max() < MAX_ROUNDING_PIXELS
        )

    for row in named.values():
        if all(agrees(word, entry) for word, entry in row):
            raise _summary_error(row[0][1].row)


def _summary_error(row: Row) -> ValueError:
    remedy = "remove that row, or rename it if it is a point"
    return ValueError(f"{row.origin} looks like a summary of the points; {remedy}")


def _check_marks(kept: list[Entry], others: list[Entry]) -> None:
    """Refuse a number such as 1,234 unless the file shows that its mark is a decimal one."""

    def numbers(entries: list[Entry]) -> list[tuple[Row, str]]:
        return [(e.row, plain(cell)) for e in entries for cell in (e.x, e.y, e.frame) if cell]

    unclear = re.compile(r"[1-9][.,]\d{3}")
    if doubts := [(row, cell) for row, cell in numbers(kept) if unclear.fullmatch(cell)]:
        clear = {cell for _, cell in numbers(kept + others) if not unclear.fullmatch(cell)}
        marks = {mark for cell in clear for mark in re.findall("[.,]", cell)[-1:]}
        for row, cell in doubts:
            if cell[1] not in (marks or "."):
                remedy = "write it with a decimal point, and without a thousands separator"
                raise ValueError(f"{row.origin}: {cell} is ambiguous; {remedy}")


def _describe(entries: list[Entry], why: str) -> str:
    rows = sorted({entry.row.number for entry in entries})
    listed = ", ".join(map(str, rows[:MAX_LISTED_ROWS])) + ", ..." * (len(rows) > MAX_LISTED_ROWS)
    points = f"{len(entries):,} point{'s' * (len(entries) > 1)}"
    return f"{points} {why} (row{'s' * (len(rows) > 1)} {listed})"
