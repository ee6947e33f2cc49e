"""What the workflow and scoring know of a user's dataset, without the code that reads its files."""

import json
from contextlib import suppress
from pathlib import Path

from lrtl.files.whole import RECORD

FRAMES, ANNOTATIONS, CORRECTIONS = "JPEGImages", "Annotations", "Corrections"
LENGTH = 69  # frames that are assumed for a sequence of unknown length
# The version of the rules by which files are read. It is a setting of each job of `prepare`, so a
# new version makes the workflow compare prepared sequences with their source.
READER = {"reader": "3"}


class LayoutError(ValueError):
    """The files of a user's dataset are misnamed or misplaced."""


def counts(index: int, stem: str, last: int) -> dict[str, bool]:
    """Count every annotated frame, since sparse annotations may have only the first."""
    return {"benchmark": True, "released": True}


def annotation_warnings(prepared: Path) -> list[str]:
    """List the doubts about the ground truth of a sequence that was prepared from a folder."""
    source = json.loads((prepared / "sequence.json").read_bytes())["source"].get(ANNOTATIONS)
    if not source or "warnings" in source:
        return source["warnings"] if source else []
    with suppress(OSError, ValueError, KeyError):  # the workflow records that it has compared them
        if READER.items() <= json.loads((prepared / RECORD).read_bytes())["settings"].items():
            return []
    return [
        f"{prepared} is from an earlier release, which misread some kinds of mask; "
        "let snakemake check it by asking for that folder, or run `lrtl prepare` again"
    ]
