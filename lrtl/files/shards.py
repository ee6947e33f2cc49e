"""Move encoded chunks into and out of a shard of Zarr 3, without the copies that zarr makes."""

import os
from pathlib import Path

import google_crc32c
import numpy as np

CHECKSUM_BYTES = 4
ENTRY_BYTES = 16  # of the index: a chunk's offset and length
ABSENT = 2**64 - 1  # the offset and length of a chunk beyond the array's end


def shard_of(chunks: list[bytes], length: int) -> bytes:
    """Join the first chunks of a shard of `length` chunks, and append their index."""
    sizes = [len(chunk) for chunk in chunks]
    index = np.full((length, 2), ABSENT, "<u8")
    index[: len(chunks), 0] = np.cumsum(sizes) - sizes
    index[: len(chunks), 1] = sizes
    return b"".join([*chunks, index.tobytes(), _checksum(index.tobytes())])


def chunk_in(shard: Path, place: int, length: int) -> bytes | None:
    """Read a chunk of a shard of `length` chunks, without its checksum. It may be absent.

    Raises:
        OSError, ValueError: the shard is missing or damaged.
    """
    with open(shard, "rb") as file:
        file.seek(-length * ENTRY_BYTES - CHECKSUM_BYTES, os.SEEK_END)
        offset, size = np.frombuffer(_checked(file.read()), "<u8").reshape(-1, 2)[place].tolist()
        if offset == ABSENT:
            return None
        file.seek(offset)
        return _checked(file.read(size))


def _checked(chunk: bytes) -> bytes:
    if not is_intact(chunk):
        raise ValueError("a checksum does not match")
    return chunk[:-CHECKSUM_BYTES]


def is_intact(chunk: bytes) -> bool:
    """Tell whether an encoded chunk ends with its crc32c."""
    data, stated = chunk[:-CHECKSUM_BYTES], chunk[-CHECKSUM_BYTES:]
    return bool(data) and _checksum(data) == stated


def _checksum(data: bytes) -> bytes:
    return google_crc32c.value(data).to_bytes(CHECKSUM_BYTES, "little")
