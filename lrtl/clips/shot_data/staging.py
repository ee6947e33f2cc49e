"""Let one process at a time read or change the results in an output folder.

New files are first written to a stage, which has the folder's layout. Renaming the stage commits
them. If a process dies while they move, the next one that holds the folder moves the rest.
A stage replaces or removes only files that lrtl wrote, and moves any other aside.
"""

import os
import shutil
from collections.abc import Generator, Iterator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from filecmp import cmp
from pathlib import Path

from lrtl.clips.clip_masks import COLLECTION_LOCK, VIDEOS, WORK, collection_around, has_shots
from lrtl.clips.shot_data.ownership import Written, place_for, say_kept
from lrtl.files.locks import locked
from lrtl.files.whole import PARTIAL, SUMS, whole_folder

STAGE = f"{WORK}/shots.staged"
NEW_SHOT = f"{WORK}/shots.new{PARTIAL}"  # a stage that is written while the folder is not held
LOCK = f"{WORK}/shots.lock"
ABOVE = "collection.staged"  # in a stage: the files of the collection around the output folder
REMOVED = ".removed"  # in a stage, behind the name of a file that is to be deleted
MOVED = ".moved"  # in a stage, behind the new name of a file; it holds the old name
RELEASED = ".released"  # in a stage, behind the name of a file that needs no keeping
REPLACED = ".replaced"  # in a stage of 0.11.0: a folder of ids that has been taken out

_held = ContextVar("held", default=frozenset[Path]())


@contextmanager
def holding(out: Path, with_collection: bool = False) -> Generator[None]:
    """Wait until no other process reads or changes an output folder's results, and hold them.

    A collection is always held before its videos, so that no two processes wait for each other.
    """
    root = collection_around(out) if with_collection or (out / STAGE).is_dir() else None
    with ExitStack() as stack:
        if root:
            stack.enter_context(holding_collection(root))
        if has_shots(out):
            stack.enter_context(_lock(out / LOCK))
            _move_staged(out)
        yield


@contextmanager
def holding_collection(root: Path) -> Generator[None]:
    """Do what `holding` does for the table and the viewer of a collection."""
    with _lock(root / COLLECTION_LOCK):
        for stage in root.glob(f"{VIDEOS}/*/{STAGE}/"):
            with _lock(stage.parents[1] / LOCK):
                _move_staged(stage.parents[1])
        yield


def finish_staged(out: Path) -> None:
    """Finish a change that a killed process has committed, if there is one."""
    with holding(out):
        pass


@contextmanager
def staged(out: Path) -> Generator[Path]:
    """Give an empty stage in a folder that is held. Its files take their places on success."""
    with whole_folder(out / STAGE, record=False) as stage:
        yield stage
        _keep_others(out, stage)
    _move_staged(out)


@contextmanager
def new_shot(out: Path) -> Generator[Path]:
    """Give an empty stage for `commit`, to the one call that segments into an output folder."""
    shutil.rmtree(stage := out / NEW_SHOT, ignore_errors=True)
    stage.mkdir(parents=True)
    try:
        yield stage
    finally:
        shutil.rmtree(stage, ignore_errors=True)


def commit(out: Path, stage: Path) -> None:
    """Let the files of `new_shot` take their places in a folder that is held."""
    _keep_others(out, stage)
    stage.rename(out / STAGE)
    _move_staged(out)


def stage_move(stage: Path, old: str, new: str) -> None:
    """Have a file or folder of the output folder moved before a stage's other changes."""
    (stage / new).parent.mkdir(parents=True, exist_ok=True)
    (stage / f"{new}{MOVED}").write_bytes(os.fsencode(old))


def stage_removal(stage: Path, name: str) -> None:
    """Have a file of the output folder deleted together with a stage's changes."""
    (stage / name).parent.mkdir(parents=True, exist_ok=True)
    (stage / f"{name}{REMOVED}").touch()


def stage_release(stage: Path, name: str) -> None:
    """Let a stage replace or remove a file that its caller has archived, or checked otherwise."""
    (stage / name).parent.mkdir(parents=True, exist_ok=True)
    (stage / f"{name}{RELEASED}").touch()


def _keep_others(out: Path, stage: Path) -> None:
    """Have the files moved aside that a stage would replace or remove, unless lrtl wrote them."""
    written, safe = Written(out), {ABOVE}  # `keep_changes` looks after a collection's files
    safe |= {os.fsdecode(marker.read_bytes()) for marker in stage.rglob(f"*{MOVED}")}
    for marker in [*stage.rglob(f"*{RELEASED}")]:
        safe.add(marker.relative_to(stage).with_suffix("").as_posix())
        marker.unlink()

    def in_the_way(folder: Path) -> Iterator[str]:
        for path in sorted(folder.iterdir()):
            new = path.with_suffix("") if path.suffix in (MOVED, REMOVED) else path
            file = new.relative_to(stage).as_posix()
            if file in safe or not os.path.lexists(old := out / file):
                continue
            if path.is_dir() and old.is_dir():
                yield from in_the_way(path)
            elif not (
                file in written or (new.is_file() and old.is_file() and cmp(new, old, False))
            ):
                yield file

    places = {file: place_for(out, file) for file in in_the_way(stage)}
    for file, place in places.items():
        stage_move(stage, file, place)
    say_kept(out, places)


@contextmanager
def _lock(path: Path) -> Generator[None]:
    """Hold a lock, unless this thread has it already, or may not write to its folder."""
    real = path.resolve()
    if real in _held.get() or not os.access(path if path.exists() else path.parent, os.W_OK):
        yield
        return
    with locked(path, wait=True):
        token = _held.set(_held.get() | {real})
        try:
            yield
        finally:
            _held.reset(token)


def _move_staged(out: Path) -> None:
    """Finish a committed stage. Every step may be interrupted and repeated."""
    if not (stage := out / STAGE).is_dir():
        return
    for marker in [*stage.rglob(f"*{MOVED}")]:
        source = out / os.fsdecode(marker.read_bytes())
        if source.exists() and source.parent.resolve().is_relative_to(out.resolve()):
            source.rename(marker.with_suffix(""))
        marker.unlink()
    for marker in [*stage.rglob(f"*{REMOVED}")]:
        (out / marker.relative_to(stage).with_suffix("")).unlink(missing_ok=True)
        marker.unlink()
    for path in sorted(stage.iterdir()):
        if path.name != REPLACED:
            _merge(path, out.resolve().parent.parent if path.name == ABOVE else out / path.name)
    shutil.rmtree(stage)


def _merge(source: Path, target: Path) -> None:
    """Move a file or a folder, into any folder that is there. Checksums go last."""
    if not source.is_dir() or not target.is_dir():
        source.replace(target)
        return
    for path in sorted(source.iterdir(), key=lambda path: path.name == SUMS):
        _merge(path, target / path.name)
