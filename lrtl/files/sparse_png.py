"""Encode a mask whose rows are mostly empty as an indexed PNG, at the cost of its other rows.

Pillow compresses every row. Here each run of empty rows is a block that was compressed before.
"""

import struct
import zlib
from functools import cache

import numpy as np

SIGNATURE, ZLIB_HEADER, LAST_BLOCK = b"\x89PNG\r\n\x1a\n", b"\x78\x01", b"\x03\x00"
BITS, INDEXED, ADLER_BASE = 8, 3, 65521
BAND_ROWS = 16  # are skipped or compressed together


def encode_sparse(ids: np.ndarray, palette: bytes) -> bytes:
    """Encode ids (H, W) bool or uint8, given the red, green and blue of each."""
    height, width = ids.shape
    is_used = np.maximum.reduceat(ids.view(np.uint8).max(1), range(0, height, BAND_ROWS)) > 0
    starts = [0, *((np.flatnonzero(np.diff(is_used)) + 1) * BAND_ROWS).tolist()]
    blocks, adler = [], 1
    for start, end in zip(starts, [*starts[1:], height], strict=True):
        size = (end - start) * (1 + width)
        if is_used[start // BAND_ROWS]:
            rows = np.zeros((end - start, 1 + width), np.uint8)  # each begins with its filter, none
            rows[:, 1:] = ids[start:end]
            blocks.append(_deflate(rows.data))
            adler = zlib.adler32(rows.data, adler)
        else:
            blocks.append(_zeros(size))
            high, low = divmod(adler, 2**16)
            adler = (high + size * low) % ADLER_BASE * 2**16 + low
    chunks = {
        b"IHDR": struct.pack(">IIBBBBB", width, height, BITS, INDEXED, 0, 0, 0),
        b"PLTE": palette,
        b"IDAT": b"".join([ZLIB_HEADER, *blocks, LAST_BLOCK, struct.pack(">I", adler)]),
        b"IEND": b"",
    }
    return SIGNATURE + b"".join(_chunk(kind, data) for kind, data in chunks.items())


def _deflate(data: bytes | memoryview) -> bytes:
    """Compress data into blocks that can be joined with others."""
    packer = zlib.compressobj(wbits=-zlib.MAX_WBITS, memLevel=5, strategy=zlib.Z_RLE)
    return packer.compress(data) + packer.flush(zlib.Z_FULL_FLUSH)


@cache
def _zeros(size: int) -> bytes:
    return _deflate(bytes(size))


def _chunk(kind: bytes, data: bytes) -> bytes:
    return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))
