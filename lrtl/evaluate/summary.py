"""The short version of a dataset's table, which the workflow prints when it ends."""

from math import nan
from pathlib import Path

import pandas as pd

from lrtl.files.tables import write_markdown

COLUMNS = {"J": "J", "J_std": "Deviation", "F": "F", "J_paper": "J in the paper"}


def write_summary(table: pd.DataFrame, csv: Path) -> None:
    """Write the measured rows of a table as Markdown beside it, each with the paper's J.

    That is the reported result for the row's network, or else the first one for its experiment.
    """
    is_measured = table["source"] == "measured"
    rows, reported = table[is_measured], table[~is_measured]

    def in_paper(experiment: str, network: str) -> float:
        own = reported[reported["experiment"] == experiment]
        return next(
            iter([*own[own["network"] == network]["J_gt_choice"], *own["J_gt_choice"]]), nan
        )

    rows = rows.assign(J_paper=[*map(in_paper, rows["experiment"], rows["network"])])
    figures = rows[[*COLUMNS]].map(lambda value: "" if pd.isna(value) else f"{value:.1f}")
    write_markdown(
        pd.concat([rows["experiment"].rename("Row"), figures], axis=1).rename(columns=COLUMNS), csv
    )
