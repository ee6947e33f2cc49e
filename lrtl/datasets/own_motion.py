"""Find flow and tracks that a user has in the layout of LRTL's authors.

Flow is in `Flows_gapN/[1080p/]SEQUENCE/FRAME.flo`, where a negative N is backward flow. Tracks are
in `Tracks/[NAME/]SEQUENCE-FRAME.pt`. `lrtl.motion.importing` reads the files.
"""

import glob
from collections.abc import Iterable
from itertools import islice
from pathlib import Path

from lrtl.datasets.folder_rules import ANNOTATIONS, FRAMES, LayoutError

AUTHORS_LEVEL, AUTHORS_TRACKS = "1080p", "cotrackerv2_rel_stride4_aux2"
BY_PRODUCTS = ("_aux.pt", ".checkpoint.pt")  # of the authors' extraction script
ARRAYS = (".pt", ".npy", ".npz")
MAX_PEEKED = 500  # entries of a folder that tell what it holds


def flow_folder(root: Path, sequence: str, gap: int) -> Path:
    """Find the folder of a sequence's flow at a gap.

    Raises:
        LayoutError: there is none, or there are several.
    """
    top = root / f"Flows_gap{gap}"
    found = [path / sequence for path in (top, *_subfolders(top)) if (path / sequence).is_dir()]
    if not found:
        remedy = f"add the flow there, or leave {gap} out of flow.gaps"
        raise LayoutError(f"{top / sequence} is missing; {remedy}")
    return _one_of(found, top / AUTHORS_LEVEL / sequence)


def tracks_folder(root: Path) -> Path:
    """Find the folder of a dataset's track files.

    Raises:
        LayoutError: there is none, or there are several.
    """
    top = root / "Tracks"
    found = [path for path in (top, *_subfolders(top)) if any(path.glob("*.pt"))]
    if not found:
        remedy = "put the files SEQUENCE-FRAME.pt there, or choose another tracks.tracker"
        raise LayoutError(f"{top} has no tracks; {remedy}")
    return _one_of(found, top / AUTHORS_TRACKS)


def track_files(root: Path, sequence: str, sequences: Iterable[str]) -> list[Path]:
    """List a sequence's track files. Among `sequences`, `dog-agility` is no frame of `dog`.

    Raises:
        LayoutError: there are none.
    """
    folder = tracks_folder(root)
    others = tuple(f"{name}-" for name in sequences if name.startswith(f"{sequence}-"))
    files = [
        path
        for path in sorted(folder.glob(f"{glob.escape(sequence)}-*.pt"))
        if not path.name.endswith(BY_PRODUCTS) and not path.name.startswith(others)
    ]
    if not files:
        remedy = f"add its tracks, or leave {sequence} out of `sequences`"
        raise LayoutError(f"{folder} has no files {sequence}-FRAME.pt; {remedy}")
    return files


def motion_folders(root: Path, kind: str) -> list[Path]:
    """List the folders of a dataset that seem to hold `flow` or `tracks`, in any layout."""

    def kind_of(folder: Path) -> str | None:
        suffixes = {path.suffix.lower() for path in islice(folder.rglob("*.*"), MAX_PEEKED)}
        if ".flo" in suffixes:
            return "flow"
        if suffixes.isdisjoint(ARRAYS):
            return None
        return "flow" if "flow" in folder.name.lower() else "tracks"

    others = (path for path in _subfolders(root) if path.name not in (FRAMES, ANNOTATIONS))
    return [path for path in others if kind_of(path) == kind]


def _subfolders(folder: Path) -> list[Path]:
    return sorted(folder.glob("[!.]*/"))


def _one_of(found: list[Path], preferred: Path) -> Path:
    if preferred in found:
        return preferred
    if len(found) > 1:
        remedy = f"keep one, or move one to {preferred}"
        raise LayoutError(f"{found[0]} and {found[1]} could each be meant; {remedy}")
    return found[0]
