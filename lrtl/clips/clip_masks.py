"""Find the masks of the shots in an output folder."""

import json
import os
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from lrtl.clips.records import read_json
from lrtl.clips.references import locate
from lrtl.files.images import natural
from lrtl.files.whole import PARTIAL

OBJECTS = "_objects"  # behind the name of a clip: the folder with ids of its objects
WORK = "pipeline"  # beside them: what masks are made from
MADE_OF = f"{WORK}/shots.json"  # says what they were made of
TIMELINES = f"{WORK}/shots.timelines"  # no clip has such a name
REPAIRS = f"{WORK}/shots.repairs"  # a folder for each shot, with what its repairs have replaced
STORES = f"{WORK}/shots.stores"  # for each shot, three files that do not depend on its repairs
OUTLINES, TABLE, PLAIN = (f"{STORES}/{{}}{end}" for end in (".js", ".npz", "_plain.mp4"))
NO_MASKS = "no_masks.txt"  # stands for the masks in the folder of a shot of --no-masks
# A collection lists its videos in this file, and has an output folder for each in that folder.
COLLECTION, VIDEOS = "videos.json", "videos"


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


def read_sources(folder: Path) -> dict[str, list[str]]:
    """Map each shot in a folder to the reference to its clip, and that clip's checksum.

    The folder may be from a stranger: names that lead out of it are none.
    """
    made = folder / MADE_OF
    known = json.loads(made.read_text("utf-8")) if made.exists() else {}
    inside = (name for name in known if name not in ("", "..") and name == Path(name).name)
    return {name: known[name] for name in inside}


def has_masks(folder: Path) -> bool:
    """Tell whether a folder has a mask, or the note that stands for its masks."""
    with suppress(OSError), os.scandir(folder) as entries:
        names = (entry.name for entry in entries if not entry.name.startswith("."))
        return any(name.endswith(".png") or name == NO_MASKS for name in names)
    return False


def _collected(folder: Path) -> list[str]:
    """List the videos of a collection that have masks. Any other folder has none."""
    listed = read_json(folder / COLLECTION).get("videos") if (folder / VIDEOS).is_dir() else None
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
    own = folder.absolute()
    if not inside and (own.parent / MADE_OF).exists():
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
        clips.append(Clip(name, masks or [*path.glob(NO_MASKS)], source))
    if not clips[0].masks and sources:
        remedy = "repeat the command that wrote it to finish them"
        raise ValueError(f"{folder} has no finished masks of {', '.join(sources)}; {remedy}")
    if not clips[0].masks:
        raise ValueError(f"{folder} has no masks; pass an output folder of `lrtl segment`")
    return clips
