"""Frames that somebody has at hand."""

from collections.abc import Sequence
from pathlib import Path

import numpy as np

from lrtl.files.limits import check_frames, check_pixels


def as_frames(frames: np.ndarray | Sequence[np.ndarray]) -> np.ndarray:
    """Frames as one array (F, H, W, 3) uint8; they may come one by one.

    Raises:
        ValueError: they have another shape or type, or exceed a limit.
    """
    if not isinstance(frames, np.ndarray):
        if isinstance(frames, str | Path) or not hasattr(frames, "__iter__"):
            remedy = "for files, use lrtl segment or lrtl predict"
            raise ValueError(f"frames are a {type(frames).__name__}, expected arrays; {remedy}")
        single = [np.asarray(frame) for frame in frames]
        for index, frame in enumerate(single):
            found, first = (f"{f.dtype} {f.shape}" for f in (frame, single[0]))
            if found != first:
                raise ValueError(f"frame {index} is {found}, expected {first} as the first")
        frames = np.stack(single) if single else np.zeros((0, 0, 0, 3), np.uint8)
    if frames.ndim != 4 or frames.shape[-1] != 3 or frames.dtype != np.uint8:
        found = f"{frames.dtype} {frames.shape}"
        raise ValueError(f"frames are {found}, expected uint8 (F, H, W, 3)")
    check_frames(len(frames), "frames")
    check_pixels(frames.shape[2], frames.shape[1], "frames")
    return frames
