"""The clips that a call was given and has not finished, so that an export can name them."""

import os
from collections.abc import Collection, Iterable, Mapping
from pathlib import Path

from lrtl.clips.clip_masks import WAITING, read_sources
from lrtl.clips.records import read_json, write_json
from lrtl.clips.references import locate, reference_to, without_folder
from lrtl.clips.shot_data.ownership import make_way


def expect(out: Path, clips: Iterable[Path]) -> None:
    """Note that an output folder is to get the results of some clips."""
    given, (waiting, errors) = {*map(reference_to, clips)}, _read(out)
    errors = {clip: error for clip, error in errors.items() if clip not in given}
    _write(out, (waiting | given) - _begun(out) | errors.keys(), errors)


def settle(out: Path, finished: Iterable[Path | str], errors: Mapping[str, str] = {}) -> None:
    """Stop expecting clips that are finished or gone, and note why others were refused."""
    waiting, earlier = _read(out)
    left = {clip for clip, path in locate(waiting, out).items() if os.path.lexists(path)}
    new = {reference_to(clip): error for clip, error in errors.items()}
    left = (left - {*map(reference_to, finished)}) | (new.keys() if _begun(out) else set())
    _write(out, left, earlier | new)


def refusals(out: Path) -> dict[str, str]:
    """Map the path of each waiting clip that a call refused to the reason."""
    _, errors = _read(out)
    return {str(path): errors[clip] for clip, path in locate(errors, out).items()}


def unfinished(out: Path, shots: Collection[str], clips: Iterable[Path]) -> list[str]:
    """Name the shots and clips that an output folder lacks, given those that it has masks of."""
    waiting = locate(_read(out)[0] - _begun(out) - {*map(reference_to, clips)}, out).values()
    return [name for name in read_sources(out) if name not in shots] + sorted(map(str, waiting))


def _begun(out: Path) -> set[str]:
    """List the clips whose shots the folder's index names."""
    return {reference_to(source[0]) for source in read_sources(out).values()}


def _read(out: Path) -> tuple[set[str], dict[str, str]]:
    """Read the references to the waiting clips, and the errors of some."""
    stored = read_json(out / WAITING)
    errors = {reference_to(c): without_folder(e) for c, e in stored.get("errors", {}).items()}
    return {*map(reference_to, stored.get("clips", []))}, errors


def _write(out: Path, clips: set[str], errors: Mapping[str, str]) -> None:
    make_way(out, WAITING)
    if clips:
        errors = {clip: error for clip, error in errors.items() if clip in clips}
        write_json(out / WAITING, {"clips": sorted(clips), "errors": errors})
    else:
        (out / WAITING).unlink(missing_ok=True)
