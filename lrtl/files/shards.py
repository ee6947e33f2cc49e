"""Put encoded chunks into a shard of Zarr 3, without decoding and compressing them again."""

import google_crc32c
import numpy as np

CHECKSUM_BYTES = 4
ABSENT = 2**64 - 1  # the offset and length of a chunk beyond the array's end


def shard_of(chunks: list[bytes], length: int) -> bytes:
    """Join the first chunks of a shard of `length` chunks, and append their index."""
    sizes = [len(chunk) for chunk in chunks]
    index = np.full((length, 2), ABSENT, "<u8")
    index[: len(chunks), 0] = np.cumsum(sizes) - sizes
    index[: len(chunks), 1] = sizes
    return b"".join([*chunks, index.tobytes(), _checksum(index.tobytes())])


def is_intact(chunk: bytes) -> bool:
    """Tell whether an encoded chunk ends with its crc32c."""
    data, stated = chunk[:-CHECKSUM_BYTES], chunk[-CHECKSUM_BYTES:]
    return bool(data) and _checksum(data) == stated


def _checksum(data: bytes) -> bytes:
    return google_crc32c.value(data).to_bytes(CHECKSUM_BYTES, "little")
