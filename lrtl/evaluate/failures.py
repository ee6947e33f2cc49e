"""Name the way in which a video fails, from its scores and losses, and list all videos."""

from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

import pandas as pd

from lrtl.evaluate import legends
from lrtl.evaluate.versions import write_versions
from lrtl.files.tables import read_csv, write_csv

GOOD_J = 70  # a video with a lower J fails
MIN_GAIN = 5  # points of J by which a score is clearly better
MARGIN = 0.1  # the fraction by which a loss is clearly lower
MIN_RELATIVE_LOSS = 1e-6  # a video's loss below this fraction of the largest is rounding noise
FAILURES = {
    "motion": "the motion does not show the object",
    "network": "the network has not learned the object",
    "merging": "merging lost the object",
}
NO_FAILURE = "none"
RIVALS = {"single": "a single segment", "shifted": "a shifted mask"}  # of the true mask
FIRST_COLUMNS = ("sequence", "failure", "J", "J_union", "J_union_sampled", "shown_by")
HEADINGS = {
    "sequence": "Video",
    "failure": "Failure",
    "J": "J",
    "J_union": "Best union",
    "shown_by": "Losses that show the object",
}

Row = Mapping[str, Any]


def losses_in(columns: Iterable[str]) -> list[str]:
    """Name the losses of a diagnosis."""
    return [name.removesuffix("_single") for name in columns if name.endswith("_single")]


def preferring_truth(row: Row, rivals: Iterable[str]) -> list[str]:
    """List the losses that are clearly lower for the true mask than for each of some others."""
    lowest = {loss: min(row[f"{loss}_{name}"] for name in rivals) for loss in losses_in(row)}
    return [loss for loss, low in lowest.items() if row[f"{loss}_true"] < low - MARGIN * abs(low)]


def judge(row: Row) -> dict[str, str]:
    """Give the columns `shown_by` and `failure`, as far as a video's other columns decide them."""
    has_truth = any(f"{loss}_true" in row for loss in losses_in(row))
    verdict = {"shown_by": " ".join(preferring_truth(row, RIVALS)) or "none"} if has_truth else {}
    if "J" not in row:
        return verdict
    if row["J"] >= GOOD_J:
        return verdict | {"failure": NO_FAILURE}
    if _recovers(row["J_union"], row["J"]):
        return verdict | {"failure": "merging"}
    if not has_truth:  # in the frames that training reads
        return verdict
    is_learnable = preferring_truth(row, (*RIVALS, "union"))
    fails_elsewhere = _recovers(row["J_union_sampled"], row["J_union"])
    return verdict | {"failure": "network" if is_learnable or fails_elsewhere else "motion"}


def _recovers(better: float, worse: float) -> bool:
    return better >= max(GOOD_J, worse + MIN_GAIN)


def write_diagnosis_table(rows: list[Path], out: Path, *, remarks: list[str] | None = None) -> None:
    """Collect the diagnoses of sequences, the worst first, with a short version and a page.

    Args:
        rows: the CSV files from `lrtl diagnose`, one per sequence.
        out: the CSV file to write.
        remarks: sentences that say what the scores are, for all versions but the CSV file.
    """
    table = pd.concat([read_csv(path, dtype={"sequence": str}) for path in rows])
    first = [name for name in FIRST_COLUMNS if name in table]
    table = table[[*first, *table.columns.difference(first, sort=False)]]
    if "J" in table:
        table = table.sort_values("J", kind="stable")
    write_csv(table, out)
    text = table.reindex(columns=[*HEADINGS]).map(lambda cell: _format(cell, 1))
    text = text.rename(columns=HEADINGS)
    notes = [*(remarks or [])]
    for loss in losses_in(table):
        if "J" in table or f"{loss}_true" not in table:
            continue
        true, single = table[f"{loss}_true"], table[f"{loss}_single"]
        has_ratio = single > MIN_RELATIVE_LOSS * single.abs().max()
        ratios = (true / single.where(has_ratio)).map(lambda ratio: _format(ratio, 2))
        text[f"{loss}: true / single"] = ratios.array
        if has_ratio.any() and (names := [*table["sequence"][true.notna() & ~has_ratio]]):
            reason = "a single segment's loss is not above 0"
            notes.append(f"The {loss} loss has no ratio where {reason}: {', '.join(names)}.")
    legend = legends.of_diagnosis(out, losses_in(table))
    write_versions(text, out, legend, [*notes, *_notes(table, out)])


def _format(cell: str | float, decimals: int) -> str:
    if isinstance(cell, str):
        return cell
    return "" if pd.isna(cell) else f"{cell:.{decimals}f}"


def _notes(table: pd.DataFrame, out: Path) -> Iterator[str]:
    if "J" in table:
        yield (
            f"The mean J is {table['J'].mean():.1f} after merging and any post-processing. Before "
            f"them, the best union of the network's components is {table['J_union'].mean():.1f}."
        )
    for name, meaning in FAILURES.items():
        if "failure" in table and (count := (table["failure"] == name).sum()):
            yield f"{name}: {meaning} in {count} of {table['J'].count()} videos."
    for loss in losses_in(table):
        if loss == "smoothness" or f"{loss}_true" not in table:  # a single segment is always smooth
            continue
        true = table[f"{loss}_true"]
        wins = {text: (true < table[f"{loss}_{name}"]).sum() for name, text in RIVALS.items()}
        counts = ", and ".join(f"to {text} in {count}" for text, count in wins.items())
        yield f"The {loss} loss prefers the true mask {counts} of {true.count()} videos."
    yield f"A report has each video's picture under Pictures. On disk, they are in {out.stem}/."
