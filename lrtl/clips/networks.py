"""The networks that `lrtl segment` trained in an output folder, up to version 0.11.0."""

from pathlib import Path

from lrtl.clips.records import read_json
from lrtl.files.runs import WEIGHTS

INDEX = "networks.json"  # in the folder of the work folders; it lists the runs of the last call


def find_networks(work: Path) -> list[Path]:
    """List the runs of the last training command; if it has left none, any that there are."""
    found = sorted(path.parent for path in work.glob(f"*/results/runs/clips/*/seed0/{WEIGHTS}"))
    latest = read_json(work / INDEX).get("runs", {})
    return [run for run in found if run.relative_to(work).as_posix() in latest] or found
