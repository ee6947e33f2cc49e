"""A folder with a mask for each frame, and how those differ from its checksums."""

import os
from collections.abc import Iterable, Mapping
from pathlib import Path

import numpy as np

from lrtl.files.digests import hash_values
from lrtl.files.images import encode_mask
from lrtl.files.seals import is_sealed
from lrtl.files.whole import SUMS, listed_sums, sha256_of


class MaskFolder:
    """The masks in a folder by frame name. Those of a `stage` stand in for the folder's own."""

    def __init__(self, path: Path, stage: Path | None = None) -> None:
        self.path, self._entries = path, dict[str, os.DirEntry[str]]()
        for folder in (path, stage) if stage and stage.is_dir() else (path,):
            with os.scandir(folder) as entries:
                self._entries |= {one.name: one for one in entries if not one.name.startswith(".")}
        record = self._entries.get(SUMS)
        self.sums = (record and listed_sums(Path(record))) or {}  # by the name of a file
        self.has_checksums = bool(self.sums) and SUMS not in self.sums  # as in the first release
        self.names = {name[:-4] for name in self._entries if name.endswith(".png")}
        recorded = {name[:-4] for name in self.sums if name.endswith(".png")}
        self.deleted, self.unrecorded = recorded - self.names, self.names - recorded
        self.edited, self.added = set[str](), list[Path]()
        if self.has_checksums:
            self.edited = self.unrecorded | {*filter(self._is_changed, self.names & recorded)}
            self.added = [path / name for name in self._entries.keys() - self.sums.keys() - {SUMS}]

    def file(self, name: str) -> Path:
        """Return the path of a frame's mask."""
        return Path(self._entries.get(f"{name}.png") or self.path / f"{name}.png")

    def is_recorded(self, name: str) -> bool:
        """Tell whether a frame's mask exists and has a checksum."""
        return name in self.names and name not in self.unrecorded

    def _is_changed(self, name: str) -> bool:
        entry, checksum = self._entries[f"{name}.png"], self.sums[f"{name}.png"]
        if is_sealed(entry.stat(), checksum, self._entries[SUMS].stat()):
            return False
        return sha256_of(Path(entry)) != checksum


def checksum_of_masks(sums: Iterable[Mapping[str, str]]) -> str:
    """Hash the recorded checksums of the masks in some folders."""
    return hash_values([{n: s for n, s in one.items() if n.endswith(".png")} for one in sums])


def record_sums(folder: Path, sums: Mapping[str, str]) -> None:
    """Write the checksums of a folder's files, by their names."""
    lines = "".join(f"{sums[name]}  {name}\n" for name in sorted(sums))
    folder.mkdir(exist_ok=True)
    (folder / SUMS).write_bytes(lines.encode(errors="surrogateescape"))


def encode_ids(ids: np.ndarray, itemsize: int) -> bytes:
    """Encode ids (H, W) in the kind of file that holds all ids of a type of so many bytes."""
    return encode_mask(ids, {1: 0, 2: 2**8}.get(itemsize, 2**16))
