"""Tables of results, from a CSV file with one figure per line.

A page marks the place of a table with `<!-- figures: NAME -->` and `<!-- end -->`.
"""

import csv
import re
from pathlib import Path

from .markdown import table

Figure = dict[str, str]
PLACE = re.compile(r"(<!-- figures: (\w+) -->\n).*?(<!-- end -->)", re.DOTALL)
NO_COMMAND = "No command:"  # starts the `command` of a figure that the project cannot repeat
FOOTNOTE = "† No command of this project repeats this figure."
AS_PAPER, LABEL_FREE, COST = "J, paper's protocol", "J, label-free", "Cost"
TRAINED = {
    "`lrtl`": "`lrtl`: LRTL at `preset=laptop`",
    "`flow_only`": "`flow_only`: the same network, trained on flow alone",
    "`lrtl_second_look`": "`lrtl_second_look`: applied again to a crop around the object",
    "`lrtl_rescaled`": "`lrtl_rescaled`: with our rescaled losses",
}
# The README's table repeats these cells: (table, row, column) -> its own (row, column).
HEADLINE = {
    ("main", "`lrtl`", "J in the paper"): ("LRTL, as reported", AS_PAPER),
    **{
        ("main", row, column): (label, column)
        for row, label in TRAINED.items()
        for column in (AS_PAPER, LABEL_FREE)
    },
    ("segment", "`lrtl segment`", "J"): ("`lrtl segment`", LABEL_FREE),
    ("segment", "`lrtl segment --refine`", "J"): ("`lrtl segment --refine`", LABEL_FREE),
}
REPORTED_COST = "3 GPU hours for training alone"  # on an A6000; LRTL's footnote 6
TIMED_FRAMES = 507
# The README's row -> the row of the table `cost` that has its time for those frames.
TIMED = {
    "`lrtl segment`": f"`lrtl segment`, seven clips with {TIMED_FRAMES} frames",
    "`lrtl segment --refine`": "The same with `--refine`",
}


def read_figures(path: Path) -> list[Figure]:
    """Read the figures.

    Raises:
        ValueError: a line lacks a field, has too many, or repeats the cell of an earlier line.
    """
    with path.open(newline="") as file:
        figures = list(csv.DictReader(file))
    cells = set()
    for line, figure in enumerate(figures, 2):
        if None in figure or not all(figure.values()):
            raise ValueError(f"{path}, line {line}: fill every column, and quote text with commas")
        cell = (figure["table"], figure["row"], figure["column"])
        if cell in cells:
            raise ValueError(f"{path}, line {line}: {cell} has a figure already; keep one")
        cells.add(cell)
    return figures


def headline(figures: list[Figure]) -> list[Figure]:
    """Copy the figures of the README's table from the tables that explain them."""
    means = (figure | {"value": figure["value"].partition(" (")[0]} for figure in figures)
    cells = {(figure["table"], figure["row"], figure["column"]): figure for figure in means}
    values = {place: cells[cell]["value"] for cell, place in HEADLINE.items()}
    values["LRTL, as reported", COST] = REPORTED_COST
    for row, label in TRAINED.items():
        minutes = cells["laptop_cost", f"{row} alone", "CPU minutes"]["value"]
        values[label, COST] = f"{minutes} CPU minutes"
    for label, row in TIMED.items():
        seconds = float(cells["cost", row, "CPU seconds"]["value"]) / TIMED_FRAMES
        values[label, COST] = f"{seconds:.2f} CPU seconds a frame"
    return [
        {"table": "headline", "row": row, "column": column, "value": value}
        for (row, column), value in values.items()
    ]


def fill(page: str, figures: list[Figure]) -> str:
    """Replace the marked tables of a page by current ones.

    Raises:
        ValueError: the page names a table that has no figures.
    """

    def replace(place: re.Match[str]) -> str:
        start, name, end = place.groups()
        chosen = [figure for figure in figures if figure["table"] == name]
        if not chosen:
            raise ValueError(f"results.csv has no figures for the table {name}")
        return f"{start}\n{_values(chosen)}\n\n{end}"

    return PLACE.sub(replace, page)


def _distinct(figures: list[Figure], key: str) -> list[str]:
    return list(dict.fromkeys(figure[key] for figure in figures))


def _values(figures: list[Figure]) -> str:
    """Lay figures out by row and column, in the order of the file."""
    cells = {(figure["row"], figure["column"]): figure["value"] for figure in figures}
    unrepeatable = [one for one in figures if one.get("command", "").startswith(NO_COMMAND)]
    for figure in unrepeatable:
        cells[figure["row"], figure["column"]] += "†"
    columns = _distinct(figures, "column")
    rows = ([r, *(cells.get((r, c), "") for c in columns)] for r in _distinct(figures, "row"))
    return table(["", *columns], rows) + (f"\n\n{FOOTNOTE}" if unrepeatable else "")
