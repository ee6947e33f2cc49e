"""Refer to a clip in an output folder without naming the folders above it.

A reference is `MARKS.CHECKSUM/NAME`. The checksum of the folder's path tells clips of one name
apart. Each level of that path has a short mark, which picks it out of a listing of the level above.
So the clip is found wherever it still lies, and nothing is stored outside the output folder.
"""

import hashlib
import os
import re
from collections.abc import Iterable
from contextlib import suppress
from functools import cache, lru_cache
from pathlib import Path
from string import ascii_uppercase

from lrtl.media.paths import folded

REFERENCE = re.compile(r"((?:[0-9a-f]{3}-)*[0-9a-f]{3})\.[0-9a-f]{16}/[^/]*")
ABSOLUTE_FOLDER = re.compile(r"(?<![^\s'\"(])/(?:(?:(?!: )[^/\n])+/)+")  # in a message
GONE = Path("…")  # stands for a folder that is not found


def reference_to(clip: Path | str) -> str:
    """Make the reference to a clip. A reference stays as it is."""
    if REFERENCE.fullmatch(str(clip)):
        return str(clip)
    folder, name = os.path.split(os.path.abspath(clip))
    return f"{_route(folder)}/{name}"


def passes_through(reference: str, name: str) -> bool:
    """Tell whether one of the folders above a clip seems to have a name."""
    return _mark(name) in reference.partition(".")[0].split("-")


def locate(references: Iterable[str], near: Path) -> dict[str, Path]:
    """Find the paths of clips. Earlier releases stored paths, which are taken as they are.

    Args:
        references: of the clips. One whose folder is not found gets a path in `GONE`.
        near: the output folder. Like the current and the home folder, it leads through folders
            that may be entered but not listed.
    """
    known = [Path(os.path.abspath(path)) for path in (near, ".", os.path.expanduser("~"))]
    drives = [Path(f"{letter}:/") for letter in ascii_uppercase if os.name == "nt"]

    @cache
    def below(folder: Path | None) -> list[tuple[str, Path]]:
        if folder is None:
            return [(_mark(p.anchor), p) for p in {*drives, *(Path(p.anchor) for p in known)}]
        names = {p.parts[len(folder.parts)] for p in known if folder in p.parents}
        with suppress(OSError):
            names.update(os.listdir(folder))
        return [(_mark(name), folder / name) for name in sorted(names)]

    @cache
    def folder_of(route: str) -> Path:
        found: list = [None]
        for mark in route.partition(".")[0].split("-"):
            found = [path for folder in found for own, path in below(folder) if own == mark]
        # Where a disk ignores case, the user may have spelled the path otherwise.
        return max(found, key=lambda path: _route(str(path)) == route, default=GONE)

    def path_of(reference: str) -> Path:
        route, _, name = reference.partition("/")
        return folder_of(route) / name if REFERENCE.fullmatch(reference) else Path(reference)

    return {reference: path_of(reference) for reference in references}


def without_folder(text: str, clip: Path | None = None) -> str:
    """Name a clip in a message without the folders above it, and likewise any absolute path.

    >>> without_folder("a/c.mp4: /home/a b/road.png does not fit", Path("a/c.mp4"))
    'c.mp4: road.png does not fit'
    """
    for path in (os.path.abspath(clip), str(clip)) if clip else ():
        text = text.replace(path, Path(path).name) if Path(path).name else text
    return ABSOLUTE_FOLDER.sub("", text)


@lru_cache(4096)
def _route(folder: str) -> str:
    checksum = hashlib.sha256(os.fsencode(folder)).hexdigest()[:16]
    return f"{'-'.join(map(_mark, Path(folder).parts))}.{checksum}"


def _mark(name: str) -> str:
    return hashlib.sha256(folded(name).encode(errors="surrogatepass")).hexdigest()[:3]
