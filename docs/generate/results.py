"""Tables of results, from a CSV file with one figure per line.

A page marks the place of a table with `<!-- figures: NAME -->` and `<!-- end -->`.
"""

import csv
import re
from pathlib import Path

from .markdown import table

Figure = dict[str, str]
PLACE = re.compile(r"(<!-- figures: (\w+) -->\n).*?(<!-- end -->)", re.DOTALL)
SEEDS = re.compile(r"\((?:[\d.]+, )+\d+\.\d+\)")  # the scores of several seeds
NO_COMMAND = "No command:"  # starts the `command` of a figure that the project cannot repeat
FOOTNOTE = "† No command of this project repeats this figure."
AS_PAPER, IN_PAPER = "J, paper's protocol", "J in the paper"
COSTS = "cost"  # a table whose rows are named "COMMAND; FOOTAGE"
PROCESSOR = re.compile(r"(?:Intel|AMD|Apple|NVIDIA) \w+")
NOT_MEASURED = ("the authors'", "Not measured", "none")  # start the `hardware` of other figures
MIXED, MARKS = "The rows come from different processors:", "ᵃᵇᶜᵈᵉᶠᵍʰ"
# The rows of the README's table. Each names the table, row and column of our figure, and the row of
# the table `main` that has the paper's.
HEADLINE = {
    "Flow alone": ("main", "`flow_only`", AS_PAPER, "`flow_only`"),
    "Tracks alone": ("main", "`tracks_only`", AS_PAPER, "`tracks_only`"),
    "LRTL, with both": ("main", "`lrtl`", AS_PAPER, "`lrtl`"),
}


def read_figures(path: Path) -> list[Figure]:
    """Read the figures.

    Raises:
        ValueError: a line lacks a field, has too many, or repeats the cell of an earlier line or
            its scores of several seeds.
    """
    with path.open(newline="") as file:
        figures = list(csv.DictReader(file))
    cells, copies = set(), {}
    for line, figure in enumerate(figures, 2):
        if None in figure or not all(figure.values()):
            raise ValueError(f"{path}, line {line}: fill every column, and quote text with commas")
        cell = (figure["table"], figure["row"], figure["column"])
        if cell in cells:
            raise ValueError(f"{path}, line {line}: {cell} has a figure already; keep one")
        cells.add(cell)
        if (seeds := SEEDS.search(figure["value"])) and copies.setdefault(seeds[0], line) != line:
            copied = f"the scores {seeds[0]} are those of line {copies[seeds[0]]}"
            raise ValueError(f"{path}, line {line}: {copied}; measure them, or delete the line")
    return figures


def headline(figures: list[Figure]) -> list[Figure]:
    """Copy the means of the README's table from the tables that explain them."""
    values = {(one["table"], one["row"], one["column"]): one["value"] for one in figures}
    return [
        {"table": "headline", "row": label, "column": column, "value": values[cell].split()[0]}
        for label, (*ours, theirs) in HEADLINE.items()
        for column, cell in (("J on a CPU", (*ours,)), (IN_PAPER, ("main", theirs, IN_PAPER)))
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
        return f"{start}\n{(_costs if name == COSTS else _values)(chosen)}\n\n{end}"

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
    labels, notes = _mark_processors(figures)
    rows = ([label, *(cells.get((r, c), "") for c in columns)] for r, label in labels.items())
    return "\n\n".join([table(["", *columns], rows), *notes, *[FOOTNOTE] * bool(unrepeatable)])


def _costs(figures: list[Figure]) -> str:
    """Lay costs out with their command, footage and processor."""
    cells = {(figure["row"], figure["column"]): figure["value"] for figure in figures}
    hardware = {figure["row"]: processors_of(figure["hardware"])[0] for figure in figures}
    columns = _distinct(figures, "column")
    rows = (
        [*row.split("; "), processor, *(cells.get((row, column), "") for column in columns)]
        for row, processor in hardware.items()
    )
    return table(["Command", "Footage", "Processor", *columns], rows)


def processors_of(hardware: str) -> list[str]:
    """Name the processors in a figure's `hardware`, whose parts are separated by semicolons.

    >>> processors_of("1 core of an AMD EPYC without bfloat16; three clips with bfloat16")
    ['AMD EPYC', 'AMD EPYC with bfloat16']
    """
    if not hardware or hardware.startswith(NOT_MEASURED):
        return []
    names, model = [], ""
    for part in hardware.split(";"):
        model = found[0] if (found := PROCESSOR.search(part)) else model
        if model:
            names.append(model + " with bfloat16" * bool(re.search("(with|,) bfloat16", part)))
    return names


def _mark_processors(figures: list[Figure]) -> tuple[dict[str, str], list[str]]:
    """Label each row with its processors and explain the marks, unless all rows have the same."""
    used: dict[str, list[str]] = {row: [] for row in _distinct(figures, "row")}
    for figure in figures:
        used[figure["row"]] += processors_of(figure.get("hardware", ""))
    names = dict.fromkeys(name for row in used.values() for name in row)
    if len(names) < 2:
        return {row: row for row in used}, []
    marks = {name: MARKS[index] for index, name in enumerate(names)}
    labels = {row: row + "".join(sorted({marks[name] for name in used[row]})) for row in used}
    return labels, [f"{MIXED} {', '.join(mark + name for name, mark in marks.items())}."]
