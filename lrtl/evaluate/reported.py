"""The papers' results in a dataset's table. They have columns of their own, `J_paper...`."""

from importlib.resources import files

import numpy as np
import pandas as pd

from lrtl.evaluate.coverage import Coverage
from lrtl.evaluate.protocols import BY_SEQUENCE, is_pooled

PAPERS_NETWORK = "maskformer_dino"
SAME_VIDEOS = ", same videos"  # ends the `source` of a mean that we took of a paper's results
REPORTED = ["J_paper", f"J_paper{BY_SEQUENCE}", "J_paper_recall", "J_paper_decay"]


def read_reported(name: str, dataset: str) -> pd.DataFrame:
    """Read a dataset's rows of a file in `lrtl/published/`, without the columns that are empty."""
    rows = pd.read_csv(str(files("lrtl.published") / name))
    rows = rows[rows["dataset"] == dataset].dropna(axis=1, how="all")
    return rows.rename(columns=lambda column: column.replace("J", "J_paper", 1))


def reported_means(dataset: str, runs: pd.DataFrame, coverage: Coverage) -> pd.DataFrame:
    """List the papers' rows for the whole benchmark, then their means on a table's subset.

    Args:
        dataset: the name of the dataset.
        runs: our scores, a row per run and sequence, with `frames_released`.
        coverage: how these sequences relate to the benchmark.
    """
    whole, each = (read_reported(name, dataset) for name in ("tables.csv", "sequences.csv"))
    frames = runs.groupby("sequence")["frames_released"].first()
    if coverage.is_complete or coverage.is_altered or each.empty:
        return whole
    rows = []
    for _, scores in each.groupby(["experiment", "network", "source"], sort=False):
        figures = scores.set_index("sequence")["J_paper"].reindex(frames.index)
        row = scores.iloc[0][["experiment", "network", "source"]].to_dict()
        row["source"] += SAME_VIDEOS
        row |= {"sequences": len(figures), "J_paper": figures.mean()}
        if is_pooled(dataset):
            row[f"J_paper{BY_SEQUENCE}"] = row["J_paper"]
            row["J_paper"] = np.average(figures, weights=frames)
        rows += [row] if figures.notna().all() else []
    return pd.concat([whole, pd.DataFrame(rows)], ignore_index=True)


def in_both_columns(reported: pd.DataFrame) -> pd.DataFrame:
    """Repeat reported results in our columns of means over videos, where programs read them."""
    by_video = f"J_paper{BY_SEQUENCE}" if f"J_paper{BY_SEQUENCE}" in reported else "J_paper"
    copies = {"J_gt_choice": by_video, "J_recall": "J_paper_recall", "J_decay": "J_paper_decay"}
    return reported.assign(**{k: reported[v] for k, v in copies.items() if v in reported})


def with_reported(table: pd.DataFrame, reported: pd.DataFrame, coverage: Coverage) -> pd.DataFrame:
    """Add `J_paper` to our rows that have `J_as_paper` on the whole, unaltered benchmark."""
    if not coverage.is_comparable or reported.empty:
        return table.assign(J_paper=np.nan)
    figures = reported[reported["network"] == PAPERS_NETWORK].set_index("experiment")["J_paper"]
    return table.assign(J_paper=table["experiment"].map(figures).where(table["J_as_paper"].notna()))


def baseline_of(reported: pd.DataFrame, coverage: Coverage) -> pd.DataFrame:
    """Select GWM's reported row for the same videos as ours, if there is one."""
    if reported.empty or coverage.is_altered:
        return reported[:0]
    is_gwm = (reported["experiment"] == "gwm") & (reported["network"] == PAPERS_NETWORK)
    return reported[is_gwm & (reported["source"].str.endswith(SAME_VIDEOS) != coverage.is_complete)]
