"""Write the centres of objects as DeepLabCut's multi-animal table, which analysis tools read.

Those tools divide a row's number by one rate to get its time, so the rows are evenly spaced.
"""

from pathlib import Path
from typing import NamedTuple

import numpy as np

from lrtl.clips.export.request import Request
from lrtl.clips.export.spacing import Spacing, space_rows
from lrtl.clips.export.videos import TrackIds, Video
from lrtl.clips.shot_data.measures import SUBPIXELS

SCORER, BODY_PART, COORDS = "lrtl", "centre", ("x", "y", "likelihood")
MAX_CELLS = 500_000_000  # of a table; those of absent objects count too
MEASURED, INTERPOLATED = 1.0, 0.5  # the likelihoods of a row that has a frame, and that has none


class Centres(NamedTuple):
    """The centres of n objects in frames or in rows, in the order of those."""

    places: np.ndarray  # (n,) the index of a frame in the video's frames, or the number of a row
    ids: np.ndarray  # (n,)
    values: np.ndarray  # (n, 3) of `COORDS`

    def take(self, index: np.ndarray | slice) -> Centres:
        """Select some centres."""
        return Centres(*(column[index] for column in self))


def write_dlc(request: Request, path: Path) -> str:
    """Write a table for each clip: into a folder, or the only one to a file that ends in .csv.

    Raises:
        ValueError: a file cannot hold the clips, or a clip has no objects or too many.
    """
    is_file, lines = path.suffix.lower() == ".csv", []
    use_folder = f"use -o {request.out.with_suffix('')} for a folder"
    if is_file and len(request.videos) > 1:
        count = len(request.videos)
        raise ValueError(
            f"a DeepLabCut table holds one clip, not {count}; {use_folder}, or export one clip"
        )
    if not is_file:
        path.mkdir()
    for video in request.videos:
        in_frames = _centres(video)
        if not len(in_frames.ids):
            print(f"{video.name} has no objects, so it gets no table")
            continue
        spacing = space_rows(video)
        if is_file and spacing.parts[-1].start:
            problem = f"{video.name} has long pauses, after which a table's name gives its time"
            raise ValueError(f"{problem}; {use_folder}")
        in_rows = _in_rows(in_frames, spacing)
        _explain(video.name, spacing)
        if any(video.slots(shot)[-1] != shot.frames[-1].position for shot in video.shots):
            print(f"{video.name}: the frames that are missing from its folder have empty rows")
        for rows in spacing.parts:
            parts = () if is_file else (f"{video.name}{_ending(rows, spacing)}.csv",)
            _write_table(video.name, in_rows, rows, path.joinpath(*parts))
            lines.append(f"load_poses.from_dlc_file({request.python(*parts)}, fps={spacing.fps})")
    if not lines:
        raise ValueError("there are no objects to export; look at the viewer")
    return "Load it with movement:" + (" " if len(lines) == 1 else "\n") + "\n".join(lines)


def _explain(name: str, spacing: Spacing) -> None:
    if spacing.rate is None:
        print(f"{name} has no times, so replace FPS by the frames per second of its camera")
    if spacing.is_resampled:
        print(f"{name}: the frames do not fall on evenly spaced rows, so centres are interpolated")
    if spacing.parts[-1].start:
        print(f"{name} has long pauses; a table that follows one has its first time in its name")


def _ending(rows: range, spacing: Spacing) -> str:
    """Give the end of a table's name, which has the time of its first row."""
    if not rows.start:
        return ""
    if spacing.rate is None:
        return f"_from_row_{rows.start}"
    return f"_from_{rows.start / spacing.rate:.3f}s"


def _centres(video: Video) -> Centres:
    """List every object in every frame."""
    parts, track_ids, before = [], TrackIds(), 0
    for shot in video.shots:
        rows = shot.data.measure().rows
        ids = rows["id"] + track_ids.offset(shot, int(rows["id"].max(initial=0)))
        values = rows["x"] / SUBPIXELS, rows["y"] / SUBPIXELS, np.full(len(rows), MEASURED)
        parts.append(Centres(before + rows["frame"], ids, np.stack(values, 1)))
        before += len(shot.frames)
    return Centres(*map(np.concatenate, zip(*parts, strict=True)))


def _in_rows(in_frames: Centres, spacing: Spacing) -> Centres:
    """Put centres into the rows of their frames, and interpolate the rows between two frames."""
    frames, ids, values = in_frames.take(np.lexsort((in_frames.places, in_frames.ids)))
    places = spacing.places[frames]
    exact = Centres(places.astype(int), ids, values).take(places % 1 == 0)
    goes_on = (np.diff(ids) == 0) & (np.diff(frames) == 1) & spacing.is_bridged[frames[:-1]]
    first_rows = np.floor(places[:-1]).astype(int) + 1
    counts = (np.ceil(places[1:]).astype(int) - first_rows).clip(0) * goes_on
    before = np.arange(len(counts)).repeat(counts)  # for each row between, the centre before it
    rows = first_rows[before] + np.arange(len(before)) - (counts.cumsum() - counts)[before]
    since, until = rows - places[before], places[before + 1] - rows
    weights = (since / (since + until))[:, None]
    between = (1 - weights) * values[before] + weights * values[before + 1]
    between[:, 2] = np.where(np.minimum(since, until) < 1, MEASURED, INTERPOLATED)
    both = Centres(*map(np.concatenate, zip(exact, (rows, ids[before], between), strict=True)))
    return both.take(np.argsort(both.places, kind="stable"))


def _write_table(name: str, in_rows: Centres, rows: range, path: Path) -> None:
    """Write some rows, numbered from 0."""
    centres = in_rows.take(slice(*in_rows.places.searchsorted([rows.start, rows.stop])))
    ids = np.unique(centres.ids if len(centres.ids) else in_rows.ids[:1])
    if len(rows) * len(ids) * len(COORDS) > MAX_CELLS:
        size = f"{len(ids):,} objects in {len(rows):,} rows"
        raise ValueError(f"{name} has {size}, too many for this table; use --to csv")
    header = {
        "scorer": [SCORER] * len(COORDS) * len(ids),
        "individuals": [f"id_{number}" for number in ids for _ in COORDS],
        "bodyparts": [BODY_PART] * len(COORDS) * len(ids),
        "coords": COORDS * len(ids),
    }
    columns = ids.searchsorted(centres.ids)
    starts = centres.places.searchsorted(np.arange(rows.start, rows.stop + 1)).tolist()
    with path.open("w", encoding="utf-8", newline="") as file:
        for level, names in header.items():
            print(level, *names, sep=",", file=file)
        for row in range(len(rows)):
            own = slice(starts[row], starts[row + 1])
            # pandas takes a first row without any value for a part of the header.
            cells = [",,0.0" if row == 0 else ",,"] * len(ids)
            placed = zip(columns[own].tolist(), centres.values[own].tolist(), strict=True)
            for column, values in placed:
                cells[column] = "{:.2f},{:.2f},{:.1f}".format(*values)
            file.write(f"{row},{','.join(cells)}\n")
