"""Keep the outputs that a call replaces, and put them back.

The copy of `results/PATH` is `results/replaced/PATH`. Earlier copies of the same output become
`PATH.1`, `PATH.2` and so on. lrtl deletes none of them.
"""

import os
import shutil
from pathlib import Path

from lrtl.files.whole import sum_of
from lrtl.workflow.jobs import Job

RESULTS = Path("results")
REPLACED = RESULTS / "replaced"


def kept_copies(job: Job) -> list[Path]:
    """List the kept copies of an expensive job's output, the latest first."""
    if not job.step.is_expensive or not job.home.is_relative_to(RESULTS):
        return []
    latest = _copy_of(job.home)
    return [latest] * latest.is_dir() + [*_earlier(latest).values()]


def keep_copy(output: Path) -> Path | None:
    """Keep a file or folder of `RESULTS`, and return the new path of the copy that was the latest.

    The files are hard links where the file system has them, so this takes no time and no space.
    """
    if not output.is_relative_to(RESULTS):
        return None
    copy = _copy_of(output)
    partial = copy.with_name(f".{copy.name}.partial")
    remove(partial)
    partial.parent.mkdir(parents=True, exist_ok=True)
    if output.is_dir():
        shutil.copytree(output, partial, copy_function=_link_or_copy, ignore_dangling_symlinks=True)
    else:
        _link_or_copy(str(output), str(partial))
    number = max(_earlier(copy), default=0) + 1
    earlier = copy.rename(f"{copy}.{number}") if copy.exists() else None
    partial.rename(copy)
    return earlier


def put_back(copy: Path, home: Path) -> None:
    """Move a kept copy to its place, and give it a new date for the rules of users.

    The output that is there is deleted, so keep it first.
    """
    partial = home.with_name(f".{home.name}.restored")
    remove(partial)
    shutil.copytree(copy, partial, copy_function=_link_or_copy)  # it may be another file system
    remove(home)
    partial.rename(home)
    remove(copy)
    for path in (home, *home.iterdir()):
        os.utime(path)


def remove(path: Path) -> None:
    """Delete a file, link or folder, if it exists."""
    if path.is_dir() and not path.is_symlink():
        shutil.rmtree(path)
    else:
        path.unlink(missing_ok=True)
        sum_of(path).unlink(missing_ok=True)


def _copy_of(output: Path) -> Path:
    return REPLACED / output.relative_to(RESULTS)


def _earlier(latest: Path) -> dict[int, Path]:
    """Find the numbered copies beside the latest one, the highest number first."""
    paths = latest.parent.iterdir() if latest.parent.is_dir() else ()
    found = {p.suffix[1:]: p for p in paths if p.stem == latest.name and p.suffix[1:].isdecimal()}
    return {int(number): found[number] for number in sorted(found, key=int, reverse=True)}


def _link_or_copy(source: str, target: str) -> None:
    try:
        os.link(source, target)
    except OSError:
        shutil.copy2(source, target)
