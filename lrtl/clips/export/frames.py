"""Write the frames that an export names."""

import shutil
from collections.abc import Iterator
from pathlib import Path

import numpy as np
from PIL import Image, ImageOps

from lrtl.clips.export.videos import Frame, Video
from lrtl.files.images import JPEG_QUALITY, open_image
from lrtl.media.decoding import decode
from lrtl.media.pictures import is_plain


def write_frames(video: Video, folder: Path, files: list[str] | None = None) -> None:
    """Write the frames of a video that have masks, under their own names or as `files`.

    An image file is copied if other tools will see the pixels that lrtl saw. Any other frame is
    encoded upright, in 8 bits.

    Raises:
        ValueError: the source lacks a frame, or its size is not that of the mask.
    """
    folder.mkdir(parents=True, exist_ok=True)
    names = files or [frame.file for frame in video.frames]
    left: dict[Frame, Path] = {}
    for (frame, size), name in zip(_sizes(video).items(), names, strict=True):
        original, path = frame.original, folder / name
        if original and original.suffix.lower() == path.suffix.lower() and is_plain(original, size):
            shutil.copyfile(original, path)
        else:
            left[frame] = path
    for (frame, path), pixels in zip(left.items(), read_frames(video, list(left)), strict=True):
        options = {"quality": JPEG_QUALITY, "subsampling": 0} if _is_lossy(path) else {}
        Image.fromarray(pixels).save(path, None, **options, **_camera_data(frame.original))


def read_frames(video: Video, frames: list[Frame]) -> Iterator[np.ndarray]:
    """Decode some frames of a video, which are in order, as RGB (H, W, 3) uint8.

    Raises:
        ValueError: the source is not available or lacks a frame, or its size is not the mask's.
    """
    if not frames:
        return
    if video.source is None or video.problem:
        raise ValueError(video.problem)
    path, sizes = video.source.path, _sizes(video)
    # Earlier releases ignored a container's crop, so their masks fit the stored frames.
    cropped = path.is_dir() or next(decode(path, _ignore)).shape[:2] == sizes[frames[0]]
    decoded = enumerate(decode(path, _ignore, cropped))
    for frame in frames:
        matching = (pixels for position, pixels in decoded if position == frame.position)
        pixels = next(matching, None) if frame.in_source else None
        if pixels is None:
            remedy = "name the right clip with --clip, or delete the mask"
            raise ValueError(f"{path} has no frame {frame.name}, which has a mask; {remedy}")
        if pixels.shape[:2] != sizes[frame]:
            found, mask = (f"{w} x {h} px" for h, w in (pixels.shape[:2], sizes[frame]))
            remedy = "name the right clip with --clip"
            raise ValueError(f"{path}: frame {frame.name} is {found}, its mask is {mask}; {remedy}")
        yield pixels


def _sizes(video: Video) -> dict[Frame, tuple[int, int]]:
    return {frame: shot.masks.size(frame.name) for shot in video.shots for frame in shot.frames}


def _is_lossy(path: Path) -> bool:
    return Image.registered_extensions().get(path.suffix.lower()) in ("JPEG", "WEBP")


def _camera_data(original: Path | None) -> dict[str, bytes]:
    """Return a photo's EXIF data without its orientation. COLMAP reads the focal length there."""
    if original is None or not _is_lossy(original):
        return {}
    with open_image(original) as image:
        exif = ImageOps.exif_transpose(image).info.get("exif")
    return {"exif": exif} if exif else {}


def _ignore(notice: str) -> None:
    """Drop a notice that `lrtl segment` has printed already."""
