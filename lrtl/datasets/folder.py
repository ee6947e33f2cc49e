"""A user's dataset: a folder in DAVIS's layout, named under `datasets` in config.yaml.

Frames are in `JPEGImages/SEQUENCE/`, and any annotations in `Annotations/SEQUENCE/`. Both may have
a level such as `480p` in between, and so may `Corrections/SEQUENCE/`. `Folder` has the attributes
of a module of `lrtl.datasets.registry`.
"""

import hashlib
import json
import logging
import re
import sys
from collections.abc import Iterable, Iterator, Mapping
from functools import cached_property
from pathlib import Path
from typing import Any

import numpy as np

from lrtl.datasets.annotations import Annotations
from lrtl.datasets.folder_rules import (
    ANNOTATIONS,
    CORRECTIONS,
    FRAMES,
    READER,
    SNAKEMAKE_PATTERN,
    LayoutError,
)
from lrtl.datasets.layout import write_sequence
from lrtl.datasets.listing import (
    MASK_WORD,
    MOVE_VIDEO,
    and_more,
    check_masks,
    check_sequence,
    entries,
    folded,
    frames_in,
    is_video,
    masks_in,
    subfolders,
)
from lrtl.datasets.mask_timing import check_timing
from lrtl.datasets.recording import Recording
from lrtl.files.images import encode_jpeg, read_mask
from lrtl.files.whole import sha256_of
from lrtl.media.pictures import is_plain, pages_of, read_pictures

USUAL_LEVEL = "480p"
LEVEL = re.compile(r"\d+[pk]|full.?res(olution)?", re.IGNORECASE)
JPEG_START = b"\xff\xd8"
# Commas separate names in flags, braces are Snakemake's wildcards, and a hyphen starts a flag.
UNUSABLE_NAME = re.compile(r"[,{}\\\x00-\x1f]|^[- ]| $|" + SNAKEMAKE_PATTERN.pattern)
logger = logging.getLogger(__name__)


class Folder:
    """The sequences of a folder.

    Listing them reads no image and refuses nothing, so that a call can do without the folder.
    `check` and `archive_of` refuse the parts that a call needs.
    """

    SEQUENCES: tuple[str, ...] = ()
    SCORED: tuple[str, ...] = ()

    def __init__(self, root: Path) -> None:
        self.root, self.frames, self.annotations = root, root / FRAMES, root / ANNOTATIONS
        self._problem: str | None = None
        self._warned: set[str] = set()
        self._needed: dict[tuple[Path, str], str] = {}
        try:
            self._list()
        except (OSError, LayoutError) as error:
            self._problem = str(error)
            if not self.SEQUENCES:  # no rule matches their outputs, so no error may say why
                self._warn([f"A dataset is not available: {error}"])

    def check(self, whole: bool = True) -> None:
        """Check the layout, and warn of files that are left out.

        Args:
            whole: whether all sequences are needed. If not, a misnamed one is only a warning.

        Raises:
            LayoutError: the layout is wrong. The message has the path that was expected.
        """
        if self._problem:
            raise LayoutError(self._problem)
        if whole and self._misnamed:
            raise LayoutError(self._misnamed[0])
        self._warn([*self._misnamed, *self._unread])

    def check_case(self, sequence: str, prepared: Path) -> None:
        """Refuse a sequence whose outputs in `prepared` could overwrite those of a needed one."""
        other = self._needed.setdefault((prepared, folded(sequence)), sequence)
        if other != sequence and not {other, sequence} <= {p.name for p in entries(prepared)}:
            raise LayoutError(
                f"{self.frames / other} and {self.frames / sequence} differ only in case, so their "
                "results would overwrite each other on some file systems; rename one"
            )

    def archive_of(self, sequence: str) -> list[str]:
        """Name the folder of a sequence's frames, and that of its annotations if it has any.

        Raises:
            LayoutError: the layout of the dataset or of this sequence is wrong.
        """
        self.check(whole=False)
        self._warn(check_sequence(self.frames / sequence, self.annotations / sequence))
        folders = [self.frames, self.annotations] if sequence in self.SCORED else [self.frames]
        return [str(folder / sequence) for folder in folders]

    def recording(self, sequence: str) -> Path:
        """Name the source of a sequence's frames."""
        return self.frames / sequence

    @cached_property
    def corrections(self) -> dict[str, list[Path]]:
        """The corrected masks of each sequence that has some.

        Raises:
            LayoutError: one of them is misnamed or misplaced.
        """
        folder, found = _level(self.root / CORRECTIONS, self.frames.name, USUAL_LEVEL), {}
        expected = f"{folder}/SEQUENCE/FRAME.png"
        for path in subfolders(self.root):
            if not folder.exists() and path.name.lower().rstrip("s") == "correction":
                self._warn([f"Not trained on: {path}; corrections are read only from {expected}"])
        if loose := masks_in(folder):
            raise LayoutError(f"{loose[0]} has no sequence; corrections are named {expected}")
        names = {folded(name): name for name in self.SEQUENCES}
        for path in subfolders(folder):
            name = path.name if path.name in self.SEQUENCES else names.get(folded(path.name))
            masks = masks_in(path)
            if masks and not name:
                known = ", ".join(self.SEQUENCES)
                raise LayoutError(f"{path} belongs to no sequence; rename it to one of {known}")
            if masks and name in found:
                raise LayoutError(
                    f"{path} and {found[name][0].parent} are of one sequence; join them"
                )
            if masks and name:
                self._check_corrections(name, masks)
                found[name] = masks
            if others := [p for p in entries(path) if p not in masks and p.suffix != ".json"]:
                self._warn([f"Not trained on: {and_more(others)}; corrections are {expected}"])
        return found

    def misplaced_corrections(self) -> Iterator[tuple[Path, str]]:
        """Find masks in a `Corrections` below the root, each with the sequence that is likely."""
        recordings = {name: self.recording(name) for name in self.SEQUENCES}
        places = {place for one in recordings.values() for place in (one, *one.parents)}
        for place in sorted(place for place in places if self.root in place.parents):
            for folder in (place / CORRECTIONS, *subfolders(place / CORRECTIONS)):
                for mask in masks_in(folder):
                    near = {
                        name: one for name, one in recordings.items() if one.is_relative_to(place)
                    }
                    named = [name for name, one in near.items() if one.stem == folder.name] or near
                    yield mask, min(named) if len(named) == 1 else "SEQUENCE"

    def _check_corrections(self, sequence: str, masks: list[Path]) -> None:
        if frames := frames_in(self.frames / sequence):  # else `archive_of` refuses the sequence
            check_masks(masks, frames)

    def _list(self) -> None:
        root = self.root
        if root.is_file():
            raise LayoutError(f"{root} is not a folder; set `folder` to the folder that holds it")
        if not root.is_dir():
            raise LayoutError(
                f"{root} is not a folder; correct `folder` in the config, or mount it"
            )
        self.frames = _level(root / FRAMES, USUAL_LEVEL)
        self.annotations = _level(root / ANNOTATIONS, self.frames.name, USUAL_LEVEL)
        names = [path.name for path in subfolders(self.frames)]
        if not names:
            raise LayoutError(self._without_sequences())
        self.SEQUENCES = tuple(name for name in names if not UNUSABLE_NAME.search(name))
        self.SCORED = tuple(name for name in self.SEQUENCES if masks_in(self.annotations / name))
        for path in subfolders(root):
            if not self.annotations.exists() and path.name.lower().rstrip("s") == "annotation":
                raise LayoutError(f"{path} would be ignored; rename it to {root / ANNOTATIONS}")
        if loose := masks_in(self.annotations):
            raise LayoutError(
                f"{loose[0]} has no sequence; move it to {self.annotations}/SEQUENCE/"
            )
        self._misnamed, self._unread = [*self._find_misnamed(names)], [*self._find_unread()]

    def _without_sequences(self) -> str:
        found = [*entries(self.frames), *entries(self.root)]
        expected = f"expected frames in {self.frames}/SEQUENCE/"
        if movies := [*filter(is_video, found)]:
            return f"{movies[0]} is a video; {expected}. Otherwise {MOVE_VIDEO}"
        if self.root.name == FRAMES or self.root.parent.name == FRAMES:
            return f"{self.root} is inside a dataset; set `folder` to the folder that has {FRAMES}"
        nested = [path for path in subfolders(self.root) if (path / FRAMES).is_dir()]
        if nested:
            return f"{self.root} has no {FRAMES}; set `folder` to {nested[0]}"
        found = [path for path in found if path not in (self.frames, self.root / ANNOTATIONS)]
        return f"{self.root} has no sequences; {expected} or videos" + (
            f", and found {and_more(found)}" if found else ""
        )

    def _find_misnamed(self, names: list[str]) -> Iterator[str]:
        for name in filter(UNUSABLE_NAME.search, names):
            yield (
                f"{self.frames / name}: a sequence's name cannot hold commas, braces, backslashes "
                "or a word in angle brackets, start with a hyphen, or start or end with a space; "
                "rename the folder"
            )
        alike = {folded(name): name for name in names}
        for path in subfolders(self.annotations):
            if path.name not in names and entries(path):
                meant = alike.get(folded(path.name))
                if meant and (self.annotations / meant).exists():  # the file system ignores case
                    continue
                remedy = f"rename it to {meant or 'the name of its sequence'}"
                yield f"{path} has no frames in {self.frames / path.name}/; {remedy}, or remove it"

    def _find_unread(self) -> Iterator[str]:
        """Describe what lies beside the sequences, and may be meant as one or as annotations."""
        places = dict.fromkeys([self.frames, self.root / FRAMES, self.root])
        if movies := [path for place in places for path in entries(place) if is_video(path)]:
            yield f"Left out: {and_more(movies)}; to use it, {MOVE_VIDEO}"
        loose = frames_in(self.frames)
        for level in (self.frames, self.annotations):
            if level.parent != self.root:
                loose += [path for path in subfolders(level.parent) if masks_in(path)]
        if loose:
            yield f"Left out: {and_more(loose)}; only folders such as {self.frames}/SEQUENCE/ count"
        if not (bare := {*self.SEQUENCES} - {*self.SCORED}):
            return
        if odd := [self.frames / name for name in sorted(bare) if MASK_WORD.search(name)]:
            yield f"Read as frames: {and_more(odd)}; masks belong in {self.annotations}/SEQUENCE/"
        unread = [p for p in entries(self.annotations) if p.is_file() and not self.SCORED]
        for path in entries(self.root):
            if path.name in (FRAMES, ANNOTATIONS, CORRECTIONS):
                continue
            if MASK_WORD.search(path.name):
                below = [*subfolders(path), *(p for s in subfolders(path) for p in subfolders(s))]
                unread += [path] * (not self.SCORED or any(p.name in bare for p in below))
            elif path.is_dir():
                unread += [path / name for name in sorted(bare) if masks_in(path / name)]
        if unread:
            expected = f"{self.annotations}/SEQUENCE/FRAME.png"
            yield f"Not scored: {and_more(unread)}; annotations are read only from {expected}"

    def _warn(self, texts: Iterable[str]) -> None:
        for text in texts:
            if text not in self._warned:
                self._warned.add(text)
                logger.warning(text)


def prepare_folder(
    dataset: str,
    sequence: str,
    out: Path,
    frames: Path,
    annotations: Path | None = None,
    *,
    skip_repeats: bool = False,
) -> None:
    """Lay out a sequence from the folders of its frames and annotations, and report what was read.

    Raises:
        ValueError: a file is unreadable or ambiguous, or its size is not that of the first frame.
    """
    warnings = check_sequence(frames, annotations)
    images, masks = frames_in(frames), masks_in(annotations)
    size = _size(images)
    truth = Annotations(masks, images, size)
    check_timing(truth, [image.stem for image in images], Recording(frames).intact)
    source = source_of(images, masks, truth.warnings)
    jpegs = _jpegs(images, size)
    write_sequence(out, dataset, sequence, jpegs, truth.read(), source, skip_repeats=skip_repeats)
    print(f"{dataset}/{sequence}: {len(images)} frames, {truth.summary()}", file=sys.stderr)
    for text in (*warnings, *truth.warnings):
        logger.warning(text)


def source_of(images: list[Path], masks: list[Path], warnings: list[str]) -> dict[str, Any]:
    """Describe the files of a sequence for its `sequence.json`."""
    annotations = {"sha256": _digest(masks), **READER, "warnings": warnings}
    return {FRAMES: {"sha256": _digest(images)}, ANNOTATIONS: annotations}


def folder_changes(
    source: Mapping[str, Any],
    frames: Path,
    annotations: Path | None = None,
    *,
    prepared: Path | None = None,
) -> list[str]:
    """List how two folders differ from the `source` that `prepare_folder` recorded of them.

    If another version of the reader wrote the sequence `prepared`, its masks are compared too.
    """
    images, masks = frames_in(frames), masks_in(annotations)
    changes = [
        f"{folder or kind} has changed"
        for kind, folder, paths in ((FRAMES, frames, images), (ANNOTATIONS, annotations, masks))
        if source[kind]["sha256"] != _digest(paths)
    ]
    if changes or not prepared or not masks or READER.items() <= source[ANNOTATIONS].items():
        return changes
    try:
        truth = Annotations(masks, images, _size(images))
    except ValueError as error:
        return [f"an earlier release accepted an ambiguous annotation: {error}"]
    for path, (stem, ids) in zip(masks, truth.read(), strict=True):
        if not np.array_equal(ids, read_mask(prepared / "masks" / f"{stem}.png")):
            return [f"an earlier release misread {path}"]
    for text in truth.warnings:
        logger.warning(text)
    return []


def _jpegs(paths: list[Path], size: tuple[int, int]) -> Iterator[tuple[str, bytes]]:
    """Yield the name and JPEG file of each frame. An upright JPEG is copied as it is."""
    for path, pixels in zip(paths, read_pictures(paths), strict=False):
        if len(pages_of(path)) > 1:
            raise ValueError(f"{path} has several pages; save one file per frame")
        if pixels.shape[:2] != size:
            raise ValueError(
                f"{path} is {pixels.shape[:2]} px (H, W), and {paths[0].name} is {size}; give all "
                "frames of a sequence one size"
            )
        data = path.read_bytes()
        is_copied = data.startswith(JPEG_START) and is_plain(path, size)
        yield path.stem, data if is_copied else encode_jpeg(pixels)


def _size(frames: list[Path]) -> tuple[int, int]:
    height, width, _ = next(read_pictures(frames[:1], lambda _text: None)).shape
    return height, width


def _level(folder: Path, *preferred: str) -> Path:
    """Step into the folder of a resolution, if there is one that is not a sequence itself."""
    found = subfolders(folder)
    levels = {p.name: p for p in found if LEVEL.fullmatch(p.name) and not masks_in(p)}
    if chosen := next((levels[name] for name in preferred if name in levels), None):
        return chosen
    if not levels or len(levels) < len(found):
        return folder
    if len(levels) > 1:
        raise LayoutError(
            f"{folder} has the levels {', '.join(levels)}; keep one, or name one {USUAL_LEVEL}"
        )
    return found[0]


def _digest(paths: list[Path]) -> str:
    sums = {path.name: sha256_of(path) for path in paths}
    return hashlib.sha256(json.dumps(sums).encode()).hexdigest()
