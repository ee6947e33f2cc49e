"""A folder with a mask for each frame, and how those differ from its checksums."""

import hashlib
import os
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from pathlib import Path

import numpy as np

from lrtl.files.digests import hash_values
from lrtl.files.images import UNREADABLE, encode_mask, open_image, read_ids
from lrtl.files.seals import is_sealed
from lrtl.files.whole import SUMS, listed_sums, sha256_of


class MaskFolder:
    """The masks in a folder by frame name.

    Args:
        path: of the folder.
        stage: has files that stand in for the folder's own.
        trusts_dates: whether a file that has the seal of its checksum is taken to be unchanged.
    """

    def __init__(self, path: Path, stage: Path | None = None, trusts_dates: bool = True) -> None:
        self.path, self.trusts_dates = path, trusts_dates
        self._entries = dict[str, os.DirEntry[str]]()
        for folder in filter(Path.is_dir, (path, stage) if stage else (path,)):
            with os.scandir(folder) as entries:
                self._entries |= {e.name: e for e in entries if not e.name.startswith(".")}
        self.names = {name[:-4] for name in self._entries if name.endswith(".png")}
        record = self._entries.get(SUMS)
        self.listed = (record and listed_sums(Path(record))) or {}  # by the name of a file
        self._expect(self.listed)

    def file(self, name: str) -> Path:
        """Return the path of a frame's mask."""
        return Path(self._entries.get(f"{name}.png") or self.path / f"{name}.png")

    def is_recorded(self, name: str) -> bool:
        """Tell whether a frame's mask exists and has a checksum."""
        return name in self.names and name not in self.unrecorded

    def compare(self, frames: Iterable[str], original: Callable[[str], np.ndarray]) -> None:
        """Replace damaged checksums, by comparing each frame's mask with its original (H, W)."""
        sums = {name: old for name, old in self.listed.items() if self._is_other_file(name)}
        for name in frames:
            path, image = self.file(name), original(name)
            sums[path.name] = hashlib.sha256(encode_ids(image, image.itemsize)).hexdigest()
            with suppress(ValueError):  # it was edited
                if is_readable(path) and np.array_equal(read_ids(path), image):
                    sums[path.name] = sha256_of(path)
        self.trusts_dates = False
        self._expect(sums)

    def omit(self) -> None:
        """Take a folder without any mask for one whose view is missing, and not for edits."""
        self._expect({})

    def _expect(self, sums: dict[str, str]) -> None:
        self.sums = sums
        self.has_checksums = bool(sums) and SUMS not in sums  # as in the first release
        recorded = {name[:-4] for name in sums if name.endswith(".png")}
        self.deleted, self.unrecorded = recorded - self.names, self.names - recorded
        self.edited, self.added = set[str](), list[Path]()
        if self.has_checksums:
            self.edited = self.unrecorded | {*filter(self._is_changed, self.names & recorded)}
            self.added = [self.path / name for name in self._entries.keys() - sums.keys() - {SUMS}]

    def _is_other_file(self, name: str) -> bool:
        return name in self._entries and name != SUMS and not name.endswith(".png")

    def _is_changed(self, name: str) -> bool:
        entry, checksum = self._entries[f"{name}.png"], self.sums[f"{name}.png"]
        if self.trusts_dates and is_sealed(entry.stat(), checksum, self._entries[SUMS].stat()):
            return False
        return sha256_of(Path(entry)) != checksum


def is_readable(path: Path) -> bool:
    """Tell an edited PNG from a damaged one, by the CRCs within it."""
    with suppress(*UNREADABLE), open_image(path) as image:
        image.verify()
        return True
    return False


def checksum_of_masks(sums: Iterable[Mapping[str, str]]) -> str:
    """Hash the recorded checksums of the masks in some folders."""
    return hash_values([{n: s for n, s in own.items() if n.endswith(".png")} for own in sums])


def record_sums(folder: Path, sums: Mapping[str, str]) -> None:
    """Write the checksums of a folder's files, by their names."""
    lines = "".join(f"{sums[name]}  {name}\n" for name in sorted(sums))
    folder.mkdir(exist_ok=True)
    (folder / SUMS).write_bytes(lines.encode(errors="surrogateescape"))


def encode_ids(ids: np.ndarray, itemsize: int) -> bytes:
    """Encode ids (H, W) in the kind of file that holds all ids of a type of so many bytes."""
    return encode_mask(ids, {1: 0, 2: 2**8}.get(itemsize, 2**16))
