"""YTVOS18-m: 120 training sequences of YouTube-VOS 2018 in which the objects move.

Chosen by Xie et al. 2024, "Appearance-based refinement", to be scored on. Every fifth frame has
ids of its objects. Objects are scored as those of DAVIS-2017 are; the paper's own evaluation of
them is not published.
"""

from importlib.resources import files
from pathlib import Path, PurePosixPath

from lrtl.datasets.layout import write_sequence
from lrtl.files.archive import Archive
from lrtl.files.sources import Source, recorded_sha256

NAME = "ytvos18m"
FRAMES, MASKS = "train_all_frames.zip", "train.zip"
ARCHIVES = {
    name: Source("https://youtube-vos.org/dataset/vos/", login=True) for name in (FRAMES, MASKS)
}
SEQUENCES = SCORED = tuple((files("lrtl.datasets") / "data" / "ytvos18m.txt").read_text().split())
LENGTH, OVER_FRAMES, SPARSE = 135, False, True


def archive_of(sequence: str) -> list[str]:
    """The archives a sequence is in: of all its frames, and of its masks."""
    return [f"resources/archives/{name}" for name in (FRAMES, MASKS)]


def counts(index: int, stem: str, last: int) -> dict[str, bool]:
    """Whether an annotated frame counts: all do."""
    return {"benchmark": True, "released": True}


def prepare(sequence: str, frames: Path, masks: Path, out: Path) -> None:
    """Lay out one sequence of the official archives; frames are copied byte by byte.

    Raises:
        ValueError: an archive lacks the sequence, or a file in it is damaged.
    """
    seen, known = Archive(frames), Archive(masks)
    images = seen.frames("train_all_frames/JPEGImages", sequence, (".jpg",))
    ids = known.frames("train/Annotations", sequence, (".png",))
    write_sequence(
        out,
        NAME,
        sequence,
        ((PurePosixPath(name).stem, seen.read(name)) for name in images),
        ((PurePosixPath(name).stem, known.image(name, None)) for name in ids),
        {path.name: recorded_sha256(path) for path in (frames, masks)},
    )
