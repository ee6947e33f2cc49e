"""Anybody's own clips: videos, images of several pages and folders of frames, cut into shots.

A shot is a sequence of this dataset. It is described by a small file, `{name}.json`, that says
which frames of which clip it holds. A clip is what its files contain: where it lies, and when it
was written, makes no other shot of it.
"""

import json
import os
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, replace
from itertools import islice
from pathlib import Path
from typing import Self

import numpy as np

from lrtl.datasets.layout import write_sequence
from lrtl.files.images import encode_jpeg
from lrtl.files.whole import whole_file
from lrtl.media.bars import NO_BARS, Bars

NAME = "clips"
ARCHIVES: dict = {}
SEQUENCES = SCORED = ()  # the workflow has none of them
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
    damaged: tuple[tuple[int, int], ...] = ()  # first and last of frames that are skipped

    @property
    def skipped(self) -> list[int]:
        """The damaged frames that are left out, by index in the clip."""
        return [n for first, last in self.damaged for n in range(first, last + 1, self.every)]

    @property
    def numbers(self) -> Sequence[int]:
        """The frames that are used, by index in the clip."""
        numbers, skipped = range(self.first, self.last + 1, self.every), {*self.skipped}
        return [number for number in numbers if number not in skipped] if skipped else numbers

    @property
    def length(self) -> int:
        """Number of frames that are used."""
        return len(range(self.first, self.last + 1, self.every)) - len(self.skipped)

    @property
    def picture_size(self) -> tuple[int, int]:
        """Height and width of a frame without bars."""
        top, bottom, left, right = self.bars
        return self.height - top - bottom, self.width - left - right

    @property
    def upright(self) -> bool:
        """Whether its picture is higher than wide."""
        return self.picture_size[0] > self.picture_size[1]

    def names(self) -> list[str]:
        """What the frames that are used are called."""
        from lrtl.media.decoding import frame_names

        names = enumerate(islice(frame_names(Path(self.clip)), self.last + 1))
        skipped = {*self.skipped}
        return [name for n, name in islice(names, self.first, None, self.every) if n not in skipped]

    def pictures(self) -> Iterator[np.ndarray]:
        """They themselves, RGB (h, w, 3) uint8, without bars."""
        from lrtl.media.decoding import read_frames

        span = self.first, self.last + 1, self.every
        frames = read_frames(Path(self.clip), *span, skip_damaged=bool(self.damaged))
        return (self.bars.cut_off(frame.picture) for frame in frames)

    def to_json(self) -> dict:
        """Return its fields. An intact shot is described as in earlier releases."""
        return {key: value for key, value in asdict(self).items() if key != "damaged" or value}

    @classmethod
    def from_json(cls, stated: dict) -> Self:
        """Make a shot of its fields as JSON has them."""
        damaged = tuple(map(tuple, stated.get("damaged", ())))
        return replace(cls(**stated), bars=Bars(*stated["bars"]), damaged=damaged)

    @classmethod
    def open(cls, path: Path) -> Self:
        """Read `{name}.json`."""
        try:
            return cls.from_json(json.loads(Path(path).read_text("utf-8")))
        except (OSError, ValueError, TypeError, KeyError) as error:
            remedy = "delete it and run `lrtl segment` again"
            raise ValueError(f"{path} does not describe a shot ({error}); {remedy}") from error

    def save(self, folder: Path) -> None:
        """Write `{name}.json` unless it is there and the same.

        Of a clip that was moved the file keeps its date, as nothing is to be made again.
        """
        path, text = folder / f"{self.name}.json", json.dumps(self.to_json(), indent=1) + "\n"
        if path.exists() and path.read_text("utf-8") == text:
            return
        moved = self._times_if_moved(path)
        with whole_file(path, record=False) as temporary:
            temporary.write_text(text, "utf-8")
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


def prepare(sequence: str, archive: Path, out: Path, skip_repeats: bool = False) -> None:
    """Lay out the frames of one shot; `archive` is its `{name}.json`."""
    from lrtl.media.decoding import content_of

    shot = Shot.open(archive)
    clip = Path(shot.clip)
    if content_of(clip) != shot.content:
        raise ValueError(f"{clip} has changed since its shots were found; run `lrtl segment` again")
    named = zip(shot.names(), map(encode_jpeg, shot.pictures()), strict=True)
    about = shot.to_json(), shot.rate, shot.aspect
    write_sequence(out, NAME, sequence, named, [], *about, skip_repeats)
