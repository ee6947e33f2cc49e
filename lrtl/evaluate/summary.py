"""The short version of a dataset's table, which the workflow prints when it ends."""

from pathlib import Path

import pandas as pd

from lrtl.evaluate.protocols import BEST_CHECKPOINT
from lrtl.files.tables import write_markdown

COLUMNS = {"J": "J", "J_std": "Deviation", "F": "F"}
PAPER_COLUMNS = {
    "J_as_paper": "J, paper's protocol",
    BEST_CHECKPOINT: "With the checkpoint chosen by ground truth",
    "J_paper": "J in the paper",
}


def write_summary(table: pd.DataFrame, csv: Path) -> None:
    """Write the measured rows of a table as Markdown beside it.

    Rows that were also scored under the paper's protocol come first. Only they get its results.
    """
    rows = table[table["source"] == "measured"]
    columns = COLUMNS
    if "J_as_paper" in rows:
        rows = rows.sort_values("J_as_paper", key=pd.isna, kind="stable")
        rows = rows.assign(J_oracle=rows["J_oracle_released"].where(rows["J_as_paper"].notna()))
        columns = {name: text for name, text in PAPER_COLUMNS.items() if name in rows}
        columns |= COLUMNS | {"J": "J, label-free", "J_oracle": "Best union"}
    figures = rows[[*columns]].map(lambda value: "" if pd.isna(value) else f"{value:.1f}")
    write_markdown(
        pd.concat([rows["experiment"].rename("Row"), figures], axis=1).rename(columns=columns), csv
    )
