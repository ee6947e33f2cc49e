"""DAVIS17-m: the 30 validation sequences of DAVIS-2017, with objects that move together as one.

Of Xie et al. 2024, whose masks are shared by hand and not published as an archive. Their counts of
objects differ from those of DAVIS-2017 in the ten sequences of `MERGED`, where all objects are one:
a rider and a bike. So DAVIS-2017's masks are taken, united there. That is known from the counts
alone: figures are to be compared with published ones with that in mind.
"""

from collections.abc import Iterator
from importlib.resources import files
from pathlib import Path, PurePosixPath

import numpy as np

from lrtl.datasets import davis
from lrtl.datasets.layout import VOID
from lrtl.files.archive import Archive
from lrtl.files.sources import DatasetSource

NAME = "davis17m"
ARCHIVE = "DAVIS-2017-trainval-480p.zip"
ARCHIVES = {
    ARCHIVE: DatasetSource(
        f"https://data.vision.ee.ethz.ch/csergi/share/davis/{ARCHIVE}",
        "e3d0b5b77c3d031b000a19e0e25e3e2cac65d183755601bc2cf066df1a2aa492",
    )
}
SEQUENCES = SCORED = tuple(
    (files("lrtl.datasets") / "data" / "davis17_val.txt").read_text().split()
)
LENGTH, OVER_FRAMES = 67, False
MERGED = (
    *("bmx-trees", "horsejump-high", "kite-surf", "lab-coat", "mbike-trick"),
    *("motocross-jump", "paragliding-launch", "scooter-black", "shooting", "soapbox"),
)


def archive_of(sequence: str) -> str:
    """The archive a sequence is in."""
    return f"resources/archives/{ARCHIVE}"


def counts(index: int, stem: str, last: int) -> dict[str, bool]:
    """Whether an annotated frame counts: all do."""
    return {"benchmark": True, "released": True}


def prepare(sequence: str, archive: Path, out: Path) -> None:
    """Lay out one sequence of the official archive, see `lrtl.datasets.davis.lay_out`."""
    davis.lay_out(NAME, sequence, archive, out, _objects)


def _objects(source: Archive, sequence: str, names: list[str]) -> Iterator:
    """Name and ids (H, W) of every mask."""
    for name in names:
        ids = source.image(name, None)
        if sequence in MERGED:
            ids = np.where(ids == VOID, VOID, ids > 0).astype(np.uint8)
        yield PurePosixPath(name).stem, ids
