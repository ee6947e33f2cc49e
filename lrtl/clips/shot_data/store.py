"""The objects of a shot as they were first written, and the repairs of their ids since.

Two files never change: the outlines of all frames, as a script that the viewer loads, and their
measurements. The shot's timeline describes the rest under the key `store`; formats.md lists it.
"""

import hashlib
import json
from collections.abc import Iterable, Iterator
from functools import cached_property
from pathlib import Path
from typing import Any, Self
from zipfile import BadZipFile

import numpy as np

from lrtl.clips.clip_masks import OBJECTS, OUTLINES, TABLE, TIMELINES
from lrtl.clips.records import read_json
from lrtl.clips.shot_data.measures import Changes, Masks, Measures
from lrtl.clips.shot_data.outlines import fill, ids_in
from lrtl.objects.labels import OBJECTS_FILE

VERSION_DIGITS = 12


def write_store(frames: Iterable[Masks], outlines: Path, table: Path) -> tuple[Measures, str]:
    """Write both files of a shot. Return its measurements, and a checksum of its outlines."""
    starts, checksum = list[int](), hashlib.sha256()

    def traced() -> Iterator[Masks]:
        before, line = None, b""
        for masks in frames:
            if masks is not before:
                before, line = masks, f"{json.dumps(masks.outline())},\n".encode()
            starts.append(script.tell())
            script.write(line)
            checksum.update(line)
            yield masks

    with outlines.open("wb") as script:
        script.write(b"outlines = [\n")
        measures = Measures.of(traced())
        script.write(b"];\n")
    with table.open("wb") as file:
        np.savez(file, starts=np.array(starts), **measures._asdict())
    return measures, checksum.hexdigest()[:VERSION_DIGITS]


def read_timeline(out: Path, name: str, stage: Path | None = None) -> dict[str, Any]:
    """Read the timeline of a shot in an output folder, or the one that a stage has for it."""
    file = f"{TIMELINES}/{name}.json"
    return (read_json(stage / file) if stage else {}) or read_json(out / file)


def id_range(out: Path, name: str) -> list[int]:
    """Find the lowest and highest id that segmenting gave a shot; empty if it gave none."""
    if about := read_timeline(out, name).get("store"):
        return about["ids"]
    listed = read_json(out / f"{name}{OBJECTS}" / OBJECTS_FILE)
    repaired = (number for repair in listed.get("repairs", ()) for number in repair["ids"])
    numbers = {*map(int, listed.get("found", ())), *repaired}
    return [min(numbers), max(numbers)] if numbers else []


class Store:
    """The masks and measurements of a shot with its repairs, and without any edits of its PNGs.

    Raises:
        ValueError: a file is missing or damaged.
    """

    def __init__(self, outlines: Path, table: Path, timeline: dict[str, Any]) -> None:
        self.outlines, self.table, self.timeline = outlines, table, timeline
        self.about: dict[str, Any] = timeline["store"]
        self.frames: list[str] = timeline["frames"]
        self.size: tuple[int, int] = tuple(self.about["size"])
        self.repairs = [(start, dict(pairs)) for start, pairs in self.about["changes"]]
        try:
            with np.load(table) as arrays:
                self.starts = arrays["starts"]
                self.first = Measures(*(arrays[field] for field in Measures._fields))
            is_whole = len(self.starts) == len(self.frames) and self._line(-1) is not None
        except OSError, ValueError, KeyError, EOFError, BadZipFile:
            is_whole = False
        if not is_whole:
            remedy = "restore both, or delete them and repeat the command that wrote them"
            raise ValueError(f"{table} or {outlines.name} is missing or damaged; {remedy}")

    @classmethod
    def open(cls, out: Path, name: str, stage: Path | None = None) -> Self | None:
        """Open the store of a shot, with any changes in a stage; None if its release wrote none."""
        if "store" not in (timeline := read_timeline(out, name, stage)):
            return None
        root = stage if stage and (stage / TABLE.format(name)).exists() else out
        return cls(root / OUTLINES.format(name), root / TABLE.format(name), timeline)

    def with_repairs(self, repairs: Iterable[tuple[int, Changes]]) -> Store:
        """Replace the list of repairs."""
        changes = [[start, [*map(list, one.items())]] for start, one in repairs]
        timeline = self.timeline | {"store": self.about | {"changes": changes}}
        return Store(self.outlines, self.table, timeline)

    @cached_property
    def index(self) -> dict[str, int]:
        """The place of each frame, by its name."""
        return {name: t for t, name in enumerate(self.frames)}

    def knows(self, name: str) -> bool:
        """Tell whether it has a frame's masks as they were before any edit."""
        return name in self.index and name not in self._unknown

    def masks(self, t: int) -> tuple[np.ndarray, np.ndarray]:
        """Return the ids (H, W) and the foreground (H, W) bool of a frame."""
        line = self._line(t)
        numbers = {number: number for number in ids_in(line)}
        for changes in (changes for start, changes in self.repairs if start <= t):
            numbers = {first: changes.get(now, now) for first, now in numbers.items()}
        return fill(line, self.size, numbers)

    @cached_property
    def measures(self) -> Measures:
        """The measurements of all frames. Only objects that were joined are measured again."""
        measures = self.first.relabelled(self.repairs) if self.repairs else self.first
        frames, ids = measures.rows["frame"], measures.rows["id"]
        joined = np.unique(frames[1:][(np.diff(frames) == 0) & (np.diff(ids) == 0)]).tolist()
        return measures.replaced(joined, Measures.of(Masks.of(*self.masks(t)) for t in joined))

    @cached_property
    def _unknown(self) -> set[str]:
        return {*self.about.get("unknown", ())}

    def _line(self, t: int) -> str:
        with self.outlines.open("rb") as script:
            script.seek(self.starts[t])
            return json.loads(script.readline().rstrip().removesuffix(b","))
