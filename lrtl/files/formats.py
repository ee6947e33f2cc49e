"""The format version of stored data, and what identifies its content across releases."""

import hashlib
import json
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from lrtl.files.digests import digest_of, hash_values
from lrtl.files.whole import sha256_of_folder

FORMAT = 2  # written under the key "format"; docs/upgrading.md lists the versions
OLDEST_REUSED = 1  # the workflow computes outputs of an earlier format version again
RELEASE_KEYS = ("version", "format", "opencv_version")  # what wrote a record, not what it holds


class LaterFormatError(ValueError):
    """Stored data is of a later release. It is not damaged, and must not be replaced."""


def check_format(record: Mapping[str, Any], path: Path) -> int:
    """Find the format version of a record, which is 1 or 2 if it states none.

    Raises:
        LaterFormatError: the version is later than `FORMAT`.
        ValueError: the version is not a positive integer.
    """
    version = record["format"] if "format" in record else _earlier().unnumbered_format(record)
    if type(version) is not int or version < 1:
        raise ValueError(f"{path} has the invalid format version {version!r}; restore the file")
    if version > FORMAT:
        raise LaterFormatError(
            f"{path} has format version {version}, and this lrtl reads versions up to {FORMAT}; "
            "upgrade lrtl to open it"
        )
    return version


def without_release(record: Any) -> Any:
    """Drop the versions of packages and format from a record and from the records inside it."""
    if isinstance(record, Mapping):
        return {k: without_release(v) for k, v in record.items() if k not in RELEASE_KEYS}
    return [*map(without_release, record)] if isinstance(record, list | tuple) else record


def same_store(stored: Mapping[str, Any], wanted: Mapping[str, Any]) -> bool:
    """Tell whether a store's attributes are the wanted ones, whichever release wrote them."""
    if "format" not in stored:
        stored = _earlier().migrate_store(dict(stored), dict(wanted))
    return without_release(stored) == without_release(wanted)


def migrate_run(settings: dict[str, Any]) -> dict[str, Any]:
    """Return the settings of a run or a checkpoint in today's keys."""
    return settings if "format" in settings else _earlier().migrate_run(settings)


def _earlier() -> Any:
    """Import the migrations, which only a record without a format version needs."""
    from lrtl.compat import records

    return records


def store_attributes(store: Path) -> dict[str, Any]:
    """Read the attributes of a Zarr store without importing zarr."""
    return json.loads((store / "zarr.json").read_text())["attributes"]


def fingerprint(stores: Iterable[Path], folders: Iterable[Path] = ()) -> str:
    """Hash the inputs of a training run as 0.2.0 did: the attributes of stores, and masks."""
    parts = [without_release(store_attributes(store)) for store in stores]
    parts += [sha256_of_folder(folder) for folder in folders]
    return hashlib.sha256(json.dumps(parts, sort_keys=True).encode()).hexdigest()


def data_digest(paths: Iterable[Path]) -> str:
    """Hash the data in the stores and folders that a training run reads."""
    return hash_values([digest and digest.data for digest in map(digest_of, paths)])
