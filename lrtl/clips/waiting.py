"""The clips that a call was given and has not finished, so that an export can name them."""

import os
from collections.abc import Collection, Iterable
from pathlib import Path

from lrtl.clips.clip_masks import read_sources
from lrtl.clips.records import read_json, write_json

WAITING = ".waiting.json"  # in an output folder, while any clip is waiting


def expect(out: Path, clips: Iterable[Path]) -> None:
    """Note that an output folder is to get the results of some clips."""
    _write(out, {*_read(out), *(os.path.abspath(clip) for clip in clips)} - _begun(out))


def settle(out: Path, finished: Iterable[Path | str]) -> None:
    """Stop expecting the clips that are finished, and those that no longer exist."""
    _write(out, {*filter(os.path.exists, _read(out))} - {*map(os.path.abspath, finished)})


def unfinished(out: Path, shots: Collection[str], clips: Iterable[Path]) -> list[str]:
    """Name the shots and clips that an output folder lacks, given those that it has masks of."""
    waiting = {*_read(out)} - _begun(out) - {*map(str, clips)}
    return [name for name in read_sources(out) if name not in shots] + sorted(waiting)


def _begun(out: Path) -> set[str]:
    """List the clips whose shots the folder's index names."""
    return {source[0] for source in read_sources(out).values()}


def _read(out: Path) -> list[str]:
    return read_json(out / WAITING).get("clips", [])


def _write(out: Path, clips: set[str]) -> None:
    if clips:
        write_json(out / WAITING, {"clips": sorted(clips)})
    else:
        (out / WAITING).unlink(missing_ok=True)
