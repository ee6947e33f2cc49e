"""Arrange the figures of a CSV table as a paper would print them; see `lrtl.files.text_tables`."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

import pandas as pd

from lrtl.files.text_tables import LABELS, Score
from lrtl.settings.resolve import AS_PAPER

type Cell = Callable[[pd.Series], Score | str]  # of a line of the CSV table

NAMES = "Experiment"  # the heading of a first column that has no labels
AS_PAPER_HEADING = "J, paper's protocol"
REPORTED_HEADING = "J in the paper"
LABEL_FREE_HEADING = "J, label-free"
SHORT_HEADINGS = {
    AS_PAPER_HEADING: "Paper's protocol",
    REPORTED_HEADING: "Reported",
    LABEL_FREE_HEADING: "Label-free",
}
TITLES = {
    "davis": "DAVIS-2016",
    "segtrackv2": "SegTrackv2",
    "fbms59": "FBMS-59",
    "davis17m": "DAVIS17-m",
    "ytvos18m": "YTVOS18-m",
    "cub": "CUB",
    "duts": "DUTS",
    "ecssd": "ECSSD",
    "omron": "DUT-OMRON",
}


def score(column: str, source: str = "", *, with_interval: bool = False) -> Cell:
    """Show a column, with the deviation over seeds in `COLUMN_std` if there is one.

    Args:
        column: the name of the column. A table that lacks it gets empty cells.
        source: `measured` or `reported` leaves the lines of the other kind empty.
        with_interval: also show `COLUMN_low` and `COLUMN_high`.
    """

    def cell(line: pd.Series) -> Score | str:
        if source and (line["source"] == "measured") != (source == "measured"):
            return ""
        spread = []
        if pd.notna(deviation := line.get(f"{column}_std")):
            spread.append(f"± {deviation:.1f}")
        if with_interval and pd.notna(low := line.get(f"{column}_low")):
            spread.append(f"[{low:.1f}, {line[f'{column}_high']:.1f}]")
        return Score(line.get(column, float("nan")), " ".join(spread))

    return cell


def lay_out(
    table: pd.DataFrame,
    row: str,
    columns: Mapping[str, Cell],
    group: str = "",
    order: Sequence[str] = (),
    first: str = LABELS,
) -> pd.DataFrame:
    """Give each value of the column `row` a row, and repeat `columns` for each value of `group`.

    The lines of one row and group are joined, so that a reported result stands beside ours. The
    groups are in the `order` given, or else in that of the table. `first` is the heading of the
    column that names the rows.
    """
    is_grouped = bool(group) and table[group].nunique() > 1
    labels = [*dict.fromkeys(table[row])]
    text: dict[Any, dict[str, Score | str]] = {}
    if order:
        table = table.sort_values(group, key=lambda names: names.map(order.index), kind="stable")
    for _, line in table.iterrows():
        for heading, cell in columns.items():
            name = _grouped_name(line[group], heading) if is_grouped else ("", heading)
            cells = text.setdefault(name, dict.fromkeys(labels, ""))
            if str(content := cell(line)):
                cells[line[row]] = content
    named = {("", first): labels} | {name: [*cells.values()] for name, cells in text.items()}
    return pd.DataFrame(named, dtype=object)


def _grouped_name(dataset: str, heading: str) -> tuple[str, str]:
    title = TITLES.get(dataset, dataset)
    if heading in SHORT_HEADINGS:
        return f"J on {title}", SHORT_HEADINGS[heading]
    return title, heading


def by_dataset(table: pd.DataFrame, datasets: list[str]) -> pd.DataFrame:
    """Lay out a paper's table of J. The label-free score is left out where it would not fit."""
    is_single = table["dataset"].nunique() == 1
    measured = table[table["J"].notna()]
    columns = {AS_PAPER_HEADING: score("J_as_paper"), REPORTED_HEADING: score("J_paper")}
    is_further = measured["J_as_paper"] != measured["J"]
    if measured["J_as_paper"].isna().any() or (is_single and is_further.any()):
        columns[LABEL_FREE_HEADING] = score("J", with_interval=is_single)
    return lay_out(table, "row", columns, "dataset", datasets)


def by_sequence(ours: pd.DataFrame, reported: pd.DataFrame) -> pd.DataFrame:
    """Give each sequence a row, and each experiment a column under each protocol.

    A reported result gets a column only if we have that experiment under the paper's protocol.
    """
    columns = {}
    for name, lines in ours.groupby("experiment", sort=False):
        lines = lines.set_index("sequence")
        if str(name).endswith(AS_PAPER):
            merged = str(name).removesuffix(AS_PAPER)
            columns[AS_PAPER_HEADING, merged] = lines["J_gt_choice_released"]
            continue
        columns[LABEL_FREE_HEADING, name] = lines["J"]
        if "J_as_paper" in lines and lines["J_as_paper"].notna().any():
            columns[AS_PAPER_HEADING, name] = lines["J_as_paper"]
    for group, name in [*columns]:
        if group == AS_PAPER_HEADING and len(reported):
            lines = reported[reported["experiment"] == name].set_index("sequence")
            columns[REPORTED_HEADING, name] = lines["J_paper"]
    names = [*dict.fromkeys(ours["sequence"])]
    text: dict[tuple[str, Any], list] = {("", "Sequence"): names}
    for key in sorted(columns, key=lambda key: [*SHORT_HEADINGS].index(key[0])):
        text[key] = [*map(Score, columns[key].reindex(names))]
    return pd.DataFrame(text, dtype=object)


def by_pair(pairs: pd.DataFrame) -> pd.DataFrame:
    """Lay out the differences in J of pairs of experiments, each with its 95 % interval."""
    text = {NAMES: [*pairs["experiment"]], "Compared with": [*pairs["compared_with"]]}
    measures = {
        AS_PAPER_HEADING: ["J_as_paper_difference", "J_as_paper_low", "J_as_paper_high"],
        LABEL_FREE_HEADING: ["J_difference", "low", "high"],
    }
    for heading, columns in measures.items():
        figures = pairs.reindex(columns=columns).itertuples(index=False, name=None)
        text[f"Gain in {heading}"] = [_difference(*three) for three in figures]
    return pd.DataFrame(text, dtype=object)


def _difference(mean: float, low: float, high: float) -> str:
    interval = f" [{low:.1f}, {high:.1f}]" if pd.notna(low) else ""
    return f"{mean:+z.1f}{interval}" if pd.notna(mean) else ""
