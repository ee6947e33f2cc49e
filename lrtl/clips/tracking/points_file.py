"""Read query points from a text table, as people, spreadsheets, ImageJ and napari save it."""

import csv
import logging
import re
import unicodedata
from pathlib import Path
from typing import NamedTuple

import numpy as np

from lrtl.clips.tracking.queries import MAX_POINTS, Queries
from lrtl.settings.layers import decode_text

SEPARATORS = ("\t", ";", "|", " ", ",", ":")  # a comma comes late, because it may be a decimal mark
MAX_BYTES, MAX_TITLE_LINES = 2**25, 20
NUMBER = re.compile(r"[+-]?(\d+[.,]?\d*|[.,]\d+)(e[+-]?\d+)?", re.IGNORECASE)
GROUPED = re.compile(r"\d{1,3}([ ',.])\d{3}(?!\1)[.,]\d+|\d{1,3}([ '])\d{3}")  # 1,234.5 or 1 234
_AXIS = r"(pos(ition)?|point|pixel|cent(er|re|roid))?{}(pos(ition)?|coord(inate)?)?(px|pixels?)?"
HEADINGS = {  # in lower case, without spaces and punctuation
    "x": _AXIS.format("x"),
    "y": _AXIS.format("y"),
    "frame": r"t|(query|start)?frames?(n|no|nr|num|number|index|idx|id)?",
    "slice": r"slicen?",
    "name": r"name|label|bodypart|(point|track)(id|n|name)?|id",
    "time": r"(time(stamp)?|t)(m?s|sec|seconds)|time(stamp)?|seconds",
}
SUMMARIES = ("total", "sum", "mean", "average")  # as spreadsheets and ImageJ label such rows
EXPECTED = "write the header frame,x,y and then one point per row, in pixels"

logger = logging.getLogger(__name__)


class Row(NamedTuple):
    """A line of the file that is not empty."""

    origin: str  # the file and the line's number
    cells: list[str]


def read_points(path: Path) -> Queries:
    """Read a table of points, and log how its columns were understood.

    Raises:
        ValueError: the file has no points, too many, or a row that is ambiguous or not a point.
    """
    header, rows = _split(path, _lines(path))
    if not rows:
        raise ValueError(f"{path} has no points; {EXPECTED}")
    if header:
        columns, first_frame = _by_header(header, rows)
    else:
        columns, first_frame = _by_position(rows[0]), 0
    width = len((header or rows[0]).cells)
    for row in rows:
        if any(cell.lower() in SUMMARIES for cell in row.cells[:2]):
            raise ValueError(f"{row.origin} looks like a summary of the points; remove that row")
        if any(row.cells[width:]):
            remedy = "with decimal commas, separate the columns by semicolons"
            raise ValueError(f"{row.origin} has more than {width} columns; {remedy}")
    _check_marks(rows, [columns[key] for key in columns if key != "name"])
    points = np.stack([_numbers(rows, columns[axis], axis) for axis in "xy"], 1)
    frames = _numbers(rows, columns["frame"], "frame") - first_frame if "frame" in columns else None
    names = [_cell(row, columns["name"]) for row in rows] if "name" in columns else []
    read = ", ".join(f"{key} from column {n + 1}" for key, n in columns.items())
    counted = "frames count from 1, as in ImageJ" if first_frame else "frames count from 0"
    when = "no column is called frame, so all start in the first" if frames is None else counted
    logger.info(f"{path}: read {len(rows)} point{'s' * (len(rows) > 1)}, with {read}; {when}")
    return Queries(frames, points, [row.origin for row in rows], names)


def _lines(path: Path) -> list[tuple[int, str]]:
    too_many = f"{path} is too large; the limit is {MAX_POINTS:,} points and {MAX_BYTES >> 20} MiB"
    with open(path, "rb") as file:
        if len(data := file.read(MAX_BYTES + 1)) > MAX_BYTES:
            raise ValueError(too_many)
    if "\0" in (text := decode_text(data)):
        raise ValueError(f"{path} is not a text file; save the points as CSV")
    lines = [(n, line) for n, line in enumerate(text.splitlines(), 1) if re.search(r"\w", line)]
    if len(lines) > MAX_POINTS + MAX_TITLE_LINES:
        raise ValueError(too_many)
    return lines


def _split(path: Path, lines: list[tuple[int, str]]) -> tuple[Row | None, list[Row]]:
    """Find the first line that is a header or a point, and split all lines by its separator."""

    def row(number: int, line: str, separator: str) -> Row:
        line = " ".join(line.split()) if separator == " " else line
        try:
            cells = next(csv.reader([line], delimiter=separator, skipinitialspace=True))
        except csv.Error as error:
            raise ValueError(f"{path}, row {number} cannot be read ({error}); {EXPECTED}") from None
        return Row(f"{path}, row {number}", [cell.strip() for cell in cells])

    def rows(start: int, separator: str) -> list[Row]:
        return [row(n, line, separator) for n, line in lines[start:] if not _is_comment(line)]

    for index, (number, line) in enumerate(lines[:MAX_TITLE_LINES]):
        for separator in sorted(SEPARATORS, key=" ".__eq__):  # a heading may hold spaces
            header = row(number, line.removeprefix("#"), separator)
            is_header = {"x", "y"} <= _headings(header).keys()
            if is_header and not (
                _is_comment(line) and _is_prose(header, lines[index + 1 :], separator)
            ):
                return header, rows(index + 1, separator)
    for separator in SEPARATORS:
        found = rows(0, separator)
        cells = [cell for cell in found[0].cells if cell] if found else []
        if len(cells) > 1 and all(map(_is_number, cells[len(cells) > 2 :])):
            return None, found
    raise ValueError(f"{path} has no columns x and y, and does not begin with a point; {EXPECTED}")


def _is_comment(line: str) -> bool:
    return bool(re.match(r'\s*#+\s|"?sep=', line))


def _is_prose(comment: Row, after: list[tuple[int, str]], separator: str) -> bool:
    """Tell a comment that mentions x and y from a header as NumPy writes it."""
    cells = after[0][1].split(separator.strip(" ") or None) if after else []
    return len(cells) != len(comment.cells) or not _is_number(cells[-1].strip())


def _headings(header: Row) -> dict[str, list[int]]:
    """Find the columns of each of `HEADINGS`. napari calls them axes, in the order t, y, x."""
    words = [re.sub(r"[\W_]", "", _plain(cell).lower()) for cell in header.cells]
    found = {
        key: [n for n, word in enumerate(words) if re.fullmatch(pattern, word)]
        for key, pattern in HEADINGS.items()
    }
    if axes := [
        n
        for word, n in sorted(zip(words, range(len(words)), strict=True))
        if re.fullmatch(r"axis\d", word)
    ]:
        found = {"x": axes[-1:], "y": axes[-2:-1], "frame": axes[:-2], "name": found["name"]}
    return {key: columns for key, columns in found.items() if columns}


def _by_header(header: Row, rows: list[Row]) -> tuple[dict[str, int], int]:
    """Choose the column of each value, and tell which number the first frame has."""
    found = _headings(header)
    # ImageJ numbers its rows from 1 in an unnamed column, and measures more than the place.
    is_measured = (header.cells[0], rows[0].cells[0]) == ("", "1") or {"Mean", "Ch"} & {
        *header.cells
    }
    first_frame = int("slice" in found or bool(is_measured and {"X", "Frame"} <= {*header.cells}))
    if frames := found.pop("frame", []) + found.pop("slice", []):  # a hyperstack has both
        used = [n for n in frames if (_numbers(rows, n, "frame") != first_frame).any()]
        found["frame"] = used or frames[:1]
    if found.pop("time", None) and not frames:
        raise ValueError(f"{header.origin} has a column of times, but no frame numbers; {EXPECTED}")
    for key, columns in found.items():
        if len(columns) > 1 and key != "name":
            both = " and ".join(repr(header.cells[n]) for n in columns)
            raise ValueError(f"{header.origin}: {both} could each be {key}; remove all but one")
    return {key: columns[0] for key, columns in found.items()}, first_frame


def _by_position(row: Row) -> dict[str, int]:
    """Read a row without a header as x and y, after an optional name and an optional frame."""
    used = [n for n, cell in enumerate(row.cells) if cell]
    name = {} if _is_number(row.cells[used[0]]) else {"name": used.pop(0)}
    if len(used) > 3:
        raise ValueError(f"{row.origin} has {len(used)} numbers, and no header; {EXPECTED}")
    return name | dict(zip(("frame", "x", "y")[-len(used) :], used, strict=True))


def _check_marks(rows: list[Row], columns: list[int]) -> None:
    """Refuse a number such as 1,234 unless the file shows that its mark is a decimal one."""
    cells = [(row, _plain(_cell(row, n))) for row in rows for n in columns]
    unclear = re.compile(r"[1-9][.,]\d{3}")
    marks = {m for _, c in cells if not unclear.fullmatch(c) for m in re.findall("[.,]", c)[-1:]}
    for row, cell in cells:
        if unclear.fullmatch(cell) and cell[1] not in (marks or "."):
            remedy = "write it with a decimal point, and without a thousands separator"
            raise ValueError(f"{row.origin}: {cell} is ambiguous; {remedy}")


def _numbers(rows: list[Row], column: int, name: str) -> np.ndarray:
    for row in rows:
        if not _is_number(cell := _cell(row, column)):
            remedy = "correct or remove that row"
            raise ValueError(f"{row.origin}: {name} is {cell!r}, expected a number; {remedy}")
    return np.array([float(_plain(_cell(row, column)).replace(",", ".")) for row in rows])


def _is_number(cell: str) -> bool:
    return bool(NUMBER.fullmatch(_plain(cell))) and not cell.endswith(",")


def _plain(cell: str) -> str:
    """Remove typographic forms and thousands separators."""
    cell = unicodedata.normalize("NFKC", cell).replace("\u2212", "-").strip("'\u200b\ufeff")
    grouped = GROUPED.fullmatch(cell)
    return cell.replace(grouped[1] or grouped[2], "") if grouped else cell


def _cell(row: Row, column: int) -> str:
    return row.cells[column] if column < len(row.cells) else ""
