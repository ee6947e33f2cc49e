"""Tell that a file still has its checksum, without reading it.

A seal is the fraction of a second in the file's date of modification, derived from its checksum and
size. Any program that writes the file breaks it. So does a copy that keeps no dates, or a file
system with coarse ones; the file then has to be read.
"""

import hashlib
import os
import time
from contextlib import suppress
from pathlib import Path

SECOND_NS, TICK_NS = 10**9, 100  # the second is the resolution of NTFS


def write_sealed(path: Path, content: bytes) -> str:
    """Write a file, and return its sha256."""
    path.write_bytes(content)
    checksum = hashlib.sha256(content).hexdigest()
    last_second = (time.time_ns() // SECOND_NS - 1) * SECOND_NS
    date = last_second + _seal(checksum, len(content))
    with suppress(OSError):  # some network file systems set no dates
        os.utime(path, ns=(date, date))
    return checksum


def is_sealed(file: os.stat_result, checksum: str, record: os.stat_result) -> bool:
    """Tell whether a file has the seal of a checksum, and no change since that was recorded."""
    has_seal = file.st_mtime_ns % SECOND_NS == _seal(checksum, file.st_size)
    return has_seal and file.st_ctime_ns <= record.st_ctime_ns


def _seal(checksum: str, size: int) -> int:
    """Give nanoseconds that are never 0, as those of a coarse file system are."""
    return (1 + (int(checksum[:8], 16) + size) % (SECOND_NS // TICK_NS - 1)) * TICK_NS
