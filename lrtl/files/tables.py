"""Write and read tables. Names in their cells stay text in CSV, Markdown and LaTeX."""

import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pandas as pd

from lrtl.files.whole import checked, whole_file

# A spreadsheet evaluates a cell that begins so, unless an apostrophe precedes it.
FORMULA = re.compile(r"(?![+-][\d.]*(?:[eE][+-]?\d+)?\Z)'*[=+\-@\t\r]")
MARKDOWN = re.compile(r"[\\`*|]|(?<![^\W_])_|_(?![^\W_])|(?<=\])[(\[]")  # escaped by a backslash
ENTITIES = str.maketrans({"&": "&amp;", "<": "&lt;", ">": "&gt;", "~": "&#126;", "$": "&#36;"})
LATEX = str.maketrans(
    {character: f"\\{character}" for character in "&%$#_{}"}
    | {
        "\\": r"\textbackslash{}",
        "~": r"\textasciitilde{}",
        "^": r"\textasciicircum{}",
        "<": r"\textless{}",
        ">": r"\textgreater{}",
        "|": r"\textbar{}",
        "`": r"\textasciigrave{}",
    }
)


def write_csv(table: pd.DataFrame, path: Path) -> None:
    """Write a table as CSV. Text that looks like a formula gets an apostrophe in front."""
    with whole_file(path) as temporary:
        _map_text(table, _guard).to_csv(temporary, index=False)


def read_csv(path: Path, **options: Any) -> pd.DataFrame:
    """Read a table that `write_csv` wrote, after checking its checksum. Options are pandas's.

    Only an empty cell is missing; a name such as "NA" stays text.
    """
    defaults: dict[str, Any] = {"keep_default_na": False, "na_values": [""]}
    return _map_text(pd.read_csv(checked(path), **defaults | options), _unguard)


def write_text(text: pd.DataFrame, csv: Path, notes: Sequence[str] = ()) -> None:
    """Write a table of text as Markdown and LaTeX beside `NAME.csv`: `NAME.md` and `NAME.tex`."""
    write_markdown(text, csv, notes)
    latex = _map_text(text, _as_latex).to_latex(index=False, escape=False)
    latex += "".join(f"\n{_as_latex(note)}\n" for note in notes)
    with whole_file(csv.with_suffix(".tex")) as temporary:
        temporary.write_text(latex, encoding="utf-8")


def write_markdown(text: pd.DataFrame, csv: Path, notes: Sequence[str] = ()) -> None:
    """Write a table of text as `NAME.md` beside `NAME.csv`, with a paragraph for each note."""
    markdown = _map_text(text, _as_markdown).to_markdown(index=False, disable_numparse=True)
    markdown += "".join(f"\n\n{_as_markdown(note)}" for note in notes)
    with whole_file(csv.with_suffix(".md")) as temporary:
        temporary.write_text(f"{markdown}\n", encoding="utf-8")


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


def _guard(text: str) -> str:
    return f"'{text}" if FORMULA.match(text) else text


def _unguard(text: str) -> str:
    return text[1:] if text.startswith("'") and FORMULA.match(text[1:]) else text


def _as_markdown(text: str) -> str:
    return MARKDOWN.sub(r"\\\g<0>", _one_line(text)).translate(ENTITIES)


def _as_latex(text: str) -> str:
    escaped = re.sub("-(?=-)", "-{}", _one_line(text).translate(LATEX))  # -- would be a dash
    return re.sub(r"^(?=[\[*])", "{}", escaped)  # the \\ that ends the row before takes [ and *


def _one_line(text: str) -> str:
    return " ".join(text.splitlines()).strip()
