"""Repack a checkpoint of torch before 1.6, such as RAFT's, in the zip format.

torch 2.16 loads the old format only if the file may run code. That format has three pickles of
headers, the content's pickle, a pickle of the storages' keys, and then the storages. This module
reads the pickles' opcodes and executes none, so `torch.load` still decides what a file may hold.
"""

import pickletools
import zipfile
from collections.abc import Iterator
from io import BytesIO
from typing import IO, Any, NamedTuple

MAGIC = b"\x8a\x0al\xfc\x9cF\xf9 j\xa8P\x19"  # in the first header
HEADERS = 3
ITEM_BYTES = {
    f"{kind}Storage": size
    for size, kinds in {
        1: ("Bool", "Byte", "Char", "Untyped"),
        2: ("BFloat16", "Half", "Short"),
        4: ("Float", "Int"),
        8: ("ComplexFloat", "Double", "Long"),
        16: ("ComplexDouble",),
    }.items()
    for kind in kinds
}


class _Opcode(NamedTuple):
    name: str
    value: Any
    position: int


def is_legacy(file: IO[bytes]) -> bool:
    """Say whether a file begins like a checkpoint of the old format, and rewind it."""
    head = file.read(32)
    file.seek(0)
    return MAGIC in head


def repack(data: bytes) -> BytesIO:
    """Convert a checkpoint of the old format.

    Raises:
        ValueError: the checkpoint is truncated or damaged.
    """
    file, out = BytesIO(data), BytesIO()
    for _ in range(HEADERS):
        list(_opcodes(file))
    content, item_bytes = _read_content(file)
    keys = [one.value for one in _opcodes(file) if isinstance(one.value, str)]
    if sorted(keys) != sorted(item_bytes):
        raise ValueError("its storages are not those of its tensors")
    with zipfile.ZipFile(out, "w") as archive:
        archive.writestr("archive/data.pkl", content)
        archive.writestr("archive/version", "3")
        for key in keys:
            start = file.tell() + 8
            end = start + int.from_bytes(file.read(8), "little") * item_bytes[key]
            if end > len(data):
                raise ValueError("it ends within a tensor")
            archive.writestr(f"archive/data/{key}", file.read(end - start))
    out.seek(0)
    return out


def _read_content(file: BytesIO) -> tuple[bytes, dict[str, int]]:
    """Return the content's pickle as the zip format has it, and each storage's item size.

    The pickle refers to a storage by ("storage", type, key, device, length, None). The zip format
    lacks the None.
    """
    data, start, parts, item_bytes = file.getvalue(), file.tell(), [], {}
    opcodes = [*_opcodes(file)]
    for index in (i for i, one in enumerate(opcodes) if one.name == "BINPERSID"):
        tag, kind, key, _, _, view, _ = opcodes[index - 7 : index]
        size = ITEM_BYTES.get(str(kind.value).rpartition(" ")[2])
        if tag.value != "storage" or view.name != "NONE" or size is None:
            raise ValueError("it holds more than plain tensors")
        item_bytes[str(key.value)] = size
        parts.append(data[start : view.position])
        start = view.position + 1
    return b"".join([*parts, data[start : file.tell()]]), item_bytes


def _opcodes(file: BytesIO) -> Iterator[_Opcode]:
    """Read the next pickle. A reference to an earlier string or class gets that value."""
    memo, value = {}, None
    for opcode, argument, position in pickletools.genops(file):
        if opcode.name.endswith("PUT"):
            memo[argument] = value
        else:
            value = memo.get(argument) if opcode.name.endswith("GET") else argument
            yield _Opcode(opcode.name, value, position or 0)
