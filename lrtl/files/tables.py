"""Write and read CSV tables. Names in their cells stay text."""

import re
from collections.abc import Callable
from io import StringIO
from pathlib import Path
from typing import Any

import pandas as pd

from lrtl.files.cells import NOT_TEXT, guard
from lrtl.files.whole import checked, whole_file

NAME_COLUMNS = ("dataset", "sequence", "image", "experiment", "compared_with")
NUMBER = re.compile(r"[+-]?[\d.]*(?:[eE][+-]?\d+)?")  # outside those columns, it is no name
CELL = re.compile(r'"(?:[^"]|"")*"|[^,"\r\n]+')
FORMULA = re.compile(r"'+[=+\-@\t\r]")  # earlier releases guarded only these, and without quotes


def write_csv(table: pd.DataFrame, path: Path) -> None:
    """Write a table as CSV. A name that looks like a formula, number or date gets an apostrophe."""
    guarded = _map_text(table, lambda text: text if NUMBER.fullmatch(text) else guard(text))
    for index, (name, column) in enumerate(table.items()):
        if name in (*NAME_COLUMNS, "frame"):
            change = _guard_frame if name == "frame" else guard
            guarded.isetitem(index, _map_text(column.to_frame(), change).iloc[:, 0])
    with whole_file(path) as temporary:
        temporary.write_text(CELL.sub(_quote, guarded.to_csv(index=False)), "utf-8", newline="")


def read_csv(path: Path, **options: Any) -> pd.DataFrame:
    """Read a table that `write_csv` wrote, after checking its checksum. Options are pandas's.

    Only an empty cell is missing; a name such as "NA" stays text.
    """
    defaults: dict[str, Any] = {"keep_default_na": False, "na_values": [""]}
    text = CELL.sub(_keep_apostrophe, checked(path).read_bytes().decode())
    return _map_text(pd.read_csv(StringIO(text), **defaults | options), _unguard)


def _map_text(table: pd.DataFrame, change: Callable[[str], str]) -> pd.DataFrame:
    """Apply a function to the column names and to every cell that holds a string."""

    def changed(value: Any) -> Any:
        return change(value) if isinstance(value, str) else value

    table = table.rename(columns=changed)
    for index, (_, column) in enumerate(table.items()):
        if column.dtype.kind == "O":
            cells = [changed(value) for value in column]
            kind = column.dtype if isinstance(column.dtype, pd.StringDtype) else object
            table.isetitem(index, pd.Series(cells, column.index, kind))
    return table


def _guard_frame(name: str) -> str:
    return name if name.isdecimal() else guard(name)


def _unguard(text: str) -> str:
    return text[1:] if text.startswith("'") and NOT_TEXT.match(text[1:]) else text


def _quote(cell: re.Match[str]) -> str:
    """Quote a cell that is guarded, or that a spreadsheet might split into a formula."""
    return f'"{cell[0]}"' if re.match(r"""'|[^"]*[;\t=]""", cell[0]) else cell[0]


def _keep_apostrophe(cell: re.Match[str]) -> str:
    """Guard an unquoted name such as `'007`, in which an earlier release meant the apostrophe."""
    return guard(cell[0]) if cell[0][0] == "'" and not FORMULA.match(cell[0]) else cell[0]
