"""A user's dataset of video files. Each file is a sequence, and any masks are in `Annotations/`."""

import hashlib
import logging
import os
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import chain
from pathlib import Path

from lrtl.datasets.folder import Folder
from lrtl.datasets.folder_rules import ANNOTATIONS, CORRECTIONS, FRAMES, LayoutError
from lrtl.datasets.listing import (
    FRAME_SUFFIXES,
    and_more,
    check_masks,
    entries,
    is_video,
)
from lrtl.datasets.video_masks import VideoMasks, sequence_name
from lrtl.files.images import natural
from lrtl.files.outputs import outputs_in
from lrtl.media.paths import folded, safe_name

# A folder that has one of these is a dataset of frames, or a project's results.
NOT_SEARCHED = (FRAMES, "pictures/*/motion", "datasets/*/*/sequence.json")
PATTERN = re.compile(r"\{.*\}|<\w+>", re.DOTALL)  # Snakemake expands these, and has no escape
LINKS = Path(".snakemake/lrtl/links")  # in a project: plain names for paths with a `PATTERN`

logger = logging.getLogger(__name__)


def open_folder(root: Path) -> Folder:
    """List a user's dataset: its folders of frames if it has `JPEGImages`, or else its videos."""
    has_videos = any(_videos_among(files, root) for _, files in walk(root, {}))
    return VideoFolder(root) if has_videos else Folder(root)


def walk(
    folder: Path, errors: dict[Path, OSError], above: frozenset[Path] = frozenset()
) -> Iterator[tuple[Path, list[Path]]]:
    """Yield a folder and those below it with their files, and note the unreadable ones."""
    if folder.resolve() in above or any(any(folder.glob(mark)) for mark in NOT_SEARCHED):
        return
    try:
        # Annotations may be corrected copies of outputs.
        outputs = () if folder.name == ANNOTATIONS else outputs_in(folder)
        paths = [path for path in entries(folder) if path not in outputs]
    except OSError as error:
        errors[folder] = error
        return
    yield folder, [path for path in paths if not path.is_dir()]
    for path in paths:
        if path.is_dir() and path.name != CORRECTIONS:
            yield from walk(path, errors, above | {folder.resolve()})


def _videos_among(files: Iterable[Path], root: Path) -> list[Path]:
    videos = filter(is_video, files)
    return [video for video in videos if ANNOTATIONS not in video.relative_to(root).parts]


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
        for problem, meant in self.masks.problems.items():
            if sequence in meant:
                raise LayoutError(problem)
        annotations = [self.masks.folders[sequence]] if sequence in self.SCORED else []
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
        errors: dict[Path, OSError] = {}
        files = dict(walk(self.root, errors))
        videos = _videos_among(chain(*files.values()), self.root)
        for video in sorted(videos, key=lambda video: [*map(natural, video.parts)]):
            name = sequence_name(video.relative_to(self.root).with_suffix("").parts)
            if (other := taken.setdefault(folded(name), video)) == video:
                self.videos[name] = video
            else:
                self._misnamed.append(f"{other} and {video} would both be {name}; rename one")
        self.masks = VideoMasks(self.root, self.videos, files)
        self.SEQUENCES = tuple(self.videos)
        self.SCORED = tuple(name for name in self.videos if name in self.masks.folders)
        self._unread = [*self.masks.warnings, *self._images_left_out(files)]
        for folder, error in errors.items():
            problem = f"{folder} cannot be read ({error.strerror}); give it read permission"
            if ANNOTATIONS in folder.relative_to(self.root).parts:
                self.masks.problems[problem] = {*self.videos} - {*self.SCORED}
            else:
                self._unread.append(f"Left out: {problem}")
        self._misnamed += self.masks.problems

    def _images_left_out(self, files: dict[Path, list[Path]]) -> list[str]:
        beside = [path for path in files if path.parent == self.root and path != self.annotations]
        counts = {p: sum(one.suffix.lower() in FRAME_SUFFIXES for one in files[p]) for p in beside}
        others = [path for path in beside if counts[path] > 1]
        return [f"Left out: the images in {and_more(others)}"] if others else []
