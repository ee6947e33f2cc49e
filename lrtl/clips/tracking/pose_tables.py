"""Map the tables of DeepLabCut and SLEAP that have columns for each body part to entries."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence

from lrtl.clips.tracking.entries import (
    MIN_SLEAP_SCORE,
    Entry,
    Reading,
    has_scores,
    likelihood,
    sleap_score,
)
from lrtl.clips.tracking.text_tables import Row, Table, plain

# DeepLabCut names an extracted frame after its index. Its predictions have the index alone.
IMAGE_NAME = re.compile(r"(?P<video>.*/)?(?:img)?(?P<frame>\d+)(?:\.(?:png|jpe?g|00?))?", re.I)
MAX_CELLS = 2_000_000  # rows times columns; the omitted cells of a short row take time too


def is_sleap_header(row: Row) -> bool:
    """Tell whether a row has SLEAP's headings, such as `frame_idx` and `nose.x`."""
    headings = {cell.lower() for cell in row.cells}
    return "frame_idx" in headings and any(heading.endswith(".x") for heading in headings)


def read_poses(table: Table) -> Reading | None:
    """Read a table with columns for each body part. Return None for any other layout.

    Raises:
        ValueError: the table is too large. Listing the entries raises it if the header is
            incomplete, or a frame or score is unknown.
    """
    titles, header, rows = table
    if header is None:
        return None
    words = {cell.lower() for row in titles for cell in row.cells}
    if len(words & {"scorer", "bodyparts"}) + (_level(header) == "coords") >= 2:
        reading = Reading(_of_deeplabcut(titles, header, rows), "as a table of DeepLabCut")
    elif is_sleap_header(header) and not {"x", "y"} <= {*header.cells}:
        reading = Reading(_of_sleap(header, rows), "as a table of SLEAP", MIN_SLEAP_SCORE)
    else:
        return None
    if (width := len(header.cells)) * len(rows) > MAX_CELLS:
        raise ValueError(
            f"{header.origin} begins {len(rows):,} rows of {width:,} columns, above the limit "
            f"of {MAX_CELLS:,} cells; keep the rows of a few labelled frames"
        )
    return reading


def _level(row: Row) -> str:
    """Return the word with which DeepLabCut begins a row of its header."""
    return next(filter(None, row.cells), "").lower()


def _of_deeplabcut(titles: list[Row], header: Row, rows: list[Row]) -> Iterator[Entry]:
    words = [*map(_level, titles)]
    scorer = max((n for n, word in enumerate(words) if word == "scorer"), default=len(words))
    levels = titles[scorer + 1 :]
    if not levels or _level(header) != "coords" or "x" not in map(str.lower, header.cells):
        expected = "the rows scorer, bodyparts and coords, as DeepLabCut writes them"
        raise ValueError(f"{header.origin} ends an incomplete header; expected {expected}")
    names = [" ".join(row.cell(n) for row in levels) for n in range(len(header.cells))]
    parts = _group_columns(header, [*zip(names, header.cells, strict=True)], "likelihood")
    start, first_value, *_ = (n for n, cell in enumerate(header.cells) if cell)
    for row in rows:
        image = "/".join(row.cells[start:first_value]).replace("\\", "/")
        if not (match := IMAGE_NAME.fullmatch(plain(image))):
            remedy = "name it as img0012.png, with its frame number from 0"
            raise ValueError(f"{row.origin}: the frame of {image!r} is unknown; {remedy}")
        frame, video = match["frame"], match["video"] or "./"
        for name, (x, y, score) in parts.items():
            scored = likelihood(row, score)
            yield Entry(row, row.cell(x), row.cell(y), frame, name, "", name, video, *scored)


def _of_sleap(header: Row, rows: list[Row]) -> Iterator[Entry]:
    """Read a row for each instance, or a row for each frame with columns such as `inst0.nose.x`."""
    find = {cell.lower(): n for n, cell in enumerate(header.cells)}.get
    parts = _group_columns(header, [cell.rpartition(".")[::2] for cell in header.cells], "score")
    is_scored = has_scores(rows, [score for _, _, score in parts.values() if score is not None])
    nodes = []
    for heading, columns in parts.items():
        prefix, _, part = heading.partition(".")
        track, instance = find(f"{prefix.lower()}.track"), find(f"{prefix.lower()}.score")
        if track is None:
            part, track, instance = heading, find("track"), find("instance.score", find("score"))
        nodes.append((heading, part, track, instance, *columns))
    for row in rows:
        frame = row.cell(find("frame_idx"))
        video = " ".join(row.cell(find(k)) for k in ("video_path", "video_idx", "video")).strip()
        for heading, part, track, instance, x, y, score in nodes:
            name = f"{animal} {part}" if (animal := row.cell(track)) else heading
            scored = sleap_score(row, score if is_scored else None, instance)
            yield Entry(row, row.cell(x), row.cell(y), frame, name, animal, part, video, *scored)


def _group_columns(
    header: Row, columns: Sequence[tuple[str, ...]], score: str
) -> dict[str, tuple[int, int, int | None]]:
    """Find the columns x, y and `score` of each body part, given each column's part and axis."""
    columns = [(part, axis.lower()) for part, axis in columns]
    parts = [part for part, axis in columns if axis in ("x", "y")]
    counts, places = Counter(columns), {column: n for n, column in enumerate(columns)}
    for part in parts:
        if not counts[part, "x"] == counts[part, "y"] == 1:
            raise ValueError(f"{header.origin}: {part!r} needs one column x and one column y")
    return {p: (places[p, "x"], places[p, "y"], places.get((p, score))) for p in parts}
