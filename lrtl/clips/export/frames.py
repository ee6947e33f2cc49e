"""Write the frames that an export names."""

from collections.abc import Iterator
from functools import partial
from itertools import chain, islice
from pathlib import Path

import numpy as np

from lrtl.clips.export.metadata import copy_image, lens_data, save_image
from lrtl.clips.export.videos import Frame, Video
from lrtl.media import decoding
from lrtl.media.pictures import is_plain


def write_frames(video: Video, folder: Path, files: list[str] | None = None) -> None:
    """Write the frames of a video that have masks, under their own names or as `files`.

    An image file is copied if other tools will see the pixels that lrtl saw. Any other frame is
    encoded upright, in 8 bits. Of the metadata, both keep only the lens data.

    Raises:
        ValueError: the source lacks a frame, or its size is not that of the mask.
    """
    folder.mkdir(parents=True, exist_ok=True)
    names = files or [frame.file for frame in video.frames]
    left: dict[Frame, str] = {}
    frames = ((shot, frame) for shot in video.shots for frame in shot.frames)
    for (shot, frame), name in zip(frames, names, strict=True):
        original, path = frame.original, folder / name
        same_format = original and original.suffix.lower() == path.suffix.lower()
        if original and same_format and is_plain(original, shot.data.size(frame.name)):
            copy_image(original, path)
        else:
            left[frame] = name
    for (frame, name), pixels in zip(left.items(), read_frames(video, list(left)), strict=True):
        save_image(pixels, folder / name, lens_data(frame.original) if frame.original else b"")


def read_frames(video: Video, frames: list[Frame]) -> Iterator[np.ndarray]:
    """Decode some frames of a video, which are in order, as RGB (H, W, 3) uint8.

    Raises:
        ValueError: the source is not available or lacks a frame, or its size is not the mask's.
    """
    if not frames:
        return
    if video.source is None or video.problem:
        raise ValueError(video.problem)
    path, wanted = video.source.path, set(frames)
    sizes = (s.data.size(f.name) for s in video.shots for f in s.frames if f in wanted)
    first_size = next(sizes)
    read = partial(decoding.read_frames, path, frames[0].position, skip_damaged=True)
    # Earlier releases ignored a container's crop, so their masks fit the stored frames.
    cropped = path.is_dir() or all(f.picture.shape[:2] == first_size for f in islice(read(), 1))
    decoded = read(cropped=cropped)
    for frame, size in zip(frames, chain([first_size], sizes), strict=True):
        later = (one for one in decoded if one.number >= frame.position)
        found = next(later, None) if frame.in_source else None
        if found is None or found.number != frame.position:
            remedy = "name the right clip with --clip, or delete the mask"
            lacks = f"has no frame {frame.name}, which has a mask, or that frame is damaged"
            raise ValueError(f"{path} {lacks}; {remedy}")
        if found.picture.shape[:2] != size:
            actual, mask = (f"{w} x {h} px" for h, w in (found.picture.shape[:2], size))
            remedy = "name the right clip with --clip"
            raise ValueError(
                f"{path}: frame {frame.name} is {actual}, its mask is {mask}; {remedy}"
            )
        yield found.picture
