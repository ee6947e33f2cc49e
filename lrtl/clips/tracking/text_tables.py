"""Split a text file of points into rows and cells, and read its numbers."""

import csv
import logging
import math
import re
import unicodedata
from collections.abc import Callable
from itertools import islice
from pathlib import Path
from typing import NamedTuple

from lrtl.clips.tracking.queries import MAX_POINTS
from lrtl.settings.layers import decode_text

SEPARATORS = ("\t", ";", "|", " ", ",", ":")  # a comma comes late, because it may be a decimal mark
MAX_BYTES, MAX_TITLE_LINES, MAX_HEADER_CELLS = 2**25, 20, 1_000_000
NUMBER = re.compile(r"[+-]?(\d+(\.\d*|,\d+)?|[.,]\d+)(e[+-]?\d+)?", re.IGNORECASE)
GROUPED = re.compile(r"\d{1,3}([ ',.])\d{3}(?!\1)[.,]\d+|\d{1,3}([ '])\d{3}")  # 1,234.5 or 1 234
MISSING = frozenset(("", "nan", "na", "n/a", "#n/a", "<na>", "none", "null", "-"))
EXPECTED = "write the header frame,x,y and then one point per row, in pixels"

logger = logging.getLogger(__name__)


class Row(NamedTuple):
    """A line of the file that is not empty."""

    path: Path
    number: int
    cells: list[str]

    @property
    def origin(self) -> str:
        """Name the file and the line."""
        return f"{self.path}, row {self.number}"

    def cell(self, column: int | None) -> str:
        """Return a cell. It is empty if the row has no such column."""
        return self.cells[column] if column is not None and column < len(self.cells) else ""


class Table(NamedTuple):
    """The rows of a file, without its comments."""

    titles: list[Row]  # above the header
    header: Row | None
    rows: list[Row]


def read_table(
    path: Path, is_header: Callable[[Row], bool], begins_with_names: Callable[[Row], bool]
) -> Table:
    """Find the header or the first point, and split all lines by its separator.

    Args:
        path: The file.
        is_header: Tells whether a row is a header.
        begins_with_names: Tells whether a header's first column has names, which may be `# 2`.

    Raises:
        ValueError: the file is too large, is not text, or has neither a header nor a first point.
    """
    lines = _lines(path)
    if found := _find_header(path, lines, is_header):
        index, separator, header = found
        titles = [_row(path, *x, separator) for x in lines[:index] if not _is_comment(x[1])]
        rows = _rows(path, lines[index + 1 :], separator, begins_with_names(header))
        return Table(titles, header, rows)
    first = next((line for line in lines if not _is_comment(line[1])), (0, ""))
    for separator in SEPARATORS:
        cells = [cell for cell in _row(path, *first, separator).cells if cell]
        if len(cells) > 1 and all(map(is_number, cells[len(cells) > 2 :])):
            return Table([], None, _rows(path, lines, separator, not is_number(cells[0])))
    raise ValueError(f"{path} has no columns x and y, and does not begin with a point; {EXPECTED}")


def plain(cell: str) -> str:
    """Remove typographic forms and thousands separators."""
    cell = unicodedata.normalize("NFKC", cell).replace("\u2212", "-").strip("'\u200b\ufeff")
    grouped = GROUPED.fullmatch(cell)
    return cell.replace(grouped[1] or grouped[2], "") if grouped else cell


def to_number(cell: str) -> float:
    """Read a number with either decimal mark. Anything else gives NaN."""
    match = cell and (NUMBER.fullmatch(cell) or NUMBER.fullmatch(plain(cell)))
    return float(match[0].replace(",", ".")) if match else math.nan


def required_number(row: Row, cell: str, name: str) -> float:
    """Read a number, or raise a ValueError that names its row."""
    if math.isnan(number := to_number(cell)):
        remedy = "correct or remove that row"
        raise ValueError(f"{row.origin}: {name} is {cell!r}, expected a number; {remedy}")
    return number


def is_number(cell: str) -> bool:
    """Tell whether a cell holds a number."""
    return not math.isnan(to_number(cell))


def is_missing(cell: str) -> bool:
    """Tell whether a cell is empty, or marks a missing value."""
    return cell.lower() in MISSING


def _lines(path: Path) -> list[tuple[int, str]]:
    too_many = f"{path} is too large; the limit is {MAX_POINTS:,} points and {MAX_BYTES >> 20} MiB"
    with open(path, "rb") as file:
        if len(data := file.read(MAX_BYTES + 1)) > MAX_BYTES:
            raise ValueError(too_many)
    if "\0" in (text := decode_text(data)):
        raise ValueError(f"{path} is not a text file; save the points as CSV")
    word, limit = re.compile(r"\w"), MAX_POINTS + MAX_TITLE_LINES
    filled = ((n, line) for n, line in enumerate(text.splitlines(), 1) if word.search(line))
    if len(lines := list(islice(filled, limit + 1))) > limit:
        raise ValueError(too_many)
    return lines


def _find_header(
    path: Path, lines: list[tuple[int, str]], is_header: Callable[[Row], bool]
) -> tuple[int, str, Row] | None:
    """Return the index, separator and cells of the last header above the numbers.

    An earlier one is a title that mentions x and y.
    """
    found, searched = None, 0
    for index, (number, line) in enumerate(lines[:MAX_TITLE_LINES]):
        if found and sum(map(is_number, _row(path, number, line, found[1]).cells)) >= 2:
            break
        if (searched := searched + max(map(line.count, SEPARATORS))) > MAX_HEADER_CELLS:
            limit = f"the limit of a header is {MAX_HEADER_CELLS:,} cells"
            raise ValueError(f"{path}, row {number} is too wide; {limit}")
        for separator in sorted(SEPARATORS, key=" ".__eq__):  # a heading may hold spaces
            if found and found[1] != " " and (separator == " " or _is_comment(line)):
                continue  # a note below the header
            try:
                row = _row(path, number, line.removeprefix("#"), separator)
            except ValueError:  # with a wrong separator, a wide header is one oversized cell
                continue
            if is_header(row) and not (
                _is_comment(line) and _is_prose(row, lines[index + 1 :], separator)
            ):
                found = index, separator, row
                break
    return found


def _row(path: Path, number: int, line: str, separator: str) -> Row:
    line = " ".join(line.split()) if separator == " " else line
    try:
        cells = next(csv.reader([line], delimiter=separator, skipinitialspace=True))
    except csv.Error as error:
        raise ValueError(f"{path}, row {number} cannot be read ({error}); {EXPECTED}") from None
    return Row(path, number, [cell.strip() for cell in cells])


def _rows(path: Path, lines: list[tuple[int, str]], separator: str, has_names: bool) -> list[Row]:
    """Leave out comments, but keep a row such as `# 2,90,60` if the first column has names."""
    kept = []
    for number, line in lines:
        row = _row(path, number, line, separator)
        if not _is_comment(line):
            kept.append(row)
        elif separator != " " and sum(map(is_number, row.cells[1:])) >= 2:
            if has_names and re.fullmatch(r"#\s+\d+", row.cells[0]):
                logger.warning(f"{row.origin} is read as the point {row.cells[0]!r}")
                kept.append(row)
            else:
                logger.warning(f"{row.origin} is left out as a comment; quote it if it is a name")
    return kept


def _is_comment(line: str) -> bool:
    return bool(re.match(r'\s*#+\s|"?sep=', line))


def _is_prose(comment: Row, after: list[tuple[int, str]], separator: str) -> bool:
    """Tell a comment that mentions x and y from a header as NumPy writes it."""
    cells = after[0][1].split(separator.strip(" ") or None) if after else []
    return len(cells) != len(comment.cells) or not is_number(cells[-1].strip())
