"""Read Middlebury's flow files, and the track files of LRTL's authors."""

import struct
from pathlib import Path
from typing import NamedTuple

import numpy as np
import torch

from lrtl.files.weights import DAMAGED

FLO_HEADER, FLO_TAG = struct.Struct("<4sii"), b"PIEH"  # the tag, the width and the height
UNKNOWN_FLOW = 1e9  # Middlebury marks pixels without flow by larger values
AGAIN = "copy or compute it again"


def flo_size(path: Path) -> tuple[int, int]:
    """Read the height and width of a .flo file.

    Raises:
        ValueError: the file has another format, or another length than its header says.
    """
    with open(path, "rb") as file:
        header = file.read(FLO_HEADER.size).ljust(FLO_HEADER.size, b"\0")
    tag, width, height = FLO_HEADER.unpack(header)
    if tag != FLO_TAG or min(width, height) < 1:
        raise ValueError(f"{path} is not a Middlebury flow file; {AGAIN}")
    length, expected = path.stat().st_size, FLO_HEADER.size + 8 * width * height
    if length != expected:
        raise ValueError(f"{path} has {length} bytes, and its header needs {expected}; {AGAIN}")
    return height, width


def read_flo(path: Path) -> np.ndarray:
    """Read a flow (H, W, 2) float32 as x and y, in pixels of its own size.

    Raises:
        ValueError: the file is damaged, or has pixels without flow.
    """
    size = flo_size(path)
    flow = np.fromfile(path, "<f4", offset=FLO_HEADER.size).reshape(*size, 2)
    if not (np.abs(flow) < UNKNOWN_FLOW).all():
        raise ValueError(f"{path} has unknown or infinite flow; give every pixel a finite value")
    return flow


class TrackFile(NamedTuple):
    """A grid of h x w points of one frame, tracked through T consecutive frames."""

    tracks: torch.Tensor  # (T, h, w, 2) x and y in pixels, mapped from the file
    visibility: torch.Tensor  # (T, h, w)
    query_index: int  # the row of the points' own frame
    size: tuple[int, int]  # (H, W) of the frames in whose pixels they are


def read_track_file(path: Path) -> TrackFile:
    """Open a file of the authors' `extract_trajectories.py`, without running pickled code.

    Raises:
        ValueError: the file is damaged, or its keys or shapes are wrong.
    """
    try:
        stored = torch.load(path, map_location="cpu", weights_only=True, mmap=True)
    except DAMAGED as error:
        raise ValueError(f"{path} is damaged, or holds more than tensors; {AGAIN}") from error
    kinds = {"tracks": torch.Tensor, "vis": torch.Tensor, "fid": int, "height": int, "width": int}
    remedy = "write it as the authors' extract_trajectories.py does"
    for key, kind in kinds.items():
        if not (isinstance(stored, dict) and isinstance(stored.get(key), kind)):
            raise ValueError(f"{path} has no {kind.__name__} under the key {key!r}; {remedy}")
    tracks, visibility, index, height, width = (stored[key] for key in kinds)
    if visibility.ndim != 3 or tracks.shape != (*visibility.shape, 2) or not tracks.numel():
        found = f"tracks {tuple(tracks.shape)} and vis {tuple(visibility.shape)}"
        raise ValueError(f"{path} has {found}, expected (T, h, w, 2) and (T, h, w); {remedy}")
    if not 0 <= index < len(tracks):
        raise ValueError(f"{path} has the fid {index} in {len(tracks)} frames; {remedy}")
    queries = tracks[index].detach().float().flatten(0, 1)
    if (
        not ((queries >= -1) & (queries <= torch.tensor([width, height]))).all()
        or queries.max() <= 1
    ):
        expected = f"x and y in pixels of a frame of {width} x {height}"
        raise ValueError(f"{path} has query points that are not {expected}; {remedy}")
    return TrackFile(tracks.detach(), visibility.detach(), index, (height, width))
