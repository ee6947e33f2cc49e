"""Tables of results, from a CSV file with one figure per line.

A page marks the place of a table with `<!-- figures: NAME -->` and `<!-- end -->`. With
`<!-- figures: NAME sources -->`, the table is followed by the source of each figure.
"""

import csv
import re
from pathlib import Path

from .markdown import table

Figure = dict[str, str]
PLACE = re.compile(r"(<!-- figures: (\w+)( sources)? -->\n).*?(<!-- end -->)", re.DOTALL)
SOURCE = ("seeds", "hardware", "commit", "command")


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


def fill(page: str, figures: list[Figure]) -> str:
    """Replace the marked tables of a page by current ones.

    Raises:
        ValueError: the page names a table that has no figures.
    """

    def replace(place: re.Match[str]) -> str:
        start, name, with_sources, end = place.groups()
        chosen = [figure for figure in figures if figure["table"] == name]
        if not chosen:
            raise ValueError(f"results.csv has no figures for the table {name}")
        parts = [_values(chosen), *([_sources(chosen)] if with_sources else [])]
        return start + "\n" + "\n\n".join(parts) + "\n\n" + end

    return PLACE.sub(replace, page)


def _distinct(figures: list[Figure], key: str) -> list[str]:
    return list(dict.fromkeys(figure[key] for figure in figures))


def _values(figures: list[Figure]) -> str:
    """Lay figures out by row and column, in the order of the file."""
    cells = {(figure["row"], figure["column"]): figure["value"] for figure in figures}
    columns = _distinct(figures, "column")
    rows = ([r, *(cells.get((r, c), "") for c in columns)] for r in _distinct(figures, "row"))
    return table(["", *columns], rows)


def _sources(figures: list[Figure]) -> str:
    """List each distinct source with the rows and columns that it covers, in a folded block."""
    groups: dict[tuple[str, ...], list[Figure]] = {}
    for figure in figures:
        groups.setdefault(tuple(figure[key] for key in SOURCE), []).append(figure)
    rows = []
    for source, group in groups.items():
        named = [
            "; ".join(_distinct(group, key))
            for key in ("row", "column")
            if _distinct(group, key) != _distinct(figures, key)
        ]
        rows.append([": ".join(named) or "All", *source])
    listed = table(["Figures", *map(str.capitalize, SOURCE)], rows)
    summary = "<summary>Seeds, hardware, commits and commands</summary>"
    return f'<details markdown="1">\n{summary}\n\n{listed}\n\n</details>'
