"""Tell the files that lrtl wrote into an output folder from all others, which it never replaces."""

import logging
import os
from contextlib import suppress
from functools import cache
from itertools import count
from pathlib import Path, PurePosixPath

from lrtl.clips import clip_masks as names
from lrtl.clips.page import VIEWER, is_viewer
from lrtl.clips.records import read_json, read_record
from lrtl.clips.set_aside import free_place
from lrtl.clips.shot_data.manifest import (
    ARCHIVE_ROLE,
    TABLE_ROLE,
    VIDEO_ROLE,
    Manifest,
    read_timeline,
)
from lrtl.clips.shot_data.pictures import picture_sums
from lrtl.clips.shot_data.store import check_outlines
from lrtl.files.collections import TABLE
from lrtl.files.outputs import EARLIER
from lrtl.files.seals import is_sealed
from lrtl.files.whole import SUMS, has_checksum, listed_sums

KEYS = {names.FORMAT_FILE: {"format"}, names.WAITING: {"clips", "errors"}}  # of small JSON files

logger = logging.getLogger(__name__)


class Written:
    """The files that lrtl wrote into an output folder, as long as that folder does not change."""

    def __init__(self, out: Path) -> None:
        self.out, self._sums_in = out, cache(lambda folder: listed_sums(folder / SUMS) or {})

    def __contains__(self, file: str) -> bool:
        """Tell whether a file, relative to the folder, is as lrtl wrote it."""
        path, parts = self.out / file, PurePosixPath(file).parts
        if not path.is_file():
            return False
        if parts[0] == EARLIER and parts[2:]:
            return "/".join(parts[2:]) in Written(self.out.joinpath(*parts[:2]))
        with suppress(ValueError):  # it is damaged, or the file with its checksum is
            if file in KEYS:
                return bool(keys := read_json(path).keys()) and keys <= KEYS[file]
            if len(parts) == 1:
                return self._has_top_file(path)
            if parts[0] == names.WORK and not file.startswith(names.UNREFINED):
                return self._has_stored_file(file)
            sums = self._sums_in(path.parent)
            if not (checksum := sums.get(path.name)) or path.name == SUMS:
                return bool(sums) and path.name == SUMS
            record = path.with_name(SUMS)
            return is_sealed(path.stat(), checksum, record.stat()) or has_checksum(path, checksum)
        return False

    def _has_top_file(self, path: Path) -> bool:
        if path.name == VIEWER:
            return is_viewer(path)
        if path.name in (names.SUMMARY, TABLE):
            summary = read_record(self.out / names.SUMMARY) or {}
            return (
                has_checksum(path, summary.get("table"))
                if path.name == TABLE
                else "shots" in summary
            )
        return any(
            has_checksum(path, picture_sums(self.out, path.name.removesuffix(ending)).get(ending))
            for ending in names.PICTURES
            if path.name.endswith(ending)
        )

    def _has_stored_file(self, file: str) -> bool:
        path = self.out / file
        if file == names.MADE_OF:
            is_empty = path.read_bytes().strip() == b"{}"
            return is_empty or 0 < len(read_json(path)) == len(names.read_sources(self.out))
        if file == names.RECORD.format(path.stem):
            return "format" in (read_record(path) or {})
        if file == names.TIMELINE.format(path.stem):
            return read_timeline(self.out, path.stem) is not None
        if file == names.OUTLINES.format(path.stem):
            return check_outlines(self.out, path.stem, self._manifest(path.stem)) == path
        if file == names.TABLE.format(path.stem):
            shot, role = path.stem, TABLE_ROLE
        elif file == names.ARCHIVE.format(path.parent.name, path.stem):
            shot, role = path.parent.name, ARCHIVE_ROLE.format(path.stem)
        else:
            shot, role = path.name.removesuffix(names.PLAIN_ENDING), VIDEO_ROLE
        return has_checksum(path, self._manifest(shot).checksums.get(role))

    def _manifest(self, shot: str) -> Manifest:
        if not ((timeline := read_timeline(self.out, shot)) and timeline.store):
            raise ValueError(f"{shot} has no store")
        return timeline.store


def place_for(out: Path, file: str) -> str:
    """Choose a free name for a file that is in the way, relative to its output folder."""
    path = PurePosixPath(file)
    if len(path.parts) == 1:
        return f"{free_place(out, [file]).relative_to(out).as_posix()}/{file}"
    # A number in the name also keeps the file from being taken for a record.
    folder = PurePosixPath(names.DAMAGED, *(p for p in path.parent.parts if p != names.WORK))
    places = (folder / f"{path.stem}.{number}{path.suffix}" for number in count(1))
    return str(next(place for place in places if not os.path.lexists(out / place)))


def say_kept(out: Path, places: dict[str, str]) -> None:
    """Tell the user where files went, given the `place_for` each."""
    by_folder = dict[Path, list[str]]()
    for file, place in places.items():
        by_folder.setdefault((out / place).parent, []).append(file)
    for folder, (first, *others) in by_folder.items():
        more = f", with {len(others)} more" * bool(others)
        reason = f"No checksum shows that lrtl wrote {out / first}"
        logger.warning(f"{reason}, so it is kept in {folder}{more}")


def make_way(out: Path, *files: str) -> None:
    """Move those of some files aside that lrtl did not write, before they are written directly."""
    written = Written(out)
    others = (file for file in files if os.path.lexists(out / file) and file not in written)
    places = {file: place_for(out, file) for file in others}
    for file, place in places.items():
        (out / place).parent.mkdir(parents=True, exist_ok=True)
        (out / file).rename(out / place)
    say_kept(out, places)
