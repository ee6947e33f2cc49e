"""A clip's frames, their names and rate: of a video, an image of pages or a folder of frames."""

import hashlib
from collections.abc import Iterator
from itertools import count
from pathlib import Path

import numpy as np

from lrtl.files.limits import check_frames
from lrtl.files.whole import sha256_of
from lrtl.media.paths import frames_of, gaps
from lrtl.media.pictures import is_picture, others_of, page_rate, pages_of, read_pictures
from lrtl.media.videos import Say, read_video, video_facts


def decode(clip: Path, say: Say = print, cropped: bool = True) -> Iterator[np.ndarray]:
    """Frames of a clip as RGB (H, W, 3) uint8, upright, in order; one of an image of one page.

    Frames of a variable rate are neither repeated nor dropped; 10-bit and grey video is converted.
    What is transparent shows grey. What is not read as it is stored is said. HDR video is tone
    mapped. The crop that a video's container states is applied, unless `cropped` is false.

    Raises:
        ValueError: a frame is missing, damaged or of another size; the clip and the frame are
            named.
        TooLarge: a ValueError too; the clip has too many frames, or they are too large.
    """
    size, read = None, 0
    if clip.is_dir() or is_picture(clip):
        files = frames_of(clip) if clip.is_dir() else [clip]
        check_frames(len(files), clip)
        _say_of_files(clip, files, say)
        frames = read_pictures(files, say)
    else:
        frames = read_video(clip, say, cropped)
    for frame in frames:
        check_frames(read + 1, clip)  # not every header states the number
        if size not in (None, frame.shape[:2]):
            raise ValueError(
                f"{clip}: frame {read} is {frame.shape[:2]} px (H, W), the first is {size}; "
                "resize all frames to one size"
            )
        size, read = frame.shape[:2], read + 1
        yield frame
    if read == 0:
        raise ValueError(f"{clip} holds no frame")


def frame_names(clip: Path) -> Iterator[str]:
    """What frames and their masks are called: as their files, or 00000, 00001, ... without end."""
    if clip.is_dir():
        return (path.stem for path in frames_of(clip))
    return iter([clip.stem]) if is_image(clip) else map("{:05d}".format, count())


def is_image(clip: Path) -> bool:
    """Whether a clip is an image file of one page."""
    return clip.is_file() and is_picture(clip) and len(pages_of(clip)) == 1


def frame_rate(clip: Path) -> float | None:
    """Frames per second, their mean where it varies; None if nothing believable is said.

    A folder, and images that are not animated, have none.
    """
    if clip.is_dir():
        return None
    return page_rate(clip) if is_picture(clip) else video_facts(clip)[0]


def aspect_of(clip: Path) -> float:
    """Width over height of a pixel when it is shown."""
    return 1.0 if clip.is_dir() or is_picture(clip) else video_facts(clip)[1]


def content_of(clip: Path) -> str:
    """What a clip is: the sha256 of its file, or of the names and sums of a folder's frames."""
    if not clip.is_dir():
        return sha256_of(clip)
    lines = (f"{sha256_of(path)}  {path.name}\n" for path in frames_of(clip))
    return hashlib.sha256("".join(lines).encode()).hexdigest()


def _say_of_files(clip: Path, files: list[Path], say: Say) -> None:
    """Say which pictures of files are left out, and where numbers of frames lack."""
    others = [path for path in files if others_of(path)]
    if others:
        named = others[0].name + (f" and {len(others) - 1} more" if len(others) > 1 else "")
        say(f"{clip}: previews and extra images in {named} are ignored")
    behind = gaps([path.stem for path in files])
    if behind:
        after = f"{len(behind)}, the first behind {behind[0]}"
        say(f"{clip}: gaps in the numbers of its frames: {after}; each counts as one step")
