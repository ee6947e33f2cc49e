"""Read query points from a text table.

`text_tables` splits the file into rows. `pose_tables` or `plain_tables` maps their cells to
entries. `point_checks` then decides which entries are points to track.
"""

import logging
from pathlib import Path

import numpy as np

from lrtl.clips.tracking.plain_tables import begins_with_names, is_plain_header, read_plain
from lrtl.clips.tracking.point_checks import check_rows, select_points
from lrtl.clips.tracking.pose_tables import is_sleap_header, read_poses
from lrtl.clips.tracking.queries import Queries
from lrtl.clips.tracking.text_tables import EXPECTED, read_table, required_number

logger = logging.getLogger(__name__)


def read_points(path: Path) -> Queries:
    """Read a table of points, and log how it was understood and what was left out.

    Raises:
        ValueError: the file has no points, too many, or a row that is ambiguous or not a point.
    """
    table = read_table(path, lambda r: is_sleap_header(r) or is_plain_header(r), begins_with_names)
    if not table.rows:
        raise ValueError(f"{path} has no points; {EXPECTED}")
    reading = read_poses(table) or read_plain(table)
    check_rows(table)
    entries = select_points(reading)
    points = [(required_number(e.row, e.x, "x"), required_number(e.row, e.y, "y")) for e in entries]
    frames = [required_number(e.row, e.frame, "frame") for e in entries if e.frame is not None]
    names = [entry.name for entry in entries if entry.name is not None]
    count = f"{len(points)} point{'s' * (len(points) > 1)}"
    each = "; points of the same name each start a track" * (len({*names}) < len(names))
    logger.info(f"{path}: read {count}, {reading.description}{each}")
    return Queries(
        np.array(frames) - reading.first_frame if frames else None,
        np.array(points),
        [entry.row.origin for entry in entries],
        names,
    )
