"""List the files of a user's sequence, and check their names. No image is read here."""

import re
import unicodedata
from collections.abc import Iterator, Sequence
from pathlib import Path

from lrtl.datasets.folder_rules import LayoutError
from lrtl.files.images import natural
from lrtl.media import pictures, videos

FRAME_SUFFIXES = pictures.SUFFIXES
MASK_SUFFIXES = (*FRAME_SUFFIXES, ".gif")
LOSSY_SUFFIXES = (".jpg", ".jpeg", ".jpe", ".jfif", ".avif")
# Operating systems, file servers and archivers leave these behind.
CLUTTER = re.compile(
    r"\..*|__MACOSX.*|@eaDir|@__thumb|#recycle|#snapshot|\$RECYCLE\.BIN|System Volume Information"
    r"|lost\+found|(eh)?Thumbs\.db|desktop\.ini|Icon\r|SHA256SUMS|.*:Zone\.Identifier",
    re.IGNORECASE | re.DOTALL,
)
MASK_WORD = re.compile(r"annot|mask|label|truth|segmentation|(?<![a-z])(gt|seg)(?![a-z])", re.I)
DIGITS = re.compile(r"\d+")
MOVE_VIDEO = "put videos in a dataset folder of their own, without JPEGImages"


def entries(folder: Path | None) -> list[Path]:
    """List a folder in natural order, without clutter. A missing folder is empty."""
    paths = folder.iterdir() if folder and folder.is_dir() else ()
    visible = (path for path in paths if not CLUTTER.fullmatch(path.name))
    return sorted(visible, key=lambda path: natural(path.name))


def subfolders(folder: Path | None) -> list[Path]:
    """List the folders in a folder."""
    return [path for path in entries(folder) if path.is_dir()]


def frames_in(folder: Path | None) -> list[Path]:
    """List the files of a folder that can be frames."""
    return [path for path in entries(folder) if path.suffix.lower() in FRAME_SUFFIXES]


def masks_in(folder: Path | None) -> list[Path]:
    """List the files of a folder that can be annotations."""
    return [path for path in entries(folder) if path.suffix.lower() in MASK_SUFFIXES]


def is_video(path: Path) -> bool:
    """Tell by its name whether a file is a video."""
    return path.suffix.lower() in videos.SUFFIXES and not path.is_dir()


def folded(name: str) -> str:
    """Spell a name so that names are equal if the file systems of macOS or Windows equate them."""
    return unicodedata.normalize("NFC", name).casefold()


def and_more(paths: Sequence[Path]) -> str:
    """Name the first of some files, and count the others."""
    return f"{paths[0]} and {len(paths) - 1} more" if len(paths) > 1 else str(paths[0])


def check_sequence(frames: Path, annotations: Path | None) -> list[str]:
    """Check the names of a sequence's files.

    Returns:
        Warnings about files that are left out, or that may not be frames.

    Raises:
        LayoutError: the files are no sequence. The message names one, and the remedy.
    """
    images, masks = frames_in(frames), masks_in(annotations)
    _check_distinct(images, "remove one, or move it to the annotations if it is a mask")
    if len(images) < 2:
        raise LayoutError(_too_few(frames, images))
    mixed = _check_patterns(images)
    check_masks(masks, images)
    if not masks and (nested := [m for sub in subfolders(annotations) for m in masks_in(sub)]):
        raise LayoutError(
            f"{nested[0]} is in a subfolder; join the objects of a frame in one mask, such as "
            f"{annotations}/{images[0].stem}.png"
        )
    return [*mixed, *_left_out(frames, images, annotations, masks)]


def check_masks(masks: list[Path], images: list[Path]) -> None:
    """Raise a LayoutError unless every mask is lossless, and is the only one of some frame."""
    stems = dict.fromkeys(path.stem for path in images)
    for path in masks:
        if path.suffix.lower() in LOSSY_SUFFIXES:
            raise LayoutError(
                f"{path} has a lossy format, which adds noise to a mask; threshold it to black and "
                f"white, and save it as {path.with_suffix('.png')}"
            )
        if path.stem not in stems:
            raise LayoutError(_without_frame(path, masks, images))
    _check_distinct(masks, "remove one")


def _check_distinct(paths: list[Path], remedy: str) -> None:
    seen: dict[str, Path] = {}
    for path in paths:
        if (other := seen.setdefault(folded(path.stem), path)) != path:
            raise LayoutError(f"{other} and {path} are named after the same frame; {remedy}")


def _too_few(folder: Path, images: list[Path]) -> str:
    """Explain why a folder has fewer than two frames."""
    others = [path for path in entries(folder) if path not in images]
    expected = folder / "00000.jpg"
    if nested := [path for path in others if frames_in(path)]:
        return f"{nested[0]} is a subfolder; move its frames up, or make it a sequence of its own"
    if movies := [*filter(is_video, others)]:
        return f"{movies[0]} is not read as frames; {MOVE_VIDEO}"
    if len(others) > 1:
        return f"{and_more(others)} are in no known image format; save frames such as {expected}"
    return (
        f"{folder} needs two frames or more, such as {expected}, and has {len(images)}; add "
        "frames, or remove the folder"
    )


def _pattern(path: Path) -> str:
    return DIGITS.sub("0", path.stem).lower()


def numbers_in(stem: str) -> tuple[int, ...]:
    """List the numbers in a name."""
    return tuple(map(int, DIGITS.findall(stem)))


def _check_patterns(images: list[Path]) -> list[str]:
    """Refuse masks among the frames, and warn of any other mixture of names."""
    examples = [*{_pattern(path): path for path in reversed(images)}.values()]
    if len(examples) == 1:
        return []
    frames = {numbers_in(path.stem): path for path in images if not MASK_WORD.search(path.stem)}
    for path in images:
        if MASK_WORD.search(path.stem) and (frame := frames.get(numbers_in(path.stem))):
            raise LayoutError(
                f"{path} looks like a mask of the frame {frame.name}; move masks to "
                f"Annotations/{path.parent.name}/, and name them after their frames"
            )
    first, second = sorted(examples, key=images.index)[:2]
    return [
        f"{first} and {second.name} are named in different ways, and both are read as frames; "
        "move any other images out of the folder"
    ]


def _without_frame(mask: Path, masks: list[Path], images: list[Path]) -> str:
    """Explain that an annotation has no frame, and find the frame that it may be meant for.

    The whole series is judged, since a remedy for one file could leave all others shifted.
    """
    if alike := [path for path in images if mask.stem.startswith(f"{path.stem}.")]:
        return _misnamed(mask, alike[0])
    span = f"{mask} has no frame among {images[0]} to {images[-1].name}"
    unclear = f"{span}; check which frame each mask shows, and give it the name of that frame"
    frames = {numbers_in(path.stem)[-1:]: path for path in images}
    own = {numbers_in(path.stem)[-1:]: path for path in masks}
    if () in frames or () in own or len(frames) < len(images):
        meant = [path for path in images if numbers_in(path.stem) == numbers_in(mask.stem) != ()]
        return _misnamed(mask, meant[0]) if len(meant) == 1 else unclear
    (first,), (start,) = min(own), min(frames)
    shifts = [start - first] * (len(own) == len(frames)) + [-1, 1]
    fitting = [n for n in shifts if all((number + n,) in frames for (number,) in own)]
    if own.keys() <= frames.keys():
        advice = _misnamed(mask, frames[numbers_in(mask.stem)[-1:]])
        if {0: -1, 1: 1}.get(start) in fitting:
            other = f"the masks count from {1 - start}, shift all their numbers by one"
            return f"{advice}. The frames count from {start}; if {other}"
        return advice
    if not fitting:
        return unclear
    example = f"{own[first,].name} to {frames[first + fitting[0],].stem}{own[first,].suffix}"
    return (
        f"{span}, so the masks seem to count from {start - fitting[0]} and the frames from "
        f"{start}. If so, rename every mask, such as {example}"
    )


def _misnamed(mask: Path, frame: Path) -> str:
    if (name := mask.with_stem(frame.stem)).exists():
        return f"{mask} and {name} are named after the same frame; keep the one that shows it"
    return f"{mask} is not named after its frame {frame}; rename it to {name}"


def _left_out(
    frames: Path, images: list[Path], annotations: Path | None, masks: list[Path]
) -> Iterator[str]:
    """Describe the files that may be meant as frames or annotations, and are not read."""
    used, patterns = {*images, *masks}, {*map(_pattern, images)}
    stems, annotated = ({path.stem for path in paths} for paths in (images, masks))
    beside = [path for path in entries(frames) if path not in used]
    if movies := [*filter(is_video, beside)]:
        yield f"Left out: {and_more(movies)}; {MOVE_VIDEO}"
    others = [path for path in beside if path not in movies]
    unread = [p for p in others if masks_in(p) or (p.stem not in stems and _pattern(p) in patterns)]
    if unread:
        yield f"Left out: {and_more(unread)}; frames are JPEG or PNG files directly in {frames}"
    labels = [
        path
        for path in entries(annotations)
        if path not in used and (not masks or path.stem in stems - annotated or masks_in(path))
    ]
    labels += [p for p in others if p.suffix in (".json", ".xml") and p.stem in stems - annotated]
    if labels:
        yield (
            f"Not scored: {and_more(labels)}; annotations are images, so export them as "
            f"Annotations/{frames.name}/{images[0].stem}.png and so on"
        )
