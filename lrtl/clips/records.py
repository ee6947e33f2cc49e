"""Records of what outputs were made from, which tell whether a call has to make them again."""

import json
from pathlib import Path
from typing import Any, NamedTuple

from lrtl.compat.removed import STILL
from lrtl.files.digests import hash_values
from lrtl.files.formats import check_format
from lrtl.files.images import natural
from lrtl.files.verify import faults_of
from lrtl.files.whole import whole_file

FIRST_CHECKED = "0.13"  # the first version whose records have a checksum
REASONS = {  # for settings whose values are hashes
    "content": "the input file has changed",
    "training clips": "its quality, which trained a network, is gone",
    "ignore": "the region of --ignore differs",
    "levels": "an earlier release read its values of more than 8 bits with too little contrast",
    "no_cuts": "--no-cuts differs",
    "run": "the network or --adapt differs",
}


class Record(NamedTuple):
    """The input and settings of an output.

    Only `chosen` keys are compared. A new version, a new setting and a changed default therefore
    leave earlier outputs valid.
    """

    settings: dict[str, Any]  # JSON values
    chosen: list[str]  # keys of the input, and of settings that are not at their default

    def difference(self, wanted: Record) -> str | None:
        """Say why an output of this record is not the wanted one; None if it is."""
        for key in (*wanted.chosen, *self.chosen):
            old, new = self.settings.get(key), wanted.settings.get(key)
            if old != new and key != STILL:
                was, now = ("at its default" if one is None else one for one in (old, new))
                return REASONS.get(key, f"{key} was {was} and is now {now}")
        return None


def why_outdated(earlier: Record | None, wanted: Record, files: list[Path]) -> str | None:
    """Say why outputs have to be made; None if they are complete and made as wanted."""
    if earlier is None:
        return "no record says how it was made"
    missing = next((f"{path} is missing" for path in files if not path.exists()), None)
    return earlier.difference(wanted) or missing


def edited_file(folders: list[Path], or_removed: bool = True) -> Path | None:
    """Find a file in some folders of masks that was changed, added or removed since."""
    faults = (fault for folder in folders if folder.is_dir() for fault in faults_of(folder))
    harmless = (None,) if or_removed else (None, "missing")
    edited = (
        path for path, fault in faults if fault not in harmless and not path.name.startswith(".")
    )
    return next((path for path in edited if path.name != "Thumbs.db"), None)  # of file managers


def read_json(path: Path) -> dict[str, Any]:
    """Read a JSON object; a missing or damaged file gives an empty one.

    Raises:
        ValueError: a later release wrote the file.
    """
    try:
        content = json.loads(path.read_bytes())
    except FileNotFoundError, NotADirectoryError, ValueError:
        return {}
    content = content if isinstance(content, dict) else {}
    check_format(content, path)
    return content


def read_record(path: Path) -> dict[str, Any] | None:
    """Read a file of `write_record`; None if it is damaged, and empty if it is missing."""
    record = read_json(path)
    if "checksum" in record:
        return record if record["checksum"] == _checksum(record) else None
    is_earlier = record and natural(str(record.get("version", ""))) < natural(FIRST_CHECKED)
    return record if is_earlier or not path.exists() else None


def write_record(path: Path, content: dict[str, Any]) -> None:
    """Write a JSON object with a checksum of its content."""
    write_json(path, content | {"checksum": _checksum(content)})


def _checksum(record: dict[str, Any]) -> str:
    """Hash a record, except for what says where a shot and its clip are."""
    content = record | {"checksum": None}
    if isinstance(shot := record.get("shot"), dict):
        content["shot"] = shot | {"clip": None, "name": None}
    return hash_values(content)


def write_json(path: Path, content: dict[str, Any]) -> None:
    """Write a JSON object atomically."""
    with whole_file(path, record=False) as temporary:
        temporary.write_text(json.dumps(content, indent=1) + "\n", "utf-8")
