"""The file `objects.json`, which both drivers write beside the PNGs of objects."""

import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np

from lrtl.objects.labels import OBJECTS_FILE


def describe_object(
    frames: np.ndarray, areas: np.ndarray, names: Sequence[str], pixels: int
) -> dict[str, Any]:
    """Describe when an object is present, and its mean fraction of the frame.

    Args:
        frames: (n,) the rising indices of the frames that show it.
        areas: (n,) its pixels in those.
        names: of all frames.
        pixels: of one frame.
    """
    first, last = int(frames[0]), int(frames[-1])
    return {
        "frames": len(frames),
        "first": names[first],
        "last": names[last],
        "missed": last - first + 1 - len(frames),
        "share": round(float(areas.mean()) / pixels, 6),
    }


def write_description(
    folder: Path, found: dict[Any, dict[str, Any]], stability: float | None, **optional: Any
) -> dict[str, Any]:
    """Write the file into an unfinished folder, and return its content.

    Args:
        folder: of the PNGs.
        found: a result of `describe_object` for each id.
        stability: see `Stability`.
        optional: further keys, such as `scene` and `uncertain`, which are left out if empty.
    """
    content = {"objects": len(found), "stability": stability, "found": found}
    content |= {key: value for key, value in optional.items() if value}
    (folder / OBJECTS_FILE).write_text(json.dumps(content, indent=1) + "\n", "utf-8")
    return content
