"""A user's dataset: a folder in DAVIS's layout, named under `datasets` in config.yaml.

Frames are in `JPEGImages/SEQUENCE/`, and any annotations in `Annotations/SEQUENCE/`. Both may have
a level `480p` in between. `Folder` has the attributes of a module of `lrtl.datasets.registry`.
"""

import hashlib
import json
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from lrtl.datasets.annotations import read_annotations
from lrtl.datasets.layout import write_sequence
from lrtl.files.images import encode_jpeg, natural
from lrtl.files.whole import sha256_of
from lrtl.media.pictures import is_plain, pages_of, read_pictures

FRAMES, ANNOTATIONS, LEVEL = "JPEGImages", "Annotations", "480p"
SUFFIXES = (".jpg", ".jpeg", ".png", ".bmp", ".tif", ".tiff", ".webp")
JPEG_START = b"\xff\xd8"
# Commas separate names in flags, braces are Snakemake's wildcards, and a hyphen starts a flag.
UNUSABLE_NAME = re.compile(r"[,{}\\\x00-\x1f]|^[- ]| $")


class Folder:
    """The sequences of a folder. Listing them checks the layout, and reads no image.

    Raises:
        ValueError: the layout is wrong. The message has the path that was expected.
    """

    LENGTH, OVER_FRAMES = 69, False

    def __init__(self, root: Path) -> None:
        self.frames, self.annotations = _level(root / FRAMES), _level(root / ANNOTATIONS)
        self.SEQUENCES = tuple(path.name for path in _entries(self.frames) if path.is_dir())
        if not self.SEQUENCES:
            found = "has no sequences" if root.is_dir() else "is not a folder"
            raise ValueError(f"{root} {found}; expected frames in {self.frames}/SEQUENCE/")
        for path in _entries(root):
            if path.is_dir() and not self.annotations.exists() and _is_misspelt(path.name):
                raise ValueError(f"{path} would be ignored; rename it to {root / ANNOTATIONS}")
        if loose := _images(self.annotations):
            raise ValueError(f"{loose[0]} has no sequence; move it to {self.annotations}/SEQUENCE/")
        for path in _entries(self.annotations):
            if _entries(path) and path.name not in self.SEQUENCES:
                raise ValueError(f"{path} has no frames; expected {self.frames / path.name}/")
        for name in self.SEQUENCES:
            _check_sequence(self.frames / name, self.annotations / name)
        self.SCORED = tuple(name for name in self.SEQUENCES if _images(self.annotations / name))

    def archive_of(self, sequence: str) -> list[str]:
        """Name the folder of a sequence's frames, and that of its annotations if it has any."""
        folders = [self.frames, self.annotations] if sequence in self.SCORED else [self.frames]
        return [str(folder / sequence) for folder in folders]

    @staticmethod
    def counts(index: int, stem: str, last: int) -> dict[str, bool]:
        """Count every annotated frame, since sparse annotations may have only the first."""
        return {"benchmark": True, "released": True}


def prepare_folder(
    dataset: str, sequence: str, out: Path, frames: Path, annotations: Path | None = None
) -> None:
    """Lay out a sequence from the folders of its frames and annotations.

    Raises:
        ValueError: a file is unreadable, or its size differs from that of the first frame.
    """
    _check_sequence(frames, annotations)
    files = {FRAMES: _images(frames), ANNOTATIONS: _images(annotations)}
    source = {kind: {"sha256": _digest(paths)} for kind, paths in files.items()}
    height, width, _ = next(read_pictures(files[FRAMES][:1])).shape
    masks = read_annotations(files[ANNOTATIONS], (height, width))
    write_sequence(out, dataset, sequence, _jpegs(files[FRAMES], (height, width)), masks, source)


def folder_changes(
    source: Mapping[str, Any], frames: Path, annotations: Path | None = None
) -> list[str]:
    """List how two folders differ from the `source` that `prepare_folder` recorded of them."""
    folders = {FRAMES: frames, ANNOTATIONS: annotations}
    return [
        f"{folder or kind} has changed"
        for kind, folder in folders.items()
        if source[kind]["sha256"] != _digest(_images(folder))
    ]


def _check_sequence(frames: Path, annotations: Path | None) -> None:
    if UNUSABLE_NAME.search(frames.name):
        raise ValueError(
            f"{frames}: a sequence's name cannot hold commas, braces or backslashes, start with a "
            "hyphen, or start or end with a space; rename the folder"
        )
    stems: dict[str, Path] = {}
    for path in _images(frames):
        if stems.setdefault(path.stem, path) != path:
            raise ValueError(f"{stems[path.stem]} and {path} are the same frame; remove one")
    if len(stems) < 2:
        raise ValueError(f"{frames} needs two frames or more, such as {frames / '00000.jpg'}")
    for path in _images(annotations):
        if path.suffix.lower() != ".png":
            raise ValueError(f"{path} is not a PNG; save it as {path.with_suffix('.png')}")
        if path.stem not in stems:
            raise ValueError(f"{path} has no frame; expected {frames / path.stem}.jpg")
    if not _images(annotations) and any(map(_images, _entries(annotations))):
        expected = f"{annotations}/{next(iter(stems))}.png"
        raise ValueError(f"{annotations} has its masks in subfolders; expected {expected}")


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


def _is_misspelt(name: str) -> bool:
    return name.lower().rstrip("s") == "annotation"


def _level(folder: Path) -> Path:
    """Step into `480p`, unless it is missing or is a sequence itself."""
    return folder / LEVEL if (folder / LEVEL).is_dir() and not _images(folder / LEVEL) else folder


def _entries(folder: Path | None) -> list[Path]:
    """List a folder in natural order, without hidden entries. A missing folder is empty."""
    paths = folder.iterdir() if folder and folder.is_dir() else ()
    visible = (path for path in paths if not path.name.startswith((".", "__MACOSX")))
    return sorted(visible, key=lambda path: natural(path.name))


def _images(folder: Path | None) -> list[Path]:
    return [path for path in _entries(folder) if path.suffix.lower() in SUFFIXES]


def _digest(paths: list[Path]) -> str:
    sums = {path.name: sha256_of(path) for path in paths}
    return hashlib.sha256(json.dumps(sums).encode()).hexdigest()
