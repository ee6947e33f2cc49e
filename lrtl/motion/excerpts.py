"""The stored positions of a video's excerpts, which all jobs on that video read."""

import json
from pathlib import Path
from typing import Any, NamedTuple, Self

from lrtl.datasets.layout import Sequence
from lrtl.files.formats import FORMAT, check_format
from lrtl.files.whole import checked, whole_file
from lrtl.motion.even_excerpts import excerpt_starts
from lrtl.settings.excerpts import Excerpts


class Positions(NamedTuple):
    """The excerpts of one video."""

    excerpts: str  # their number at most, and their frames
    starts: list[int] | None  # the index of each one's first frame; None means all frames
    moves: bool  # whether anything moves in the video
    content: str  # see `Sequence.content`

    def save(self, path: Path) -> None:
        """Write a JSON file."""
        with whole_file(path) as temporary:
            temporary.write_text(json.dumps(self._asdict() | {"format": FORMAT}) + "\n", "utf-8")

    @classmethod
    def open(cls, path: Path, video: Sequence) -> Self:
        """Read the file of a video.

        Raises:
            ValueError: it is damaged, or belongs to other frames.
        """
        remedy = "delete it and run its rule again"
        try:
            check_format(stated := json.loads(checked(path).read_bytes()), path)
            found = cls(*(stated[name] for name in cls._fields))
        except (OSError, KeyError, TypeError, AttributeError, json.JSONDecodeError) as error:
            raise ValueError(f"{path} does not describe excerpts ({error}); {remedy}") from error
        if found.content != video.content:
            raise ValueError(f"{path} was made from other frames than {video.name}; {remedy}")
        return found


def first_frames(video: Sequence, excerpts: str | None, path: Path | None) -> list[int] | None:
    """Interpret the flags `--excerpts` and `--positions`. None means all frames.

    Raises:
        ValueError: the file is of other excerpts.
    """
    if path is None:
        return excerpt_starts(video, Excerpts.parse(excerpts)) if excerpts else None
    if (found := Positions.open(path, video)).excerpts != excerpts:
        raise ValueError(
            f"{path} has the excerpts {found.excerpts}, but this job reads "
            f"{excerpts or 'all frames'}; pass another file, or change --excerpts"
        )
    return found.starts


def stored_frames(count: int, excerpts: str | None, starts: list[int] | None) -> list[int]:
    """List the frames of a video's excerpts, or all `count` frames if it has none."""
    if excerpts and starts:
        return sorted({start + t for start in starts for t in Excerpts.parse(excerpts).frames})
    return [*range(count)]


def describe(excerpts: str | None, starts: list[int] | None, path: Path | None) -> dict[str, Any]:
    """Give the attributes of a store of excerpts."""
    return ({"excerpts": excerpts} if excerpts else {}) | ({"starts": starts} if path else {})
