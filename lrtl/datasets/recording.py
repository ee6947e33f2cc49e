"""Read some frames of a user's video or folder of frames, without preparing all of them."""

import logging
from collections.abc import Iterable, Iterator, Mapping
from functools import cache, cached_property
from itertools import islice
from pathlib import Path

import numpy as np

from lrtl.datasets.folder_rules import CORRECTIONS
from lrtl.datasets.layout import write_sequence
from lrtl.datasets.listing import frames_in
from lrtl.files.images import encode_jpeg
from lrtl.media.decoding import Frame, aspect_of, frame_rate, name_frames, read_frames
from lrtl.media.index import index_of
from lrtl.media.pictures import read_pictures
from lrtl.media.videos import video_length

MIN_SEEK = 50  # frames that a seek must save

logger = logging.getLogger(__name__)


class Recording:
    """The source of a sequence of a user's dataset. Damaged frames of a video are left out."""

    def __init__(self, path: Path) -> None:
        self.path, self.images = path, frames_in(path)

    @cached_property
    def rate(self) -> float | None:
        """Frames per second, if it is known."""
        return None if self.images else frame_rate(self.path)

    def name_of(self, number: int) -> str:
        """Name a frame as the whole prepared sequence does."""
        return self.images[number].stem if self.images else f"{number:05d}"

    def frames(self) -> Iterator[Frame]:
        """Yield all frames, and warn of damaged ones."""
        if self.images:
            yield from self.some(range(len(self.images)))
            return
        damaged: list[int] = []
        yield from read_frames(self.path, skip_damaged=True, damaged=damaged, say=logger.warning)
        if damaged:
            logger.warning(f"{self.path}: skipping the damaged {name_frames(damaged)}")

    def some(self, numbers: Iterable[int]) -> Iterator[Frame]:
        """Yield the frames of some rising numbers. Few others are decoded, if the format allows.

        Raises:
            ValueError: one of them is missing or damaged.
        """
        if self.images:
            numbers = [*numbers]
            pictures = read_pictures([self.images[number] for number in numbers])
            yield from map(Frame.of, numbers, pictures)
            return
        decoded, position = None, 0
        for number in numbers:
            if decoded is None or index_of(self.path).entry(number) >= position + MIN_SEEK:
                decoded = read_frames(self.path, number, skip_damaged=True)
            frame = next((one for one in decoded if one.number >= number), None)
            if frame is None or frame.number != number:
                raise ValueError(f"{self.path} has no readable frame {self.name_of(number)}")
            position = number + 1
            yield frame

    def write(
        self,
        out: Path,
        dataset: str,
        sequence: str,
        pictures: Iterable[tuple[int, np.ndarray]],
        notes: Mapping[str, object] = {},
    ) -> None:
        """Write pictures (H, W, 3) uint8, given with their numbers, as a prepared sequence."""
        jpegs = ((self.name_of(number), encode_jpeg(picture)) for number, picture in pictures)
        aspect = 1.0 if self.images else aspect_of(self.path)
        write_sequence(out, dataset, sequence, jpegs, [], {}, aspect=aspect, notes=notes)


@cache
def is_readable(path: Path) -> bool:
    """Tell by its header whether a recording has two frames or more."""
    try:
        return path.is_dir() or video_length(path) >= 2
    except ValueError:
        return False


@cache
def is_brief(path: Path, most: int) -> bool:
    """Tell whether a recording has at most so many frames, and seems to lack none of them."""
    try:
        if path.is_dir():
            return len(frames_in(path)) <= most
        return video_length(path) <= most and not (index_of(path).lost_end or index_of(path).gaps)
    except ValueError:  # `prepare` reports it
        return True


def write_corrected_frames(
    dataset: str, sequence: str, out: Path, recording: Path, frames: list[str]
) -> None:
    """Write the frames of a recording that have corrected masks.

    Args:
        dataset: the name of the user's dataset.
        sequence: the name of the sequence.
        out: the folder to write, `results/datasets/{dataset}/@corrected/{sequence}`.
        recording: its video or folder of frames.
        frames: their names. The first two frames are added, because a sequence needs two.
    """
    source = Recording(recording)
    known = {image.stem: number for number, image in enumerate(source.images)}
    numbers = {known[name] if known else int(name) for name in frames}
    numbers |= {frame.number for frame in islice(source.frames(), 2)}
    try:
        pictures = ((frame.number, frame.picture) for frame in source.some(sorted(numbers)))
        source.write(out, dataset, sequence, pictures)
    except ValueError as error:
        remedy = f"rename or remove its mask in {CORRECTIONS}/{sequence}/"
        raise ValueError(f"{error}; {remedy}") from error
