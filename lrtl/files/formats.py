"""The format version of stored data: sequences, stores, runs and output folders."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

FORMAT = 2  # written under the key "format"; docs/upgrading.md lists the versions


def check_format(record: Mapping[str, Any], path: Path) -> None:
    """Refuse the record of stored data that a later release wrote.

    A record without a format version is of version 1 or 2, and passes.

    Raises:
        ValueError: the version is not a positive integer, or is later than `FORMAT`.
    """
    version = record.get("format", FORMAT)
    if type(version) is not int or version < 1:
        raise ValueError(f"{path} has the invalid format version {version!r}; restore the file")
    if version > FORMAT:
        raise ValueError(
            f"{path} has format version {version}, and this lrtl reads versions up to {FORMAT}; "
            "upgrade lrtl to open it"
        )
