"""Read query points from a text table, as people, spreadsheets, ImageJ and napari save it."""

import csv
import logging
import re
import unicodedata
from pathlib import Path

import numpy as np

from lrtl.clips.export.table import NOT_TEXT
from lrtl.clips.tracking.pose_tables import COLUMNS, Row, labelled_points, program_of
from lrtl.clips.tracking.queries import MAX_POINTS, Queries
from lrtl.settings.layers import decode_text

SEPARATORS = ("\t", ";", "|", " ", ",", ":")  # a comma comes late, because it may be a decimal mark
MAX_BYTES, MAX_TITLE_LINES = 2**25, 20
NUMBER = re.compile(r"[+-]?(\d+[.,]?\d*|[.,]\d+)(e[+-]?\d+)?", re.IGNORECASE)
GROUPED = re.compile(r"\d{1,3}([ ',.])\d{3}(?!\1)[.,]\d+|\d{1,3}([ '])\d{3}")  # 1,234.5 or 1 234
_AXIS = r"(pos(ition)?|point|pixel|cent(er|re|roid))?{}(pos(ition)?|coord(inate)?)?(px|pixels?)?"
# Of several such columns, the kind that comes first here has the names.
NAMES = (r"(point|track|marker)?name", r"bodypart|node", r"label", r"(point|track)(id|n)?|id")
HEADINGS = {  # in lower case, without spaces and punctuation
    "x": _AXIS.format("x"),
    "y": _AXIS.format("y"),
    "frame": r"t|(query|start)?frames?(n|no|nr|num|number|index|idx|id)?",
    "slice": r"slicen?",
    "name": "|".join(NAMES),
    "time": r"(time(stamp)?|t)(m?s|sec|seconds)|time(stamp)?|seconds",
}
SUMMARIES = ("total", "sum", "mean", "average")  # as spreadsheets and ImageJ label such rows
EXPECTED = "write the header frame,x,y and then one point per row, in pixels"

logger = logging.getLogger(__name__)


def read_points(path: Path) -> Queries:
    """Read a table of points, and log how its columns were understood.

    Raises:
        ValueError: the file has no points, too many, or a row that is ambiguous or not a point.
    """
    lines = _lines(path)
    for separator in ",;\t" if lines else "":
        if program := program_of(_row(path, *lines[0], separator)):
            return _read_poses(path, program, [_row(path, *line, separator) for line in lines])
    header, rows = _split(path, lines)
    if not rows:
        raise ValueError(f"{path} has no points; {EXPECTED}")
    if header:
        columns, first_frame = _by_header(header, rows)
    else:
        columns, first_frame = _by_position(rows), 0
    width = len((header or rows[0]).cells)
    for row in rows:
        if any(cell.lower() in SUMMARIES for cell in row.cells[:2]):
            raise ValueError(f"{row.origin} looks like a summary of the points; remove that row")
        if any(row.cells[width:]):
            remedy = "with decimal commas, separate the columns by semicolons"
            raise ValueError(f"{row.origin} has more than {width} columns; {remedy}")
    queries = _queries(rows, columns, first_frame)
    read = ", ".join(f"{key} from column {n + 1}" for key, n in columns.items())
    counted = "frames count from 1, as in ImageJ" if first_frame else "frames count from 0"
    when = counted if "frame" in columns else "no column is called frame, so all start in the first"
    logger.info(f"{path}: read {len(rows)} point{'s' * (len(rows) > 1)}, with {read}; {when}")
    return queries


def _read_poses(path: Path, program: str, table: list[Row]) -> Queries:
    rows = labelled_points(table)
    if not 0 < len(rows) <= MAX_POINTS:
        remedy = f"keep the rows of a few labelled frames, with at most {MAX_POINTS:,} points"
        raise ValueError(f"{path} has {len(rows):,} labelled points; {remedy}")
    frames = len({row.cell(COLUMNS["frame"]) for row in rows})
    each = f" in {frames} frames; each starts a track of its own" if frames > 1 else ""
    logger.info(f"{path}: read as a table of {program}, with {len(rows)} labelled points{each}")
    return _queries(rows, COLUMNS, first_frame=0)


def _queries(rows: list[Row], columns: dict[str, int], first_frame: int) -> Queries:
    _check_marks(rows, [columns[key] for key in columns if key != "name"])
    points = np.stack([_numbers(rows, columns[axis], axis) for axis in "xy"], 1)
    frames = _numbers(rows, columns["frame"], "frame") - first_frame if "frame" in columns else None
    names = [row.cell(columns["name"]) for row in rows] if "name" in columns else []
    # lrtl's own table puts an apostrophe before a name that a spreadsheet would misread.
    names = [name[1:] if name[:1] == "'" and NOT_TEXT.match(name[1:]) else name for name in names]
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


def _row(path: Path, number: int, line: str, separator: str) -> Row:
    line = " ".join(line.split()) if separator == " " else line
    try:
        cells = next(csv.reader([line], delimiter=separator, skipinitialspace=True))
    except csv.Error as error:
        raise ValueError(f"{path}, row {number} cannot be read ({error}); {EXPECTED}") from None
    return Row(f"{path}, row {number}", [cell.strip() for cell in cells])


def _split(path: Path, lines: list[tuple[int, str]]) -> tuple[Row | None, list[Row]]:
    """Find the first line that is a header or a point, and split all lines by its separator."""

    def rows(start: int, separator: str) -> list[Row]:
        return [_row(path, *line, separator) for line in lines[start:] if not _is_comment(line[1])]

    def with_named_points(start: int, separator: str, has_names: bool) -> list[Row]:
        """Keep a row such as `# 2,90,60` if the first column has names."""
        kept = []
        for number, line in lines[start:]:
            row = _row(path, number, line, separator)
            is_like_point = separator != " " and sum(map(_is_number, row.cells[1:])) >= 2
            if not _is_comment(line):
                kept.append(row)
            elif is_like_point and has_names and re.fullmatch(r"#\s+\d+", row.cells[0]):
                logger.warning(f"{row.origin} is read as the point {row.cells[0]!r}")
                kept.append(row)
            elif is_like_point:
                logger.warning(f"{row.origin} is left out as a comment; quote it if it is a name")
        return kept

    for index, (number, line) in enumerate(lines[:MAX_TITLE_LINES]):
        for separator in sorted(SEPARATORS, key=" ".__eq__):  # a heading may hold spaces
            header = _row(path, number, line.removeprefix("#"), separator)
            is_header = {"x", "y"} <= _headings(header).keys()
            if is_header and not (
                _is_comment(line) and _is_prose(header, lines[index + 1 :], separator)
            ):
                has_names = 0 in _headings(header).get("name", ())
                return header, with_named_points(index + 1, separator, has_names)
    for separator in SEPARATORS:
        found = rows(0, separator)
        cells = [cell for cell in found[0].cells if cell] if found else []
        if len(cells) > 1 and all(map(_is_number, cells[len(cells) > 2 :])):
            return None, with_named_points(0, separator, not _is_number(cells[0]))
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
    found["name"].sort(key=lambda n: [not re.fullmatch(kind, words[n]) for kind in NAMES])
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


def _by_position(rows: list[Row]) -> dict[str, int]:
    """Read rows without a header as x and y, after an optional name and an optional frame."""
    row = rows[0]
    used = [n for n, cell in enumerate(row.cells) if cell]
    is_counting = [row.cells[n] for n in used] == [*map(str, range(len(used)))]
    if len(rows) > 1 and is_counting:
        raise ValueError(f"{row.origin} numbers the columns, as pandas does; {EXPECTED}")
    for other in rows:
        if any(cell and n not in used for n, cell in enumerate(other.cells[: len(row.cells)])):
            raise ValueError(f"{other.origin} fills other columns than the first row; {EXPECTED}")
    name = {} if _is_number(row.cells[used[0]]) else {"name": used.pop(0)}
    if len(used) > 3:
        raise ValueError(f"{row.origin} has {len(used)} numbers, and no header; {EXPECTED}")
    return name | dict(zip(("frame", "x", "y")[-len(used) :], used, strict=True))


def _check_marks(rows: list[Row], columns: list[int]) -> None:
    """Refuse a number such as 1,234 unless the file shows that its mark is a decimal one."""
    cells = [(row, _plain(row.cell(n))) for row in rows for n in columns]
    unclear = re.compile(r"[1-9][.,]\d{3}")
    marks = {m for _, c in cells if not unclear.fullmatch(c) for m in re.findall("[.,]", c)[-1:]}
    for row, cell in cells:
        if unclear.fullmatch(cell) and cell[1] not in (marks or "."):
            remedy = "write it with a decimal point, and without a thousands separator"
            raise ValueError(f"{row.origin}: {cell} is ambiguous; {remedy}")


def _numbers(rows: list[Row], column: int, name: str) -> np.ndarray:
    for row in rows:
        if not _is_number(cell := row.cell(column)):
            remedy = "correct or remove that row"
            raise ValueError(f"{row.origin}: {name} is {cell!r}, expected a number; {remedy}")
    return np.array([float(_plain(row.cell(column)).replace(",", ".")) for row in rows])


def _is_number(cell: str) -> bool:
    return bool(NUMBER.fullmatch(_plain(cell))) and not cell.endswith(",")


def _plain(cell: str) -> str:
    """Remove typographic forms and thousands separators."""
    cell = unicodedata.normalize("NFKC", cell).replace("\u2212", "-").strip("'\u200b\ufeff")
    grouped = GROUPED.fullmatch(cell)
    return cell.replace(grouped[1] or grouped[2], "") if grouped else cell
