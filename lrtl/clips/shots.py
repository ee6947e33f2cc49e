"""Find the shots of a clip, and read their frames."""

from collections.abc import Iterable, Iterator
from pathlib import Path

import numpy as np

from lrtl.clips.survey import Selection, Surveys
from lrtl.datasets.clips import Shot
from lrtl.media.decoding import Frame, read_frames
from lrtl.media.index import index_of
from lrtl.media.pictures import is_picture

MIN_SEEK = 50  # frames that a seek must save


def find_shots(clip: Path, first: int = 0, end: int | None = None, every: int = 1) -> list[Shot]:
    """Cut the frames `range(first, end, every)` of a clip into shots; see `Surveys.find_shots`."""
    return Surveys(Selection(first, end, every)).find_shots(clip)


class ShotReader:
    """Read shots, and decode each clip only once if its frames are asked for in order."""

    def __init__(self) -> None:
        self.clip, self.position = "", 0  # `position` is the number of the next frame
        self.decoded: Iterator[Frame] = iter(())

    def frames(self, shot: Shot, numbers: Iterable[int] | None = None) -> Iterator[Frame]:
        """Yield the frames that a shot uses, or those of some rising numbers in its clip.

        Raises:
            ValueError: the clip can no longer be read, or has become shorter.
        """
        for number in shot.numbers if numbers is None else numbers:
            if shot.clip != self.clip or number < self.position or self._can_seek(number):
                self.decoded = read_frames(Path(shot.clip), number, skip_damaged=True)
            self.clip, self.position = shot.clip, number + 1
            frame = next((one for one in self.decoded if one.number >= number), None)
            if frame is None or frame.number != number:
                self.clip = ""
                raise ValueError(f"{shot.clip} changed while it was read; run the command again")
            yield frame

    def pictures(self, shot: Shot, numbers: Iterable[int]) -> Iterator[np.ndarray]:
        """Yield the pictures (H, W, 3) uint8 of `frames`, with their letterbox."""
        return (frame.picture for frame in self.frames(shot, numbers))

    def _can_seek(self, number: int) -> bool:
        """Tell whether a key frame lies well between the next frame of a video and a later one."""
        if number < self.position + MIN_SEEK or (clip := Path(self.clip)).is_dir():
            return False
        return not is_picture(clip) and index_of(clip).entry(number) >= self.position + MIN_SEEK
