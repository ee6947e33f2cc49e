"""What the bytes of a file say: what it is where it cannot be read, and whether its end is lost."""

import os
import re
from pathlib import Path

from lrtl.media.containers import EBML, MAX_PARTS, MP4_STARTS, SEGMENT, boxes, elements

HEAD = 4096  # bytes by which a kind of file is told
HEIC = (b"heic", b"heix", b"hevc", b"heim", b"heis", b"mif1", b"msf1")
KINDS = {  # by how they begin, what they are and what to do
    rb"version https://git-lfs": "a pointer of Git LFS; get the file with `git lfs pull`",
    rb"\S*/annex/objects/": "a pointer of git-annex; get the file with `git annex get`",
    rb"\s*<(?i:!doctype|html|head|\?xml)": "a web page; download the file that it links to",
    rb"\x00\x05\x16\x07": "a macOS metadata file; use the file without ._ in its name",
    rb"PK\x03\x04": "a zip archive; unpack it",
    rb"\x00+\Z": "filled with zeros; copy or download it again",
    rb"....ftyp(?:%s)" % b"|".join(HEIC): "HEIC, which is not supported; convert it to JPEG or PNG",
}


def check_there(path: Path) -> None:
    """Raise ValueError unless there is a file, or a folder, of a name, that may be read."""
    if path.is_symlink() and not path.exists():
        remedy = "restore its target, or remove the link"
        raise ValueError(f"{path} is a broken link to {path.readlink()}; {remedy}")
    if not path.exists():
        raise ValueError(f"there is no {path}")
    if not path.is_dir() and not path.is_file():
        raise ValueError(f"{path} is not a regular file; pass a file or a folder")
    if not os.access(path, os.R_OK):
        raise ValueError(f"{path} is not readable; change its permissions")


def remedy_of(path: Path, otherwise: str) -> str:
    """What a file that cannot be read is, where its first bytes tell, and what to do about it."""
    with open(path, "rb") as file:
        head = file.read(HEAD)
        if not head:
            return "it is empty; copy or download it again"
        for pattern, kind in KINDS.items():
            if re.match(pattern, head, re.DOTALL):
                return f"it is {kind}"
    if lacks_index(path):
        lost = "its index (moov) is missing, so the recording or the copy was interrupted"
        return f"{lost}; copy it again, or repair it with a tool such as untrunc"
    return otherwise


def lacks_index(path: Path) -> bool:
    """Whether a file of MP4's kind says nowhere what is in it, as photos and what is cut off do."""
    with open(path, "rb") as file:
        names = (box.name for box in boxes(file, 0, path.stat().st_size))
        return file.read(8)[4:] == b"ftyp" and b"moov" not in names


def ends_whole(path: Path) -> bool | None:
    """Whether a video file is as long as its own structure says; None if it does not say."""
    size = path.stat().st_size
    with open(path, "rb") as file:
        head = file.read(HEAD)
        if head[4:8] in MP4_STARTS:
            ends = [box.end or 0 for box in boxes(file, 0, size)]
            return max(ends, default=0) <= size if len(ends) < MAX_PARTS else None
        if head[:4] == b"GIF8":
            file.seek(-min(size, 16), 2)
            return file.read().rstrip(b"\0\r\n").endswith(b";")
        if head[:4] == b"RIFF":
            return 8 + int.from_bytes(head[4:8], "little") <= size
        if head[:4] == EBML:
            end = next((part.end for part in elements(file, 0, size) if part.name == SEGMENT), None)
            return None if end is None else end <= size
        if head[:3] == b"FLV":  # behind every tag is its length
            file.seek(-min(size, 4), 2)
            length = int.from_bytes(file.read(4), "big")
            if not 11 <= length <= size - 13:
                return False
            file.seek(-4 - length, 2)
            return int.from_bytes(file.read(4)[1:], "big") == length - 11
        properties = head.find(bytes.fromhex("a1dcab8c47a9cf118ee400c00c205365"))  # of ASF
        if properties >= 0:
            return int.from_bytes(head[properties + 40 : properties + 48], "little") <= size
    return None
