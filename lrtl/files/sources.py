"""Published files: where they are, and what was recorded of those that were fetched."""

import json
from hashlib import sha256
from pathlib import Path
from typing import NamedTuple

from lrtl.files.digests import digest_of, remembered, stamp_of
from lrtl.files.whole import sha256_of


class Source(NamedTuple):
    """Where a file is published, and its sha256 where one is known."""

    url: str
    sha256: str | None = None
    member: str | None = None  # the file's name inside the archive at `url`
    login: bool = False  # `url` is a page that gives it to people who sign in


class ReplaceableSource(Source):
    """A file whose checksum binds the official address only.

    A mirror may hold another file under the same name. It is reported as unchecked.
    """

    __slots__ = ()


class DatasetSource(ReplaceableSource):
    """A dataset archive, of which a mirror may hold a subset or a re-encoded copy."""

    __slots__ = ()


def recorded(path: Path) -> dict:
    """What `fetch` recorded of a file: name, source, size, sha256, day; empty without a record.

    Raises:
        ValueError: the record is damaged.
    """
    record = Path(f"{path}.json")
    if not record.exists():
        return {}
    try:
        about = json.loads(record.read_text())
        about["sha256"]
    except (ValueError, TypeError, KeyError) as error:
        remedy = f"delete it and {path}, and fetch that again"
        raise ValueError(f"{record} is damaged ({error}); {remedy}") from error
    return about


def recorded_sha256(path: Path) -> str | None:
    """Find the sha256 to record of a source file. The result is None if the file does not exist.

    In a working folder, a file of many GB is read only once while its size and dates stay the same.
    """
    digest = digest_of(path)
    return digest.data if digest else None


def sum_of_record(about: dict) -> str:
    """The sha256 of what a record says, by which a harmed one is told."""
    return sha256(json.dumps(about, sort_keys=True).encode()).hexdigest()


def checked_sha256(path: Path | None) -> str | None:
    """The sha256 of a fetched file, None of none.

    Raises:
        ValueError: it is not the one that was recorded.
    """
    if path is None:
        return None
    digest = remembered(f"sha256 {path}", stamp_of([str(path)]), lambda: sha256_of(path))
    expected = recorded(path).get("sha256")
    if expected not in (None, digest):
        raise ValueError(
            f"{path} is damaged: its sha256 is {digest}, recorded is {expected}; delete it and "
            f"fetch it again, or delete {path}.json if you replaced it on purpose"
        )
    return digest
