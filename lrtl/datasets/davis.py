"""DAVIS-2016 (Perazzi et al. 2016): 50 sequences of 3,455 frames, 20 of them for validation.

Every frame has a mask; a sequence where one lacks is of an archive that is not whole.
"""

from collections.abc import Callable, Iterator
from pathlib import Path, PurePosixPath

import numpy as np

from lrtl.datasets.extents import Extent, read_videos
from lrtl.datasets.layout import VOID, write_sequence
from lrtl.files.archive import Archive
from lrtl.files.sources import Source, recorded_sha256

NAME = "davis"
ARCHIVE = "DAVIS-data.zip"
ARCHIVES = {ARCHIVE: Source("https://graphics.ethz.ch/Downloads/Data/Davis/DAVIS-data.zip")}
_VIDEOS = read_videos(NAME)
EXTENTS = {name: Extent.from_row(row, "frames") for name, row in _VIDEOS.items()}
SEQUENCES = tuple(_VIDEOS)
SCORED = tuple(name for name, row in _VIDEOS.items() if row["set"] == "val")
LENGTH, OVER_FRAMES = 69, False

FRAMES = "DAVIS/JPEGImages/480p"
MASKS = "DAVIS/Annotations/480p"


def archive_of(sequence: str) -> str:
    """The archive a sequence is in."""
    return f"resources/archives/{ARCHIVE}"


def counts(index: int, stem: str, last: int) -> dict[str, bool]:
    """Whether an annotated frame counts: to DAVIS all but the first and the last.

    To the released code, all but the frames numbered 0 and 1 and the last.
    """
    number = int(stem) if stem.isdigit() else index
    return {"benchmark": 0 < index < last, "released": number > 1 and index < last}


def prepare(sequence: str, archive: Path, out: Path) -> None:
    """Lay out one sequence of the official archive, see `lay_out`."""
    lay_out(NAME, sequence, archive, out, _foregrounds)


def lay_out(dataset: str, sequence: str, archive: Path, out: Path, read_masks: Callable) -> None:
    """Lay out one sequence of an archive of DAVIS; frames are copied byte by byte.

    Args:
        dataset: whose sequence it becomes.
        sequence: its name.
        archive: the official one.
        out: the folder.
        read_masks: of the archive, the sequence and the names of its masks: each by its frame.

    Raises:
        ValueError: the archive lacks the sequence or some of its masks, or a file in it is damaged.
    """
    source = Archive(archive)
    frames = source.frames(FRAMES, sequence, (".jpg",))
    masks = source.names(f"{MASKS}/{sequence}", (".png",))
    source.check_masks(sequence, len(frames), len(masks))
    write_sequence(
        out,
        dataset,
        sequence,
        ((PurePosixPath(name).stem, source.read(name)) for name in frames),
        read_masks(source, sequence, masks),
        {"archive": archive.name, "sha256": recorded_sha256(archive)},
    )


def _foregrounds(source: Archive, sequence: str, names: list[str]) -> Iterator:
    masks = {PurePosixPath(name).stem: source.image(name, None) for name in names}
    yield from foregrounds(sequence, masks)


def foregrounds(sequence: str, masks: dict[str, np.ndarray]) -> Iterator:
    """Name and ground truth (H, W) of {0, 1} of every mask: official ones are grey, RGB or RGBA.

    Of DAVIS-2017's ids all objects are 1, and void stays void.
    """
    ids = sorted({int(i) for mask in masks.values() for i in np.unique(mask[mask > 0])})
    several = len(ids) > 1
    if several:
        what = f"{sequence}: masks have the ids {', '.join(map(str, ids))}, as in DAVIS-2017"
        void = f"; {VOID} is void and does not count" if VOID in ids else ""
        print(f"{what}; all objects together are the foreground{void}")
    for stem, mask in masks.items():
        yield (
            stem,
            (np.where(mask == VOID, VOID, mask > 0) if several else mask > 0).astype(np.uint8),
        )
