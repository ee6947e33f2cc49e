"""Find the masks of the shots in an output folder."""

import json
import os
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from lrtl.clips.records import read_json, read_record, write_json
from lrtl.clips.references import locate
from lrtl.files.collections import LISTING
from lrtl.files.digests import hash_values
from lrtl.files.images import natural
from lrtl.files.whole import PARTIAL, SUMS, listed_sums

OBJECTS = "_objects"  # behind the name of a clip: the folder with ids of its objects
WORK = "pipeline"  # beside them: what masks are made from
MADE_OF = f"{WORK}/shots.json"  # says what they were made of
FORMAT_FILE = f"{WORK}/format.json"
WAITING = ".waiting.json"  # in an output folder, while any clip is waiting
TIMELINES = f"{WORK}/shots.timelines"  # no clip has such a name
RECORDS = f"{WORK}/shots.records"
REPAIRS = f"{WORK}/shots.repairs"  # a folder for each shot, with what its repairs have replaced
STORES = f"{WORK}/shots.stores"  # for each shot, three files that do not depend on its repairs
DAMAGED = f"{WORK}/shots.damaged"  # replaced files that were not as lrtl wrote them
STREAMING = "instant"  # the work folder of the training-free qualities, in `WORK`
UNREFINED = f"{WORK}/{STREAMING}/unrefined"  # with --refine, the masks before refinement
PICTURES = OVERLAY, SHEET, MOTION_SHEET = ".mp4", ".png", "_motion.png"
ENDINGS = ("", OBJECTS, *PICTURES)  # of the outputs of a shot
# The files of a shot, given its name.
TIMELINE = TIMELINES + "/{}.json"
PLACES = TIMELINES + "/{}.js"  # for the viewer of 0.11.0
RECORD = RECORDS + "/{}.json"
ARCHIVE = REPAIRS + "/{}/{}.zip"  # and the number of a repair
OUTLINES = STORES + "/{}.js"
TABLE = STORES + "/{}.npz"
PLAIN_ENDING = "_plain.mp4"
PLAIN = STORES + "/{}" + PLAIN_ENDING
NO_MASKS = "no_masks.txt"  # stands for the masks in the folder of a shot of --no-masks
NO_MASKS_NOTE = (
    b"To get this clip's masks, repeat the command without --no-masks. Repairs are kept.\n"
)
CHECKSUM_DIGITS = 12  # of an entry in `MADE_OF`
SUMMARY = "summary.json"  # in the output folder of a collection's video
# A collection lists its videos in this file, and has an output folder for each in that folder.
COLLECTION, VIDEOS = LISTING, "videos"
COLLECTION_LOCK = ".lock"


class Clip(NamedTuple):
    """The objects of a clip, by frame."""

    name: str
    masks: list[Path]
    source: Path | None = None  # a video or a folder of frames that it was made of, if known

    @property
    def folder(self) -> str:
        """Where its frames are, or are to be, if it is a video; shots of one clip share that."""
        if self.source is None or self.source.name in ("", ".."):
            return self.name
        return self.source.name if self.source.is_dir() else self.source.stem


def files_of_shot(name: str) -> list[str]:
    """List the files and folders that a shot may have, relative to its output folder."""
    stored = (file.format(name) for file in (PLACES, OUTLINES, TABLE, PLAIN, RECORD, TIMELINE))
    outputs = (name + ending for ending in ENDINGS)
    return [*outputs, f"{UNREFINED}/{name}", f"{REPAIRS}/{name}", *stored]


def read_sources(folder: Path) -> dict[str, list[str]]:
    """Map each shot in a folder to the reference to its clip, and that clip's checksum.

    Damaged entries are left out. So are names that lead out of a stranger's folder.
    """
    known = {}
    with suppress(FileNotFoundError, NotADirectoryError, ValueError):
        known = json.loads((folder / MADE_OF).read_bytes())
    return {
        name: entry[:2]
        for name, entry in (known.items() if isinstance(known, dict) else ())
        if name not in ("", "..") and name == Path(name).name
        if entry[2:] in ([], [_checksum(name, entry)])  # 0.12.0 stored none
    }


def write_sources(folder: Path, sources: dict[str, list[str]]) -> None:
    """Write what `read_sources` reads."""
    entries = {name: [*entry, _checksum(name, entry)] for name, entry in sources.items()}
    write_json(folder / MADE_OF, entries)


def _checksum(name: str, entry: list[str]) -> str:
    return hash_values([name, *entry[:2]])[:CHECKSUM_DIGITS]


def recorded_names(folder: Path) -> list[str]:
    """List the shots that an output folder has a record of."""
    return sorted(path.stem for path in (folder / RECORDS).glob("[!.]*.json"))


def has_shots(folder: Path) -> bool:
    """Tell whether a folder is an output folder with an index or records of shots."""
    return (folder / MADE_OF).exists() or (folder / RECORDS).is_dir()


def has_results(out: Path, name: str) -> bool:
    """Tell whether an output folder has a shot's masks or its store."""
    return any((out / file).exists() for file in (name, name + OBJECTS, TIMELINE.format(name)))


def has_store(out: Path, name: str) -> bool:
    """Tell whether a shot is a clip whose store has all that its folders of masks show."""
    timeline = read_json(out / TIMELINE.format(name))
    store, frames = timeline.get("store"), timeline.get("frames")
    is_clip = isinstance(frames, list) and len(frames) > 1
    return is_clip and isinstance(store, dict) and bool(store.get("sums"))


def has_masks(folder: Path) -> bool:
    """Tell whether a folder has a mask, or has had the note that stands for its masks."""
    with suppress(OSError), os.scandir(folder) as entries:
        names = (entry.name for entry in entries if not entry.name.startswith("."))
        if any(name.endswith(".png") or name == NO_MASKS for name in names):
            return True
        return NO_MASKS in (listed_sums(folder / SUMS) or ())
    return False


def read_collection(folder: Path) -> dict[str, Any]:
    """Read the list of a collection's videos. It is empty for any other folder.

    Raises:
        ValueError: it is damaged.
    """
    if (listed := read_record(folder / COLLECTION) if (folder / VIDEOS).is_dir() else {}) is None:
        raise ValueError(f"{folder / COLLECTION} is damaged; delete it, and run snakemake again")
    return listed


def collection_around(out: Path) -> Path | None:
    """Find the collection that an output folder is a video of."""
    videos = out.resolve().parent
    marks = (videos.parent / name for name in (COLLECTION, COLLECTION_LOCK))  # a job deletes one
    return videos.parent if videos.name == VIDEOS and any(map(Path.exists, marks)) else None


def _collected(folder: Path) -> list[str]:
    """List the videos of a collection that have masks. Any other folder has none."""
    listed = read_collection(folder).get("videos")
    present = {path.name for path in (folder / VIDEOS).iterdir()} if listed else ()
    return [name for name in listed or () if isinstance(name, str) and name in present]


def find_clips(folder: Path, objects: bool = True) -> list[Clip]:
    """The clips whose masks are in a folder.

    Args:
        folder: an output folder, a collection, or masks of one clip, in those or from elsewhere.
        objects: whether masks are those with ids of objects, where there are some.

    Raises:
        ValueError: there are none.
    """
    if names := _collected(folder):
        return [clip for name in names for clip in find_clips(folder / VIDEOS / name, objects)]
    whole = (path for path in folder.glob("*") if path.suffix != PARTIAL)
    inside = {path for path in whole if path.is_dir() and has_masks(path)}
    shown = {path.name.removesuffix(OBJECTS) for path in inside}
    stored = (name for name in recorded_names(folder) if name not in shown)
    inside |= {folder / name for name in stored if has_store(folder, name)}
    own = folder.absolute()
    if not inside and has_shots(own.parent):
        names = own.name, own.name.removesuffix(OBJECTS)
        if known := [clip for clip in find_clips(own.parent, objects) if clip.name in names]:
            return known
    parted = {path: path.with_name(path.name + OBJECTS) for path in inside}
    parted = {path: of for path, of in parted.items() if of in inside}
    sources = read_sources(folder)
    clips, paths = [], locate((source[0] for source in sources.values()), folder)
    for path in sorted(inside - set(parted.values())) or [folder]:
        name, found = path.absolute().name, parted.get(path) if objects else None
        name = name if path in parted else name.removesuffix(OBJECTS)
        source = paths[sources[name][0]] if name in sources else None
        masks = sorted((found or path).glob("[!.]*.png"), key=lambda mask: natural(mask.stem))
        clips.append(Clip(name, masks or [path / NO_MASKS] * (path in inside), source))
    if not clips[0].masks and sources:
        remedy = "repeat the command that wrote it to finish them"
        raise ValueError(f"{folder} has no finished masks of {', '.join(sources)}; {remedy}")
    if not clips[0].masks:
        raise ValueError(f"{folder} has no masks; pass an output folder of `lrtl segment`")
    return clips
