"""Scores of several datasets -> a paper's table, row by row, as CSV, Markdown and LaTeX.

The names of its rows and their figures are in `lrtl/published/papers.csv`; the config says which
experiment repeats a row.
"""

from collections.abc import Sequence
from importlib.resources import files
from pathlib import Path

import numpy as np
import pandas as pd

from lrtl.evaluate import layouts, legends
from lrtl.evaluate.coverage import Coverage, coverage_of
from lrtl.evaluate.gains import describe_gain, gain_of
from lrtl.evaluate.metrics import bootstrap_interval
from lrtl.evaluate.protocols import BEST_UNION, is_pooled
from lrtl.evaluate.tables import (
    COMPARABLE,
    by_experiment_name,
    join_notes,
    over_seeds,
    over_sequences,
    read_runs,
    whole_numbers,
)
from lrtl.evaluate.versions import write_versions
from lrtl.files.tables import write_csv
from lrtl.settings.labels import OF_ALL
from lrtl.settings.left_out import LeftOut, describe_left_out
from lrtl.settings.resolve import AS_PAPER

COLUMNS = [
    *("row", "dataset", *COMPARABLE, "as_paper", "network"),
    *("J", "J_std", "J_low", "J_high", "J_frames", "F", "J_oracle", "J_oracle_paper"),
    *("seeds", "sequences", "frames", "J_as_paper_std"),
]
PROTOCOL_COLUMNS = [
    *("row", "dataset", *COMPARABLE, "network"),
    *("J_as_paper_std", "J_as_paper_low", "J_as_paper_high", "J_oracle"),
    *("seeds", "sequences", "frames"),
]
PUBLISHED = {"J": "J_paper", "J_oracle": "J_oracle_paper"}  # the papers' figures beside ours
NO_PAPER_MERGING = "A row that merges its components in another way lacks the paper's protocol."


def write_paper_table(
    name: str,
    rows: list[str],
    experiments: list[str],
    as_paper: list[str],
    scores: list[Path],
    out: Path,
    *,
    protocol_only: bool = False,
    prepared: list[Path] | None = None,
    notes: list[str] | None = None,
    remarks: list[str] | None = None,
    left_out: list[str] | None = None,
) -> None:
    """Write a table as CSV, a line per row and data set, as text in .md and .tex, and as a page.

    `J`, `J_std`, `J_frames` and `F` are as in `lrtl.evaluate.tables`; `J_low` and `J_high`
    bound the 95 % bootstrap interval of `J` over sequences. `J_paper` is the paper's figure, from
    `source`, and `J_as_paper` ours taken in the same way: of the components merged as `as_paper`
    says, ground truth chooses between mask and complement in every frame, the frames are those the
    released code counts, and over all of them a data set is averaged where papers do so; where a
    paper scores as we do it is `J`. Of `J_oracle` ground truth chooses the components, in the same
    frames. A row that no experiment repeats has the paper's figures alone. Unless we scored the
    whole, unaltered benchmark, our rows lack the paper's figures, and so does all of the text.

    Args:
        name: the table's name in `lrtl/published/papers.csv`. Any other name gives a table without
            reported results.
        rows: the names of the table's rows that are reproduced.
        experiments: the experiment for each of those rows.
        as_paper: for each row, the experiment that merges components as the paper does. If that
            name is empty, so is the row's `J_as_paper`.
        scores: the CSV files from `lrtl score`, for all of these experiments, datasets and seeds.
        out: the CSV file to write, `results/tables/{name}.csv`.
        protocol_only: leave out the label-free scores, so that only `as_paper` needs `scores`. The
            deviation and the interval are then those of `J_as_paper`. A table of two rows also gets
            the gain of the second; see `lrtl.evaluate.gains`.
        prepared: the folders of all sequences that the runs used. The column `note` says if they
            are a subset or an altered copy of a benchmark.
        notes: EXPERIMENT=TEXT for that column, which says how a row differs from the others.
        remarks: sentences that say what the scores are, for all versions but the CSV file.
        left_out: EXPERIMENT/DATASET=REASON for each row that could not be made.
    """
    published = pd.read_csv(str(files("lrtl.published") / "papers.csv"))
    published = published[published["table"] == name].rename(columns=PUBLISHED)
    named = pd.DataFrame({"row": rows, "experiment": experiments, "as_paper": as_paper})
    repeated, coverages = pd.DataFrame(columns=["row", "dataset"]), {}
    if scores:
        runs, trains = read_runs(scores), not name.startswith(OF_ALL)
        coverages = {
            str(dataset): coverage_of(str(dataset), {*names}, prepared or [], trains)
            for dataset, names in runs.groupby("dataset", sort=False)["sequence"]
        }
    own_notes, below = by_experiment_name(notes), [*(remarks or []), *describe_left_out(left_out)]
    if protocol_only:
        merged = pd.DataFrame({"row": rows, "experiment": as_paper}).merge(_under_protocol(runs))
        table, text = _beside_published(merged, published, coverages)
        below += _describe_unmerged(named, left_out)
        _write(name, table, text, coverages, own_notes, out, [*_add_gain(table, runs), *below])
        return
    if scores:
        repeated = _repeated(name, named, runs)
    if left_out:
        missing = pd.DataFrame(map(LeftOut.parse, left_out)).rename(columns={"reason": "note"})
        missing = named[["row", "experiment"]].merge(missing).drop(columns="experiment")
        repeated = pd.concat([repeated, missing])
    order = list(dict.fromkeys([*published["row"], *rows]))
    table = published.merge(repeated, "outer", ["row", "dataset"])
    table = table.sort_values("row", key=lambda names: names.map(order.index), kind="stable")
    table = table.reindex(columns=[*COLUMNS, *table.columns.intersection(["note"])])
    datasets = list(dict.fromkeys([*published["dataset"], *repeated["dataset"]]))
    partial = [dataset for dataset, coverage in coverages.items() if not coverage.is_comparable]
    is_partial, is_ours = table["dataset"].isin(partial), table["experiment"].notna()
    table.loc[is_partial & is_ours, [*PUBLISHED.values()]] = np.nan
    shown = table[~is_partial | table["row"].isin(rows)]
    shown = shown.assign(J_paper=shown["J_paper"].mask(is_partial))
    text = layouts.by_dataset(shown.round(6), datasets)
    _write(name, table, text, coverages, own_notes, out, below)


def _describe_unmerged(named: pd.DataFrame, left_out: list[str] | None) -> list[str]:
    """Name the rows that a table under the paper's protocol lacks for their own merging."""
    explained = [LeftOut.parse(text).experiment for text in left_out or []]
    rows = named.loc[(named["as_paper"] == "") & ~named["experiment"].isin(explained), "row"]
    return [f"Not made: {', '.join(rows)}. {NO_PAPER_MERGING}"] if len(rows) else []


def _repeated(name: str, named: pd.DataFrame, runs: pd.DataFrame) -> pd.DataFrame:
    """Give each row its figures on each dataset, label-free and under its paper's protocol."""
    measured, compared = _measured(runs), ["J_as_paper", "J_as_paper_std"]
    if name.startswith(OF_ALL):
        measured[compared] = measured[["J", "J_std"]].to_numpy()
        has_merging = named["as_paper"] != ""
        named = named.assign(as_paper=named["as_paper"].where(has_merging, named["experiment"]))
    else:
        measured["J_oracle"] = measured["J_oracle_released"]
    papers = measured[["dataset", "experiment", *compared, "J_oracle"]]
    papers = papers.rename(columns={"experiment": "as_paper", "J_oracle": BEST_UNION})
    repeated = named.merge(measured.drop(columns=compared)).merge(papers, "left")
    repeated["J_oracle"] = repeated[BEST_UNION].fillna(repeated["J_oracle"])
    return repeated


def _add_gain(table: pd.DataFrame, runs: pd.DataFrame) -> list[str]:
    """Give a pair of rows on one dataset the columns of their difference, and describe it."""
    if len(table) != 2 or table["dataset"].nunique() != 1:
        return []
    lower, higher = (runs[runs["experiment"] == name] for name in table["experiment"])
    figures = gain_of(higher, lower)
    for column, value in figures.items():
        table[column] = [np.nan, value]
    return describe_gain(figures, *table["row"][::-1])


def _write(
    name: str,
    table: pd.DataFrame,
    text: pd.DataFrame,
    coverages: dict[str, Coverage],
    own_notes: dict[str, str],
    out: Path,
    findings: Sequence[str] = (),
) -> None:
    """Write a table and its text, with the notes of its rows and datasets."""
    notes = {dataset: " ".join(one.notes) for dataset, one in coverages.items() if one.notes}
    if notes or own_notes:
        of_rows = [
            join_notes(own_notes.get(str(run).removesuffix(AS_PAPER)), notes.get(dataset))
            for run, dataset in zip(table["experiment"], table["dataset"], strict=True)
        ]
        is_made = table["experiment"].notna()
        table = table.assign(note=pd.Series(of_rows, table.index).where(is_made, table.get("note")))
    write_csv(whole_numbers(table), out)
    legend = legends.of_paper_table(out, name)
    write_versions(text, out, legend, [*findings, *own_notes.values(), *notes.values()])


def _measured(runs: pd.DataFrame) -> pd.DataFrame:
    """Figures of every experiment on every dataset, with the interval over sequences."""
    keys = ["dataset", "experiment"]
    by_run, released = over_sequences(runs), "J_gt_choice_released"
    by_frame = by_run["dataset"].map(is_pooled)
    by_run["J_as_paper"] = by_run[f"{released}_frames"].where(by_frame, by_run[released])
    table = over_seeds(by_run, keys).drop(columns="source")
    table = table.join(by_run.groupby(keys)["J_as_paper"].std().rename("J_as_paper_std"), on=keys)
    sequences = over_seeds(runs, [*keys, "sequence"]).groupby(keys)["J"]
    table = table.join(pd.Series(sequences.agg(bootstrap_interval), name="interval"), on=keys)
    table["J_low"], table["J_high"] = table["interval"].str[0], table["interval"].str[1]
    return table


def _under_protocol(runs: pd.DataFrame) -> pd.DataFrame:
    """Average the scores under the paper's protocol, for every experiment on every dataset."""
    rows = []
    for _, some in runs.groupby(["dataset", "experiment"], sort=False):
        names = some.iloc[0][["dataset", "experiment", "network"]].to_dict()
        scores, unions, frames = (
            some.pivot(index="seed", columns="sequence", values=f"{column}_released")
            for column in ("J_gt_choice", "J_oracle", "frames")
        )
        weights = frames.iloc[0].to_numpy() if is_pooled(names["dataset"]) else None
        by_seed = pd.Series(np.average(scores, 1, weights))
        low, high = bootstrap_interval(scores.mean().to_numpy(), weights)
        figures = {
            "J_as_paper": by_seed.mean(),
            "J_as_paper_std": by_seed.std(),
            "J_as_paper_low": low,
            "J_as_paper_high": high,
            "J_oracle": np.average(unions, 1, weights).mean(),
            "seeds": len(scores),
            "sequences": len(scores.columns),
            "frames": frames.iloc[0].sum(),
        }
        rows.append(names | figures)
    return pd.DataFrame(rows)


def _beside_published(
    measured: pd.DataFrame, published: pd.DataFrame, coverages: dict[str, Coverage]
) -> tuple[pd.DataFrame, pd.DataFrame]:
    """Give a table and its text, with the reported result of rows that cover their benchmark."""
    whole = [dataset for dataset, coverage in coverages.items() if coverage.is_comparable]
    published = published[published["dataset"].isin(whole)]
    table = measured.merge(published, "left", ["row", "dataset"])[PROTOCOL_COLUMNS].copy()
    columns = {
        layouts.AS_PAPER_HEADING: layouts.score("J_as_paper", with_interval=True),
        layouts.REPORTED_HEADING: layouts.score("J_paper"),
        "Best union": layouts.score("J_oracle"),
    }
    return table, layouts.lay_out(table.round(6), "row", columns, "dataset")
