"""The largest inputs that lrtl reads. docs/inputs.md lists them for users."""

from pathlib import Path

MAX_PIXELS = 2**26  # of one frame, image or mask; 8K video has half as many
MAX_FRAMES = 3_000_000  # of one clip; a day at 30 frames per second has 2.6 million
MAX_ARCHIVE_BYTES = 2**36  # unpacked
MAX_MEMBER_BYTES = 2**30  # of one file in an archive, or one TFRecord; it is held in memory
MAX_MEMBERS = 1_000_000  # files in an archive
MAX_FLOW_BYTES = 12 + 8 * MAX_PIXELS  # of an imported .flo file
MAX_TRACKS = 2**21  # in an imported file; one per pixel of 1080p fits
MAX_YAML_BYTES = 2**22
MAX_YAML_DEPTH = 50
MAX_YAML_VALUES = 200_000  # with every alias counted as the values that it stands for


class TooLarge(ValueError):
    """An input exceeds one of the limits."""


def check_pixels(width: int, height: int, what: Path | str) -> None:
    """Raise TooLarge if a frame has more than `MAX_PIXELS` pixels."""
    if width * height > MAX_PIXELS:
        raise TooLarge(
            f"{what}: {width} x {height} px is above the limit of {MAX_PIXELS:,} pixels per frame; "
            "scale it down, for example with ffmpeg -vf scale=1920:-2"
        )


def check_frames(count: int, what: Path | str) -> None:
    """Raise TooLarge if a clip has more than `MAX_FRAMES` frames."""
    if count > MAX_FRAMES:
        raise TooLarge(
            f"{what}: {count:,} frames are above the limit of {MAX_FRAMES:,} per clip; "
            "split it, for example with ffmpeg -c copy -f segment -segment_time 3600"
        )


def check_bytes(count: int, what: Path | str, remedy: str, limit: int = MAX_MEMBER_BYTES) -> None:
    """Raise TooLarge if a file that is held in memory has more bytes than a limit."""
    if count > limit:
        raise TooLarge(f"{what}: {count:,} bytes are above the limit of {limit:,}; {remedy}")
