"""Products that appear under their final name only when they are whole, and their checksums.

A folder holds the sums of its files in `SHA256SUMS`, a file has its own in `NAME.sha256` beside it,
both in the format of `sha256sum`.
"""

import hashlib
import os
import re
import shutil
from collections.abc import Generator, Iterator
from contextlib import contextmanager, suppress
from fnmatch import fnmatchcase
from pathlib import Path
from tempfile import TemporaryDirectory

SUMS = "SHA256SUMS"
LONGEST_NAME = 228  # bytes of what a product is called after: 255 less what is put around it
PARTIAL = ".partial"  # behind the name of a folder that is being written
STAMP = ".snakemake_timestamp"  # Snakemake leaves it in the folders it tracks
RECORD = ".record.json"  # the workflow's record of what made an output
WARNINGS = ".warnings.txt"  # in an imported store; like the record, it is no part of the data


@contextmanager
def whole_file(path: Path, record: bool = True) -> Generator[Path]:
    """Give a temporary name to write to; the file gets its final name when the block succeeds.

    With `record` its checksum is written beside it. A kill between the two leaves the file without
    a record, never with that of another file.
    """
    path = Path(path)
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_name(f".{path.stem}.partial{path.suffix}")
    new_sum = sum_of(temporary)
    try:
        yield temporary
        if record:
            new_sum.write_bytes(_line(temporary, path.name).encode(errors="surrogateescape"))
            sum_of(path).unlink(missing_ok=True)
        os.replace(temporary, path)
        if record:
            os.replace(new_sum, sum_of(path))
    finally:
        temporary.unlink(missing_ok=True)
        new_sum.unlink(missing_ok=True)


@contextmanager
def whole_folder(path: Path, record: bool = True) -> Generator[Path]:
    """Give an empty temporary folder; it replaces the folder `path` when the block succeeds.

    With `record` the checksums of its files are written into it, and a folder with other files than
    its checksums show is not replaced.

    Raises:
        ValueError: there is such a folder.
    """
    path = Path(path)
    if record and (other := _unrecorded_in(path)):
        remedy = "delete it, or choose another folder"
        raise ValueError(f"{path} has files that lrtl did not write, such as {other}; {remedy}")
    temporary = path.with_name(path.name + PARTIAL)
    shutil.rmtree(temporary, ignore_errors=True)
    temporary.mkdir(parents=True)
    try:
        yield temporary
        if record:
            write_sums(temporary)
        shutil.rmtree(path, ignore_errors=True)
        temporary.rename(path)
    finally:
        shutil.rmtree(temporary, ignore_errors=True)


def check_free(out: Path, remedy: str = "choose another path with -o") -> None:
    """Raise ValueError if a path exists, even as a broken link."""
    if os.path.lexists(out):
        raise ValueError(f"{out} already exists; remove it, or {remedy}")


@contextmanager
def new_path(out: Path) -> Generator[Path]:
    """Give a temporary path for a file or folder, and move it to `out` when the block succeeds."""
    out.parent.mkdir(parents=True, exist_ok=True)
    with TemporaryDirectory(PARTIAL, ".", out.parent) as folder:
        yield Path(folder, out.name)
        check_free(out)
        Path(folder, out.name).rename(out)


def remove_recorded(folder: Path) -> None:
    """Delete the files in and below a folder that have their recorded checksums, and no others."""
    for parent, _, _ in folder.walk(top_down=False):
        if sums := listed_sums(parent / SUMS):
            for name, checksum in sums.items():
                if (
                    ".." not in Path(name).parts
                    and not Path(name).anchor
                    and has_checksum(parent / name, checksum)
                ):
                    (parent / name).unlink()
            (parent / SUMS).unlink(missing_ok=True)
    remove_empty(folder)


def remove_if_recorded(path: Path) -> None:
    """Delete a file and the checksum beside it, if the file has that checksum."""
    if has_checksum(path, (listed_sums(sum_of(path)) or {}).get(path.name)):
        path.unlink()
        sum_of(path).unlink()


def remove_empty(folder: Path) -> None:
    """Delete the folders without any file in and below a folder."""
    for parent, _, _ in folder.walk(top_down=False):
        with suppress(OSError):
            parent.rmdir()


def has_checksum(path: Path, checksum: str | None) -> bool:
    """Tell whether a path is a file with a sha256; False if none is given."""
    return bool(checksum) and path.is_file() and sha256_of(path) == checksum


def sha256_of(path: Path) -> str:
    """The sha256 of a file, in hexadecimal."""
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def sum_of(path: Path) -> Path:
    """Where the checksum of a file is recorded."""
    return path.with_name(path.name + ".sha256")


def write_sums(folder: Path) -> None:
    """Record the checksums of all files of a folder in it."""
    (folder / SUMS).write_bytes(_sums(folder).encode(errors="surrogateescape"))


def sha256_of_folder(folder: Path) -> str:
    """The sha256 of a folder's record, or of what it would be where there is none."""
    record = folder / SUMS
    return (
        sha256_of(record) if record.exists() else hashlib.sha256(_sums(folder).encode()).hexdigest()
    )


def unlisted_in(folder: Path) -> str | None:
    """Name a visible file of a folder that its checksums do not list."""
    listed = {SUMS, *(listed_sums(folder / SUMS) or ())}
    files = (path for path in folder.rglob("[!.]*") if not path.is_dir())
    names = (path.relative_to(folder).as_posix() for path in files)
    return next((name for name in names if name not in listed), None)


def _unrecorded_in(folder: Path) -> str | None:
    """Name a file of a folder that was added or changed. Hidden files count only without sums."""
    sums = listed_sums(folder / SUMS) or {}
    for path in (path for path in folder.rglob("*") if not path.is_dir()):
        name = path.relative_to(folder).as_posix()
        is_exempt = sums and (name == SUMS or path.name.startswith("."))
        if not (is_exempt or has_checksum(path, sums.get(name))):
            return name
    return None


def _sums(folder: Path) -> str:
    paths = {path.relative_to(folder).as_posix(): path for path in folder.rglob("*")}
    files = {name for name, path in paths.items() if path.is_file()} - {SUMS, STAMP, RECORD}
    return "".join(_line(paths[name], name) for name in sorted(files))


def listed_sums(record: Path) -> dict[str, str] | None:
    """Read the checksums of a record by the names of their files; None if it is not intact."""
    try:
        text = record.read_text("utf-8")
    except FileNotFoundError, UnicodeDecodeError:
        return None
    sums = {name: one for one, name in re.findall(r"(?m)^([0-9a-f]{64})  (.+)$", text)}
    return sums if text.endswith("\n") and len(sums) == text.count("\n") else None


def check_record(record: Path, names: str = "*") -> Iterator[tuple[Path, str | None]]:
    """Check the files of a record, `NAME.sha256` or `SHA256SUMS`, one after the other.

    Args:
        record: the record; the names in it are relative to its folder.
        names: a pattern; of files that do not match it only the presence is checked.

    Yields:
        Path and what is wrong with it: "damaged", "missing" or None; a record that cannot be read
        is itself damaged or missing.
    """
    if not (sums := listed_sums(record)):
        yield record, "damaged" if record.exists() else "missing"
        return
    for name, digest in sums.items():
        path = record.parent / name
        if not path.is_file():
            yield path, "missing"
        elif fnmatchcase(name, names) and sha256_of(path) != digest:
            yield path, "damaged"
        else:
            yield path, None


def check_folder(folder: Path, names: str = "*") -> None:
    """Raise ValueError if a file of a product is missing, or one that matches `names` damaged."""
    for path, fault in check_record(Path(folder) / SUMS, names):
        if fault:
            raise ValueError(f"{path} is {fault}")


def check_file(path: Path) -> None:
    """Raise ValueError unless a file is as it was recorded."""
    path = Path(path)
    found = dict(check_record(sum_of(path)))
    for name, fault in found.items():
        if fault:
            raise ValueError(f"{name} is {fault}")
    if list(found) != [path]:
        raise ValueError(f"{sum_of(path)} is damaged")


def checked(path: Path) -> Path:
    """A file or a folder that is as it was recorded; one without a record is somebody else's.

    Raises:
        ValueError: it is not; the file is named.
    """
    path = Path(path)
    record = path / SUMS if (path / SUMS).exists() else sum_of(path)
    try:
        if record.name == SUMS:
            check_folder(path)
        elif record.exists():
            check_file(path)
    except ValueError as error:
        remedy = f"delete {path} and run its rule again; if you changed it, delete {record} alone"
        raise ValueError(f"{error}; {remedy}") from error
    return path


def _line(path: Path, name: str) -> str:
    return f"{sha256_of(path)}  {name}\n"
