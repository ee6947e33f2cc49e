"""The objects of a shot as they were first written, and the repairs of their ids since.

Two files never change: the outlines of all frames, as a script that the viewer loads, and their
measurements, which can be computed from the outlines. The shot's `Manifest` describes the rest.
"""

import hashlib
import json
import zlib
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path
from typing import Self
from zipfile import BadZipFile, ZipFile

import numpy as np

from lrtl.clips.clip_masks import OUTLINES, TABLE
from lrtl.clips.shot_data.faults import DamageError
from lrtl.clips.shot_data.manifest import TABLE_ROLE, Manifest, staged_or_not
from lrtl.clips.shot_data.measures import Masks, Measures
from lrtl.clips.shot_data.outlines import fill, ids_in
from lrtl.datasets.clips import Shot
from lrtl.files.whole import sha256_of

VERSION_DIGITS = 12
HEADER = b"outlines = [\n"
FOOTER = b"];\n"
BAD_ZIP = (BadZipFile, OSError, EOFError, ValueError, RuntimeError, zlib.error)


@dataclass(frozen=True)
class Store:
    """The masks and measurements of a shot with its repairs, and without any edits of its PNGs."""

    frames: list[str]
    manifest: Manifest
    outlines: Path
    starts: np.ndarray  # (F,) where each frame's line begins in the outlines
    first: Measures  # before any repair
    has_table: bool = True  # False if that file is damaged, so that the outlines were measured

    @classmethod
    def open(
        cls, out: Path, name: str, frames: list[str], manifest: Manifest, stage: Path | None
    ) -> Self:
        """Verify and open the store of a shot, or the one that a stage has for it.

        Raises:
            DamageError: its outlines are damaged.
        """
        outlines = check_outlines(out, name, manifest, stage)
        table = staged_or_not(out, TABLE.format(name), stage)
        if is_intact_zip(table, manifest.checksums.get(TABLE_ROLE)):
            with suppress(KeyError), np.load(table) as arrays:
                first = Measures(*(arrays[field] for field in Measures._fields))
                return cls(frames, manifest, outlines, arrays["starts"], first)
        with outlines.open("rb") as script:
            starts = np.cumsum([len(line) for line in script])[: len(frames)]
        store = cls(frames, manifest, outlines, starts, Measures.of(()), has_table=False)
        found = (Masks.of(*fill(store.line(t), manifest.size)) for t in range(len(frames)))
        return replace(store, first=Measures.of(found))

    @classmethod
    def empty(cls, ids: list[int]) -> Self:
        """Make a store that knows no frame, given the range of a shot's ids."""
        manifest = Manifest(version="", size=(0, 0), ids=ids, sums=None, unknown=[])
        return cls([], manifest, Path(), np.zeros(0, int), Measures.of(()))

    @cached_property
    def index(self) -> dict[str, int]:
        """The place of each frame, by its name."""
        return {name: t for t, name in enumerate(self.frames)}

    def knows(self, name: str) -> bool:
        """Tell whether it has a frame's masks as they were before any edit."""
        return name in self.index and name not in self._unknown

    def masks(self, name: str) -> tuple[np.ndarray, np.ndarray]:
        """Return the ids (H, W) and the foreground (H, W) bool of a frame."""
        line = self.line(t := self.index[name])
        numbers = {number: number for number in ids_in(line)}
        for changes in (changes for start, changes in self.manifest.id_changes if start <= t):
            numbers = {first: changes.get(now, now) for first, now in numbers.items()}
        return fill(line, self.manifest.size, numbers)

    def line(self, t: int) -> str:
        """Read the outlines of a frame before any repair."""
        with self.outlines.open("rb") as script:
            script.seek(self.starts[t])
            return json.loads(script.readline().rstrip().removesuffix(b","))

    @cached_property
    def measures(self) -> Measures:
        """The measurements of all frames. Only objects that were joined are measured again."""
        changes = self.manifest.id_changes
        measures = self.first.relabelled(changes) if changes else self.first
        frames, ids = measures.rows["frame"], measures.rows["id"]
        joined = np.unique(frames[1:][(np.diff(frames) == 0) & (np.diff(ids) == 0)]).tolist()
        found = (Masks.of(*self.masks(self.frames[t])) for t in joined)
        return measures.replaced(joined, Measures.of(found))

    @cached_property
    def _unknown(self) -> set[str]:
        return {*(self.manifest.unknown or ())}


def write_store(stage: Path, shot: Shot, frames: Iterable[Masks]) -> tuple[Manifest, Measures]:
    """Write both files of a shot into a stage. The manifest still lacks the masks' checksums."""
    starts, outlines = list[int](), stage / OUTLINES.format(shot.name)

    def traced() -> Iterator[Masks]:
        before, line = None, b""
        for masks in frames:
            if masks is not before:
                before, line = masks, f"{json.dumps(masks.outline())},\n".encode()
            starts.append(script.tell())
            script.write(line)
            yield masks

    outlines.parent.mkdir(parents=True, exist_ok=True)
    with outlines.open("wb") as script:
        script.write(HEADER)
        measures = Measures.of(traced())
        script.write(FOOTER)
    ids = measures.rows["id"]
    manifest = Manifest(
        version=version_of(outlines) + shot.content[:VERSION_DIGITS],
        size=(shot.height, shot.width),
        ids=[int(ids.min()), int(ids.max())] if len(ids) else [],
        sums=None,
        repairs=[],
        checksums={TABLE_ROLE: write_table(stage, shot.name, np.array(starts), measures)},
    )
    return manifest, measures


def write_table(root: Path, name: str, starts: np.ndarray, measures: Measures) -> str:
    """Write the measurements of a shot into a stage, and return their checksum."""
    (table := root / TABLE.format(name)).parent.mkdir(parents=True, exist_ok=True)
    np.savez(table, starts=starts, **measures._asdict())
    return sha256_of(table)


def version_of(outlines: Path) -> str:
    """Hash the lines of a script of outlines; empty if it is missing or cut short."""
    checksum, line = hashlib.sha256(), b""
    with suppress(FileNotFoundError), outlines.open("rb") as script:
        for following in script if script.readline() == HEADER else ():
            checksum.update(line)
            line = following
    return checksum.hexdigest()[:VERSION_DIGITS] if line == FOOTER else ""


def check_outlines(out: Path, name: str, manifest: Manifest, stage: Path | None = None) -> Path:
    """Return the path of a shot's outlines, or raise DamageError."""
    outlines = staged_or_not(out, OUTLINES.format(name), stage)
    if version_of(outlines) != manifest.version[:VERSION_DIGITS]:
        raise DamageError(out, outlines)
    return outlines


def is_intact_zip(path: Path, checksum: str | None) -> bool:
    """Check a zip file against its checksum, or without one against the CRCs within it."""
    with suppress(*BAD_ZIP):
        if checksum:
            return sha256_of(path) == checksum
        with ZipFile(path) as archive:
            return archive.testzip() is None
    return False
