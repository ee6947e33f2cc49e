"""Read the intact frames of a user's video or folder of frames: all of them, or only some."""

import logging
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import cache, cached_property, partial
from itertools import islice
from pathlib import Path
from typing import Any

import numpy as np

from lrtl.datasets.annotations import Annotations
from lrtl.datasets.corrections import NEIGHBOURS
from lrtl.datasets.folder_rules import ANNOTATIONS, CORRECTIONS, READER
from lrtl.datasets.layout import write_sequence
from lrtl.datasets.listing import and_more, check_masks, frames_in, masks_in
from lrtl.datasets.mask_timing import check_timing
from lrtl.files.digests import remembered, stamp_of
from lrtl.files.images import encode_jpeg
from lrtl.files.sources import recorded_sha256
from lrtl.media.decoding import Frame, aspect_of, frame_rate, name_frames, read_frames
from lrtl.media.index import index_of
from lrtl.media.pictures import read_pictures
from lrtl.media.streams import UNDECODABLE, decoder_of, open_video, read_packets, shown_stream
from lrtl.media.videos import video_length

PROBED_PACKETS = 4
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

    @cached_property
    def length(self) -> int:
        """The number of frames, damaged ones included."""
        return len(self.images) or video_length(self.path)

    def name_of(self, number: int) -> str:
        """Name a frame as the whole prepared sequence does."""
        return self.images[number].stem if self.images else f"{number:05d}"

    def number_of(self, name: str) -> int:
        """Find the frame of a name."""
        return [image.stem for image in self.images].index(name) if self.images else int(name)

    def intact(self, numbers: Iterable[int]) -> Iterator[Frame]:
        """Yield in order those of some frames that exist and are not damaged."""
        left = sorted({number for number in numbers if 0 <= number < self.length})
        while left:
            with suppress(ValueError):
                for frame in self.some([*left]):
                    left.pop(0)
                    yield frame
            left = left[1:]

    def frames(self) -> Iterator[Frame]:
        """Yield all frames, and warn of damaged ones."""
        if self.images:
            yield from self.some(range(len(self.images)))
            return
        damaged: list[int] = []
        frames = read_frames(self.path, skip_damaged=True, damaged=damaged, say=logger.warning)
        yield from islice(frames, 2)
        try:
            yield from frames
        except ValueError as error:  # such as a change of size
            logger.warning(f"Skipping the rest of a video, because {error}")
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
    """Tell whether a recording has two intact frames. Of a sound video only the start is read."""
    return path.is_dir() or _ask_once("readable", path, _has_two_frames)


@cache
def is_brief(path: Path, most: int) -> bool:
    """Tell whether a recording has at most so many frames, and seems to lack none of them."""
    if path.is_dir():
        with suppress(ValueError):  # `prepare` reports it
            return len(frames_in(path)) <= most
        return True
    return _ask_once(f"at most {most} frames", path, partial(_is_brief_video, most=most))


def _ask_once(question: str, video: Path, answer: Callable[[Path], bool]) -> bool:
    """Answer a question about a video, unless an earlier plan has."""
    stamp = stamp_of([str(video)]) if video.exists() else None
    return remembered(f"{question} {video}", stamp, partial(answer, video))


def _has_two_frames(video: Path) -> bool:
    with suppress(ValueError, IndexError, *UNDECODABLE), open_video(video) as container:
        decoder = decoder_of(stream := shown_stream(container, video))
        packets = [*islice(container.demux(stream), PROBED_PACKETS)]
        frames = [
            f for packet in (*(p for p in packets if p.size), None) for f in decoder.decode(packet)
        ]
        if len(frames) > 1 and frames[0].key_frame and not any(f.is_corrupt for f in frames):
            return True
    with suppress(ValueError):
        return len([*islice(read_frames(video, skip_damaged=True), 2)]) == 2
    return False


def _is_brief_video(video: Path, most: int) -> bool:
    """Read no more than `most` frames' packets of a longer video."""
    try:
        with open_video(video) as container:
            stream = shown_stream(container, video)
            packets = (p for p in read_packets(container) if not isinstance(p, str))
            own = (p for p in packets if p.stream_index == stream.index)
            stated = (container.duration or 0) / 1e6 * float(stream.average_rate or 0)
            is_counted = abs(stream.frames - stated) < stated / 10
            if not is_counted and next(islice(own, most, None), None) is not None:
                return False
        return video_length(video) <= most and not (
            index_of(video).lost_end or index_of(video).gaps
        )
    except (ValueError, *UNDECODABLE):  # `prepare` reports it
        return True


def prepare_video(
    dataset: str,
    sequence: str,
    out: Path,
    video: Path,
    annotations: Path | None = None,
    *,
    skip_repeats: bool = False,
) -> None:
    """Lay out the intact frames of a video as a sequence, and report what was read.

    Raises:
        ValueError: it lacks two intact frames, or an annotation is ambiguous or has no frame.
    """
    recording, remedy = Recording(video), "For this dataset, replace the file or remove it"
    try:
        numbers = [frame.number for frame in recording.frames()]
    except ValueError as error:
        raise ValueError(f"{error}\n{remedy} from the folder") from error
    if len(numbers) < 2:
        raise ValueError(f"{video} has fewer than two readable frames. {remedy} from the folder")
    names, masks = [*map(recording.name_of, numbers)], masks_in(annotations)
    damaged = {*map(recording.name_of, range(video_length(video)))} - {*names}
    every = sorted({*names, *damaged}, key=int)
    check_masks(masks, [Path(f"{video}:", name) for name in every])
    lost, masks = (
        [m for m in masks if m.stem in damaged],
        [m for m in masks if m.stem not in damaged],
    )
    frames = [Path(f"{video}:", name) for name in names]
    height, width, _ = next(read_frames(video, skip_damaged=True)).picture.shape
    truth = Annotations(masks, frames, (height, width))
    check_timing(truth, [*map(recording.name_of, range(numbers[-1] + 1))], recording.intact)
    if lost:
        named = and_more([Path(sequence, mask.name) for mask in lost])
        truth.warnings.append(f"Not scored: {named}, because {video.name} is damaged there")
    source: dict[str, Any] = {p.name: recorded_sha256(p) for p in (video, annotations) if p}
    source[ANNOTATIONS] = {**READER, "warnings": truth.warnings}
    intact = read_frames(video, end=numbers[-1] + 1, skip_damaged=True)
    jpegs = zip(names, (encode_jpeg(frame.picture) for frame in intact), strict=True)
    timing = frame_rate(video), aspect_of(video)
    write_sequence(out, dataset, sequence, jpegs, truth.read(), source, *timing, skip_repeats)
    print(f"{dataset}/{sequence}: {len(names)} frames, {truth.summary()}", file=sys.stderr)
    for text in truth.warnings:
        logger.warning(text)


def write_corrected_frames(
    dataset: str, sequence: str, out: Path, recording: Path, frames: list[str]
) -> None:
    """Write the frames of a recording that have corrected masks, and some frames around each.

    Args:
        dataset: the name of the user's dataset.
        sequence: the name of the sequence.
        out: the folder to write, `results/datasets/{dataset}/@corrected/{sequence}`.
        recording: its video or folder of frames.
        frames: their names.
    """
    source = Recording(recording)
    missing = {*map(source.number_of, frames)}

    def pictures() -> Iterator[tuple[int, np.ndarray]]:
        for frame in source.intact([own + n for own in missing for n in (0, *NEIGHBOURS)]):
            missing.discard(frame.number)
            yield frame.number, frame.picture
        if missing:
            raise ValueError(
                f"{recording} has no readable frame {source.name_of(min(missing))}; "
                f"rename or remove its mask in {CORRECTIONS}/{sequence}/"
            )

    source.write(out, dataset, sequence, pictures())
