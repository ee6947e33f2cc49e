"""Anybody's own clips: videos, images of several pages and folders of frames, cut into shots.

A shot is a sequence of this dataset. It is described by a small file, `{name}.json`, that says
which frames of which clip it holds. A clip is what its files contain: where it lies, and when it
was written, makes no other shot of it.
"""

import json
import os
from collections.abc import Iterator
from dataclasses import asdict, dataclass, replace
from itertools import islice
from pathlib import Path
from typing import Self

import numpy as np

from lrtl.datasets.layout import write_sequence
from lrtl.files.images import encode_jpeg
from lrtl.files.whole import whole_file
from lrtl.media.bars import NO_BARS, Bars
from lrtl.media.decoding import content_of, decode, frame_names

NAME = "clips"
ARCHIVES: dict = {}
SEQUENCES = SCORED = ()  # the shots are named in the config; nothing is annotated
LENGTH, OVER_FRAMES = 69, False


@dataclass(frozen=True)
class Shot:
    """Frames `first` to `last`, both included, of a clip; they show one scene."""

    name: str
    clip: str  # where it is, no part of what it is
    content: str  # sha256 of the file, or of names and sums of a folder's frames
    first: int
    last: int
    height: int
    width: int
    aspect: float  # width over height of a pixel when it is shown
    rate: float | None  # frames used per second; None of a folder of frames
    every: int = 1  # one frame in so many is used
    bars: Bars = NO_BARS  # what of a frame is none of its picture

    @property
    def numbers(self) -> range:
        """The frames that are used, by index in the clip."""
        return range(self.first, self.last + 1, self.every)

    @property
    def length(self) -> int:
        """Number of frames that are used."""
        return len(self.numbers)

    @property
    def upright(self) -> bool:
        """Whether its picture is higher than wide."""
        top, bottom, left, right = self.bars
        return self.height - top - bottom > self.width - left - right

    def names(self) -> list[str]:
        """What the frames that are used are called."""
        return [*islice(frame_names(Path(self.clip)), self.first, self.last + 1, self.every)]

    def pictures(self) -> Iterator[np.ndarray]:
        """They themselves, RGB (h, w, 3) uint8, without bars."""
        frames = islice(
            decode(Path(self.clip), lambda _: None), self.first, self.last + 1, self.every
        )
        return map(self.bars.cut_off, frames)

    @classmethod
    def from_json(cls, stated: dict) -> Self:
        """Make a shot of its fields as JSON has them."""
        return replace(cls(**stated), bars=Bars(*stated["bars"]))

    @classmethod
    def open(cls, path: Path) -> Self:
        """Read `{name}.json`."""
        try:
            return cls.from_json(json.loads(Path(path).read_text()))
        except (OSError, ValueError, TypeError, KeyError) as error:
            remedy = "delete it and run `lrtl segment` again"
            raise ValueError(f"{path} does not describe a shot ({error}); {remedy}") from error

    def save(self, folder: Path) -> None:
        """Write `{name}.json` unless it is there and the same.

        Of a clip that was moved the file keeps its date, as nothing is to be made again.
        """
        path, text = folder / f"{self.name}.json", json.dumps(asdict(self), indent=1) + "\n"
        if path.exists() and path.read_text() == text:
            return
        moved = self._times_if_moved(path)
        with whole_file(path, record=False) as temporary:
            temporary.write_text(text)
            if moved:
                os.utime(temporary, ns=moved)

    def _times_if_moved(self, path: Path) -> tuple[int, int] | None:
        """When a description was written that differs in where the clip is, and in no more."""
        try:
            same = replace(Shot.open(path), clip=self.clip) == self
        except ValueError:
            return None
        return (path.stat().st_atime_ns, path.stat().st_mtime_ns) if same else None


def archive_of(sequence: str) -> str:
    """The description of a shot."""
    return f"resources/clips/{sequence}.json"


def prepare(sequence: str, archive: Path, out: Path) -> None:
    """Lay out the frames of one shot; `archive` is its `{name}.json`."""
    shot = Shot.open(archive)
    clip = Path(shot.clip)
    if content_of(clip) != shot.content:
        raise ValueError(f"{clip} has changed since its shots were found; run `lrtl segment` again")
    named = zip(shot.names(), map(encode_jpeg, shot.pictures()), strict=True)
    write_sequence(out, NAME, sequence, named, [], asdict(shot), shot.rate, shot.aspect)
