"""A file of numbered entries that survives a kill: what was committed is there, the rest is not.

An entry is a tree of dicts, lists, scalars and arrays. Reading one runs no code, unlike a pickle.
"""

import errno
import json
import math
import os
import sqlite3
from pathlib import Path, PurePath
from threading import Lock
from typing import Any
from urllib.parse import quote

import numpy as np

Tree = Any  # None, bool, int, float, str, an array, or a list or dict of trees


def connect(path: Path) -> sqlite3.Connection:
    """Open an SQLite file without locking it, because network file systems may lack locks."""
    address = f"{file_uri(path.absolute())}?nolock=1"
    return sqlite3.connect(address, uri=True, check_same_thread=False)


def file_uri(path: PurePath) -> str:
    """Write an absolute path as a URI without a host, which SQLite would refuse.

    >>> from pathlib import PureWindowsPath
    >>> [file_uri(PureWindowsPath(path)) for path in ("//nas/share/a b", "C:/out")]
    ['file:////nas/share/a%20b', 'file:///C:/out']
    """
    return "file:///" + quote(os.fsencode(path.as_posix().removeprefix("/")), "/:")


class Entries:
    """Entries by kind and number, in memory."""

    def __init__(self) -> None:
        self.trees: dict[tuple[str, int], Tree] = {}

    def put(self, kind: str, number: int, tree: Tree) -> None:
        """Add or replace an entry."""
        self.trees[kind, number] = tree

    def get(self, kind: str, number: int = 0) -> Tree:
        """Read an entry; None if there is none."""
        return self.trees.get((kind, number))


class Journal(Entries):
    """An SQLite file of entries by kind and number. A damaged file is replaced by an empty one.

    The caller keeps other processes out; see `connect`.
    """

    def __init__(self, path: Path) -> None:
        self.path, self.lock = path, Lock()
        path.parent.mkdir(parents=True, exist_ok=True)
        if not self._open():
            path.unlink()
            self._open()

    def _open(self) -> bool:
        self.database = connect(self.path)
        columns = "kind TEXT, number INTEGER, tree BLOB, PRIMARY KEY (kind, number)"
        try:
            self._run(f"CREATE TABLE IF NOT EXISTS entries ({columns})")
            is_whole = self._run("PRAGMA quick_check") == ("ok",)
        except sqlite3.DatabaseError:
            is_whole = False
        if not is_whole:
            self.close()
        return is_whole

    def put(self, kind: str, number: int, tree: Tree) -> None:
        """Add or replace an entry. It lasts from the next `commit` on."""
        self._run("REPLACE INTO entries VALUES (?, ?, ?)", kind, number, encode(tree))

    def get(self, kind: str, number: int = 0) -> Tree:
        """Read an entry; None if there is none."""
        row = self._run("SELECT tree FROM entries WHERE kind = ? AND number = ?", kind, number)
        return row and decode(row[0])

    def clear(self) -> None:
        """Remove all entries."""
        self._run("DELETE FROM entries")

    def commit(self) -> None:
        """Make all changes since the last commit last, or none if the process dies meanwhile."""
        if self.database.in_transaction:
            self._run("COMMIT")

    def close(self) -> None:
        """Close the file, and drop what is not committed."""
        with self.lock:
            self.database.close()

    def _run(self, statement: str, *values: object) -> Any:
        try:
            with self.lock:
                return self.database.execute(statement, values).fetchone()
        except sqlite3.OperationalError as error:
            number = errno.ENOSPC if error.sqlite_errorcode == sqlite3.SQLITE_FULL else errno.EIO
            raise OSError(number, str(error), str(self.path)) from error


def encode(tree: Tree) -> bytes:
    """Serialise a tree as a line of JSON, followed by the bytes of its arrays.

    >>> decode(encode({1: (np.arange(2), None), "a": 0.5}))
    {1: [array([0, 1]), None], 'a': 0.5}
    """
    data = bytearray()
    line = json.dumps(_plain(tree, data))
    return b"\n".join([line.encode(), data])


def _plain(node: Tree, data: bytearray) -> Any:
    """Convert a tree to what JSON can hold, and append its arrays to `data`."""
    if isinstance(node, np.ndarray):
        start = len(data)
        data.extend(node.tobytes())
        return {"array": [node.dtype.str, node.shape, start]}
    if isinstance(node, dict):
        return {"items": _plain([*node.items()], data)}
    if isinstance(node, list | tuple):
        return [_plain(item, data) for item in node]
    return node.item() if isinstance(node, np.generic) else node


def decode(encoded: bytes) -> Tree:
    """Read the result of `encode`. Tuples come back as lists."""
    line, _, data = encoded.partition(b"\n")

    def restore(node: dict) -> Tree:
        if "items" in node:
            return dict(node["items"])
        dtype, shape, start = node["array"]
        return np.frombuffer(data, dtype, math.prod(shape), start).reshape(shape).copy()

    return json.loads(line, object_hook=restore)
