"""Records of what outputs were made from, which tell whether a call has to make them again."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

from lrtl.files.formats import check_format
from lrtl.files.verify import faults_of
from lrtl.files.whole import whole_file

REASONS = {  # for settings whose values are hashes
    "content": "the input file has changed",
    "training clips": "its quality, which trained a network, is gone",
    "ignore": "the region of --ignore differs",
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

    def with_outcome(self, used: Mapping[str, Any]) -> Record:
        """Replace the defaults by the settings that were really used."""
        defaults = {key: value for key, value in used.items() if key not in self.chosen}
        return self._replace(settings=self.settings | defaults)

    def difference(self, wanted: Record) -> str | None:
        """Say why an output of this record is not the wanted one; None if it is."""
        for key in (*wanted.chosen, *self.chosen):
            old, new = self.settings.get(key), wanted.settings.get(key)
            if old != new:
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


def write_json(path: Path, content: dict[str, Any]) -> None:
    """Write a JSON object atomically."""
    with whole_file(path, record=False) as temporary:
        temporary.write_text(json.dumps(content, indent=1) + "\n", "utf-8")
