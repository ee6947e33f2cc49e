"""Read TFRecord files and the tf.train.Example messages in them, without TensorFlow."""

import struct
from collections.abc import Iterator
from pathlib import Path

import google_crc32c

from lrtl.files.limits import MAX_MEMBER_BYTES, TooLarge

VARINT, BYTES = 0, 2  # wire types of protocol buffers
FIXED_WIDTHS = {1: 8, 5: 4}  # bytes, by wire type
MAX_VARINT = 10  # bytes


def read_records(path: Path) -> Iterator[bytes]:
    """Yield the records of a file. Each is stored as length, checksum, data and checksum.

    Raises:
        ValueError: a record is cut off, damaged or above the limit; file and record are named.
    """
    with open(path, "rb") as file:
        for number, header in enumerate(iter(lambda: file.read(12), b"")):
            length = int.from_bytes(header[:8], "little")
            intact = len(header) == 12 and _checksum(header[:8]) == header[8:]
            if intact and length > MAX_MEMBER_BYTES:
                raise TooLarge(
                    f"{path}: record {number} has {length:,} bytes, above the limit of "
                    f"{MAX_MEMBER_BYTES:,}; use the official files"
                )
            data = file.read(length) if intact else b""
            if not intact or len(data) < length or _checksum(data) != file.read(4):
                raise ValueError(f"{path}: record {number} is truncated or damaged; copy it again")
            yield data


def parse_example(data: bytes, wanted: set[str]) -> dict[str, list[bytes]]:
    """Extract the values of the wanted features as bytes. Floats may be packed.

    Example.features (1) is a map (1) from name (1) to feature (2). A feature is a list (1 bytes,
    2 floats, 3 integers) of values (1).

    Raises:
        ValueError: the data is not a valid message.
    """
    features = {}
    for _, entry in _fields(_last(memoryview(data), 1)):
        name = bytes(_last(entry, 1)).decode()
        if name in wanted:
            _, values = next(_fields(_last(entry, 2)), (0, memoryview(b"")))
            features[name] = [bytes(value) for _, value in _fields(values)]
    return features


def _checksum(data: bytes) -> bytes:
    """Compute TFRecord's masked checksum: crc32c, rotated and offset by a constant."""
    value = google_crc32c.value(data)
    return struct.pack("<I", ((value >> 15 | value << 17) + 0xA282EAD8) & 0xFFFFFFFF)


def _last(message: memoryview, number: int) -> memoryview:
    """Return the payload of the last field with a number, or an empty one."""
    return dict(_fields(message)).get(number, memoryview(b""))


def _fields(message: memoryview) -> Iterator[tuple[int, memoryview]]:
    """Yield the number and payload of each field of a message."""
    end = 0
    while end < len(message):
        key, start = _varint(message, end)
        number, kind = divmod(key, 8)
        if kind == BYTES:
            length, start = _varint(message, start)
            end = start + length
        elif kind == VARINT:
            _, end = _varint(message, start)
        elif kind in FIXED_WIDTHS:
            end = start + FIXED_WIDTHS[kind]
        else:
            raise ValueError(f"field {number} has the unknown wire type {kind}")
        if number == 0 or end > len(message):
            raise ValueError(f"field {number} is invalid or cut off")
        yield number, message[start:end]


def _varint(message: memoryview, start: int) -> tuple[int, int]:
    """Read an integer of 7 bits per byte, lowest first. Return it and the offset after it."""
    value = 0
    for index, byte in enumerate(message[start : start + MAX_VARINT]):
        value |= (byte & 127) << 7 * index
        if byte < 128:
            return value, start + index + 1
    raise ValueError("an integer is cut off or too long")
