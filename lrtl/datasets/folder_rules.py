"""What the workflow and scoring know of a user's dataset, without the code that reads its files."""

import json
import re
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from lrtl.files.whole import RECORD

FRAMES, ANNOTATIONS, CORRECTIONS = "JPEGImages", "Annotations", "Corrections"
LENGTH = 69  # frames that are assumed for a sequence of unknown length
# The version of the rules by which files are read. It is a setting of each job of `prepare`, so a
# new version makes the workflow compare prepared sequences with their source.
READER = {"reader": "3"}
# A wildcard or a path variable. Snakemake has no escape for either.
SNAKEMAKE_PATTERN = re.compile(r"\{\s*\w+\s*(?:,[^{}]*)?\}|<[a-z][a-z0-9_]*>")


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


def as_inputs(paths: Iterable[Path | str]) -> list[str]:
    """Name a user's files for Snakemake.

    Raises:
        LayoutError: Snakemake would expand a part of a path.
    """
    names = [*map(str, paths)]
    for found in filter(None, map(SNAKEMAKE_PATTERN.search, names)):
        raise LayoutError(
            f"Snakemake would take the {found[0]} in {found.string} for a placeholder; rename it"
        )
    return names
