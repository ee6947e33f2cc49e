"""Results about frames that are computed once, by whichever thread needs them first."""

from collections import defaultdict
from contextlib import suppress
from threading import Lock
from typing import IO, Any

import numpy as np

from lrtl.files.journal import decode, encode

Key = tuple[Any, ...]  # a function's name, and its rising frames
MAX_SPILLED_BYTES = 2**31


class Memo:
    """A cache whose memory `forget` bounds.

    Args:
        spill: a temporary file for forgotten results that will be needed again. What does not fit
            into it is computed again.
    """

    def __init__(self, spill: IO[bytes] | None = None) -> None:
        self.kept: dict[Key, Any] = {}
        self.spill, self.spilled = spill, dict[Key, tuple[int, int]]()  # offsets and lengths
        self.lock, self.computing = Lock(), defaultdict[Key, Any](Lock)

    def __call__(self, compute: Any, *frames: int) -> Any:
        """Call a function with some frames, unless its result is kept."""
        key = compute.__name__, *frames
        with self.lock:
            turn = self.computing[key]
        with turn:
            if (result := self.kept.get(key)) is None:
                result = self._read(key) if key in self.spilled else compute(*frames)
                with self.lock:
                    self.kept[key] = result
        return result

    def forget(self, first: int, last: int, reused: range = range(0)) -> None:
        """Free what involves a frame outside a range. Arrays of `reused` frames are spilled."""
        with self.lock:
            for key in [key for key in self.kept if key[1] < first or key[-1] > last]:
                self.computing.pop(key, None)
                result = self.kept.pop(key)
                if key[1] in reused and isinstance(result, tuple | np.ndarray):
                    self._write(key, encode(result))

    def _write(self, key: Key, data: bytes) -> None:
        if self.spill and (offset := self.spill.seek(0, 2)) < MAX_SPILLED_BYTES:
            with suppress(OSError):  # a full disk only costs time
                if self.spill.write(data) == len(data):
                    self.spilled[key] = offset, len(data)

    def _read(self, key: Key) -> Any:
        assert self.spill
        with self.lock:
            offset, length = self.spilled[key]
            self.spill.seek(offset)
            return decode(self.spill.read(length))
