"""Find the video or folder of frames that a shot was made from, also after it has moved."""

import os
import re
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from lrtl.clips.clip_masks import WORK, Clip, read_sources
from lrtl.clips.folder import check_folder_format
from lrtl.clips.records import read_json
from lrtl.clips.references import locate
from lrtl.compat.mask_names import is_first_release
from lrtl.compat.outputs import PREDICTED, first_release_clips
from lrtl.media import pictures, videos
from lrtl.media.contents import check_there
from lrtl.media.decoding import content_of
from lrtl.media.paths import name_of


class Source(NamedTuple):
    """The clip that some masks belong to."""

    path: Path
    content: str | None = None  # its checksum when the masks were made
    by_index: bool = False  # masks are named 00000, 00001, ... even if it is a folder
    problem: str | None = None  # why its frames cannot be used

    @property
    def is_folder(self) -> bool:
        """Whether it is a folder of frames; the suffix decides for one that is gone."""
        named_as_file = self.path.suffix.lower() in videos.SUFFIXES + pictures.SUFFIXES
        return self.path.is_dir() if self.path.exists() else not named_as_file


class SourceFinder:
    """Resolve the recorded sources of some shots.

    Args:
        clips: the shots, all in one folder.
        given: the paths from --clip: clips, or folders to search.
        verify: check the content of a source that is still at its recorded path.
    """

    def __init__(self, clips: list[Clip], given: list[Path], verify: bool) -> None:
        for path in given:
            check_there(path)
        self.given, self.verify = [Path(os.path.abspath(path)) for path in given], verify
        self.root = Path(os.path.abspath(clips[0].masks[0].parent)).parent
        check_folder_format(self.root)
        self._shots = read_sources(self.root)
        self._paths = locate((source[0] for source in self._shots.values()), self.root)
        self._first_release = first_release_clips(self.root / WORK)
        self._contents: dict[Path, str | None] = {}
        self.recorded = {clip.name: self._recorded(clip) for clip in clips}

    def find(self, shot: str) -> Source | None:
        """Return the source of a shot; None if none is recorded and none was given."""
        source = self.recorded[shot]
        if source is None:
            named = [path for path in self._candidates if _is_shot_of(shot, name_of(path))]
            return Source(max(named, key=lambda path: len(name_of(path)))) if named else None
        alike = [path for path in self._candidates if path.name == source.path.name]
        beside = [self.root.parent / source.path.name]
        found = self._same(source, self.given + alike) or self._stand_in(source, alike)
        if found is None and source.path.exists() and not (self.verify and source.content):
            return source
        if found := found or self._same(source, [source.path, *beside]):
            return source._replace(path=found)
        changed = "has changed since it was segmented"
        return source._replace(problem=changed if source.path.exists() else "is no longer there")

    def _recorded(self, clip: Clip) -> Source | None:
        by_index = is_first_release(clip.masks[0].parent)
        if clip.name in self._shots:
            reference, content, *_ = self._shots[clip.name]
            return Source(self._paths[reference], content or None, by_index)
        if about := read_json(clip.masks[0].with_name(PREDICTED)):
            return Source(Path(about["clip"]), about.get("input")) if "clip" in about else None
        path = self._first_release.get(clip.name)
        return Source(Path(path), None, by_index) if path else None

    @cached_property
    def _candidates(self) -> list[Path]:
        """The given paths, and the folders and videos below them, except for the masks' own."""
        below = (path for folder in self.given for path in sorted(folder.rglob("*")))
        clips = (path for path in below if path.suffix.lower() in videos.SUFFIXES or path.is_dir())
        own = [self.root / (name + end) for name in self.recorded for end in ("", ".mp4")]
        return self.given + [path for path in clips if path not in own]

    def _same(self, source: Source, paths: list[Path]) -> Path | None:
        """Return the first path with the content that the source had."""
        same = (path for path in paths if self._content(path) == source.content)
        return next(same, None) if source.content else None

    def _stand_in(self, source: Source, alike: list[Path]) -> Path | None:
        """Return a clip that was given under the source's name and is no other shot's source."""
        others = {other.content for other in self.recorded.values() if other and other.content}
        named = [path for path in self.given if path.stem == source.path.stem]
        named += alike if source.content is None else []
        return next((path for path in named if self._content(path) not in others), None)

    def _content(self, path: Path) -> str | None:
        if path not in self._contents:
            try:
                self._contents[path] = content_of(path)
            except ValueError, OSError:  # it is gone, or is not a clip
                self._contents[path] = None
        return self._contents[path]


def _is_shot_of(shot: str, clip: str) -> bool:
    return re.fullmatch(rf"{re.escape(clip)}(_\d+)?", shot) is not None
