"""Checks that a file is the complete archive or checkpoint that its name promises."""

import tarfile
import zipfile
import zlib
from pathlib import Path

from safetensors import SafetensorError, safe_open

from lrtl.files.legacy_checkpoints import is_legacy, repack

BLOCK = 2**20
HTML_STARTS = (b"<!doctype html", b"<html", b"<head", b"<body")
UNREADABLE = (
    *(ValueError, EOFError, RuntimeError, OSError),
    *(zipfile.BadZipFile, tarfile.TarError, zlib.error, SafetensorError),
)


def kind_error(path: Path, name: str) -> str | None:
    """Say why the file at `path` cannot be the file `name`; return None if it can be.

    The check reads the container's structure. It executes nothing that the file holds.
    """
    with open(path, "rb") as file:
        head = file.read(512)
    if not head:
        return "it is empty"
    if head.lstrip(b"\xef\xbb\xbf \t\r\n").lower().startswith(HTML_STARTS):
        return "it is an HTML page" if not name.endswith((".html", ".htm")) else None
    for suffixes, (kind, check) in KINDS.items():
        if name.lower().endswith(suffixes):
            try:
                check(path)
            except UNREADABLE as error:
                return f"it is not a complete {kind} ({str(error).partition(chr(10))[0]})"
            break
    return None


def _check_zip(path: Path) -> None:
    zipfile.ZipFile(path).close()  # the directory is at the end of the file


def _check_tar(path: Path) -> None:
    with tarfile.open(path) as archive:
        archive.getmembers()
        while archive.fileobj.read(BLOCK):  # gzip's checksum is at the end of the file
            pass


def _check_safetensors(path: Path) -> None:
    with safe_open(path, "numpy"):  # compares the header with the file's size
        pass


def _check_checkpoint(path: Path) -> None:
    """Accept either format of `torch.save`, or a tar archive, as `weights.read_state` does."""
    with open(path, "rb") as file:
        is_old, head = is_legacy(file), file.read(2)
    if head == b"PK":
        with zipfile.ZipFile(path) as archive:
            if not any(member.endswith("/data.pkl") for member in archive.namelist()):
                raise ValueError("a zip archive without data.pkl")
    elif is_old:
        repack(path.read_bytes())
    elif tarfile.is_tarfile(path):
        _check_tar(path)
    else:
        raise ValueError("unknown format")


KINDS = {
    (".zip",): ("zip archive", _check_zip),
    (".tgz", ".tar.gz"): ("tar archive", _check_tar),
    (".safetensors",): ("safetensors file", _check_safetensors),
    (".pth", ".pt", ".tar"): ("checkpoint or tar archive", _check_checkpoint),
}
