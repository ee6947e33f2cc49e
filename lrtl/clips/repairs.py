"""Change the ids of a finished shot, and undo such a change.

`objects.json` lists the repairs of a shot. For each, an archive keeps the files that it replaced.
"""

import json
import shutil
from pathlib import Path
from typing import Any, NamedTuple
from zipfile import ZipFile

import numpy as np

from lrtl.clips.collection import stage_collection
from lrtl.clips.export.corrections import ShotMasks
from lrtl.clips.folder import REPAIRS, OutputFolder
from lrtl.clips.records import read_json, write_json
from lrtl.clips.redrawing import open_masks, redraw
from lrtl.clips.staging import staged
from lrtl.clips.summary import stage_viewer
from lrtl.clips.writer import encode_ids
from lrtl.datasets.clips import Shot
from lrtl.files.whole import SUMS, sha256_of
from lrtl.objects.labels import OBJECTS_FILE

UNDO = "undo.json"  # in an archive: the checksums that its masks had after the repair


class Repair(NamedTuple):
    """A change of ids from a frame on."""

    kind: str  # swap, join or remove
    ids: list[int]
    first: str  # the name of that frame

    @property
    def changes(self) -> dict[int, int]:
        """The new number of each id that changes; 0 is none."""
        one, other = self.ids[0], self.ids[-1]
        kinds = {"swap": {one: other, other: one}, "join": {other: one}, "remove": {one: 0}}
        return kinds[self.kind]

    def __str__(self) -> str:
        return f"--{self.kind} {' '.join(map(str, self.ids))} --from {self.first}"


def repairs_of(out: OutputFolder, name: str) -> list[Repair]:
    """List the repairs of a shot, the earliest first."""
    listed = read_json(out.files(name)[1] / OBJECTS_FILE).get("repairs", ())
    return [Repair(**one) for one in listed]


def repair_shot(out: OutputFolder, shot: Shot, frames: list[str], repair: Repair) -> int:
    """Apply a repair to all outputs of a shot at once, and count the frames that change.

    Raises:
        ValueError: none does, or the shot cannot be drawn again.
    """
    masks, start = open_masks(out, shot.name, frames), frames.index(repair.first)
    folder, done, count = masks.objects.path, repairs_of(out, shot.name), 0
    if not masks.objects.has_checksums:
        raise ValueError(f"{folder / SUMS} is missing or damaged; restore it, or segment again")
    about, edited = read_json(folder / OBJECTS_FILE), masks.foreground.edited | masks.objects.edited
    with staged(out.path) as stage:
        new, written = Path(shutil.copytree(folder, stage / folder.name)), list[str]()

        def relabel(t: int, ids: np.ndarray) -> np.ndarray:
            nonlocal count
            changes = repair.changes.items() if t >= start else ()
            places = [(where, number) for old, number in changes if (where := ids == old).any()]
            ids, count = ids.astype(np.int32), count + bool(places)
            for where, number in places:
                ids[where] = number
            if places or frames[t] in edited:  # so that a painted object keeps its id
                written.append(f"{frames[t]}.png")
                (new / written[-1]).write_bytes(encode_ids(ids, masks.id_bits // 8))
            return ids

        timeline = redraw(out, shot, masks, stage, relabel)
        if not count:
            raise ValueError(f"{repair} changes nothing, because no later frame has these ids")
        found, uncertain = timeline.found(frames), _uncertain(about, repair, frames)
        about |= {"objects": len(found), "found": found, "uncertain": uncertain}
        write_json(new / OBJECTS_FILE, about | {"repairs": [x._asdict() for x in (*done, repair)]})
        _renew_sums(new, [*written, OBJECTS_FILE], masks)
        _archive(stage / _archive_name(shot.name, len(done) + 1), folder, new, written)
        _stage_pages(out, shot.name, stage)
    return count


def undo_repair(out: OutputFolder, shot: Shot, frames: list[str]) -> Repair:
    """Take back the last repair of a shot, and return it.

    Raises:
        ValueError: one of the masks that it wrote has been edited since.
    """
    done, folder = repairs_of(out, shot.name), out.files(shot.name)[1]
    path = out.path / _archive_name(shot.name, len(done))
    with staged(out.path) as stage, ZipFile(path) as archive:
        for name, checksum in json.loads(archive.read(UNDO)).items():
            if not (folder / name).exists() or sha256_of(folder / name) != checksum:
                remedy = "take that edit back, or mend the ids with a further repair"
                raise ValueError(f"{folder / name} was changed after the repair; {remedy}")
        new = Path(shutil.copytree(folder, stage / folder.name))
        archive.extractall(new, [name for name in archive.namelist() if name != UNDO])
        masks = open_masks(out, shot.name, frames, new)
        redraw(out, shot, masks, stage)
        _stage_pages(out, shot.name, stage)
    path.unlink()
    return done[-1]


def _uncertain(about: dict[str, Any], repair: Repair, frames: list[str]) -> list[dict[str, Any]]:
    """Give the uncertain contacts and gaps the ids that their objects have at their ends."""
    later, kept = {*frames[frames.index(repair.first) :]}, []
    for one in about.get("uncertain", ()):
        changes = repair.changes if one["last"] in later else {}
        ids = sorted({changes.get(number, number) for number in one["ids"]} - {0})
        kept += [one | {"ids": ids}] * (len(ids) > (one["kind"] == "contact"))
    return kept


def _renew_sums(folder: Path, names: list[str], masks: ShotMasks) -> None:
    """Record the checksums of some files. Masks that the user has edited stay marked as such."""
    renewed = {*names} - {f"{name}.png" for name in masks.objects.edited}
    lines = (line.split("  ", 1) for line in (folder / SUMS).read_text("utf-8").splitlines())
    sums = {name: sha256_of(folder / name) if name in renewed else old for old, name in lines}
    (folder / SUMS).write_bytes("".join(f"{new}  {name}\n" for name, new in sums.items()).encode())


def _archive(path: Path, old: Path, new: Path, masks: list[str]) -> None:
    path.parent.mkdir(parents=True)
    with ZipFile(path, "w", strict_timestamps=False) as archive:
        for name in (name for name in (*masks, OBJECTS_FILE, SUMS) if (old / name).exists()):
            archive.write(old / name, name)
        archive.writestr(UNDO, json.dumps({name: sha256_of(new / name) for name in masks}))


def _archive_name(shot: str, number: int) -> str:
    return f"{REPAIRS}/{shot}/{number}.zip"


def _stage_pages(out: OutputFolder, name: str, stage: Path) -> None:
    stage_viewer(out, name, stage)
    stage_collection(out, name, stage)
