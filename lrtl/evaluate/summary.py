"""The short version of a dataset's table, which the workflow prints when it ends."""

from pathlib import Path

import pandas as pd

from lrtl.files.tables import write_markdown

COLUMNS = {"J": "J", "J_std": "Deviation", "F": "F"}


def write_summary(table: pd.DataFrame, csv: Path) -> None:
    """Write the measured rows of a table as Markdown beside it.

    The papers' results are left out, because they follow another protocol than these columns.
    """
    rows = table[table["source"] == "measured"]
    figures = rows[[*COLUMNS]].map(lambda value: "" if pd.isna(value) else f"{value:.1f}")
    write_markdown(
        pd.concat([rows["experiment"].rename("Row"), figures], axis=1).rename(columns=COLUMNS), csv
    )
