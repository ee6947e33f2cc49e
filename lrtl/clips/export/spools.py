"""Write JSON and text that are too long for memory."""

import json
import shutil
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, TextIO

CHUNK_CHARACTERS = 2**16  # of a spool that are in memory at once


class Spool:
    """A JSON list whose items wait in a temporary file."""

    def __init__(self, file: TextIO) -> None:
        self.file, self.count = file, 0

    def append(self, item: Any) -> None:
        """Append an item that `json.dumps` accepts."""
        self.file.write(", " * (self.count > 0) + json.dumps(item))
        self.count += 1


class Encoded(str):
    """Text that is JSON already."""


def write_json(content: Any, path: Path) -> None:
    """Write what `json.dump` would. A `Spool` or an iterator is a list, written item by item.

    The file is ASCII, because pycocotools opens it in the locale's encoding.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    with open(path, "w", encoding="ascii") as file:
        _dump(content, file)


def write_lines(path: Path, lines: Iterable[str]) -> None:
    """Write lines of text as they come."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with open(path, "w", encoding="utf-8", errors="surrogateescape") as file:
        file.writelines(f"{line}\n" for line in lines)


def _dump(value: Any, file: TextIO) -> None:
    if isinstance(value, Encoded):
        file.write(value)
    elif isinstance(value, Spool):
        value.file.seek(0)
        file.write("[")
        shutil.copyfileobj(value.file, file, CHUNK_CHARACTERS)
        file.write("]")
    elif isinstance(value, dict):
        _dump_all(((f"{json.dumps(key)}: ", item) for key, item in value.items()), "{}", file)
    elif isinstance(value, Iterator):
        _dump_all((("", item) for item in value), "[]", file)
    else:
        file.write(json.dumps(value))


def _dump_all(items: Iterable[tuple[str, Any]], brackets: str, file: TextIO) -> None:
    file.write(brackets[0])
    for index, (prefix, item) in enumerate(items):
        file.write(", " * (index > 0) + prefix)
        _dump(item, file)
    file.write(brackets[1])
