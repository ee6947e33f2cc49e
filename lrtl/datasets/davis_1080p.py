"""The 1080p frames of DAVIS-2016, on which the papers' authors estimate flow.

They become a sequence without masks, whose frames have the names of the 480p ones. Only flow
reads it.
"""

from pathlib import Path, PurePosixPath

from lrtl.datasets import davis
from lrtl.datasets.layout import write_sequence
from lrtl.files.archive import Archive
from lrtl.files.sources import recorded_sha256

LEVEL = "1080p"
SIZE = (1080, 1920)
FRAMES = f"DAVIS/JPEGImages/{LEVEL}"
REMEDY = (
    f"replace this copy by the whole official {davis.ARCHIVE}, or estimate flow at 480p by "
    "merging this line into config.yaml:\nflow: {davis_frames: 480p}"
)


def missing_frame(archive: Archive, sequence: str) -> str | None:
    """Say which 1080p frame of a sequence an archive lacks, if it lacks any."""
    names = _members(archive.names(f"{davis.FRAMES}/{sequence}", (".jpg",)), sequence)
    missing = [name for name in names if name not in archive.members]
    return f"{archive.path} lacks the 1080p frame {missing[0]}" if missing else None


def prepare(sequence: str, archive: Path, out: Path) -> None:
    """Copy the 1080p frames of a sequence from the archive.

    Raises:
        ValueError: a frame is missing or damaged.
    """
    source = Archive(archive)
    if problem := missing_frame(source, sequence):
        raise ValueError(f"{problem}; {REMEDY}")
    names = _members(source.frames(davis.FRAMES, sequence, (".jpg",)), sequence)
    frames = ((PurePosixPath(name).stem, source.read(name)) for name in names)
    origin = {"archive": archive.name, "sha256": recorded_sha256(archive)}
    write_sequence(out, davis.NAME, sequence, frames, (), origin)


def _members(small_frames: list[str], sequence: str) -> list[str]:
    return [f"{FRAMES}/{sequence}/{PurePosixPath(name).name}" for name in small_frames]
