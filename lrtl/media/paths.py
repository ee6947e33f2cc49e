"""What a path holds: which files are clips, which are the frames of one, and what is left out."""

import os
import re
import unicodedata
from collections import Counter
from itertools import groupby
from pathlib import Path
from typing import NamedTuple

from lrtl.files.images import natural
from lrtl.files.whole import LONGEST_NAME
from lrtl.media import pictures, videos
from lrtl.media.contents import check_there

SAME = {".jpeg": ".jpg", ".jpe": ".jpg", ".jfif": ".jpg", ".tiff": ".tif"}  # two names of a format


class Held(NamedTuple):
    """What a folder holds, in order; hidden files are among what is left out."""

    movies: list[Path]  # videos, and images of several pages
    images: list[Path]  # of one page
    folders: list[Path]
    others: list[Path]


def is_hidden(path: Path) -> bool:
    """Tell whether a file is hidden or an editor's backup."""
    return path.name.startswith(".") or path.name.endswith("~")


def held_in(folder: Path) -> Held:
    """Sort what a folder holds by what it may be; a link that is broken is what its name says."""
    held = Held([], [], [], [])
    for path in sorted(folder.iterdir(), key=lambda path: (natural(path.stem), path.name)):
        suffix = path.suffix.lower()
        if is_hidden(path):
            held.others.append(path)
        elif path.is_dir():
            held.folders.append(path)
        elif suffix in videos.SUFFIXES:
            held.movies.append(path)
        elif suffix in pictures.SUFFIXES:
            readable = path.is_file() and os.access(path, os.R_OK)
            several = readable and len(pictures.pages_of(path)) > 1
            (held.movies if several else held.images).append(path)
        else:
            held.others.append(path)
    return held


def frames_of(folder: Path) -> list[Path]:
    """The files of a clip's frames, numbers in their names in order.

    Raises:
        ValueError: there are none, one is missing, or two may be meant to be the same frame.
    """
    images = held_in(folder).images
    for path in images:
        check_there(path)
        _check_name(path)
    _check_alike(folder, images)
    return images


def name_of(clip: Path) -> str:
    """Return the usual name of a clip's outputs: its own name without the suffix, made safe."""
    clip = Path(os.path.abspath(clip))  # not the target of a link
    return safe_name(clip.name if os.path.isdir(clip) else clip.stem)


def safe_name(name: str) -> str:
    """Replace spaces and punctuation by `_`, and keep the words of any script and emoji.

    >>> safe_name("बिल्ली (2) 🐈")
    'बिल्ली_2_🐈'
    """

    def is_kept(c: str) -> bool:
        kind = unicodedata.category(c)
        return kind[0] in "LMN" or c in "-_\u200c\u200d" or (kind in ("So", "Sk") and c >= "\u2600")

    runs = groupby(unicodedata.normalize("NFC", name), is_kept)
    return "".join("".join(run) if kept else "_" for kept, run in runs)


def folded(name: str) -> str:
    """Make names equal that macOS or Windows takes for the same file.

    >>> folded("Cafe\\u0301") == folded("CAF\\u00c9")
    True
    """
    return unicodedata.normalize("NFC", unicodedata.normalize("NFD", name).upper().casefold())


def mask_file(folder: Path, frame: str) -> Path:
    """Name the mask of a frame in a new folder.

    Raises:
        ValueError: the file system takes it for the mask of another frame.
    """
    if (path := folder / f"{frame}.png").exists():
        same = "differs from another frame's only in case or accents, which this disk ignores"
        raise ValueError(f"the name of the frame {frame} {same}; rename one of them")
    return path


def _check_name(path: Path) -> None:
    """Raise ValueError if a frame's name cannot be that of its mask."""
    odd = [c for c in path.name if unicodedata.category(c) in ("Cc", "Cs")]
    if odd:
        raise ValueError(f"{str(path)!r} has {odd[0]!r} in its name; rename it")
    check_length(path.stem, path)


def check_length(name: str, path: Path) -> None:
    """Raise ValueError if a name is so long that no file can be called after it."""
    length = len(os.fsencode(name))
    if length > LONGEST_NAME:
        most = f"the limit for output names is {LONGEST_NAME}"
        raise ValueError(f"{path}: the name {name} has {length} bytes, {most}; rename it")


def _check_alike(folder: Path, images: list[Path]) -> None:
    """Raise ValueError if images are of two kinds, as frames and their masks are.

    They are if suffixes differ, or if two or more numbers each have the same two names.
    """
    remedy = "move the other images to another folder, or pass photos one by one"
    kinds = Counter(SAME.get(p.suffix.lower(), p.suffix.lower()) for p in images)
    if len(kinds) > 1:
        found = " and ".join(f"{count} {kind}" for kind, count in kinds.most_common())
        raise ValueError(f"{folder} holds {found}, so the frames are ambiguous; {remedy}")
    stems = Counter(path.stem for path in images)
    twice = [path.name for path in images if stems[path.stem] > 1]
    series: dict[tuple, dict] = {}  # by their numbers, files by the text around these
    for path in images:
        parts = re.split(r"(\d+)", path.stem)
        if len(parts) > 1:
            series.setdefault(tuple(map(int, parts[1::2])), {})[tuple(parts[::2])] = path.name
    shared = [names for names in series.values() if len(names) > 1]
    repeated = Counter(text for names in shared for text in names)
    if sum(count > 1 for count in repeated.values()) > 1:
        twice += [n for names in shared for text, n in names.items() if repeated[text] > 1]
    if twice:
        raise ValueError(f"{folder} holds {twice[0]} and {twice[1]} for one frame; {remedy}")
