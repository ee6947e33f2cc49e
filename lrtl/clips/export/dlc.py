"""Write the centres of objects as DeepLabCut's multi-animal table, which analysis tools read."""

from array import array
from pathlib import Path

import numpy as np

from lrtl.clips.export.request import Request
from lrtl.clips.export.videos import TrackIds, Video

SCORER, BODY_PART, COORDS = "lrtl", "centre", ("x", "y", "likelihood")
MAX_CELLS = 500_000_000  # of a table; those of absent objects count too


def write_dlc(request: Request, path: Path) -> str:
    """Write a table for each clip: into a folder, or the only one to a file that ends in .csv.

    Raises:
        ValueError: a file cannot hold the clips, or a clip has no objects or too many.
    """
    is_file, written = path.suffix.lower() == ".csv", []
    if is_file and len(request.videos) > 1:
        remedy = f"use -o {request.out.with_suffix('')} for a folder, or export one clip"
        raise ValueError(f"a DeepLabCut table holds one clip, not {len(request.videos)}; {remedy}")
    if not is_file:
        path.mkdir()
    for video in request.videos:
        parts = () if is_file else (f"{video.name}.csv",)
        if len(centres := _centres(video)):
            _write_table(video, centres, path.joinpath(*parts))
            written.append(parts)
        else:
            print(f"{video.name} has no objects, so it gets no table")
    if not written:
        raise ValueError("there are no objects to export; look at the viewer")
    return (
        f"Load it with movement: load_poses.from_dlc_file({request.python(*written[0])}, fps=FPS)"
    )


def _centres(video: Video) -> np.ndarray:
    """List the frame, id, x and y (n, 4) of every object in every frame."""
    values, track_ids = array("d"), TrackIds()
    for shot in video.shots:
        for frame, _, regions in shot.objects():
            for region in regions:
                values.extend([frame.position, track_ids.of(shot, region), *region.centre])
    return np.array(values).reshape(-1, 4)


def _write_table(video: Video, centres: np.ndarray, path: Path) -> None:
    """Write a row for each frame from 0 on, because readers take a row's number for its time."""
    ids, columns = np.unique(centres[:, 1].astype(int), return_inverse=True)
    count = video.frames[-1].position + 1
    if count * len(ids) * len(COORDS) > MAX_CELLS:
        size = f"{len(ids):,} objects in {count:,} frames"
        raise ValueError(f"{video.name} has {size}, too many for this table; use --to csv")
    header = {
        "scorer": [SCORER] * len(COORDS) * len(ids),
        "individuals": [f"id_{number}" for number in ids for _ in COORDS],
        "bodyparts": [BODY_PART] * len(COORDS) * len(ids),
        "coords": COORDS * len(ids),
    }
    starts = centres[:, 0].searchsorted(np.arange(count + 1))
    with path.open("w", newline="") as file:
        for level, names in header.items():
            print(level, *names, sep=",", file=file)
        for frame in range(count):
            cells = [",,"] * len(ids)
            for row in range(*starts[frame : frame + 2]):
                cells[columns[row]] = "{:.2f},{:.2f},1.0".format(*centres[row, 2:])
            print(frame, *cells, sep=",", file=file)
