"""Tell the outputs of `lrtl segment`, `predict` and `track` from the user's files beside them."""

import json
from contextlib import suppress
from pathlib import Path

from lrtl.compat.outputs import PREDICTED, is_first_release_prediction
from lrtl.files.whole import PARTIAL, SUMS

EARLIER = "earlier.results"  # in an output folder; no clip has such a name
WORK_MARKS = ("shots.json", "instant", "together", "*/.lrtl")  # in its folder `pipeline`


def outputs_in(folder: Path) -> set[Path]:
    """List the paths at which lrtl may have written into a folder."""
    work, found = folder / "pipeline", {folder / EARLIER}
    shots = {path.parent.name for path in folder.glob(f"*/{PREDICTED}")}
    if any(any(work.glob(mark)) for mark in WORK_MARKS):
        found |= {work, folder / "index.html"}
        shots |= {path.parent.name for path in folder.glob(f"*/{SUMS}")}
        with suppress(OSError, ValueError, TypeError):
            shots |= {*map(str, json.loads((work / "shots.json").read_bytes()))}
    for video in folder.glob("*.mp4"):
        tracks = [*map(video.with_suffix, (".csv", ".npz"))]
        if video.stem.endswith("_tracks") and all(map(Path.exists, tracks)):
            found |= {video, *tracks}
        elif is_first_release_prediction(video.with_suffix(""), video):
            shots.add(video.stem)
    for name in shots:
        is_photo = (folder / name / "objects.json").exists() and (folder / f"{name}.png").exists()
        endings = () if is_photo else ("_objects", ".mp4", "_motion.png")
        found |= {folder / f"{name}{ending}" for ending in ("", PARTIAL, ".png", *endings)}
    return found
