"""`lrtl.read_tracks`: the point tracks of a store, as plain arrays."""

from operator import index
from os import PathLike
from pathlib import Path
from typing import NamedTuple

import numpy as np

from lrtl.files.formats import store_attributes
from lrtl.motion.store import TrackStore

MAX_LISTED_FRAMES = 12  # in an error


class StoredTracks(NamedTuple):
    """The N points of one query frame, in the T frames of its window."""

    positions: np.ndarray
    """(T, N, 2) float32 x and y, in pixels of the store's attributes `width` and `height`."""
    visibility: np.ndarray
    """(T, N) bool. The position of an occluded point is an estimate."""
    frames: np.ndarray
    """(T,) the rising numbers of the video's frames, from 0. The query frame is among them."""


def read_tracks(store: str | PathLike[str], frame: int) -> StoredTracks:
    """Read the tracks that start in one frame of a video.

    Pixel centres are at integers. Each frame of the window comes once, also near the video's
    ends. Frames that only repeat a picture were not tracked, and are left out.

    Args:
        store: a folder such as `results/tracks/davis/dog/cotracker2.zarr`.
        frame: the number of the query frame in the video, from 0.

    Raises:
        ValueError: the folder is no finished store of tracks, or has no tracks of this frame.
    """
    opened = _open(Path(store))
    held = opened.rows[opened.held_frames()].tolist()
    if index(frame) not in held:
        raise ValueError(f"{store} has no tracks of frame {frame}; {_describe(held, frame)}")
    positions, visibility, window, _ = opened.read(int(np.searchsorted(opened.rows, frame)))
    pictures, rows = np.unique(window, return_index=True)  # a window is reflected at the ends
    positions = np.ascontiguousarray(positions[rows].transpose(0, 2, 1))
    return StoredTracks(positions, visibility[rows], opened.rows[pictures])


def _open(path: Path) -> TrackStore:
    """Open a store. The error for a wrong path must not advise deleting it."""
    if not (path / "zarr.json").is_file() or "window" not in store_attributes(path):
        example = "results/tracks/DATASET/SEQUENCE/NAME.zarr"
        raise ValueError(f"{path} is no store of tracks; pass a folder such as {example}")
    return TrackStore.open(path)


def _describe(held: list[int], frame: int) -> str:
    """Name the frames of a store that are nearest to one that it lacks."""
    nearest = sorted(sorted(held, key=lambda other: abs(other - frame))[:MAX_LISTED_FRAMES])
    return f"the nearest of its {len(held)} query frames are {', '.join(map(str, nearest))}"
