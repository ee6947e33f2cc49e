"""The short version of a dataset's table, which the workflow prints when it ends."""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

import pandas as pd

from lrtl.evaluate.layouts import AS_PAPER_HEADING, LABEL_FREE_HEADING, REPORTED_HEADING
from lrtl.evaluate.protocols import BEST_CHECKPOINT, BEST_UNION, BY_SEQUENCE
from lrtl.files.text_tables import Score, write_text
from lrtl.settings.origin import CORRECTED, CUSTOM

COLUMNS = {"J": "J", "J_std": "Deviation", "F": "F"}
PAPER_COLUMNS = {
    "J_as_paper": AS_PAPER_HEADING,
    BEST_CHECKPOINT: "Best checkpoint",
    "J_paper": REPORTED_HEADING,
}


def write_summary(
    table: pd.DataFrame, csv: Path, baseline: pd.DataFrame | None = None, notes: Sequence[str] = ()
) -> Sequence[str]:
    """Write the measured rows of a table as Markdown and LaTeX beside it, with notes below them.

    Rows that were also scored under the paper's protocol come first. Only they get its results.
    If there are such rows, a paper's `baseline` on the same videos comes last.

    Returns:
        All notes, for the table's page.
    """
    rows = table[table["source"] == "measured"]
    columns = COLUMNS
    if "J_as_paper" in rows and rows["J_as_paper"].notna().any():
        rows = rows.sort_values("J_as_paper", key=pd.isna, kind="stable")
        if baseline is not None and len(baseline):
            rows = pd.concat([rows, baseline.assign(experiment=baseline["source"])])
        columns = {name: text for name, text in PAPER_COLUMNS.items() if name in rows}
        columns |= COLUMNS | {"J": LABEL_FREE_HEADING, BEST_UNION: "Best union"}
        notes = [*notes, *_means_over_videos(rows)]
        if BEST_CHECKPOINT in rows and rows[BEST_CHECKPOINT].notna().any():
            notes.append("The best checkpoint is chosen by ground truth, as in the authors' code.")
    figures = rows[[*columns]].map(Score)
    figures["J_std"] = figures["J_std"].map(str)  # a high deviation is no best score
    names = rows["experiment"]
    if "origin" in rows:
        names = names.mask(rows["origin"] == CORRECTED, names + " (not label-free)")
    text = pd.concat([names.rename("Row"), figures], axis=1).rename(columns=columns)
    write_text(text, csv, notes)
    return notes


def describe_custom_rows(pairs: pd.DataFrame, origins: Mapping[str, str]) -> Iterator[str]:
    """Compare each row of a user's own code with `lrtl`, given the differences of all pairs."""
    measures = {
        "under the paper's protocol": [f"J_as_paper_{n}" for n in ("difference", "low", "high")],
        "label-free": ["J_difference", "low", "high"],
    }
    for _, pair in pairs.iterrows():
        sign = -1 if pair["experiment"] == "lrtl" else 1
        name, other = [pair["experiment"], pair["compared_with"]][::sign]
        if other != "lrtl" or origins.get(name) != CUSTOM:
            continue
        parts = []
        for text, columns in measures.items():
            mean, *ends = sign * pair.reindex(columns).astype(float)
            is_known = pair["sequences"] > 1 and pd.notna(ends).all()
            interval = f" (95 % interval {min(ends):.1f} to {max(ends):.1f})" if is_known else ""
            parts += [f"{mean:+.1f}{interval} {text}"] if pd.notna(mean) else []
        yield f"J of {name} minus lrtl: {', and '.join(parts)}."


def _means_over_videos(rows: pd.DataFrame) -> list[str]:
    """Give the other mean of a benchmark that the paper averages over frames."""
    ours, theirs = f"J_as_paper{BY_SEQUENCE}", f"J_paper{BY_SEQUENCE}"
    if ours not in rows:
        return []
    means = rows[ours].where(rows["source"] == "measured", rows.get(theirs))
    named = zip(rows["experiment"], means, strict=True)
    listed = "; ".join(f"{mean:.1f} for {name}" for name, mean in named if pd.notna(mean))
    return [
        "The paper's protocol and the best union average this benchmark over frames. "
        f"Over videos, J under that protocol is {listed}."
    ]
