"""Write tables for readers, as Markdown and LaTeX. Names in their cells stay text.

Such a table is a data frame whose cells are strings or `Score`s. Its first column names the rows.
A column is named by its heading, or by a pair of a group and a heading.
Under the heading `LABELS`, LaTeX sets `L_x` as a loss.
"""

import math
import re
from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from itertools import groupby
from pathlib import Path

import pandas as pd

from lrtl.files.latex import FOREIGN_COMMAND, FOREIGN_DEFINITION, as_latex
from lrtl.files.whole import whole_file

MARKDOWN = re.compile(r"[\\`*|]|(?<![^\W_])_|_(?![^\W_])|(?<=\])[(\[]")  # escaped by a backslash
ENTITIES = str.maketrans({"&": "&amp;", "<": "&lt;", ">": "&gt;", "~": "&#126;", "$": "&#36;"})
LABELS = "Method"  # the heading of a first column with labels; any other one has names
LOSS = re.compile(r"\bL\\_([a-z]+(?:@\d+)?)\b(?!\\_)")  # a loss in a label, once escaped


@dataclass(frozen=True)
class Score:
    """A cell in which higher is better. It is empty if its value is NaN.

    >>> print(Score(75.34, spread="± 0.4"))
    75.3 ± 0.4
    """

    value: float
    spread: str = ""

    @property
    def shown(self) -> str:
        """The value alone, rounded."""
        return "" if pd.isna(self.value) else f"{self.value:.1f}"

    def __str__(self) -> str:
        return f"{self.shown} {self.spread}".strip() if self.shown else ""


def write_text(
    text: pd.DataFrame, csv: Path, notes: Sequence[str] = (), *, best_in_rows: bool = False
) -> None:
    """Write `NAME.md` and `NAME.tex` beside `NAME.csv`, without the columns that no row fills.

    The LaTeX is a `tabular` for the package booktabs, with the best score of each column in bold.

    Args:
        text: the table; see the module.
        csv: the file of the table's figures.
        notes: a paragraph each, below the table.
        best_in_rows: the best score is that of each row within a group of columns.
    """
    if len(text):
        text = text.loc[:, (text.map(str) != "").any()]
    contents = {".md": _markdown(text, notes), ".tex": _latex(text, notes, best_in_rows)}
    for suffix, content in contents.items():
        with whole_file(csv.with_suffix(suffix)) as temporary:
            temporary.write_text(f"{content}\n", encoding="utf-8")


def as_markdown(text: str) -> str:
    """Escape a line of text, so that Markdown shows it as it is."""
    return MARKDOWN.sub(r"\\\g<0>", _one_line(text)).translate(ENTITIES)


def _headings(text: pd.DataFrame) -> list[tuple[str, str]]:
    """List the group and the heading of each column."""
    return [name if isinstance(name, tuple) else ("", name) for name in text.columns]


def _markdown(text: pd.DataFrame, notes: Sequence[str]) -> str:
    headings = [as_markdown(": ".join(filter(None, names))) for names in _headings(text)]
    cells = text.map(lambda cell: as_markdown(str(cell))).set_axis(headings, axis=1)
    table = cells.to_markdown(index=False, disable_numparse=True)
    return "\n\n".join([table, *map(as_markdown, notes)])


def _latex(text: pd.DataFrame, notes: Sequence[str], best_in_rows: bool) -> str:
    groups, headings = zip(*_headings(text), strict=True)
    rows = [*text.itertuples(index=False, name=None)]
    best = _best_cells(rows, groups, best_in_rows)
    labels = [row[0] for row in rows] if headings[0] == LABELS else []
    losses = {name for label in labels for name in LOSS.findall(_as_latex(str(label)))}
    lines = [rf"\begin{{tabular}}{{l{'c' * (len(headings) - 1)}}}", r"\toprule"]
    lines += _group_lines(groups) if any(groups) else []
    lines += [_latex_row([*map(_as_latex, headings)]), r"\midrule"]
    for i, (name, *others) in enumerate(rows):
        cells = [_latex_cell(cell, (i, j) in best) for j, cell in enumerate(others, 1)]
        lines.append(_latex_row([_as_latex(str(name), losses), *cells]))
    lines += [r"\bottomrule", r"\end{tabular}"]
    lines += [rf"\par\smallskip{{\footnotesize {_as_latex(note, losses)}\par}}" for note in notes]
    table = "\n".join(lines)
    return f"{FOREIGN_DEFINITION}\n{table}" if FOREIGN_COMMAND in table else table


def _best_cells(rows: list[tuple], groups: Sequence[str], in_rows: bool) -> set[tuple[int, int]]:
    """Find the row and column of the highest scores. Those that read the same are equal."""
    rivals = defaultdict(dict)
    for i, row in enumerate(rows):
        for j, cell in enumerate(row):
            if isinstance(cell, Score) and cell.shown:
                rivals[(i, groups[j]) if in_rows else j][i, j] = float(cell.shown)
    best = set()
    for values in rivals.values():
        highest = max(values.values()) if len(values) > 1 or not in_rows else math.inf
        best |= {place for place, value in values.items() if value == highest}
    return best


def _group_lines(groups: Sequence[str]) -> list[str]:
    """Write the row that names the groups of columns, and the rules under their names."""
    cells, rules, first = [], [], 1
    for group, members in groupby(groups):
        count = len([*members])
        cells.append(rf"\multicolumn{{{count}}}{{c}}{{{_as_latex(group)}}}")
        if group:
            rules.append(rf"\cmidrule(lr){{{first}-{first + count - 1}}}")
        first += count
    return [_latex_row(cells), " ".join(rules)]


def _latex_row(cells: list[str]) -> str:
    return " & ".join(cells) + r" \\"


def _latex_cell(cell: Score | str, is_best: bool) -> str:
    if isinstance(cell, Score) and is_best:
        return rf"\textbf{{{cell.shown}}} {_as_latex(cell.spread)}".strip()
    return _as_latex(str(cell))


def _as_latex(text: str, losses: Collection[str] = ()) -> str:
    """Escape a text, and set some names of losses in it as symbols."""

    def symbol(name: re.Match[str]) -> str:
        index = r"\tau" if name[1] == "tau" else rf"\mathrm{{{name[1]}}}"
        return rf"$\mathcal{{L}}_{{{index}}}$" if name[1] in losses else name[0]

    return LOSS.sub(symbol, as_latex(_one_line(text)))


def _one_line(text: str) -> str:
    return " ".join(text.splitlines()).strip()
