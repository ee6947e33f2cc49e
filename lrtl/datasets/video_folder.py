"""A user's dataset of video files. Each file is a sequence, and any masks are in `Annotations/`."""

import hashlib
import logging
import os
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from lrtl.datasets.folder import Folder
from lrtl.datasets.folder_rules import ANNOTATIONS, CORRECTIONS, FRAMES, LayoutError
from lrtl.datasets.listing import (
    and_more,
    check_masks,
    entries,
    frames_in,
    is_video,
    masks_in,
    subfolders,
)
from lrtl.files.outputs import outputs_in
from lrtl.media.paths import folded, safe_name

# A folder that has one of these is a dataset of frames, or a project's results.
NOT_SEARCHED = (FRAMES, "pictures/*/motion", "datasets/*/*/sequence.json")
PATTERN = re.compile(r"\{.*\}|<\w+>", re.DOTALL)  # Snakemake expands these, and has no escape
LINKS = Path(".snakemake/lrtl/links")  # in a project: plain names for paths with a `PATTERN`

logger = logging.getLogger(__name__)


def open_folder(root: Path) -> Folder:
    """List a user's dataset: its folders of frames if it has `JPEGImages`, or else its videos."""
    try:
        has_videos = any(videos_in(root))
    except OSError:  # `Folder` reports it
        has_videos = False
    return VideoFolder(root) if has_videos else Folder(root)


def videos_in(folder: Path, above: frozenset[Path] = frozenset()) -> Iterator[Path]:
    """Yield the videos at any depth below a folder."""
    if folder.resolve() in above or any(any(folder.glob(mark)) for mark in NOT_SEARCHED):
        return
    outputs = outputs_in(folder)
    for path in (path for path in entries(folder) if path not in outputs):
        if is_video(path):
            yield path
        elif path.is_dir() and path.name not in (ANNOTATIONS, CORRECTIONS):
            yield from videos_in(path, above | {folder.resolve()})


def _as_input(path: Path) -> str:
    """Name a path so that Snakemake takes it literally, through a link if need be."""
    if not PATTERN.search(str(path)):
        return str(path)
    target = os.path.abspath(path)
    link = LINKS / hashlib.sha256(os.fsencode(target)).hexdigest()[:16] / safe_name(path.stem)
    link = link.with_suffix(path.suffix)
    link.parent.mkdir(parents=True, exist_ok=True)
    with suppress(FileExistsError):
        link.symlink_to(target)
    return str(link)


class VideoFolder(Folder):
    """The videos of a folder. A sequence is named after its file's path, as `cam1_dog`."""

    def archive_of(self, sequence: str) -> list[str]:
        """Name a sequence's video, and the folder of its annotations if it has any."""
        self.check(whole=False)
        annotations = [self.annotations / sequence] * (sequence in self.SCORED)
        return [*map(_as_input, (self.videos[sequence], *annotations))]

    def recording(self, sequence: str) -> Path:
        """Name a sequence's video."""
        return self.videos[sequence]

    def _check_corrections(self, sequence: str, masks: list[Path]) -> None:
        """Check all but the range of the frames' numbers, which needs the decoded video."""
        for path in masks:
            if not path.stem.isdecimal() or path.stem != f"{int(path.stem):05d}":
                raise LayoutError(
                    f"{path} is not named after a frame of {self.videos[sequence]}; frames count "
                    "from 00000.png, as the masks that lrtl writes do"
                )
        check_masks(masks, masks)

    def _list(self) -> None:
        self.frames, self._misnamed = self.root, []
        self.videos: dict[str, Path] = {}
        taken: dict[str, Path] = {}
        for video in videos_in(self.root):
            name = safe_name("_".join(video.relative_to(self.root).with_suffix("").parts))
            name = f"_{name[1:]}" if name.startswith("-") else name
            if (other := taken.setdefault(folded(name), video)) == video:
                self.videos[name] = video
            else:
                self._misnamed.append(f"{other} and {video} would both be {name}; rename one")
        self.SEQUENCES = tuple(self.videos)
        self.SCORED = tuple(name for name in self.videos if masks_in(self.annotations / name))
        for path in entries(self.annotations):
            if path.name not in self.videos and (masks_in(path) or path.suffix.lower() == ".png"):
                self._misnamed.append(
                    f"{path} belongs to no video; put masks in {self.annotations}/SEQUENCE/, where "
                    f"SEQUENCE is one of {', '.join(self.videos)}"
                )
        others = [p for p in subfolders(self.root) if p != self.annotations and frames_in(p)[1:]]
        self._unread = [f"Left out: the images in {and_more(others)}"] if others else []
