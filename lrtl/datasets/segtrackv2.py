"""SegTrackv2 (Li et al. 2013): 14 sequences, every one scored, of one to six objects.

Frames are PNG or BMP and become JPEG in the common layout; whatever else lies in the archive, as
`JPEGImages/CSI_NY.jpg`, is not read. Papers count 947, 976 or 1,066 frames: `worm` and
`bird_of_paradise` have 154 and 97 in the lists of 976, 243 and 98 in those of 1,066; there is none
of 947. Since papers disagree no count of frames is demanded: all of the archive are taken. Every
object has a mask in every frame; an archive where masks lack is refused, unless they are as many as
a list has: the shorter lists may count masks. `worm` has a mask before its first frame, which is
left out. Which of the six penguins the papers' ground truth had is not known; here it has them all.
"""

from pathlib import Path, PurePosixPath

import numpy as np

from lrtl.datasets import fbms59
from lrtl.datasets.extents import Extent, read_videos
from lrtl.datasets.layout import write_sequence
from lrtl.files.archive import Archive, by_number
from lrtl.files.images import encode_jpeg
from lrtl.files.sources import Source, recorded_sha256

NAME = "segtrackv2"
ARCHIVE = "SegTrackv2.zip"
ARCHIVES = {ARCHIVE: Source("https://web.engr.oregonstate.edu/~lif/SegTrack2/SegTrackv2.zip")}
EXTENTS = {
    name: Extent.from_row(row, "of_976", "of_1066") for name, row in read_videos(NAME).items()
}
SEQUENCES = SCORED = tuple(EXTENTS)
LENGTH, OVER_FRAMES = 70, True
counts = fbms59.counts  # which annotated frames count

FRAMES = "SegTrackv2/JPEGImages"
MASKS = "SegTrackv2/GroundTruth"
IMAGES = (".png", ".bmp")


def archive_of(sequence: str) -> str:
    """The archive a sequence is in."""
    return f"resources/archives/{ARCHIVE}"


def prepare(sequence: str, archive: Path, out: Path) -> None:
    """Lay out one sequence of the official archive.

    Raises:
        ValueError: the archive lacks the sequence or some of its masks, or a file in it is damaged.
    """
    if sequence not in SEQUENCES:
        known = ", ".join(SEQUENCES)
        raise ValueError(f"unknown SegTrackv2 sequence {sequence!r}; there are {known}")
    source = Archive(archive)
    frames = by_number(source.frames(FRAMES, sequence, IMAGES))
    first = min(frames)
    objects = [
        {number: name for number, name in masks.items() if number >= first}
        for masks in _objects(source, sequence)
    ]
    for number, masks in enumerate(objects, 1):
        if len(masks) not in EXTENTS[sequence].masks:
            source.check_masks(f"{sequence}, object {number}", len(frames), len(masks))
    annotated = sorted(set().union(*objects))
    stems = {number: PurePosixPath(name).stem for number, name in frames.items()}
    write_sequence(
        out,
        NAME,
        sequence,
        ((stems[n], encode_jpeg(source.image(name, "RGB"))) for n, name in frames.items()),
        ((stems.get(n, str(n)), _ids(source, objects, n)) for n in annotated),
        {"archive": ARCHIVE, "sha256": recorded_sha256(archive)},
    )


def _objects(source: Archive, sequence: str) -> list[dict[int, str]]:
    """Masks of each object by frame number: folders 1, 2, ... or, of a single object, none."""
    folder = f"{MASKS}/{sequence}"
    numbers = sorted(int(name) for name in source.folders(folder) if name.isdigit())
    folders = [f"{folder}/{number}" for number in numbers] or [folder]
    return [by_number(source.names(name, IMAGES)) for name in folders]


def _ids(source: Archive, objects: list[dict[int, str]], number: int) -> np.ndarray:
    """Ids (H, W) of a frame: k where the k-th object is, the last of those that overlap.

    Masks are of 0 and 255 with grey edges, or of 0 and 1; the released code takes as foreground
    what is above 128, or above 0.
    """
    masks = {k: source.image(m[number], "L") for k, m in enumerate(objects, 1) if number in m}
    if len({mask.shape for mask in masks.values()}) > 1:
        sizes = ", ".join(str(mask.shape) for mask in masks.values())
        raise ValueError(f"{source.path}: objects' masks of frame {number} have sizes {sizes}")
    ids = np.zeros_like(next(iter(masks.values())))
    for k, mask in masks.items():
        ids[mask > (128 if mask.max() > 1 else 0)] = k
    return ids
