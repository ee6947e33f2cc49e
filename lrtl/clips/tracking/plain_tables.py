"""Map tables with a row for each point to entries: a person's, ImageJ's, napari's and SLEAP's."""

import re
from collections.abc import Iterator

from lrtl.clips.tracking.entries import (
    MIN_LIKELIHOOD,
    MIN_SLEAP_SCORE,
    Entry,
    Reading,
    has_scores,
    likelihood,
    sleap_score,
)
from lrtl.clips.tracking.text_tables import (
    EXPECTED,
    Row,
    Table,
    is_missing,
    is_number,
    plain,
    required_number,
    to_number,
)
from lrtl.files.cells import NOT_TEXT

_AXIS = r"(pos(ition)?|point|pixel|cent(er|re|roid))?{}(pos(ition)?|coord(inate)?)?(px|pixels?)?"
PART = r"bodypart|node"
# Of several such columns, the kind that comes first here has the names.
NAMES = (r"(point|track|marker)?name", PART, r"label", r"(point|track)(id|n)?|id")
HEADINGS = {  # in lower case, without spaces and punctuation
    "x": _AXIS.format("x"),
    "y": _AXIS.format("y"),
    "frame": r"t|(query|start)?frames?(n|no|nr|num|number|index|idx|id)?",
    "slice": r"slicen?",
    "name": "|".join(NAMES),
    "time": r"(time(stamp)?|t)(m?s|sec|seconds)|time(stamp)?|seconds",
    "animal": r"(track|animal|individual)(s|id|name)?",
    "video": r"(video|movie|clip)(file)?(path|name|id|idx|index)?",
    "file": r"(file|image)(name|path)?|path|source|label",  # ImageJ's label begins with the file
    "likelihood": r"likelihood",
    "visibility": r"visibility|(is)?visible",
}
VIDEO_FILE = re.compile(r".+\.(mp4|m4v|mov|avi|mkv|webm|mpe?g|wmv|mts|h264)(?=:|$)", re.IGNORECASE)
IMAGE_FILE = re.compile(r"(?P<folder>.*/|)[^/]+\.(png|jpe?g|tiff?|bmp|webp)", re.IGNORECASE)
MAX_LISTED_COLUMNS = 8


def is_plain_header(row: Row) -> bool:
    """Tell whether a row has headings for x and y."""
    candidates = [cell for cell in {*row.cells} if re.search("[xy]", plain(cell).lower())]
    return {"x", "y"} <= _headings(candidates).keys()


def begins_with_names(header: Row) -> bool:
    """Tell whether the first column has the names of points or animals."""
    return bool({"name", "animal"} & _headings(header.cells[:1]).keys())


def read_plain(table: Table) -> Reading:
    """Read a table with a row for each point.

    Raises:
        ValueError: the meaning of the columns is ambiguous.
    """
    _, header, rows = table
    columns, first_frame = _by_header(header, rows) if header else (_by_position(rows), 0)
    read = ", ".join(f"{key} from column {n + 1}" for key, n in columns.items())
    counted = "frames count from 1, as in ImageJ" if first_frame else "frames count from 0"
    when = counted if "frame" in columns else "no column is called frame, so all start in the first"
    description = f"with {read}; {when}"
    headings = enumerate(header.cells if header else [])
    if ignored := [repr(cell) for n, cell in headings if cell and n not in columns.values()]:
        more = ", ..." * (len(ignored) > MAX_LISTED_COLUMNS)
        description += f"; ignored {', '.join(ignored[:MAX_LISTED_COLUMNS])}{more}"
    min_score = MIN_LIKELIHOOD if "likelihood" in columns else MIN_SLEAP_SCORE
    return Reading(_entries(rows, columns), description, min_score, first_frame)


def _entries(rows: list[Row], columns: dict[str, int]) -> Iterator[Entry]:
    find = columns.get
    for row in rows:
        x, y, part, animal, seen = (
            row.cell(find(key)) for key in ("x", "y", "name", "animal", "visibility")
        )
        if len(row.cells) <= min(columns["x"], columns["y"]):  # perhaps with another separator
            required_number(row, x, "x")
        # lrtl's own table puts an apostrophe before a name that a spreadsheet would misread.
        part = part[1:] if part[:1] == "'" and NOT_TEXT.match(part[1:]) else part
        name = (f"{animal} {part}" if animal else part) if "name" in columns else None
        frame = row.cell(columns["frame"]) if "frame" in columns else None
        video = _video(row.cell(find("video")), is_video=True) or _video(row.cell(find("file")))
        if "likelihood" in columns:
            scored = likelihood(row, columns["likelihood"])
        else:
            scored = sleap_score(row, find("score"), find("instance score"))
        is_visible = to_number(seen) != 0 and seen.lower() not in ("false", "no")
        yield Entry(row, x, y, frame, name, animal, part, video, *scored, is_visible)


def _video(cell: str, is_video: bool = False) -> str:
    """Return the video that a cell names, if any. The images of one folder are one video."""
    cell = cell.replace("\\", "/")
    if image := IMAGE_FILE.fullmatch(cell):
        return image["folder"]
    if video := VIDEO_FILE.match(cell):
        return video[0]
    return cell if is_video else ""


def _words(cells: list[str]) -> list[str]:
    return [re.sub(r"[\W_]", "", plain(cell).lower()) for cell in cells]


def _headings(cells: list[str]) -> dict[str, list[int]]:
    """Find the columns of each of `HEADINGS`. napari calls them axes, in the order t, y, x."""
    words = _words(cells)
    found = {
        key: [n for n, match in enumerate(map(re.compile(pattern).fullmatch, words)) if match]
        for key, pattern in HEADINGS.items()
    }
    found["name"].sort(key=lambda n: [not re.fullmatch(kind, words[n]) for kind in NAMES])
    if axes := [n for n, word in enumerate(words) if re.fullmatch(r"axis\d", word)]:
        axes.sort(key=words.__getitem__)
        found |= {"x": axes[-1:], "y": axes[-2:-1], "frame": axes[:-2], "slice": [], "time": []}
    return {key: columns for key, columns in found.items() if columns}


def _by_header(header: Row, rows: list[Row]) -> tuple[dict[str, int], int]:
    """Choose the column of each value, and tell which number the first frame has."""
    found, words, cells = _headings(header.cells), _words(header.cells), {*header.cells}

    def filled(column: int) -> Iterator[str]:
        return (cell for row in rows if not is_missing(cell := row.cell(column)))

    # ImageJ numbers its rows from 1 in an unnamed column, and measures more than the place.
    is_measured = (header.cells[0], rows[0].cells[0]) == ("", "1") or {"Mean", "Ch"} & cells
    first_frame = int("slice" in found or bool(is_measured and {"X", "Frame"} <= cells))
    if frames := found.pop("frame", []) + found.pop("slice", []):  # a hyperstack has both
        used = [n for n in frames if any(to_number(cell) != first_frame for cell in filled(n))]
        found["frame"] = used or frames[:1]
    if found.pop("time", None) and not frames:
        raise ValueError(f"{header.origin} has a column of times, but no frame numbers; {EXPECTED}")
    for key in ("x", "y", "frame"):
        if len(found.get(key, ())) > 1:
            both = " and ".join(repr(header.cells[n]) for n in found[key])
            raise ValueError(f"{header.origin}: {both} could each be {key}; remove all but one")

    # These headings can mean something else in a person's own table.
    if not ("name" in found and re.fullmatch(PART, words[found["name"][0]])):
        found.pop("animal", None)
    found["file"] = [n for n in found.get("file", ()) if any(map(_video, filled(n)))]
    found["likelihood"] = [
        n for n in found.get("likelihood", ()) if all(abs(to_number(c)) <= 1 for c in filled(n))
    ]
    if {"frameidx", "node"} <= {*words}:  # SLEAP
        for key in ("score", "instance score"):
            found[key] = [n for n, word in enumerate(words) if word == key.replace(" ", "")]
        if not has_scores(rows, found["score"]):
            del found["score"]
    return {key: columns[0] for key, columns in found.items() if columns}, first_frame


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
    name = {} if is_number(row.cells[used[0]]) else {"name": used.pop(0)}
    if len(used) > 3:
        raise ValueError(f"{row.origin} has {len(used)} numbers, and no header; {EXPECTED}")
    return name | dict(zip(("frame", "x", "y")[-len(used) :], used, strict=True))
