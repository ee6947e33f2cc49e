"""Find the clips in a folder tree, and report what is left out."""

import logging
import os
from collections import defaultdict
from contextlib import suppress
from pathlib import Path

from tqdm import tqdm

from lrtl.clips.failures import Failures
from lrtl.clips.folder import OutputFolder, is_output_folder
from lrtl.clips.qualities import Options
from lrtl.clips.survey import Surveys
from lrtl.datasets.clips import Shot
from lrtl.files.images import UNREADABLE, open_image
from lrtl.files.outputs import outputs_in
from lrtl.files.whole import PARTIAL
from lrtl.media import videos
from lrtl.media.contents import check_there
from lrtl.media.paths import Held, frames_of, held_in, is_hidden
from lrtl.settings.types import require

ORIENTATION = 0x0112  # the EXIF tag; above 4 an image lies on its side
MAX_LISTED = 20  # files that are listed by name for each reason
RESULT_MARKS = ("datasets/*/*/sequence.json", "runs/*/*/seed*/weights.safetensors")

logger = logging.getLogger(__name__)


def find_clips(
    path: Path,
    failures: Failures | None = None,
    min_frames: int = 1,
    photos: bool = False,
    out: Path | None = None,
) -> list[Path]:
    """Find the videos, images and folders of frames at a path or at any depth below it.

    Images beside videos are left out, and so are images below a folder of frames, which are usually
    masks or thumbnails. Everything that is left out is logged with the reason.

    Args:
        path: a file or a folder.
        failures: receives the errors of single clips in a folder; without it they are raised.
        min_frames: images that make a folder a clip.
        photos: whether an image that is no frame counts as a clip. Only the images that are named
            like those in the folder above are then left out.
        out: the output folder of the call. Other output folders are searched for the user's files.

    Raises:
        ValueError: there is no clip, or it is not clear which files are the frames.
    """
    path = Path(path)
    check_there(path)
    if not path.is_dir():
        return [path]
    if is_results(path):
        remedy = "name your videos, or the frames of one sequence in it"
        raise ValueError(f"{path} holds the results of a project, and no footage; {remedy}")
    search = _Search(min_frames, photos, out and Path(os.path.realpath(out)))
    clips = search.clips_in(path, frozenset())
    left_out = [_listing(path, reason, paths) for reason, paths in search.left_out.items() if paths]
    if not clips and not search.failures:
        raise ValueError("\n".join([f"{path} holds no video and no folder of frames", *left_out]))
    for line in left_out:
        logger.info(line)
    if failures is None:
        search.failures.raise_any(len(clips))
    else:
        failures += search.failures
        failures.by_clip |= search.failures.by_clip
    return clips


def find_one_clip(path: Path) -> Path:
    """Find the clip at a path, or raise ValueError if there are several."""
    clips = find_clips(path)
    require(len(clips) == 1 or clips[0] == path, f"number of clips in {path}", len(clips), "one")
    return clips[0]


def find_all_clips(paths: list[Path], out: Path, failures: Failures, min_frames: int) -> list[Path]:
    """Find the clips at several paths, each clip once. With `min_frames` 1, photos count too.

    Raises:
        ValueError: the output folder holds an input.
    """
    _check_apart(paths, out)
    clips: dict[str, Path] = {}
    for path in paths:
        with failures.caught():
            found = find_clips(path, failures, min_frames, min_frames == 1, out)
            clips |= {os.path.abspath(clip): clip for clip in found}
    _check_apart([*clips.values()], out)  # links may lead anywhere
    return [*clips.values()]


def find_all_shots(
    clips: list[Path], folder: OutputFolder, surveys: Surveys, options: Options, failures: Failures
) -> list[Shot]:
    """Cut clips into shots, and give these their places in the output folder."""
    found, shots, sources = {}, [], folder.sources()
    for clip in tqdm(clips, "finding shots", unit=" clips", leave=False, delay=2):
        with failures.caught(clip=clip):
            found[clip] = options.timing.find_shots(clip, surveys)
    for own in folder.name_shots(found).values():
        with failures.caught():
            folder.check_free(own, sources)
            shots += folder.keep_earlier_cuts(own, options)
    return shots


def _photos_or_clip(folder: Path, images: list[Path]) -> list[Path]:
    """List a folder itself if its images can be the frames of one clip, and else the images."""
    sizes = {*map(_size_of, images)}
    with suppress(ValueError, OSError):
        if len(sizes) == 1 and frames_of(folder):
            return [folder]
    count = len(sizes - {None})
    kind = f"of {count} sizes" if count > 1 else "that are not one series of frames"
    logger.info(f"{folder}: {len(images)} images {kind}, each is segmented on its own")
    return images


def _size_of(image: Path) -> tuple[int, int] | None:
    """Read the upright height and width of an image; None if it cannot be read."""
    try:
        with open_image(image) as opened:
            turned = opened.getexif().get(ORIENTATION, 1) > 4
            return opened.size if turned else opened.size[::-1]
    except (*UNREADABLE, ValueError):
        return None


def _check_apart(inputs: list[Path], out: Path) -> None:
    for path in inputs:
        if Path(os.path.realpath(path)).is_relative_to(os.path.realpath(out)):
            raise ValueError(f"{out} and the clip {path} overlap; choose another folder with -o")


class _Search:
    """A walk through a folder tree, with the files that it left out and its errors."""

    def __init__(self, min_frames: int, photos: bool, out: Path | None) -> None:
        self.min_frames, self.photos, self.failures = min_frames, photos, Failures()
        self.out = out
        self.left_out: dict[str, list[Path]] = defaultdict(list)

    def clips_in(self, folder: Path, above: frozenset[Path], in_frames: bool = False) -> list[Path]:
        """List the clips of a folder that lies below the folders `above`, or in one of frames."""
        found, outputs, clips = held_in(folder), outputs_in(folder), []
        held = Held(*([path for path in paths if path not in outputs] for paths in found))
        if held != found:
            own = [path for paths in found for path in paths if path in outputs]
            self.left_out["outputs of lrtl"] += own if any(held[:3]) else [folder]
        if in_frames and self.photos:
            in_frames = {p.stem for p in held.images} <= {p.stem for p in folder.parent.iterdir()}
        has_frames = len(held.images) >= self.min_frames and not held.movies and not in_frames
        if len(held.images) == 1 and any(map(_has_videos, held.folders)):  # a cover picture
            has_frames = False
        for video in held.movies:
            with self.failures.caught(clip=video):
                check_there(video)
                clips.append(video)
        above |= {folder.resolve()}
        for inner in held.folders:
            with self.failures.caught():
                if inner.resolve() in above:
                    self.left_out["links to an enclosing folder"].append(inner)
                elif _is_written_by_lrtl(inner, self.out):
                    self.left_out["outputs of lrtl"].append(inner)
                else:
                    clips += self.clips_in(inner, above, in_frames or has_frames)
        if self.photos and held.images and not in_frames:
            clips[:0] = _photos_or_clip(folder, held.images) if has_frames else held.images
        elif has_frames:
            with self.failures.caught():
                frames_of(folder)
                clips.insert(0, folder)
        elif in_frames and held.images and not held.movies:
            self.left_out["images below a folder of frames"].append(folder)
        else:
            self.left_out["images beside videos" if held.movies else "single images"] += held.images
        for other in held.others:
            self.left_out["hidden or backup" if is_hidden(other) else "unknown type"].append(other)
        if not any(found) and len(above) > 1:
            self.left_out["empty folders"].append(folder)
        return clips


def _is_written_by_lrtl(folder: Path, out: Path | None) -> bool:
    """Tell whether a folder has only outputs, or is the one that this call writes to again."""
    is_unfinished = folder.suffix == PARTIAL and any(folder.glob("*.png"))
    is_out = folder.resolve() == out and is_output_folder(folder)
    return is_out or is_results(folder) or is_unfinished


def is_results(folder: Path) -> bool:
    """Tell whether a folder holds the results of a project of the workflow."""
    return any(any(folder.glob(mark)) for mark in RESULT_MARKS)


def _has_videos(folder: Path) -> bool:
    names = (Path(name) for _, _, files in os.walk(folder) for name in files)
    has_any = any(name.suffix.lower() in videos.SUFFIXES for name in names)
    return has_any and not is_output_folder(folder)


def _listing(root: Path, reason: str, paths: list[Path]) -> str:
    """List what was left out for one reason; of a long list, the rest is named by its folders."""

    def shown(path: Path) -> str:
        name = "".join(
            c if c.isprintable() else ascii(c)[1:-1] for c in str(path.relative_to(root))
        )
        return name + "/" * os.path.isdir(path)

    names, rest = ", ".join(map(shown, paths[:MAX_LISTED])), paths[MAX_LISTED:]
    if rest:
        folders = dict.fromkeys(path.parent for path in rest)
        names += f" and {len(rest)} more in {', '.join(map(shown, folders))}"
    return f"{root}: left out ({reason}): {names}"
