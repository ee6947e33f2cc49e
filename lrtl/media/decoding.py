"""Read the frames of a clip, which is a video, a multi-page image or a folder of frames."""

import hashlib
import sys
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from itertools import chain, count, groupby
from pathlib import Path
from typing import Self

import numpy as np

from lrtl.files.limits import check_frames
from lrtl.files.whole import sha256_of
from lrtl.media.index import MAX_REORDERING, index_of
from lrtl.media.numbering import gaps
from lrtl.media.paths import frames_of
from lrtl.media.pictures import is_picture, others_of, page_times, pages_of, stored_pictures
from lrtl.media.streams import Say, quiet
from lrtl.media.videos import (
    ArrayPixels,
    LostEnd,
    Pixels,
    Stored,
    TimeSource,
    read_video,
    unreadable,
    video_facts,
    video_length,
    video_time_source,
    video_times,
)

MAX_NAMED_RANGES = 10  # of damaged frames in one message
MIN_INTACT_FRAMES = 8  # of a range that a message advises; among damaged frames, some are intact


@dataclass(frozen=True, eq=False)
class Frame:
    """A frame of a clip. Its pixels are converted when they are first used, in any thread."""

    number: int  # counted from 0 in the whole clip; damaged frames count too
    time: float | None  # seconds since the clip's first frame; None if the clip has no times
    pixels: Pixels

    @classmethod
    def of(cls, number: int, picture: np.ndarray, time: float | None = None) -> Self:
        """Make a frame of an RGB array (H, W, 3) uint8."""
        return cls(number, time, ArrayPixels(picture))

    @property
    def picture(self) -> np.ndarray:
        """The upright frame as RGB (H, W, 3) uint8."""
        if "_picture" not in vars(self):  # cached_property holds one lock for all instances
            vars(self)["_picture"] = self.pixels.rgb()
        return vars(self)["_picture"]

    def resized(self, size: tuple[int, int]) -> np.ndarray:
        """Return the picture at a size (H, W), without converting it at its full size."""
        return self.pixels.rgb(size)


def read_frames(
    clip: Path,
    first: int = 0,
    end: int | None = None,
    every: int = 1,
    *,
    skip_damaged: bool = False,
    damaged: list[int] | None = None,
    say: Say = quiet,
    cropped: bool = True,
) -> Iterator[Frame]:
    """Yield the frames in `range(first, end, every)`. Damage to other frames does not matter.

    Decoding begins at a key frame shortly before `first`, if the format allows that. Frames of a
    variable rate are neither repeated nor dropped. See docs/reference/decoding.md.

    Args:
        clip: a video, an image or a folder of frames.
        first: the number of the first frame.
        end: the number before which to stop; by default there is none.
        every: yield one of this many frames.
        skip_damaged: leave damaged frames out, and stop at a lost end of the file.
        damaged: receives the number of each frame that is left out.
        say: receives notices of conversions, and of a lost end.
        cropped: apply the crop that a video's container states.

    Raises:
        ValueError: one of these frames is missing, damaged or of another size.
        TooLarge: a ValueError too; the clip has too many frames, or they are too large.
    """
    stored, number, size = _stored(clip, say, cropped, first), -1, None
    numbers = range(first, sys.maxsize if end is None else end, every)
    try:
        for one in stored if numbers else ():
            check_frames((number := one.number) + 1, clip)  # not every header states the number
            if number in numbers and one.pixels and not one.damage:
                _check_size(clip, number, one.pixels, size := size or one.pixels.stored_size)
                yield Frame(number, one.time, one.pixels)
            elif number in numbers and not skip_damaged:
                raise _refusal(clip, one, stored, first)
            elif number in numbers and damaged is not None:
                damaged.append(number)
            if number >= numbers[-1]:
                return
    except LostEnd as error:
        number = number if number >= 0 else len(frame_times(clip) or ()) - 1
        if not skip_damaged or number < 0:
            raise _refusal(clip, Stored(number + 1, None, None, str(error)), (), first) from error
        say(f"{clip}: the frames from {number + 1} on are lost ({error})")
    if number < 0 and 0 in numbers:
        raise ValueError(f"{clip} holds no frame")


def decode(clip: Path, say: Say = print, cropped: bool = True) -> Iterator[np.ndarray]:
    """Yield all frames of a clip as RGB (H, W, 3) uint8; see `read_frames`."""
    return (frame.picture for frame in read_frames(clip, say=say, cropped=cropped))


def length_of(clip: Path) -> int:
    """Count the frames of a clip without decoding it. For a damaged video this is an estimate."""
    if clip.is_dir():
        return len(frames_of(clip))
    return len(pages_of(clip)) if is_picture(clip) else video_length(clip)


def frame_times(clip: Path) -> list[float] | None:
    """List the `Frame.time` of all frames; None if the clip has no times."""
    return [*times_of(clip)] or None


def times_of(clip: Path) -> Iterable[float]:
    """Give the `Frame.time` of each frame, and decode no further than they are taken."""
    if clip.is_dir():
        return ()
    return (page_times(clip) or [])[:-1] if is_picture(clip) else video_times(clip)


def time_source(clip: Path) -> TimeSource:
    """Tell where the times of a clip come from. A folder, and a raw stream, may have none."""
    if clip.is_dir():
        return "none"
    if is_picture(clip):
        return "timestamps" if page_times(clip) else "none"
    return video_time_source(clip)


def name_frames(numbers: Iterable[int], every: int = 1) -> str:
    """Name frames for a message, given their numbers in order.

    >>> name_frames([3]), name_frames([3, 4, 5, 9])
    ('frame 3', 'frames 3 to 5, 9')
    """
    steps = groupby(enumerate(numbers), lambda pair: pair[1] - every * pair[0])
    runs = [[number for _, number in run] for _, run in steps]
    named = [f"{run[0]} to {run[-1]}" if len(run) > 1 else f"{run[0]}" for run in runs]
    more = sum(map(len, runs[MAX_NAMED_RANGES:]))
    listed = ", ".join(named[:MAX_NAMED_RANGES]) + (f" and {more} more" if more else "")
    return f"frame{'s' * (sum(map(len, runs)) > 1)} {listed}"


def frame_names(clip: Path) -> Iterator[str]:
    """Yield the names of frames and masks: those of the files, or 00000, 00001, ... without end."""
    if clip.is_dir():
        return (path.stem for path in frames_of(clip))
    return iter([clip.stem]) if is_image(clip) else map("{:05d}".format, count())


def is_image(clip: Path) -> bool:
    """Tell whether a clip is an image file of one page."""
    return clip.is_file() and is_picture(clip) and len(pages_of(clip)) == 1


def frame_rate(clip: Path) -> float | None:
    """Return the mean frames per second; None if the clip states no plausible rate."""
    if clip.is_dir():
        return None
    if is_picture(clip):
        return (len(times) - 1) / times[-1] if (times := page_times(clip)) else None
    return video_facts(clip)[0]


def aspect_of(clip: Path) -> float:
    """Return the displayed width of a pixel divided by its height."""
    return 1.0 if clip.is_dir() or is_picture(clip) else video_facts(clip)[1]


def content_of(clip: Path) -> str:
    """Return the SHA-256 of a clip's file, or of the names and checksums of a folder's frames."""
    if not clip.is_dir():
        return sha256_of(clip)
    lines = (f"{sha256_of(path)}  {path.name}\n" for path in frames_of(clip))
    return hashlib.sha256("".join(lines).encode()).hexdigest()


def _stored(clip: Path, say: Say, cropped: bool, first: int) -> Iterator[Stored]:
    if not (clip.is_dir() or is_picture(clip)):
        return read_video(clip, say, cropped, first)
    files = frames_of(clip) if clip.is_dir() else [clip]
    check_frames(len(files), clip)
    _report_files(clip, files, say)
    return stored_pictures(files, say, first)


def _check_size(clip: Path, number: int, pixels: Pixels, size: tuple[int, ...]) -> None:
    if pixels.stored_size != size:
        raise ValueError(
            f"{clip}: frame {number} is {pixels.stored_size} px (H, W), the first is {size}; "
            "resize all frames to one size"
        )


def _refusal(clip: Path, damaged: Stored, later: Iterable[Stored], first: int) -> ValueError:
    """Make the error for a damaged frame, which names the intact frames on both sides of it."""
    number, after = damaged.number, _start_of_intact(later)
    is_video = not (clip.is_dir() or is_picture(clip))
    lost_end = index_of(clip).lost_end if is_video else None
    ranges = [f"{first}:{number}"] * (number > first + 1)
    if after is not None and not lost_end:
        ranges.append(f"{after}:")
    elif after is not None and (end := _end_of_intact(clip, after)) > after + 1:
        ranges.append(f"{after}:{end}")
    choices = chain(["--skip-damaged"], (f"--frames {part}" for part in ranges))
    remedy = f"lrtl segment can use the intact frames with {' or '.join(choices)}"
    is_local = number > 1 or after is not None
    if not is_video:  # the reason names the file and its remedy
        return ValueError(f"{damaged.damage}{f'; otherwise {remedy}' * is_local}")
    if not is_local:
        return unreadable(clip, str(damaged.damage), number)
    reason = f"({damaged.damage})"
    if lost_end and lost_end != damaged.damage:
        reason += f", and later frames are lost ({lost_end})"
    return ValueError(f"{clip}: frame {number} cannot be decoded {reason}; {remedy}")


def _start_of_intact(frames: Iterable[Stored]) -> int | None:
    """Find the first of `MIN_INTACT_FRAMES` intact frames in a row, or of fewer at the end."""
    start = None
    with suppress(LostEnd):
        for frame in frames:
            if frame.damage:
                start = None
            elif start is None:
                start = frame.number
            elif frame.number - start + 1 >= MIN_INTACT_FRAMES:
                break
    return start


def _end_of_intact(clip: Path, first: int) -> int:
    """Find where the intact frames of a truncated video end. Only its last frames are decoded."""
    start = end = max(first, len(index_of(clip).starts) - MAX_REORDERING)
    with suppress(LostEnd):
        for frame in read_video(clip, quiet, first=start):
            if frame.number >= start and frame.damage:
                return frame.number
            end = frame.number + 1
    return end


def _report_files(clip: Path, files: list[Path], say: Say) -> None:
    """Report extra images in the files of a clip, and gaps in their numbers."""
    if say is quiet:  # spare opening every file
        return
    others = [path for path in files if others_of(path)]
    if others:
        named = others[0].name + (f" and {len(others) - 1} more" if len(others) > 1 else "")
        say(f"{clip}: previews and extra images in {named} are ignored")
    behind = gaps([path.stem for path in files])
    if behind:
        after = f"{len(behind)}, the first behind {behind[0]}"
        say(f"{clip}: gaps in the numbers of its frames: {after}; they count as missing time")
