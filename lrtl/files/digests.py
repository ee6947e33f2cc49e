"""Digests of the data in files and folders.

A digest covers data alone. It leaves out checksum files and Zarr metadata, so two releases that
compute the same values give the same digest. Every file is really read. Its size and dates only
spare reading it again.
"""

import hashlib
import json
import os
import re
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from lrtl.files.whole import SUMS, sha256_of, sum_of

MEMO = Path(".snakemake/lrtl/digests")  # in a working folder; deleting it costs only time
# A file that changed this recently could change again and keep its dates.
CLOCK_TICK_NS, COARSE_CLOCK_TICK_NS = 20_000_000, 2_000_000_000


class Digest(NamedTuple):
    """The content of a file or folder."""

    data: str  # of a file, this is its sha256
    frames: str  # of the subfolder `frames` alone, if there is one; else the same as `data`
    intact: bool | None  # whether it matches the checksums written with it; None without any

    @property
    def is_empty(self) -> bool:
        """Whether there is no data, as in a folder after a purge of its disk."""
        return self.data == _sha256("")


def digest_of(path: Path, is_input: bool = False) -> Digest | None:
    """Hash a file or folder. The result is None if it does not exist.

    In a folder with checksums only the listed files count, because a file manager may have added
    its own. In a user's folder of frames or annotations, which `is_input`, all files count.
    """
    if path.is_dir():
        files, sums = dict(_files(str(path))), path / SUMS
    elif path.exists():
        files, sums = {path.name: str(path)}, sum_of(path)
    else:
        return None
    stamp = stamp_of([*files.values(), *([str(sums)] if sums.exists() else [])])
    name = f"input {path}" if is_input and path.is_dir() else str(path)
    return Digest(*remembered(name, stamp, lambda: _hash(path, files, sums, is_input)))


def hash_values(values: Any) -> str:
    """Hash anything that JSON can hold, whatever the order of its keys."""
    return hashlib.sha256(json.dumps(values, sort_keys=True).encode()).hexdigest()


def stamp_of(files: Iterable[str]) -> str | None:
    """Hash the names, sizes and dates of files. The result is None if one has just changed."""
    stats = {file: os.stat(file) for file in files}
    changed = max((stat.st_ctime_ns for stat in stats.values()), default=0)
    tick = CLOCK_TICK_NS if changed % 10**9 else COARSE_CLOCK_TICK_NS
    if abs(time.time_ns() - changed) < tick:
        return None
    return hash_values({f: (s.st_size, s.st_mtime_ns, s.st_ctime_ns) for f, s in stats.items()})


def remembered(name: str, stamp: str | None, compute: Callable[[], Any]) -> Any:
    """Compute a JSON value, unless this working folder has it under the same name and stamp."""
    note = MEMO / hash_values(name)[:24]
    with suppress(OSError, ValueError, TypeError):
        was, value = json.loads(note.read_text())
        if stamp and was == stamp:
            return value
    value = compute()
    if stamp and MEMO.parents[1].is_dir():
        with suppress(OSError):
            MEMO.mkdir(parents=True, exist_ok=True)
            note.write_text(json.dumps([stamp, value]))
    return value


def _files(folder: str, prefix: str = "") -> Iterator[tuple[str, str]]:
    """List the relative name and the path of every file below a folder that is not hidden."""
    with os.scandir(folder) as entries:
        for entry in entries:
            if entry.name.startswith(".") or entry.name == SUMS:
                continue
            if entry.is_dir():
                yield from _files(entry.path, f"{prefix}{entry.name}/")
            elif entry.is_file():
                yield prefix + entry.name, entry.path


def _hash(path: Path, files: dict[str, str], sums: Path, is_input: bool) -> Digest:
    stated = _read_sums(sums)
    is_folder = path.is_dir()
    if stated and is_folder and not is_input:
        files = {name: file for name, file in files.items() if name in stated}
    found = {name: sha256_of(Path(file)) for name, file in sorted(files.items())}
    intact = None if stated is None else bool(stated) and found == stated
    if not is_folder:
        return Digest(found[path.name], found[path.name], intact)
    lines = {name: f"{sha}  {name}" for name, sha in found.items() if "zarr.json" not in name}
    frames = [line for name, line in lines.items() if name.startswith("frames/")]
    data, frames = (_sha256("\n".join(part)) for part in (lines.values(), frames or lines.values()))
    return Digest(data, frames, intact)


def _read_sums(sums: Path) -> dict[str, str] | None:
    if not sums.exists():
        return None
    lines = re.findall(r"^(\w{64})  (.+)$", sums.read_text("utf-8", "replace"), re.MULTILINE)
    # The first release listed the checksum file in itself.
    return {name: sha for sha, name in lines if name != SUMS and not name.startswith(".")}


def _sha256(text: str) -> str:
    return hashlib.sha256(text.encode(errors="surrogateescape")).hexdigest()
