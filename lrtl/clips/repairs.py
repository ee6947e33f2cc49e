"""Change the ids of a finished shot, and undo such a change.

`objects.json` lists the repairs of a shot, and its store applies them. The id files are written
from that store. For each repair, an archive keeps what the store cannot give again: edited files.
"""

import hashlib
import json
from collections.abc import Iterable
from pathlib import Path
from typing import Any, NamedTuple
from zipfile import ZipFile

import numpy as np

from lrtl.clips.clip_masks import REPAIRS, TIMELINES
from lrtl.clips.collection import stage_collection
from lrtl.clips.folder import OutputFolder
from lrtl.clips.records import read_json, write_json
from lrtl.clips.redrawing import open_masks, stage_timeline
from lrtl.clips.shot_data.contacts import changes_of
from lrtl.clips.shot_data.edits import ShotMasks
from lrtl.clips.shot_data.mask_folder import checksum_of_masks, encode_ids, record_sums
from lrtl.clips.shot_data.measures import Masks, Measures, relabel
from lrtl.clips.shot_data.staging import stage_removal, staged
from lrtl.clips.shot_data.store import Store, read_timeline
from lrtl.clips.summary import stage_viewer
from lrtl.datasets.clips import Shot
from lrtl.files.seals import write_sealed
from lrtl.files.whole import SUMS, sha256_of
from lrtl.objects.labels import OBJECTS_FILE

UNDO = "undo.json"  # in an archive: the checksums that its masks had after the repair
EDITED = "edited.json"  # likewise: the outlines that the edited frames had before it
MAX_APART_FRAMES = 5  # in which two ids may be apart and still be joined, as when one takes over
MAX_GAP = 0.2  # between the boxes of two parts of one object, as a fraction of their longest side


class Repair(NamedTuple):
    """A change of ids from a frame on."""

    kind: str  # swap, join or remove
    ids: list[int]
    first: str  # the name of that frame

    @property
    def changes(self) -> dict[int, int]:
        """The new number of each id that changes; 0 is none."""
        return changes_of(self.kind, self.ids)

    def __str__(self) -> str:
        return f"--{self.kind} {' '.join(map(str, self.ids))} --from {self.first}"


def repairs_of(out: OutputFolder, name: str) -> list[Repair]:
    """List the repairs of a shot, the earliest first."""
    listed = read_json(out.files(name)[1] / OBJECTS_FILE).get("repairs", ())
    return [Repair(**one) for one in listed]


def repair_shot(out: OutputFolder, shot: Shot, masks: ShotMasks, repair: Repair) -> int:
    """Apply a repair to all outputs of a shot at once, and count the frames that change.

    Raises:
        ValueError: none does, or it would join two individuals.
    """
    if (store := masks.store) is None:
        folder = next((one for one in masks.folders if not one.has_checksums), masks.objects)
        raise ValueError(
            f"{folder.path / SUMS} is missing or damaged; restore it, or segment again"
        )
    start, measures = store.index[repair.first], masks.measure(store.frames)
    count = len(np.unique(measures.rows_of(repair.changes, start)["frame"]))
    if not count:
        raise ValueError(f"{repair} changes nothing, because no later frame has these ids")
    if repair.kind == "join":
        _check_one_individual(measures, repair, start, store.frames)
    done, about = repairs_of(out, shot.name), read_json(masks.objects.path / OBJECTS_FILE)
    about["uncertain"] = _uncertain(about, repair, store.frames)
    about["repairs"] = [one._asdict() for one in (*done, repair)]
    with staged(out.path) as stage:
        new = stage / masks.objects.path.name
        write_json(new / OBJECTS_FILE, about)
        before, after, written = _relabel_edited(masks, store, repair, new)
        archive = stage / _archive_name(shot.name, len(done) + 1)
        _archive(archive, masks.objects.path, new, written, before)
        repaired = store.with_repairs([*store.repairs, (start, repair.changes)])
        _stage_ids(stage, masks, repaired, _frames_of(store, repair), after)
        _stage_rest(out, shot, stage)
    return count


def undo_repair(out: OutputFolder, shot: Shot, masks: ShotMasks) -> Repair:
    """Take back the last repair of a shot, and return it.

    Raises:
        ValueError: one of the masks that it wrote has been edited since, or its archive is lost.
    """
    done, folder, store = repairs_of(out, shot.name), masks.objects, masks.store
    path = _archive_name(shot.name, len(done))
    lost = f"{done[-1]} can no longer be taken back; mend the ids with a further repair"
    if not (out.path / path).exists():
        raise ValueError(f"{out.path / path} is missing, so {lost}")
    with staged(out.path) as stage, ZipFile(out.path / path) as archive:
        archived, files = json.loads(archive.read(UNDO)), {*archive.namelist()} - {UNDO, EDITED}
        for name, checksum in archived.items():
            if not (folder.path / name).exists() or sha256_of(folder.path / name) != checksum:
                raise _changed_since(folder.path / name)
        archive.extractall(stage / folder.path.name, files)
        if store and store.repairs:
            earlier = store.with_repairs(store.repairs[:-1])
            frames = _frames_of(earlier, done[-1])
            for name in (f"{name}.png" for name in frames if name in folder.edited):
                if name not in archived:
                    raise _changed_since(folder.path / name)
            _stage_ids(stage, masks, earlier, frames, json.loads(archive.read(EDITED)))
        elif SUMS in files:  # 0.11.0 archived all files; the store is then made again
            timeline = read_timeline(out.path, shot.name)
            stale = {"store": timeline["store"] | {"sums": None}} if store else {}
            write_json(stage / TIMELINES / f"{shot.name}.json", timeline | stale)
        else:
            raise ValueError(f"the checksums or the store of {shot.name} were replaced, so {lost}")
        stage_removal(stage, path)
        _stage_rest(out, shot, stage)
    return done[-1]


def _changed_since(path: Path) -> ValueError:
    remedy = "take that edit back, or mend the ids with a further repair"
    return ValueError(f"{path} was changed after the repair; {remedy}")


def _check_one_individual(measures: Measures, join: Repair, start: int, names: list[str]) -> None:
    """Raise ValueError if the two ids of a join are often in view together, and apart."""
    one, other = (measures.rows_of([number], start) for number in join.ids)
    frames, in_one, in_other = np.intersect1d(one["frame"], other["frame"], return_indices=True)
    boxes = np.stack([one[in_one], other[in_other]])
    corners = np.stack([boxes["left"], boxes["top"]])  # (axis, object, frame)
    sides = np.stack([boxes["width"], boxes["height"]])
    gaps = (corners.max(1) - (corners + sides).min(1)).max(0)
    apart = frames[gaps > MAX_GAP * sides.max((0, 1))]
    if len(apart) > MAX_APART_FRAMES:
        raise ValueError(
            f"the ids {join.ids[0]} and {join.ids[1]} are both in view, and apart, in {len(apart)} "
            f"frames from {names[apart[0]]} to {names[apart[-1]]}, so they are two individuals; "
            "join them with --from a later frame, or use --swap or --remove"
        )


def _frames_of(store: Store, repair: Repair) -> list[str]:
    """Name the frames of a store that a repair changes."""
    rows = store.measures.rows_of(repair.changes, store.index[repair.first])
    return [store.frames[t] for t in np.unique(rows["frame"]).tolist()]


def _relabel_edited(
    masks: ShotMasks, store: Store, repair: Repair, folder: Path
) -> tuple[dict[str, str], dict[str, str], list[str]]:
    """Apply a repair to the edited frames, and write those id files that the store cannot give.

    Returns:
        The outlines of those frames before and after it, which hold the ids of painted objects,
        and the names of the files.
    """
    before, after, written = {}, {}, []
    names = [name for name in masks.frames if name in masks.changed]
    for name, (ids, mask) in zip(names, masks.read({*names}), strict=True):
        changes = repair.changes if store.index[name] >= store.index[repair.first] else {}
        before[name] = Masks.of(ids, mask).outline()
        after[name] = Masks.of(relabel(ids, changes), mask).outline()
        if name in masks.objects.names and (name in masks.objects.edited or not store.knows(name)):
            own, covered = masks.read_file(masks.objects, name)
            own = np.where(covered & (own == 0), ids, own)
            if np.isin(own, [*changes]).any():
                written.append(f"{name}.png")
                content = encode_ids(relabel(own, changes), masks.id_bits // 8)
                (folder / written[-1]).write_bytes(content)
    return before, after, written


def _stage_ids(
    stage: Path, masks: ShotMasks, store: Store, frames: Iterable[str], edited: dict[str, str]
) -> None:
    """Stage a store with the outlines of `edited` frames, and the id files of some of its frames.

    An edited or deleted file stays so. It is then compared with what the store would write.
    """
    folder, sums = stage / masks.objects.path.name, {**masks.objects.sums}
    for name in filter(store.knows, frames if masks.has_files else ()):
        content = encode_ids(store.masks(store.index[name])[0], masks.id_bits // 8)
        if name in masks.objects.edited or name in masks.objects.deleted:
            sums[f"{name}.png"] = hashlib.sha256(content).hexdigest()
        else:
            sums[f"{name}.png"] = write_sealed(folder / f"{name}.png", content)
    record_sums(folder, sums)
    about = store.about | {"edited": edited}
    about["sums"] = checksum_of_masks([masks.foreground.sums, sums])
    write_json(stage / TIMELINES / f"{masks.name}.json", store.timeline | {"store": about})


def _stage_rest(out: OutputFolder, shot: Shot, stage: Path) -> None:
    stage_timeline(out, shot, stage, open_masks(out, shot.name, stage))
    stage_viewer(out, shot.name, stage)
    stage_collection(out, shot.name, stage)


def _uncertain(about: dict[str, Any], repair: Repair, frames: list[str]) -> list[dict[str, Any]]:
    """Give the uncertain contacts and gaps the ids that their objects have at their ends."""
    later, kept = {*frames[frames.index(repair.first) :]}, []
    for one in about.get("uncertain", ()):
        changes = repair.changes if one["last"] in later else {}
        ids = sorted({changes.get(number, number) for number in one["ids"]} - {0})
        kept += [one | {"ids": ids}] * (len(ids) > (one["kind"] == "contact"))
    return kept


def _archive(path: Path, old: Path, new: Path, masks: list[str], edited: dict[str, str]) -> None:
    path.parent.mkdir(parents=True)
    with ZipFile(path, "w", strict_timestamps=False) as archive:
        for name in (name for name in (*masks, OBJECTS_FILE) if (old / name).exists()):
            archive.write(old / name, name)
        archive.writestr(UNDO, json.dumps({name: sha256_of(new / name) for name in masks}))
        archive.writestr(EDITED, json.dumps(edited))


def _archive_name(shot: str, number: int) -> str:
    return f"{REPAIRS}/{shot}/{number}.zip"
