"""Find the folder of each video's annotations."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from pathlib import Path

from lrtl.datasets.folder import LEVEL, USUAL_LEVEL
from lrtl.datasets.folder_rules import ANNOTATIONS
from lrtl.datasets.listing import MASK_SUFFIXES, MASK_WORD, is_video
from lrtl.media.paths import folded, safe_name


def sequence_name(parts: Iterable[str]) -> str:
    """Name a sequence after the parts of its path, without a suffix.

    >>> sequence_name(["cam 1", "dog"])
    'cam_1_dog'
    """
    name = safe_name("_".join(parts))
    return f"_{name[1:]}" if name.startswith("-") else name


class VideoMasks:
    """The annotations of a folder of videos.

    A folder of masks has its video's path or its sequence's name, with `Annotations` anywhere in
    between, and perhaps a level such as `480p`.

    Attributes:
        folders: the folder of each sequence that has masks.
        problems: why masks reach no video, each with the sequences that they may be meant for.
        warnings: on other files that may be meant as annotations.
    """

    def __init__(self, root: Path, videos: Mapping[str, Path], files: Mapping[Path, list[Path]]):
        """Search the `files` of all folders below `root`."""
        self.root, self.videos = root, videos
        self.folders: dict[str, Path] = {}
        self.problems: dict[str, set[str]] = {}
        self.warnings: list[str] = []
        self._names = {folded(name): name for name in videos}
        self._by_word: dict[str, set[str]] = defaultdict(set)
        for name, video in videos.items():
            for word in (name, video.stem):
                self._by_word[folded(safe_name(word))].add(name)
        found, strays = defaultdict(list), []
        for folder, own in files.items():
            if _has_masks(own) and (name := self._sequence_of(folder)):
                found[name].append(folder)
            elif own:
                strays.append(folder)
        for name, folders in found.items():
            self._choose(name, folders)
        for folder in strays:
            self._explain(folder, files[folder])

    def _parts(self, folder: Path) -> list[str]:
        parts = folder.relative_to(self.root).parts
        return [Path(part).stem if is_video(Path(part)) else part for part in parts]

    def _sequence_of(self, folder: Path) -> str | None:
        parts = self._parts(folder)
        if ANNOTATIONS not in parts:
            return None
        at = parts.index(ANNOTATIONS)
        before, after = parts[:at], parts[at + 1 :]
        paths = [before + after]
        if after and LEVEL.fullmatch(after[0]):
            paths.append(before + after[1:])
        names = (self._names.get(folded(sequence_name(path))) for path in paths)
        return next(filter(None, names), None)

    def _choose(self, name: str, folders: list[Path]) -> None:
        usual = [folder for folder in folders if USUAL_LEVEL in self._parts(folder)]
        plain = [folder for folder in folders if not any(map(LEVEL.fullmatch, self._parts(folder)))]
        chosen, *rivals = plain or usual or folders
        self.folders[name] = chosen
        if rivals:
            both = f"{chosen} and {rivals[0]} both hold masks of {self.videos[name]}"
            self.problems[f"{both}; keep one of them"] = {name}
        elif plain and (other := next((one for one in folders if one != chosen), None)):
            self.warnings.append(f"Not scored: {other}, because {chosen} has that video's masks")

    def _explain(self, folder: Path, files: list[Path]) -> None:
        """Note why the files of a folder are not read as annotations, if they may be meant so."""
        parts = self._parts(folder)
        words = (folded(safe_name(part)) for part in parts)
        meant = {name for word in words for name in self._by_word.get(word, ())}
        bare = meant - self.folders.keys()
        own = min(bare) if len(bare) == 1 else "SEQUENCE"
        expected = self.root / ANNOTATIONS / own
        is_inside = any(part.lower().rstrip("s") == "annotation" for part in parts)
        if is_inside and _has_masks(files) and (bare or not meant):
            known = "" if len(bare) == 1 else f", where SEQUENCE is one of {', '.join(self.videos)}"
            remedy = f"put one mask for each frame directly in {expected}/{known}"
            loose = folder if meant or parts[-1] != ANNOTATIONS else files[0]
            self.problems[f"{loose} belongs to no video; {remedy}"] = bare or (
                set() if self.folders else {*self.videos}
            )
        elif is_inside and (bare or _has_masks(files) or not self.folders):
            self._warn_unread(files[0], expected)
        elif bare and _has_masks(files) and any(map(MASK_WORD.search, parts)):
            self._warn_unread(folder, expected)

    def _warn_unread(self, path: Path, expected: Path) -> None:
        self.warnings.append(f"Not scored: {path}; annotations are images in {expected}/")


def _has_masks(files: list[Path]) -> bool:
    return any(path.suffix.lower() in MASK_SUFFIXES for path in files)
