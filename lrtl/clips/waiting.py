"""The clips that a call was given and has not finished, so that an export can name them."""

import os
from collections.abc import Collection, Iterable, Mapping
from pathlib import Path

from lrtl.clips.clip_masks import read_sources
from lrtl.clips.records import read_json, write_json

WAITING = ".waiting.json"  # in an output folder, while any clip is waiting


def expect(out: Path, clips: Iterable[Path]) -> None:
    """Note that an output folder is to get the results of some clips."""
    given = {os.path.abspath(clip) for clip in clips}
    errors = {clip: error for clip, error in refusals(out).items() if clip not in given}
    _write(out, {*_read(out), *given} - _begun(out), errors)


def settle(out: Path, finished: Iterable[Path | str], errors: Mapping[str, str] = {}) -> None:
    """Stop expecting clips that are finished or gone, and note why others were refused."""
    left = {*filter(os.path.exists, _read(out))} - {*map(os.path.abspath, finished)}
    _write(out, left, refusals(out) | {**errors})


def refusals(out: Path) -> dict[str, str]:
    """Map the path of each waiting clip that a call refused to the reason."""
    return read_json(out / WAITING).get("errors", {})


def unfinished(out: Path, shots: Collection[str], clips: Iterable[Path]) -> list[str]:
    """Name the shots and clips that an output folder lacks, given those that it has masks of."""
    waiting = {*_read(out)} - _begun(out) - {*map(str, clips)}
    return [name for name in read_sources(out) if name not in shots] + sorted(waiting)


def _begun(out: Path) -> set[str]:
    """List the clips whose shots the folder's index names."""
    return {source[0] for source in read_sources(out).values()}


def _read(out: Path) -> list[str]:
    return read_json(out / WAITING).get("clips", [])


def _write(out: Path, clips: set[str], errors: Mapping[str, str]) -> None:
    if clips:
        errors = {clip: error for clip, error in errors.items() if clip in clips}
        write_json(out / WAITING, {"clips": sorted(clips), "errors": errors})
    else:
        (out / WAITING).unlink(missing_ok=True)
