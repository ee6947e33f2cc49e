"""An unpacked copy of DAVIS-2016, which gives the same frames and masks as its archive."""

import logging
from functools import cache
from pathlib import Path

from lrtl.datasets import davis, davis_1080p
from lrtl.datasets.folder import source_of
from lrtl.datasets.folder_rules import ANNOTATIONS, FRAMES, LayoutError
from lrtl.datasets.layout import write_sequence
from lrtl.datasets.listing import frames_in, masks_in
from lrtl.files.archive import decode_image
from lrtl.files.limits import check_bytes

LEVEL = "480p"
AGAIN = f"unpack {davis.ARCHIVE} again"

logger = logging.getLogger(__name__)


def sequence_folders(folder: Path, sequence: str) -> list[str]:
    """Name the folders of a sequence's frames and masks in a copy.

    Raises:
        LayoutError: the copy lacks the sequence, or some of its files.
    """
    root = _root(folder.resolve())
    frames, masks = (root / kind / LEVEL / sequence for kind in (FRAMES, ANNOTATIONS))
    _files(frames, masks)
    return [str(frames), str(masks)]


def prepare_copy(sequence: str, out: Path, folders: list[Path]) -> None:
    """Lay out a sequence from its `sequence_folders`, or from the folder of the whole copy.

    Raises:
        ValueError: a file is missing or damaged.
    """
    if len(folders) == 1:
        folders = [*map(Path, sequence_folders(folders[0], sequence))]
    frames, masks = _files(folders[0], folders[1])
    jpegs = ((path.stem, path.read_bytes()) for path in frames)
    ids = {path.stem: decode_image(path.read_bytes(), None, str(path)) for path in masks}
    source = source_of(frames_in(folders[0]), masks_in(folders[1]), [])
    write_sequence(out, davis.NAME, sequence, jpegs, davis.foregrounds(sequence, ids), source)


def large_folder(folder: Path, sequence: str) -> Path:
    """Find the folder of a sequence's 1080p frames in a copy.

    Raises:
        LayoutError: a 480p frame has no 1080p frame.
    """
    frames = _root(folder.resolve()) / FRAMES
    large = frames / davis_1080p.LEVEL / sequence
    for path in _jpegs(frames / LEVEL / sequence):
        if not (large / path.name).is_file():
            problem = f"the 1080p frame {large / path.name} is missing"
            raise LayoutError(f"{problem}; {davis_1080p.REMEDY}")
    return large


def prepare_large_copy(sequence: str, folder: Path, out: Path) -> None:
    """Copy a sequence's 1080p frames from its `large_folder`, or from the folder of the whole copy.

    Raises:
        ValueError: a frame is missing or damaged.
    """
    frames = _jpegs(folder) or _jpegs(large_folder(folder, sequence))
    for path in frames:
        check_bytes(path.stat().st_size, path, AGAIN)
    jpegs = ((path.stem, path.read_bytes()) for path in frames)
    write_sequence(out, davis.NAME, sequence, jpegs, (), source_of(frames, [], []))


def _jpegs(folder: Path) -> list[Path]:
    return [path for path in frames_in(folder) if path.suffix.lower() == ".jpg"]


@cache
def _root(folder: Path) -> Path:
    for root in (folder, folder / "DAVIS"):
        if (root / FRAMES / LEVEL).is_dir():
            if (root / "ImageSets/2017").exists():
                logger.warning(
                    f"{root} is DAVIS-2017, whose masks differ from those of DAVIS-2016; for "
                    f"scores that compare with the papers', unpack {davis.ARCHIVE}"
                )
            return root
    remedy = f"set datasets.davis.folder to the unpacked {davis.ARCHIVE}, or mount it"
    raise LayoutError(f"{folder / FRAMES / LEVEL} is missing; {remedy}")


def _files(frame_folder: Path, mask_folder: Path) -> tuple[list[Path], list[Path]]:
    frames = _jpegs(frame_folder)
    masks = [path for path in masks_in(mask_folder) if path.suffix.lower() == ".png"]
    if not frames:
        remedy = f"{AGAIN}, or restrict the run with --config sequences=NAME,NAME"
        raise LayoutError(f"{frame_folder} has no frames; {remedy}")
    stems = {path.stem for path in (*frames, *masks)}
    for folder, paths, suffix in ((frame_folder, frames, "jpg"), (mask_folder, masks, "png")):
        if missing := stems - {path.stem for path in paths}:
            raise LayoutError(f"{folder / min(missing)}.{suffix} is missing; {AGAIN}")
        for path in paths:
            check_bytes(path.stat().st_size, path, AGAIN)
    return frames, masks
