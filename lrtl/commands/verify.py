"""`lrtl verify`: check the outputs of the workflow, and the shots of output folders."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from lrtl.clips.clip_masks import (
    FORMAT_FILE,
    MADE_OF,
    NO_MASKS,
    OBJECTS,
    WORK,
    has_results,
    has_shots,
    read_sources,
    recorded_names,
)
from lrtl.clips.records import read_json
from lrtl.clips.shot_data.faults import DamageError, UnfinishedError, remedy_in
from lrtl.clips.shot_data.mending import verify_shot
from lrtl.clips.shot_data.shot import ShotData
from lrtl.clips.shot_data.staging import holding
from lrtl.files.verify import Finding, verify


def verify_products(results: Path) -> None:
    """Check every product of a folder against its checksum.

    Args:
        results: a folder of outputs, such as results/ or that of lrtl segment.

    Raises:
        ValueError: one is damaged or missing.
    """
    checked: dict[Path, Iterable[Finding]] = {}
    for out, names in _shots_in(results):
        checked[out / MADE_OF] = _check_index(out, names)
        for name in names:
            checked[out / name] = verify_shot(ShotData(out, name))
            checked[out / f"{name}{OBJECTS}"] = ()
    counts = verify(results, checked)
    if counts["damaged"] or counts["missing"]:
        raise ValueError(f"{results} has damaged or missing files, listed above")


def _shots_in(results: Path) -> Iterator[tuple[Path, list[str]]]:
    """Yield the output folders in a folder with their shots, or the one shot that it belongs to."""
    folders = {work.parent for work in results.rglob(f"{WORK}/") if has_shots(work.parent)}
    bare = [note.parent for note in results.rglob(NO_MASKS)]  # they may have lost all records
    for out in sorted(folders | {shot.parent for shot in bare}):
        with holding(out):  # which finishes the change of a call that was killed
            names = {*read_sources(out), *recorded_names(out)}
        names |= {shot.name for shot in bare if shot.parent == out}
        yield out, sorted(name for name in names if has_results(out, name))
    if not (folders or bare) and has_shots(results.parent):
        name = results.name.removesuffix(OBJECTS)
        if name in recorded_names(results.parent):
            yield results.parent, [name]


def _check_index(out: Path, names: list[str]) -> Iterator[Finding]:
    indexed, errors = read_sources(out), []
    for name in names:
        try:
            with suppress(UnfinishedError):
                ShotData(out, name).check_index(indexed)
        except DamageError as error:
            errors += [error] if error.path == out / MADE_OF else []
    if (out / FORMAT_FILE).exists() and "format" not in read_json(out / FORMAT_FILE):
        yield Finding(out / FORMAT_FILE, "damaged", remedy_in(out))
    yield Finding(out / MADE_OF, errors[0].fault if errors else None, remedy_in(out))
